package script

import (
	"crypto/sha1"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/script/lua"
)

// EVAL script numkeys [key ...] [arg ...]

func (e *Engine) runEval(c *command.Ctx) error {
	n, err := parseKeys(c, command.ErrNotInteger)
	if err != nil {
		return err
	}
	s, isPlanned := planned(c)
	if !isPlanned {
		if s, err = e.find(c, c.Arg(1), true); err != nil {
			return err
		}
	}
	return e.runScript(c, s, n)
}

// EVALSHA sha1 numkeys [key ...] [arg ...]

func (e *Engine) runEvalSHA(c *command.Ctx) error {
	if len(c.Arg(1)) != 2*sha1.Size {
		return errNoScript // takes precedence over errors in other arguments
	}
	n, err := parseKeys(c, command.ErrNotInteger)
	if err != nil {
		return err
	}
	s, isPlanned := planned(c)
	if !isPlanned {
		s = e.cache.lookup(c.Arg(1))
	}
	if s == nil {
		return errNoScript
	}
	return e.runScript(c, s, n)
}

const errNoScript = command.ReplyError("NOSCRIPT No matching script.")

var keysName, argvName = lua.Constant("KEYS"), lua.Constant("ARGV")

func (e *Engine) runScript(c *command.Ctx, s *script, keys int) error {
	e.cache.touch(s)
	in := e.interpreterFor(c)
	st := e.state(c, in, &in.eval)
	if s.fns[in.index].IsNil() {
		s.fns[in.index] = s.chunk.Function()
	}
	fn := s.fns[in.index]
	if in.eval.immutable {
		st.BeginRecycling() // safe, because fn has no upvalues that could retain a value
	}
	setArguments(st, c, keys)
	err := in.execute(c, st, entryPoint{flags: s.flags, fn: fn})
	// Drop all references to the values of this run before their memory is reused.
	st.Globals().Set(keysName, lua.Nil)
	st.Globals().Set(argvName, lua.Nil)
	fn.SetEnv(nil)
	st.Recycle()
	e.settle(c, in, &in.eval)
	return err
}

func setArguments(st *lua.State, c *command.Ctx, keys int) {
	g := st.Globals()
	g.Set(keysName, st.NewList(c.Argv[3:3+keys]))
	g.Set(argvName, st.NewList(c.Argv[3+keys:]))
}

// SCRIPT LOAD script

func (e *Engine) scriptLoad(c *command.Ctx) error {
	s, err := e.find(c, c.Arg(2), false)
	if err != nil {
		return err
	}
	shareWithGroup(c)
	c.W.BulkString(s.name)
	return nil
}

// shareWithGroup makes the other members of a quorum group run the command too, so that the next leader has the same
// loaded scripts.
func shareWithGroup(c *command.Ctx) { c.Outcome.Published = c.Settings.InGroup && c.Propagating() }

// SCRIPT EXISTS sha1 [sha1 ...]

func (e *Engine) scriptExists(c *command.Ctx) error {
	c.W.Array(len(c.Argv) - 2)
	for _, sha := range c.Argv[2:] {
		n := int64(0)
		if e.cache.lookup(sha) != nil {
			n = 1
		}
		c.W.Int(n)
	}
	return nil
}

// SCRIPT FLUSH [ASYNC|SYNC]

func (e *Engine) scriptFlush(c *command.Ctx) error {
	a := c.Args(2)
	if len(c.Argv) > 3 || a.Left() == 1 && !a.Flag("async") && !a.Flag("sync") {
		return command.ReplyError("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	}
	e.flushScripts()
	e.count(c)
	shareWithGroup(c)
	c.W.OK()
	return nil
}

// SCRIPT SHOW sha1

func (e *Engine) scriptShow(c *command.Ctx) error {
	s := e.cache.lookup(c.Arg(2))
	if s == nil {
		return errNoScript
	}
	c.W.BulkString(s.body)
	return nil
}

// SCRIPT KILL

func (e *Engine) scriptKill(c *command.Ctx) error { return e.killRunning(c, false) }

// FUNCTION KILL

func (e *Engine) functionKill(c *command.Ctx) error { return e.killRunning(c, true) }

func (e *Engine) killRunning(c *command.Ctx, function bool) error {
	if err := e.busy.kill(function, exec.EngineOf(c).Durability.Grouped()); err != nil {
		return err
	}
	c.W.OK()
	return nil
}

func scriptHelp(c *command.Ctx) error {
	c.Help(
		"DEBUG (YES|SYNC|NO) [<engine>]",
		"    Debug the next script. YES discards its changes; SYNC keeps them and blocks other clients.",
		"EXISTS <sha1> [<sha1> ...]",
		"    Check for each digest whether its script is cached.",
		"FLUSH [ASYNC|SYNC]",
		"    Empty the script cache. SYNC finishes before replying.",
		"KILL",
		"    Stop the running script, unless it has already written data.",
		"LOAD <script>",
		"    Cache a script for EVALSHA and return its digest.",
		"SHOW <sha1>",
		"    Return the source of a cached script.",
	)
	return nil
}
