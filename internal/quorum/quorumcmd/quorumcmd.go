// Package quorumcmd implements QUORUM, and a quorum group's variants of FAILOVER, SENTINEL and CLUSTER. The handlers
// parse and reply; package quorum decides.
package quorumcmd

import (
	"net/netip"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/sharding"
	"sigrun/internal/sys/logs"
)

// Server is what the commands need. They call it only once the server runs.
type Server interface {
	Group() *member.Member
	Sharding() *sharding.Service // nil unless the server is a member with cluster-enabled
}

type handlers struct{ Server }

// Handlers returns the subcommands of QUORUM by full name.
func Handlers(s Server) map[string]command.Handler {
	h := handlers{s}
	return map[string]command.Handler{
		"quorum|add":     func(c *command.Ctx) error { return h.change(c, (*quorum.Node).Add) },
		"quorum|edits":   func(c *command.Ctx) error { return h.Group().TakeEdits(c) },
		"quorum|help":    help,
		"quorum|import":  h.forShards((*sharding.Service).Import),
		"quorum|record":  h.record,
		"quorum|shard":   h.shard,
		"quorum|status":  h.forShards(exchangeStatus),
		"quorum|recover": h.recover,
		"quorum|remove":  func(c *command.Ctx) error { return h.change(c, (*quorum.Node).Remove) },
	}
}

// QUORUM ADD host:port, QUORUM REMOVE host:port

func (h handlers) change(c *command.Ctx, request func(*quorum.Node, quorum.Addr, func(error))) error {
	addr, err := quorum.ParseAddr(string(c.Arg(2)))
	if err != nil {
		return command.ReplyError("ERR " + err.Error())
	}
	logRequest(c, addr.String())
	return h.Group().Request(c, func(n *quorum.Node, done func(error)) { request(n, addr, done) })
}

// QUORUM RECOVER ACCEPT-DATA-LOSS

func (h handlers) recover(c *command.Ctx) error {
	if !command.Is(c.Arg(2), "accept-data-loss") {
		return command.ReplyError("ERR QUORUM RECOVER creates a new group from this member's data, which may lack " +
			"recent writes. To confirm, run QUORUM RECOVER ACCEPT-DATA-LOSS.")
	}
	logRequest(c, "ACCEPT-DATA-LOSS")
	if s := h.Sharding(); s != nil {
		if claimed, err := s.Replace(c); claimed {
			return err
		}
	}
	if s := exec.SessionOf(c); s.User().NoPass() || isOnThisMachine(s) {
		return h.Group().Request(c, (*quorum.Node).Recover)
	}
	return errRemoteRecovery
}

const errRemoteRecovery = command.ReplyError("ERR Send QUORUM RECOVER from the member's own machine. Without a " +
	"leader, a member cannot know whether the group has revoked your password")

// isOnThisMachine also counts a client that has connected to one of its machine's other addresses.
func isOnThisMachine(s *session.Session) bool {
	own, err := netip.ParseAddrPort(s.LocalAddr())
	return s.Local() || err == nil && own.Addr().Unmap() == s.Conn.Socket().Remote().Addr().Unmap()
}

func logRequest(c *command.Ctx, argument string) {
	c.Logf(logs.Notice, "QUORUM %s %s requested by '%s'", c.Arg(1), argument, exec.SessionOf(c).Brief())
}

// QUORUM HELP

func help(c *command.Ctx) error {
	c.Help(
		"ADD <host>:<port>[@<quorum-port>]",
		"    Let an empty server at this address join the group.",
		"REMOVE <host>:<port>",
		"    Remove the member at this address.",
		"RECOVER ACCEPT-DATA-LOSS",
		"    Create a new group from this member's data, after a majority has lost theirs.",
		"SHARD ADD [<host>:<port>[@<quorum-port>] ...]",
		"    Add empty groups to the cluster as shards, and even out the slots.",
		"SHARD REMOVE <host>:<port>",
		"    Move all slots away from the shard with this member, and then forget it.",
		"SHARD LIST",
		"    Show the shards, the open move, and why the last one failed.",
		"SHARD PAUSE <seconds>",
		"    Start no move for that long. 0 ends the pause.",
	)
	return nil
}
