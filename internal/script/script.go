// Package script implements EVAL, SCRIPT, FUNCTION and FCALL on top of internal/script/lua. A script is atomic, and
// need not declare its keys.
//
//	script.go     the engine and its commands
//	scope.go      what a script locks, and where it runs
//	eval.go       EVAL and SCRIPT
//	functions.go  FCALL and FUNCTION; package persist keeps the libraries' sources
//	cache.go      the compiled scripts of EVAL
//	registry.go   the loaded libraries and their functions
//	library.go    loading a library
//	source.go     the flags in the first line of a script, and compiling it
//	run.go        one run, from its checks to the reply
//	busy.go       the scripts that take too long
//	vm.go         the Lua states, their settings and their memory
//	debug.go      SCRIPT DEBUG
//	stepper.go    one run under the debugger
//	api.go        what scripts call: the table redis, also called server
//	convert.go    replies into values and values into replies
//
// A run of a script is closed if package closed can tell beforehand which keys it may touch. It then locks their
// partitions like any command, and uses an interpreter of its own event loop, in parallel with the scripts of other
// loops. Any other run is open. An open script locks all partitions before it starts: if it locked them as it went, it
// would reach keys that other clients have already seen at a later time. Open scripts run in one common interpreter,
// which holds the state that carries over from one script to the next, such as the settings of cjson.
//
// The interpreters share compiled code. The libraries change only while all partitions are locked.
package script

import (
	"sync/atomic"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/script/lua"
)

// Libraries stores the source code of function libraries as part of the data set. Callers must not modify the returned
// slices.
type Libraries interface {
	// Sources returns all sources, oldest first.
	Sources() [][]byte
	// Version changes whenever the sources do.
	Version() uint64
	// KeepLibrary stores a copy of code, and returns the copy.
	KeepLibrary(code []byte) []byte
	DropLibrary(name string)
	FlushLibraries()
}

// Engine holds a server's scripts and functions.
type Engine struct {
	common *interpreter
	all    []*interpreter // the common interpreter and then those of the loops, each at its interpreter.index
	runs   []plannedRun   // by loop

	cache     cache
	registry  registry
	libraries func() Libraries

	busy                     busyList
	memory                   lua.SharedLimit
	evalBytes, functionBytes atomic.Int64 // the sums of vm.bytes

	sandboxes atomic.Int32 // number of open debugging sandboxes; any loop may close one
}

// New returns an Engine for a server with that many loops. It does not call libraries until a command runs.
func New(loops int, libraries func() Libraries) *Engine {
	e, random := &Engine{libraries: libraries, runs: make([]plannedRun, loops)}, num.NewRandom()
	for i := range 1 + loops*exec.InterpretersPerLoop {
		in := &interpreter{index: i, runner: runner{random: random, busy: &e.busy}}
		in.interrupter = in.interrupt
		in.eval.total, in.functions.total = &e.evalBytes, &e.functionBytes
		e.all = append(e.all, in)
	}
	e.common = e.all[0]
	e.registry.version = ^uint64(0)
	return e
}

// Close ends the coroutines that functions have kept. No command may run any more.
func (e *Engine) Close() { e.closeFunctions() }

// Handlers returns the command handlers, keyed by full command name.
func (e *Engine) Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"eval":             e.debuggable(announced(e.runEval)),
		"eval_ro":          e.debuggable(announced(e.runEval)),
		"evalsha":          e.debuggable(announced(e.runEvalSHA)),
		"evalsha_ro":       e.debuggable(announced(e.runEvalSHA)),
		"script|debug":     scriptDebug,
		"script|exists":    e.scriptExists,
		"script|flush":     e.scriptFlush,
		"script|help":      scriptHelp,
		"script|kill":      e.scriptKill,
		"script|load":      e.scriptLoad,
		"script|show":      e.scriptShow,
		"fcall":            announced(e.runFcall),
		"fcall_ro":         announced(e.runFcall),
		"function|delete":  e.functionDelete,
		"function|dump":    e.functionDump,
		"function|flush":   e.functionFlush,
		"function|help":    functionHelp,
		"function|kill":    e.functionKill,
		"function|list":    e.functionList,
		"function|load":    e.functionLoad,
		"function|restore": e.functionRestore,
		"function|stats":   e.functionStats,
	}
}

// announced wraps h so that MONITOR shows the command before the commands that its script calls.
func announced(h command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		exec.AnnounceScript(c, exec.SessionOf(c))
		return h(c)
	}
}

// ScriptAccess returns the access declared by the script or function that argv would run: ReadOnly, or Write, with
// DenyOOM unless it allows that. It returns 0 if the script has no flags or does not exist. The caller holds a worker
// lock.
func (e *Engine) ScriptAccess(spec *command.Spec, argv [][]byte) command.Flag {
	if len(argv) < 2 {
		return 0
	}
	var f flags
	switch spec.Name {
	case "eval":
		var err error
		if f, _, err = parseShebang(string(argv[1])); err != nil {
			return 0
		}
	case "evalsha":
		if s := e.cache.lookup(argv[1]); s != nil {
			f = s.flags
		}
	case "fcall":
		if fn := e.registry.find(argv[1]); fn != nil {
			f = fn.flags
		}
	}
	switch {
	case !f.known:
		return 0
	case f.noWrites:
		return command.ReadOnly
	case f.allowOOM:
		return command.Write
	}
	return command.Write | command.DenyOOM
}
