package quorumcmd

import (
	"math"
	"strings"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/sharding"
	"sigrun/internal/quorum/shards"
)

const (
	errNoShards = command.ReplyError("ERR A cluster of groups needs quorum-members, cluster-enabled yes and " +
		"quorum-sharded yes on every member. Restart one member at a time with these settings")
	errOnlyForShards = command.ReplyError("ERR This command is only for the links between shards")
)

// shardActions are the words after QUORUM SHARD.
var shardActions = map[string]func(*sharding.Service, *command.Ctx) error{
	"add": addShards, "list": listShards, "pause": pauseMoves, "remove": removeShard,
}

// QUORUM SHARD ADD | REMOVE | LIST | PAUSE

func (h handlers) shard(c *command.Ctx) error {
	action := shardActions[strings.ToLower(string(c.Arg(2)))]
	switch {
	case action == nil:
		return command.ErrSyntax
	case h.Sharding() == nil:
		return errNoShards
	}
	return action(h.Sharding(), c)
}

// QUORUM SHARD ADD [host:port ...]

func addShards(s *sharding.Service, c *command.Ctx) error {
	if len(c.Argv[3:]) > shards.MaxShards*quorum.MaxMembers {
		return command.ErrSyntax
	}
	var addrs []quorum.Addr
	words := []string{"ADD"}
	for _, arg := range c.Argv[3:] {
		addr, err := quorum.ParseAddr(string(arg))
		if err != nil {
			return command.ReplyError("ERR " + err.Error())
		}
		addrs, words = append(addrs, addr), append(words, addr.String())
	}
	logRequest(c, strings.Join(words, " "))
	return s.Add(c, addrs)
}

// QUORUM SHARD REMOVE host:port

func removeShard(s *sharding.Service, c *command.Ctx) error {
	if len(c.Argv) != 4 {
		return command.ErrSyntax
	}
	addr, err := quorum.ParseAddr(string(c.Arg(3)))
	if err != nil {
		return command.ReplyError("ERR " + err.Error())
	}
	logRequest(c, "REMOVE "+addr.String())
	return s.Plan(c, func(m *shards.Machine) error { return m.Remove(addr.Client()) })
}

// QUORUM SHARD PAUSE seconds

func pauseMoves(s *sharding.Service, c *command.Ctx) error {
	if len(c.Argv) != 4 {
		return command.ErrSyntax
	}
	a := c.Args(3)
	seconds := a.Int()
	if seconds < 0 || seconds > math.MaxInt32 {
		a.Fail(command.ReplyError("ERR timeout is out of range"))
	}
	if a.Err() != nil {
		return a.Err()
	}
	return s.Request(c, func(m *shards.Machine) error { return m.Pause(time.Duration(seconds) * time.Second) })
}

// QUORUM SHARD LIST

func listShards(s *sharding.Service, c *command.Ctx) error {
	info, w := s.Info(), c.W
	m := info.Record.Map
	switch {
	case len(c.Argv) != 3:
		return command.ErrSyntax
	case m == nil:
		return command.ReplyError("ERR " + shards.ErrNoCluster.Error())
	}
	w.Map(8)
	field(w, "cluster").BulkString(m.Cluster)
	field(w, "version").Int(int64(m.Version))
	field(w, "this-shard").Int(int64(info.Record.Shard))
	field(w, "slots-to-move").Int(int64(m.Pending()))
	field(w, "paused-ms").Int(max(m.PausedUntil.MillisSince(c.Now()), 0))
	writeMove(field(w, "move"), &m.Move)
	field(w, "last-error").BulkString(m.LastError)
	field(w, "shards").Array(len(info.Shards))
	for i := range info.Shards {
		writeShard(w, &info.Shards[i])
	}
	return nil
}

// field writes a key of a map. The caller writes its value.
func field(w *resp.Writer, name string) *resp.Writer {
	w.BulkString(name)
	return w
}

func writeMove(w *resp.Writer, move *shards.Move) {
	if move.Number == 0 {
		w.Null()
		return
	}
	w.Map(4)
	field(w, "number").Int(int64(move.Number))
	field(w, "source").Int(int64(move.Source))
	field(w, "target").Int(int64(move.Target))
	field(w, "slots").BulkString(move.Slots.Text())
}

func writeShard(w *resp.Writer, s *sharding.ShardInfo) {
	w.Map(9)
	field(w, "id").Int(int64(s.ID))
	field(w, "state").BulkString(s.Condition())
	field(w, "leader").BulkString(s.Peer.Leader.Client())
	field(w, "members").Array(len(s.Peer.Members))
	for _, m := range s.Peer.Members {
		w.BulkString(m.Addr.String())
	}
	field(w, "slots").BulkString(s.Served.Text())
	field(w, "slot-count").Int(int64(s.Served.Len()))
	field(w, "goal-count").Int(int64(s.Goal.Len()))
	field(w, "bytes").Int(s.Bytes)
	field(w, "problem").BulkString(s.Problem)
}

// forShards returns a handler that only the link from another shard may call.
func (h handlers) forShards(run func(*sharding.Service, *command.Ctx) error) command.Handler {
	return func(c *command.Ctx) error {
		c.HideFrom(2) // the coordinator's status may hold passwords
		switch {
		case !exec.SessionOf(c).Is(session.Shard):
			return errOnlyForShards
		case h.Sharding() == nil:
			return errNoShards
		}
		return run(h.Sharding(), c)
	}
}

// QUORUM STATUS status

func exchangeStatus(s *sharding.Service, c *command.Ctx) error {
	exec.RecorderOf(c).NoteHeartbeat()
	reply, err := s.Status(c.Arg(2))
	if err == nil {
		c.W.Bulk(reply)
	}
	return err
}

// QUORUM RECORD record

// record applies a shard record from the replication stream. An ordinary replica ignores it.
func (h handlers) record(c *command.Ctx) error {
	switch {
	case h.Sharding() != nil:
		return h.Sharding().ApplyRecord(exec.WorldOf(c), c.Arg(2))
	case h.Group().Governs():
		return command.ReplyError("ERR " + member.ErrNotClusterEnabled.Error())
	}
	return nil
}
