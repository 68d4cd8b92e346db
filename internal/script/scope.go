package script

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/script/closed"
)

// The plans of the scripts that are open for another reason than their own code.
var (
	planOfDebugged = closed.Open("it is being debugged")
	planOfInsecure = closed.Open("lua-enable-insecure-api is on")
	planOfAltered  = closed.Open("an earlier script has changed the settings of the Lua state")
	planOfMissing  = closed.Open("it does not compile or is not loaded yet")
	planOfStateful = closed.Open("its library keeps values between calls or does more than register functions")
)

// planOfError is for a command that will find no script. After a restart every client sends some.
var planOfError = new(closed.Plan)

// RunsClosed implements exec.Scripts. Locking all partitions is never wrong, so it leaves all errors to the handler.
func (e *Engine) RunsClosed(c *command.Ctx, spec *command.Spec, argv [][]byte, scope *exec.ScriptScope) bool {
	keys, err := countKeys(argv, command.ErrNotInteger)
	if err != nil {
		scope.Name, scope.Why = spec.Name, "its number of keys is wrong"
		return false
	}
	name, plan := e.planOf(c, spec, argv, scope)
	switch {
	case exec.SessionOf(c).Is(session.DebugSandboxed | session.DebugSync):
		plan = planOfDebugged
	case c.Config.Bool(config.LuaEnableInsecureAPI):
		plan = planOfInsecure
	}
	run := &e.runs[exec.LoopOf(c)]
	scope.Name, scope.Why = name, plan.Resolve(&run.Run, argv[3:3+keys], argv[3+keys:])
	scope.Links = scope.Links || run.Links
	for _, key := range run.Keys {
		scope.Add(key)
	}
	run.Forget()
	if scope.Why != "" || spec != c.Spec {
		scope.Script = nil // planned will not take it
	}
	return scope.Why == ""
}

// plannedRun has the buffers of RunsClosed for one loop.
type plannedRun struct {
	closed.Run
	_ [64]byte // no two loops share a cache line
}

// planned returns the script for which c has locked its partitions, or nil if EVALSHA has found none. ok is false if c
// may look for any script.
func planned(c *command.Ctx) (s *script, ok bool) {
	if c.Nested() || c.Tx.Locks.All() {
		return nil, false
	}
	scope := exec.ScriptScopeOf(c)
	s, _ = scope.Script.(*script)
	scope.Script = nil
	return s, true
}

// planOf returns the plan of the script that a command line of the request c runs, and its name for the statistics.
func (e *Engine) planOf(
	c *command.Ctx, spec *command.Spec, argv [][]byte, scope *exec.ScriptScope,
) (name string, plan *closed.Plan) {
	name, plan, state := spec.Name, planOfMissing, &e.common.eval
	if spec.Name == "fcall" || spec.Name == "fcall_ro" {
		state = &e.common.functions
		switch f := e.registry.find(argv[1]); {
		case !e.inSync():
		case f == nil:
			return name, planOfError
		default:
			name, plan = f.name, f.plan
		}
	} else {
		s := e.scriptOf(c, spec, argv[1])
		scope.Script = s
		switch {
		case s != nil:
			name, plan = s.name, s.plan
		case spec == c.Spec && bySHA(spec): // in a transaction, an earlier command may load the script
			return name, planOfError
		}
	}
	if state.altered.Load() {
		plan = planOfAltered
	}
	return name, plan
}

func bySHA(spec *command.Spec) bool { return spec.Name == "evalsha" || spec.Name == "evalsha_ro" }

// scriptOf returns the script that a variant of EVAL names with its first argument, or nil.
func (e *Engine) scriptOf(c *command.Ctx, spec *command.Spec, arg []byte) (s *script) {
	switch {
	case bySHA(spec):
		return e.cache.lookup(arg)
	case spec == c.Spec:
		s, _ = e.find(c, arg, true)
		return s
	}
	// The script is queued in a transaction, so it must not be in the cache before its turn comes, if it ever does.
	s = e.cache.lookupBody(arg)
	if s == nil {
		s, _ = e.compileFor(c, arg)
	}
	return s
}

// interpreterFor returns the common interpreter if c has locked all partitions, and otherwise one of c's event loop.
func (e *Engine) interpreterFor(c *command.Ctx) *interpreter {
	if c.Tx.Locks.All() {
		return e.common
	}
	return e.all[1+exec.InterpreterOf(c)]
}
