// Package script implements EVAL, SCRIPT, FUNCTION and FCALL on top of internal/script/lua. A
// script runs in a transaction over all shards, so it is atomic and need not declare
// its keys.
//
//	script.go     the engine and its commands
//	eval.go       EVAL and SCRIPT
//	functions.go  FCALL and FUNCTION; package persist keeps the libraries' sources
//	cache.go      the compiled scripts of EVAL
//	registry.go   the loaded libraries and their functions
//	library.go    loading a library
//	source.go     the flags in the first line of a script, and compiling it
//	run.go        one run, from its checks to the reply
//	vm.go         the two Lua states, their settings and their memory
//	debug.go      SCRIPT DEBUG
//	stepper.go    one run under the debugger
//	api.go        what scripts call: the table redis, also called server
//	convert.go    replies into values and values into replies
//
// EVAL scripts share one Lua state, and functions share another. Anything through which
// scripts could affect each other is read-only. Only one script runs at a time: all
// state here belongs to the goroutine that has locked all shards. A slow script leaves its
// loop to others, who wait unless they need no data. After busy-reply-threshold they get a BUSY
// reply, and can kill it.
package script

import (
	"sync/atomic"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec"
)

// Libraries keeps the sources of function libraries with the data. Nobody may change a
// source that it has returned.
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
	runner runner

	eval  vm
	cache cache

	functions vm
	registry  registry
	libraries func() Libraries

	sandboxes atomic.Int32 // of debugged scripts; any loop may close one
}

// New returns an Engine. It does not call libraries until a command runs.
func New(libraries func() Libraries) *Engine {
	e := &Engine{libraries: libraries, cache: newCache(), runner: runner{random: num.NewRandom()}}
	e.runner.interrupter = e.runner.interrupt
	e.registry.version = ^uint64(0)
	return e
}

// Close ends the coroutines that functions have kept. No command may run any more.
func (e *Engine) Close() { e.functions.close() }

// Handlers are the commands by full name.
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

// announced shows a command to MONITOR before it runs its script, so the script's commands follow it.
func announced(h command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		exec.WorkerOf(c).Scripts.Announce(c, exec.SessionOf(c))
		return h(c)
	}
}

// ScriptAccess returns what the script or function of a command line declares: ReadOnly, Write,
// or 0 if it has no flags or there is none. The caller has locked all shards.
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
	if f.noWrites {
		return command.ReadOnly
	}
	return f.declared() & command.Write
}
