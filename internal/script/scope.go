package script

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
)

// RunsClosed reports whether a client's EVAL, EVALSHA or FCALL can run with only the partitions of its declared keys.
// The caller holds its loop's worker lock, and after a true result keeps the worker lock until the handler runs.
// Locking all partitions is never wrong, so RunsClosed leaves all errors to the handler.
func (e *Engine) RunsClosed(c *command.Ctx) bool {
	debugged := exec.SessionOf(c).Is(session.DebugSandboxed | session.DebugSync)
	if debugged || c.Config.Bool(config.LuaEnableInsecureAPI) {
		return false
	}
	return e.idleInterpreter(c) != nil && e.isClosed(c)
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

// interpreterFor returns the common interpreter if c has locked all partitions, and otherwise an idle interpreter of
// c's event loop.
func (e *Engine) interpreterFor(c *command.Ctx) *interpreter {
	if c.Tx.Locks.All() {
		return e.common
	}
	return e.idleInterpreter(c)
}

// interpretersPerLoop is 2 so that an event loop can still run scripts on other keys while a slow script occupies one
// interpreter. Without a limit, clients could start any number of endless scripts.
const interpretersPerLoop = 2

// idleInterpreter returns an interpreter of the loop of c, or nil if slow scripts occupy them all.
func (e *Engine) idleInterpreter(c *command.Ctx) *interpreter {
	for _, in := range e.loops[exec.LoopOf(c)] {
		if in.run.c == nil {
			return in
		}
	}
	return nil
}
