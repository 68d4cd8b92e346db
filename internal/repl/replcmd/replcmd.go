// Package replcmd implements the commands of replication: REPLICAOF, ROLE and FAILOVER for
// operators, PSYNC, SYNC and REPLCONF for replicas, WAIT and WAITAOF for clients. They parse
// and reply; package repl decides.
package replcmd

import (
	"math"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/net/resp"
	"sigrun/internal/persist"
	"sigrun/internal/repl"
	"sigrun/internal/repl/link"
	"sigrun/internal/sys/logs"
)

// Server is what the commands need. They call it only once the server runs.
type Server interface {
	Replication() *link.Service
	Persist() *persist.Manager
	// CheckNodeID returns an error reply if id is not a valid cluster node ID, or else nil.
	CheckNodeID(id string) error
}

// HandOver makes another member the leader of a quorum group, and replies to c. to may be nil.
type HandOver func(c *command.Ctx, to *repl.Addr) error

type handlers struct {
	Server
	handOverTo HandOver
}

// Handlers returns the commands of this package.
func Handlers(s Server, handOver HandOver) map[string]command.Handler {
	h := handlers{s, handOver}
	return map[string]command.Handler{
		"replicaof": h.replicaOf,
		"slaveof":   h.replicaOf,
		"role":      h.role,
		"failover":  h.failover,
		"psync":     h.psync,
		"sync":      h.sync,
		"replconf":  h.replconf,
		"wait":      h.wait,
		"waitaof":   h.waitAOF,
	}
}

func clustered(c *command.Ctx) bool { return c.Config.Bool(config.ClusterEnabled) }

// REPLICAOF host port | NO ONE

func (h handlers) replicaOf(c *command.Ctx) error {
	if clustered(c) {
		return command.ReplyError("ERR REPLICAOF not allowed in cluster mode.")
	}
	if command.Is(c.Arg(1), "no") && command.Is(c.Arg(2), "one") {
		return h.changeRole(c, (*repl.Node).Promote, "PRIMARY MODE", "OK")
	}
	primary, err := parsePrimary(c.Arg(1), c.Arg(2))
	if err != nil {
		return err
	}
	follow := func(n *repl.Node) (bool, error) { return n.Follow(primary) }
	return h.changeRole(c, follow, "REPLICAOF "+primary.String(), "OK Already connected to specified master")
}

// changeRole runs event, and logs the new role as name. unchanged is the reply if the server already had that role.
func (h handlers) changeRole(c *command.Ctx, event func(*repl.Node) (bool, error), name, unchanged string) (err error) {
	changed := false
	h.Replication().Step(exec.WorldOf(c), func(n *repl.Node) { changed, err = event(n) })
	switch {
	case err != nil:
		return err
	case !changed:
		c.W.SimpleString(unchanged)
		return nil
	}
	c.Logf(logs.Notice, "%s enabled (user request from '%s')", name, exec.SessionOf(c).Brief())
	c.W.OK()
	return nil
}

func parsePrimary(host, port []byte) (repl.Addr, error) {
	n, ok := num.ParseInt(port)
	if !ok || n < 0 || n > math.MaxUint16 {
		return repl.Addr{}, command.ReplyError("ERR Invalid master port")
	}
	if len(host) == 0 || !repl.ValidHost(string(host)) {
		return repl.Addr{}, command.ReplyError("ERR Invalid master host")
	}
	return repl.Addr{Host: string(host), Port: int(n)}, nil
}

// ROLE

func (h handlers) role(c *command.Ctx) error {
	v := h.Replication().Info(exec.InspectionOf(c).World()).View
	w := c.W
	if v.Link.State != repl.NoPrimary {
		writeReplicaRole(w, v.Link, v.Offset)
		return nil
	}
	w.Array(3)
	w.BulkString("master")
	w.Int(v.Offset)
	online := slices.DeleteFunc(v.Peers, func(p repl.PeerView) bool { return p.State != repl.Online })
	w.Array(len(online))
	for _, p := range online {
		w.Array(3)
		w.BulkString(p.Addr.Host)
		w.BulkString(strconv.Itoa(p.Addr.Port))
		w.BulkString(strconv.FormatInt(p.Acked, 10))
	}
	return nil
}

func writeReplicaRole(w *resp.Writer, l repl.LinkView, offset int64) {
	status := l.State.String()
	if l.Refusing {
		status = "refused-empty-primary"
	}
	if l.State != repl.Connected {
		offset = -1
	}
	w.Array(5)
	w.BulkString("slave")
	w.BulkString(l.Primary.Host)
	w.Int(int64(l.Primary.Port))
	w.BulkString(status)
	w.Int(offset)
}

// FAILOVER [TO host port [FORCE]] [ABORT] [TIMEOUT milliseconds]

func (h handlers) failover(c *command.Ctx) (err error) {
	if c.Config.InGroup() {
		return h.handOver(c)
	}
	if clustered(c) {
		return command.ReplyError("ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.")
	}
	event := (*repl.Node).AbortFailover
	if len(c.Argv) != 2 || !command.Is(c.Arg(1), "abort") {
		req, err := parseFailover(c.Argv[1:])
		if err != nil {
			return err
		}
		event = func(n *repl.Node) error { return n.Failover(req) }
	}
	h.Replication().Step(exec.WorldOf(c), func(n *repl.Node) { err = event(n) })
	if err == nil {
		c.W.OK()
	}
	return err
}

// handOver handles FAILOVER in a quorum group. A leadership transfer never loses a write and has its own timeout, so
// FORCE and TIMEOUT are ignored.
func (h handlers) handOver(c *command.Ctx) error {
	if len(c.Argv) == 2 && command.Is(c.Arg(1), "abort") {
		return command.ReplyError("ERR The handover of a quorum group cannot be aborted.")
	}
	req, err := parseFailover(c.Argv[1:])
	if err != nil {
		return err
	}
	return h.handOverTo(c, req.Target)
}

func parseFailover(args [][]byte) (req repl.FailoverRequest, err error) {
	for len(args) > 0 {
		switch {
		case command.Is(args[0], "timeout") && len(args) > 1 && req.Timeout == 0:
			millis, ok := num.ParseInt(args[1])
			if !ok {
				return req, command.ErrNotInteger
			}
			if millis <= 0 {
				return req, command.ReplyError("ERR FAILOVER timeout must be greater than 0")
			}
			req.Timeout = min(time.Duration(millis), math.MaxInt64/time.Millisecond) * time.Millisecond
			args = args[2:]
		case command.Is(args[0], "to") && len(args) > 2 && req.Target == nil:
			port, ok := num.ParseInt(args[2])
			if !ok {
				return req, command.ErrNotInteger
			}
			req.Target = &repl.Addr{Host: string(args[1]), Port: int(port)}
			args = args[3:]
		case command.Is(args[0], "force") && !req.Force:
			req.Force = true
			args = args[1:]
		default:
			return req, command.ErrSyntax
		}
	}
	return req, nil
}
