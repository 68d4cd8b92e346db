package script

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/scripting"
	"sigrun/internal/exec/session"
)

// Scope decides what a client's EVAL, EVALSHA or FCALL has to lock. The caller holds its loop's gate, and after
// scripting.Closed keeps it until the handler runs. Open is never wrong, so Scope leaves all errors to the handler.
func (e *Engine) Scope(c *command.Ctx) scripting.Scope {
	if exec.SessionOf(c).Is(session.DebugSandboxed | session.DebugSync) {
		return scripting.Global
	}
	w := exec.WorkerOf(c)
	// A slow script has left the loop and taken the interpreter along. Making another one would let clients start any
	// number of endless scripts.
	taken := e.loops[w.Turn.Worker].run.c != nil
	if taken || w.Engine().Config.Bool(config.LuaEnableInsecureAPI) || !e.isClosed(c) {
		return scripting.Open
	}
	return scripting.Closed
}

func (e *Engine) isClosed(c *command.Ctx) bool {
	var s *script
	switch c.Spec.Name {
	case "fcall", "fcall_ro":
		f := e.registry.find(c.Arg(1))
		return f != nil && f.closed && e.inSync() && !e.common.functions.altered.Load()
	case "evalsha", "evalsha_ro":
		s = e.cache.lookup(c.Arg(1))
	default:
		if _, err := parseKeys(c, command.ErrNotInteger); err == nil {
			s, _ = e.find(c, c.Arg(1), true)
		}
	}
	return s != nil && s.closed && !e.common.eval.altered.Load()
}

// interpreterFor returns the interpreter that belongs to what the script of c has locked.
func (e *Engine) interpreterFor(c *command.Ctx) *interpreter {
	if c.Tx.Locks.HasToken() {
		return e.common
	}
	return e.loops[exec.WorkerOf(c).Turn.Worker]
}
