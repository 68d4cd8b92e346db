package measure

import (
	"bytes"
	"slices"
	"strings"

	"sigrun/internal/acl"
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

// AuditCounts returns how many events were written and how many were dropped, and how many refusals were only counted
// because of rate limiting.
func (m *Server) AuditCounts() (written, dropped, suppressed int64) {
	if a := m.auditor.Load(); a != nil {
		written, dropped = a.file.Counts()
		suppressed = a.file.Suppressed()
	}
	return written, dropped, suppressed
}

// Auditing reports whether there is an audit file.
func (r *Recorder) Auditing() bool { return r.auditor != nil }

// Audit records a command of s that has run, given the beginning of its reply. A command that now waits is recorded as
// pending, and needs another call when it has its reply. That way it leaves a line even if its client hangs up, or the
// server stops. The caller has checked Auditing.
func (r *Recorder) Audit(c *command.Ctx, s *session.Session, answer []byte) {
	switch {
	case s.Is(session.Internal): // the server that first ran the command has recorded it
	case isHeartbeat(c.Spec, s):
	case c.Outcome.Wait != nil:
		r.audit(c, s, "pending", false)
	default:
		r.audit(c, s, resultOf(answer), false)
	}
}

// AuditRefusal records a command of s that did not run, given the text of its error. Without an audit file it does
// nothing.
func (r *Recorder) AuditRefusal(c *command.Ctx, s *session.Session, text string) {
	if r.Auditing() && c.Spec != nil {
		code, _, _ := strings.Cut(text, " ")
		r.audit(c, s, code, true)
	}
}

// AuditCertificate records that s has logged in by its certificate, or that no enabled user has the certificate's name.
// The caller has checked Auditing.
func (r *Recorder) AuditCertificate(s *session.Session, name string, ok bool) {
	e := r.eventOf(s, "auth", "ok", "certificate")
	if !ok {
		e.Result, e.As = "DENIED", name
	}
	wanted := r.auditor.events&config.AuditAuth != 0
	if wanted && (ok || r.auditor.allowRefusal(s, e.Kind, e.Result)) {
		r.auditor.file.Add(&e)
	}
}

// AuditUser records the permissions of a user or role after a change. The audit entry of the command cannot show them:
// rules are cumulative, ACL LOAD has no rules as arguments, and the followers of a quorum group see no command at all.
func (m *Server) AuditUser(change acl.Change) {
	a := m.auditor.Load()
	if a == nil || a.events&config.AuditAdmin == 0 {
		return
	}
	e := audit.Event{
		Time: m.Clock.Wall(), Kind: "admin", Result: "ok", Cmd: "user changed",
		Args: [][]byte{[]byte(change.Name)}, Rights: change.Rights,
	}
	if acl.IsPasswordRule(e.Args[0]) { // the name was omitted, so a password was taken for it
		e.Args[0] = []byte("(redacted)")
	}
	switch {
	case change.IsRole && change.Rights == "":
		e.Cmd = "role deleted"
	case change.IsRole:
		e.Cmd = "role changed"
	case change.Rights == "":
		e.Cmd = "user deleted"
	case change.Passwords:
		e.Args = append(e.Args, []byte("passwords changed"))
	}
	a.file.Add(&e)
}

func (r *Recorder) eventOf(s *session.Session, kind, result, cmd string) audit.Event {
	return audit.Event{
		Time: r.server.Clock.Wall(), Kind: kind, Result: result, Cmd: cmd,
		User: s.User().Name(), Client: s.ID, Addr: s.Addr(), Name: s.Name, DB: s.DB,
	}
}

// isHeartbeat reports whether another server sends the command regularly, even when nothing happens.
func isHeartbeat(spec *command.Spec, s *session.Session) bool {
	return s.Is(session.Replica) && spec.Name == "replconf" || s.Is(session.Shard) && spec.Name == "quorum|status"
}

// audit records a command if audit-events asks for it. refused says that the command did not run.
func (r *Recorder) audit(c *command.Ctx, s *session.Session, result string, refused bool) {
	denied := isDenial(c.Spec, result, refused)
	kind := r.auditor.kind(c, denied)
	if kind == "" {
		return
	}
	isRefusal := refused || denied || kind == "auth" && result != "ok"
	if isRefusal && !r.auditor.allowRefusal(s, kind, result) {
		return
	}
	e := r.eventOf(s, kind, result, c.Spec.Name)
	e.Within = originNames[c.Origin]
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
		e.Args = secretsOf(c, result).Redact(c.Argv)[1:]
	}
	r.auditor.file.Add(&e)
}

// secretsOf returns the arguments that the audit file must not show.
func secretsOf(c *command.Ctx, result string) command.Secrets {
	var marked command.Secrets
	switch c.Spec.Name {
	// These commands mark all arguments as secret, for the logs that clients can read. The audit file hides only the
	// passwords.
	case "acl|setuser", "acl|deluser":
		if accepted := result == "ok" || result == "pending"; !accepted {
			return c.Outcome.Secrets // an invalid name or rule may hold a misplaced password
		}
		for i, arg := range c.Argv {
			if acl.IsPasswordRule(arg) {
				marked = marked.With(i)
			}
		}
	case "function|load", "function|restore": // code may hold secrets
		for i := 2; i < len(c.Argv); i++ {
			marked = marked.With(i)
		}
	default:
		return c.Outcome.Secrets
	}
	return marked
}

// allowRefusal reports whether a refusal is written to the audit file, or only counted. Without this rate limit, any
// client could fill the disk.
func (a *auditor) allowRefusal(s *session.Session, kind, result string) bool {
	if result == "NOAUTH" {
		if s.Is(session.AuditedNoAuth) { // one client must not use up its host's quota of audit lines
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
	inScript := c.Origin == command.FromScript // the script's audit entry covers its reads and writes
	for _, k := range []struct {
		bit  int64
		name string
		fits bool
	}{
		{config.AuditDenied, "denied", denied},
		{config.AuditAuth, "auth", spec.Name == "auth" || spec.Name == "hello" && len(c.Argv) > 2},
		{config.AuditAdmin, "admin", isAdministrative(spec)},
		{config.AuditWrite, "write", mayWrite(spec) && !inScript},
		{config.AuditRead, "read", spec.Is(command.ReadOnly) && !inScript},
	} {
		if k.fits && a.events&k.bit != 0 {
			return k.name
		}
	}
	return ""
}

// isAdministrative reports whether a command concerns the server rather than some keys. That includes the writes which
// name no key, such as FLUSHALL, SWAPDB, FUNCTION DELETE and FT.DROPINDEX.
func isAdministrative(spec *command.Spec) bool {
	writesWithoutKeys := spec.Is(command.Write) && len(spec.Keys) == 0 && spec.GetKeys == nil
	return spec.Categories&command.CatAdmin != 0 || writesWithoutKeys || spec.Name == "script|flush"
}

// resultOf is the error code of a reply, or "ok".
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
