package admission

import (
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
)

// Request is a command line that is being checked for admission. A check must not keep it.
type Request struct {
	Session  *session.Session
	Spec     *command.Spec
	Argv     [][]byte
	InScript bool         // the command was called by a script
	Ctx      *command.Ctx // the client's request: for a command in a script, the EVAL or EXEC around it
	Routing  *Routing

	checker *Checker
}

// Leased reports whether the server held its lease, and so could acknowledge writes, when the worker's turn began.
func (r *Request) Leased() bool { return r.checker.leased(r.Session) }

// ServerBusy reports whether a script has run for longer than busy-reply-threshold.
func (r *Request) ServerBusy() bool { return r.checker.state.Any(state.Busy) }

// ScriptAccess returns what the script of a command line declares: ReadOnly, Write with or without DenyOOM, or 0.
func (r *Request) ScriptAccess(spec *command.Spec, argv [][]byte) command.Flag {
	return r.checker.worker.ScriptAccess(spec, argv)
}

// scriptDeclares reports whether r runs a script that declares flag. For EXEC it looks at the queued commands.
func (r *Request) scriptDeclares(flag command.Flag) bool {
	declares := func(q session.Queued) bool { return q.Spec.RunsScript() && r.ScriptAccess(q.Spec, q.Argv)&flag != 0 }
	if q := r.Queue(); q != nil {
		return q.Scripts && slices.ContainsFunc(q.Commands, declares)
	}
	return declares(session.Queued{Spec: r.Spec, Argv: r.Argv})
}

// Pause returns a wait that delays r until the server's state next changes; see state.State.Changed.
func (r *Request) Pause() *command.Wait {
	return &command.Wait{Reason: command.ForPause, Until: r.checker.next.Change}
}

// Queue returns the transaction that r runs, or nil if r is not an EXEC after MULTI.
func (r *Request) Queue() *session.Queue {
	if q := r.Session.Multi.Queue; q != nil && r.Spec.Name == "exec" {
		return q
	}
	return nil
}

// hasConditions reports whether r is an EXEC with conditions. They count as one more command, which only reads.
func (r *Request) hasConditions() bool { return len(r.Argv) > 1 && r.Queue() != nil }

// hasFetched reports whether r starts again after a wait for its cold values.
func (r *Request) hasFetched() bool {
	return r.Session.Is(session.Retrying) && r.Session.Wait.Fetch.Count > 0
}

// Any reports whether the command has one of the flags. For EXEC it looks at the
// queued commands.
func (r *Request) Any(flags command.Flag) bool {
	if q := r.Queue(); q != nil {
		return q.Flags&flags != 0 || flags&command.ReadOnly != 0 && r.hasConditions()
	}
	return r.Spec.Any(flags)
}

// All reports whether the command has all of the flags. For EXEC, every queued command must.
func (r *Request) All(flags command.Flag) bool {
	if r.hasConditions() && flags != command.ReadOnly {
		return false
	}
	if q := r.Queue(); q != nil {
		return !slices.ContainsFunc(q.Commands, func(q session.Queued) bool { return !q.Spec.Is(flags) })
	}
	return r.Spec.Is(flags)
}
