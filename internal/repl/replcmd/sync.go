package replcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/repl"
	"sigrun/internal/sys/logs"
)

// PSYNC id offset [FAILOVER]

func (h handlers) psync(c *command.Ctx) error {
	next, ok := num.ParseInt(c.Arg(2))
	if !ok {
		exec.EngineOf(c).ClientLog.Logf(logs.Warning, "Replica %s asks for synchronization but with a wrong offset",
			exec.SessionOf(c).Conn.Socket().RemoteAddr())
		return command.ErrNotInteger
	}
	failover := len(c.Argv) > 3 && command.Is(c.Arg(3), "failover")
	return h.serve(c, repl.Request{ID: string(c.Arg(1)), Next: next, Failover: failover})
}

// SYNC

func (h handlers) sync(c *command.Ctx) error { return h.serve(c, repl.Request{Legacy: true}) }

// serve turns the client into a replica. As in Valkey, a client that is already a replica gets no reply.
func (h handlers) serve(c *command.Ctx, req repl.Request) error {
	s := exec.SessionOf(c)
	switch {
	case s.Is(session.Replica | session.Monitoring):
		return nil
	case s.Backlog.Present:
		return command.ReplyError("ERR SYNC and PSYNC are invalid with pending output")
	}
	return h.Replication().Sync(exec.WorldOf(c), s, req)
}

// REPLCONF option value [option value ...]

func (h handlers) replconf(c *command.Ctx) error {
	if len(c.Argv)%2 == 0 {
		return command.ErrSyntax
	}
	s := exec.SessionOf(c)
	for args := c.Argv[1:]; len(args) > 0; args = args[2:] {
		var err error
		switch {
		case command.Is(args[0], "ack"):
			h.ack(s, args)
			h.ackStored(s, args[2:])
			return noReply(c)
		case command.Is(args[0], "getack"): // the ACK goes to the primary, not to this client
			h.Replication().Acknowledge()
			return noReply(c)
		case command.Is(args[0], "set-cluster-node-id") && clustered(c):
			err = h.setNodeID(s, command.Text(args[1]))
		default:
			err = h.Replication().SetOption(s, string(args[0]), string(args[1]))
		}
		if err != nil {
			return err
		}
	}
	c.W.OK()
	return nil
}

// noReply ends a command that has no reply. A nested command replies null, because EXEC needs a reply for each command.
func noReply(c *command.Ctx) error {
	if c.Nested() {
		c.W.Null()
	}
	return nil
}

// ack takes ACK offset [FACK offset]. It ignores what it cannot parse.
func (h handlers) ack(s *session.Session, args [][]byte) {
	applied, ok := num.ParseInt(args[1])
	durable := int64(-1)
	if ok && len(args) >= 4 && command.Is(args[2], "fack") {
		durable, ok = num.ParseInt(args[3])
	}
	if ok && s.Is(session.Replica) {
		h.Replication().Ack(s, applied, durable)
	}
}

// ackStored takes STORED offset UNTIL milliseconds, which follow the ACK of an archiver. It ignores anything else.
func (h handlers) ackStored(s *session.Session, args [][]byte) {
	if len(args) < 4 || !command.Is(args[0], "stored") || !command.Is(args[2], "until") {
		return
	}
	offset, validOffset := num.ParseInt(args[1])
	until, validTime := num.ParseInt(args[3])
	if validOffset && validTime {
		h.Replication().AckStored(s, repl.Stored{Offset: offset, UnixMilli: until})
	}
}

// setNodeID records a replica's cluster node ID. It accepts unknown IDs, because a new replica may connect before the
// cluster bus has announced it.
func (h handlers) setNodeID(s *session.Session, id string) error {
	if err := h.CheckNodeID(id); err != nil {
		return err
	}
	h.Replication().SetNodeID(s, id)
	return nil
}
