package script

import (
	"bytes"
	"crypto/sha1"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/sandbox"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
	"sigrun/internal/sys/logs"
)

// maxSandboxes bounds the memory and the address space that debugging can take.
const maxSandboxes = 8

// SCRIPT DEBUG YES|SYNC|NO [engine]

func scriptDebug(c *command.Ctx) error {
	s, mode := exec.SessionOf(c), c.Arg(2)
	switch {
	case len(c.Argv) > 4:
		return c.ErrUsage()
	case c.Nested():
		return command.ReplyError("ERR SCRIPT DEBUG must be called outside a pipeline")
	case len(c.Argv) == 4 && !command.Is(c.Arg(3), "lua"):
		return command.ReplyError("ERR No scripting engine found with name '" + string(c.Arg(3)) + "' to enable debug")
	case !command.Is(mode, "yes") && !command.Is(mode, "sync") && !command.Is(mode, "no"):
		return command.ReplyError("ERR Use SCRIPT DEBUG YES/SYNC/NO")
	case command.Is(mode, "sync") && c.Config.InGroup():
		return command.ReplyError("ERR SCRIPT DEBUG SYNC is not allowed in a quorum group; use SCRIPT DEBUG YES")
	}
	s.Set(session.DebugSandboxed, command.Is(mode, "yes"))
	s.Set(session.DebugSync, command.Is(mode, "sync"))
	c.W.OK()
	return nil
}

// debuggable wraps h so that the script runs in the debugger instead if the client has enabled SCRIPT DEBUG.
func (e *Engine) debuggable(h command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		s := exec.SessionOf(c)
		if !s.Is(session.DebugSandboxed|session.DebugSync) || s.Is(session.Internal) {
			return h(c)
		}
		switch bySHA := strings.HasPrefix(c.Spec.Name, "evalsha"); {
		case bySHA && len(c.Arg(1)) != 2*sha1.Size:
			return errNoScript
		case bySHA:
			return command.ReplyError("ERR Please use EVAL instead of EVALSHA for debugging")
		case c.Nested():
			return command.ReplyError("ERR A script cannot be debugged inside a transaction")
		case s.Input.Debugger == nil:
			exec.AnnounceScript(c, s)
			if err := e.startDebugging(c); err != nil {
				endSession(c, nil)
				return err
			}
		}
		return s.Input.Debugger.(*stepper).step(c)
	}
}

func (e *Engine) startDebugging(c *command.Ctx) error {
	keys, err := parseKeys(c, command.ErrNotInteger)
	if err != nil {
		return err
	}
	body := string(c.Arg(1))
	f, code, err := parseShebang(body)
	if err != nil {
		return err
	}
	p := &stepper{runner: runner{random: num.NewRandom()}, spec: c.Spec, flags: f}
	chunk, err := p.compile(c, body, code)
	if err != nil {
		return compileError(err)
	}
	if err := mayRun(c, f, c.Spec.Is(command.ReadOnly)); err != nil {
		return err
	}
	if err := e.isolate(c, p); err != nil {
		return err
	}
	for _, arg := range c.Argv {
		p.argv = append(p.argv, bytes.Clone(arg))
	}
	p.state = p.newState(c, true)
	p.state.MemoryLimit, p.state.LimitName = limit(c), limitName
	p.state.SharedLimit, p.state.Available = &lua.SharedLimit{}, available(c)
	stdlib.SetDeprecated(p.state, c.Config.Bool(config.LuaEnableInsecureAPI))
	setArguments(p.state, c, keys)
	p.launch(chunk.Function())
	exec.SessionOf(c).Input.Debugger = p
	return nil
}

// isolate keeps other clients from seeing half of the script's work, until p.release.
func (e *Engine) isolate(c *command.Ctx, p *stepper) (err error) {
	engine, s := exec.EngineOf(c), exec.SessionOf(c)
	if s.Is(session.DebugSync) {
		engine.Logf(logs.Notice,
			"Synchronous debugging eval session started. Other clients wait until it ends, or until CLIENT KILL ID %d.",
			s.ID)
		engine.State.Set(state.Debugging, true)
		p.release = func() {
			engine.State.Set(state.Debugging, false)
			engine.Logf(logs.Notice, "Synchronous debugging eval session ended")
		}
		return nil
	}
	if e.sandboxes.Load() >= maxSandboxes {
		return command.ReplyError("ERR Too many scripts are being debugged")
	}
	if p.sandbox, err = sandbox.New(c.Tx, engine.Config); err != nil {
		return command.ReplyError("ERR Can't run EVAL in debugging mode: " + err.Error())
	}
	e.sandboxes.Add(1)
	p.release = func() {
		if err := p.sandbox.Close(); err != nil {
			engine.Logf(logs.Warning, "Cannot free the memory of a debugging session: %v", err)
		}
		e.sandboxes.Add(-1)
	}
	return nil
}
