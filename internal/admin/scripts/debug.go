package scripts

import (
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
)

const (
	errNoDebugger = command.ReplyError("ERR SCRIPT DEBUG is not supported: this server has no Lua debugger")
	errNotRun     = command.ReplyError("ERR The script was not run: this connection asked to debug it, and this server has no Lua debugger")
)

// SCRIPT DEBUG YES|SYNC|NO

func scriptDebug(c *command.Ctx) error {
	switch mode := c.Arg(2); {
	case command.Is(mode, "yes"), command.Is(mode, "sync"):
		exec.SessionOf(c).Set(session.ExpectsDebugger, true)
		return errNoDebugger
	case !command.Is(mode, "no"):
		return command.ReplyError("ERR Use SCRIPT DEBUG YES/SYNC/NO")
	}
	exec.SessionOf(c).Set(session.ExpectsDebugger, false)
	c.W.OK()
	return nil
}

// unlessDebugging refuses the first script after a refused SCRIPT DEBUG. valkey-cli --ldb
// ignores that refusal and sends its script, whose author expects it to stop at the first
// line and to change nothing.
func unlessDebugging(h command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if s := exec.SessionOf(c); s.Is(session.ExpectsDebugger) {
			s.Set(session.ExpectsDebugger, false)
			return errNotRun
		}
		return h(c)
	}
}
