package script

import (
	"crypto/sha1"

	"sigrun/internal/command"
	"sigrun/internal/script/lua"
)

// EVAL script numkeys [key ...] [arg ...]

func (e *Engine) runEval(c *command.Ctx) error {
	n, err := parseKeys(c, command.ErrNotInteger)
	if err != nil {
		return err
	}
	s, err := e.find(c, c.Arg(1), true)
	if err != nil {
		return err
	}
	return e.runScript(c, s, n)
}

// find returns the compiled script of a text, compiling it if need be.
func (e *Engine) find(c *command.Ctx, body []byte, eval bool) (*script, error) {
	if s := e.cache.byBody[string(body)]; s != nil {
		e.cache.used(s, eval)
		return s, nil
	}
	defer e.count(c)
	return e.cache.add(c, string(body), eval)
}

// EVALSHA sha1 numkeys [key ...] [arg ...]

func (e *Engine) runEvalSHA(c *command.Ctx) error {
	if len(c.Arg(1)) != 2*sha1.Size {
		return errNoScript // whatever else is wrong
	}
	n, err := parseKeys(c, command.ErrNotInteger)
	if err != nil {
		return err
	}
	s := e.cache.lookup(c.Arg(1))
	if s == nil {
		return errNoScript
	}
	e.cache.used(s, true)
	return e.runScript(c, s, n)
}

const errNoScript = command.ReplyError("NOSCRIPT No matching script.")

var keysName, argvName = lua.Constant("KEYS"), lua.Constant("ARGV")

func (e *Engine) runScript(c *command.Ctx, s *script, keys int) error {
	st := e.state(c, &e.eval)
	if e.eval.immutable {
		st.BeginRecycling() // s.fn has no upvalues
	}
	setArguments(st, c, keys)
	err := e.runner.execute(c, st, entryPoint{flags: s.flags, fn: s.fn})
	// Nothing that the script has made outlives it.
	st.Globals().Set(keysName, lua.Nil)
	st.Globals().Set(argvName, lua.Nil)
	s.fn.SetEnv(nil)
	st.Recycle()
	e.settle(c, &e.eval)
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
	c.W.BulkString(s.sha)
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
	e.eval, e.cache = vm{}, newCache()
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

// killRunning asks the script that runs to stop.
func (e *Engine) killRunning(c *command.Ctx, function bool) error {
	r := e.runner.running.Load()
	switch {
	case r == nil:
		return command.ReplyError("NOTBUSY No scripts in execution right now.")
	case r.script.Wrote:
		return command.ReplyError(
			"UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.")
	case function && r.function == "":
		return errBusyScript
	case !function && r.function != "":
		return errBusyFunction
	}
	r.script.Kill()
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
