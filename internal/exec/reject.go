package exec

import (
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/sys/logs"
)

// reject answers the request in the frame, which does not run.
func (w *worker) reject(s *session.Session, err error) {
	if err == command.ErrHTTP {
		w.limits.refuseHTTP(s)
		return
	}
	c := &w.frame.ctx
	w.users.refused()
	w.stats.AuditRefusal(c, s, err.Error())
	if s.Is(session.Closing) { // killed while it waited for locks; as in Valkey, it sees only the end of its connection
		return
	}
	if s.Is(session.Replica) {
		w.rejectReplica(s, c.Spec, err)
		return
	}
	w.writeRejection(c.Spec, w.multi.refused(s, c.Spec, err))
	if isExec(c.Spec) && s.LoggedIn() { // MONITOR showed the MULTI, so show the EXEC too
		w.messages.monitor.ran(c, s)
	}
	w.output.endReply(s)
	if err == errUserClients {
		w.limits.turnAway(s)
	}
}

// rejectReplica closes the connection of a replica, which cannot be sent a reply.
func (w *worker) rejectReplica(s *session.Session, spec *command.Spec, err error) {
	name := "<unknown>"
	if spec != nil {
		name = spec.Name
		w.engine.Logf(logs.Warning,
			"== CRITICAL == This primary is sending an error to its replica: '%v' after processing the command '%s'",
			err, name)
	}
	w.engine.Logf(logs.Warning, "Replica generated a reply to command '%s', disconnecting it: %s",
		name, w.turn.view().ForLog(s))
	s.Abort(err)
}

// rejectProtocol answers input that cannot be parsed, and closes the connection.
func (w *worker) rejectProtocol(s *session.Session, err error) {
	w.frame.begin(s, nil, nil)
	if w.verbose() {
		w.engine.Logf(logs.Verbose, "Protocol error (%s) from client: %s.",
			strings.TrimPrefix(err.Error(), "ERR Protocol error: "), w.turn.view().ForLog(s))
	}
	w.output.beginReply()
	w.writeRejection(nil, err)
	w.output.endReply(s)
	s.Set(session.Closing, true)
	w.output.switchTo(nil)
	s.Quit()
}

// writeRejection counts and writes an error reply. spec may be nil.
func (w *worker) writeRejection(spec *command.Spec, err error) {
	text := err.Error()
	w.stats.Rejected(spec, text)
	if w.engine.Config.Bool(config.ExtendedRedisCompatibility) {
		text = command.AsRedis(text)
	}
	w.output.writer.Error(text)
}
