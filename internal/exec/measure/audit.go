package measure

import (
	"bytes"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/telemetry/audit"
)

// auditor is an audit file and the events that it wants.
type auditor struct {
	file   *audit.Log
	events int64 // bits of audit-events
}

// SetAudit sends the events that audit-events names to file, from the next turn on.
// A nil file turns auditing off.
func (m *Server) SetAudit(file *audit.Log) {
	if file == nil {
		m.auditor.Store(nil)
		return
	}
	m.auditor.Store(&auditor{file, m.Config.Int(config.AuditEvents)})
}

// AuditCounts returns how many events were written and how many were dropped.
func (m *Server) AuditCounts() (written, dropped int64) {
	if a := m.auditor.Load(); a != nil {
		return a.file.Counts()
	}
	return 0, 0
}

// AuditSuppressed returns how many refusals were only counted.
func (m *Server) AuditSuppressed() int64 {
	if a := m.auditor.Load(); a != nil {
		return a.file.Suppressed()
	}
	return 0
}

// Auditing reports whether there is an audit file.
func (r *Recorder) Auditing() bool { return r.auditor != nil }

// Audit records a command of s, given the beginning of its reply. refused says that the
// command did not run. The caller has checked Auditing.
func (r *Recorder) Audit(c *command.Ctx, s *session.Session, answer []byte, refused bool) {
	if c.Spec == nil {
		return
	}
	result := resultOf(answer)
	denied := isDenial(c.Spec, result, refused)
	kind := r.auditor.kind(c, denied)
	if kind == "" {
		return
	}
	isRefusal := refused || denied || kind == "auth" && result != "ok"
	if isRefusal && !r.auditor.allowRefusal(s, kind, result) {
		return
	}
	e := audit.Event{Time: r.server.Clock.Wall(), Kind: kind, Result: result, User: s.User().Name(), Client: s.ID,
		Addr: s.Addr(), Name: s.Name, DB: s.DB, Cmd: c.Spec.Name}
	if kind == "auth" && result != "" && result != "ok" {
		e.As = requestedUser(c)
	}
	if c.Spec.ArityOK(len(c.Argv)) { // a refused command may lack its keys
		for _, k := range r.auditKeys.Find(c.Spec, c.Argv) {
			e.Keys = append(e.Keys, k.B)
		}
	}
	r.auditKeys.Trim()
	if kind == "admin" && !refused { // only a command that ran has marked its secrets
		e.Args = c.Outcome.Secrets.Redact(c.Argv)[1:]
	}
	r.auditor.file.Add(&e)
}

// allowRefusal reports whether a refusal gets a line, or is only counted. Anybody could fill the
// disk otherwise.
func (a *auditor) allowRefusal(s *session.Session, kind, result string) bool {
	if result == "NOAUTH" {
		if s.Is(session.AuditedNoAuth) { // a client that lacks a password must not use up the lines of its host
			a.file.CountRefusal(kind, s.Addr())
			return false
		}
		s.Set(session.AuditedNoAuth, true)
	}
	return a.file.AllowRefusal(kind, s.Addr())
}

// denialCodes are the error codes that mean "you may not".
var denialCodes = []string{"NOAUTH", "NOPERM", "WRONGPASS", "DENIED"}

func isDenial(spec *command.Spec, result string, refused bool) bool {
	return result == "NOPERM" || refused && (slices.Contains(denialCodes, result) || spec.Is(command.Protected))
}

// kind is the first wanted kind of event that fits the command, or "".
func (a *auditor) kind(c *command.Ctx, denied bool) string {
	spec := c.Spec
	for _, k := range []struct {
		bit  int64
		name string
		fits bool
	}{
		{config.AuditDenied, "denied", denied},
		{config.AuditAuth, "auth", spec.Name == "auth" || spec.Name == "hello" && len(c.Argv) > 2},
		{config.AuditAdmin, "admin", spec.Categories&command.CatAdmin != 0},
		{config.AuditWrite, "write", mayWrite(spec)},
		{config.AuditRead, "read", spec.Is(command.ReadOnly)},
	} {
		if k.fits && a.events&k.bit != 0 {
			return k.name
		}
	}
	return ""
}

// resultOf is the error code of a reply, or "ok". A reply that comes later is "ok".
func resultOf(answer []byte) string {
	if len(answer) == 0 || answer[0] != '-' {
		return "ok"
	}
	code := answer[1:]
	if end := bytes.IndexAny(code, " \r"); end >= 0 {
		code = code[:end]
	}
	return string(code)
}

// requestedUser is the user that AUTH or HELLO names.
func requestedUser(c *command.Ctx) string {
	if c.Spec.Name == "auth" && len(c.Argv) == 3 {
		return string(c.Argv[1])
	}
	for i := 2; c.Spec.Name == "hello" && i+2 < len(c.Argv); i++ {
		if command.Is(c.Argv[i], "auth") {
			return string(c.Argv[i+1])
		}
	}
	return "default"
}

// mayWrite reports whether a command writes, or runs a script that may.
func mayWrite(spec *command.Spec) bool {
	return spec.Is(command.Write) || spec.Categories&command.CatScripting != 0 && spec.Is(command.MayReplicate)
}
