package exec

import (
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/sys/logs"
)

// reject answers the request in the frame, which does not run.
func (w *Worker) reject(s *session.Session, err error) {
	if err == command.ErrHTTP {
		w.limits.RefuseHTTP(s)
		return
	}
	c := &w.frame.Ctx
	w.Stats.AuditRefusal(c, s, err.Error())
	if s.Is(session.Replica) {
		w.rejectReplica(s, c.Spec, err)
		return
	}
	w.writeRejection(c.Spec, w.multi.Refused(s, c.Spec, err))
	if isExec(c.Spec) && s.LoggedIn() { // monitors have seen its MULTI
		w.Messages.Monitor.Ran(c, s)
	}
	w.output.EndReply(s)
}

// rejectReplica closes the connection of a replica, which cannot be sent a reply.
func (w *Worker) rejectReplica(s *session.Session, spec *command.Spec, err error) {
	name := "<unknown>"
	if spec != nil {
		name = spec.Name
		w.engine.Logf(logs.Warning,
			"== CRITICAL == This primary is sending an error to its replica: '%v' after processing the command '%s'",
			err, name)
	}
	w.engine.Logf(logs.Warning, "Replica generated a reply to command '%s', disconnecting it: %s",
		name, w.Turn.View().ForLog(s))
	s.Abort(err)
}

// rejectProtocol answers input that cannot be parsed, and closes the connection.
func (w *Worker) rejectProtocol(s *session.Session, err error) {
	w.frame.Begin(s, nil, nil)
	if w.verbose() {
		w.engine.Logf(logs.Verbose, "Protocol error (%s) from client: %s.",
			strings.TrimPrefix(err.Error(), "ERR Protocol error: "), w.Turn.View().ForLog(s))
	}
	w.output.BeginReply()
	w.writeRejection(nil, err)
	w.output.EndReply(s)
	s.Set(session.Closing, true)
	w.output.SwitchTo(nil)
	s.Quit()
}

// writeRejection counts and writes an error reply. spec may be nil.
func (w *Worker) writeRejection(spec *command.Spec, err error) {
	text := err.Error()
	w.Stats.Rejected(spec, text)
	if w.engine.Config.Bool(config.ExtendedRedisCompatibility) {
		text = command.AsRedis(text)
	}
	w.output.writer.Error(text)
}
