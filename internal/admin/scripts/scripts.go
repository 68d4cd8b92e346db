// Package scripts implements EVAL, SCRIPT, FUNCTION and FCALL on top of internal/lua. A
// script runs in a transaction over all shards, so it is atomic and need not declare
// its keys.
//
//	scripts.go    the engine, its cache and its states
//	eval.go       EVAL and SCRIPT
//	functions.go  FCALL and FUNCTION; package persist keeps the libraries' sources
//	run.go        one run, from the first line's flags to the reply
//	vm.go         the two Lua states, their settings and their memory
//	debug.go      SCRIPT DEBUG
//	api.go        what scripts call: the table redis, also called server
//	convert.go    replies into values and values into replies
//
// EVAL scripts share one Lua state, and functions share another. Anything through which
// scripts could affect each other is read-only. Only one script runs at a time: all
// state here belongs to the goroutine that has entered all shards. A script that
// exceeds busy-reply-threshold yields regularly, so that other clients get a BUSY reply
// and can kill it.
package scripts

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"slices"
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/scripting"
	"sigrun/internal/lua"
	"sigrun/internal/num"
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
	libraries func() Libraries

	eval     vm
	cache    map[string]*script // by hexadecimal SHA1
	bodies   map[string]*script // the same by text
	bytes    int64              // that they take, about
	compiled int                // bytes of their code
	recent   []*script          // those that EVAL brought, the oldest first

	functions vm
	registry  registry

	random *num.Random // of both states, and of those that come after a flush

	run     run
	args    argBuffer
	running atomic.Pointer[running] // nil if none takes long
}

// running tells others about the script that runs, once it takes long.
type running struct {
	function string // or "" for EVAL
	argv     [][]byte
	began    int64 // monotonic nanoseconds
	script   *scripting.Script
}

// script is a compiled script of EVAL.
type script struct {
	sha   string
	body  string
	flags flags
	chunk *lua.Chunk
	fn    lua.Value
	eval  bool // only EVAL brought it: it may be dropped
}

// size is about how many bytes s takes, without what it was compiled to.
func (s *script) size() int64 { return int64(len(s.body)+len(s.sha)) + 160 }

// maxRecent is how many scripts that came with EVAL stay compiled.
const maxRecent = 500

// maxRecentBytes bounds their code, however much memory one script may take.
const maxRecentBytes = 256 << 20

// New returns an Engine. It does not call libraries until a command runs.
func New(libraries func() Libraries) *Engine {
	e := &Engine{libraries: libraries, cache: map[string]*script{}, bodies: map[string]*script{}, random: num.NewRandom()}
	e.registry.version = ^uint64(0)
	return e
}

// Handlers are the commands by full name.
func (e *Engine) Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"eval":             announced(unlessDebugging(e.runEval)),
		"eval_ro":          announced(unlessDebugging(e.runEval)),
		"evalsha":          announced(unlessDebugging(e.runEvalSHA)),
		"evalsha_ro":       announced(unlessDebugging(e.runEvalSHA)),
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

// announced shows a command to those who see all of them before it runs a script: that
// one's commands come after it.
func announced(h command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		exec.WorkerOf(c).Scripts.Announce(c, exec.SessionOf(c))
		return h(c)
	}
}

func sha1Hex(b []byte) string {
	sum := sha1.Sum(b)
	return hex.EncodeToString(sum[:])
}

// find returns the compiled script of a text, compiling it if need be.
func (e *Engine) find(c *command.Ctx, body []byte, eval bool) (*script, error) {
	if s := e.bodies[string(body)]; s != nil {
		e.used(s, eval)
		return s, nil
	}
	f, code, err := parseShebang(string(body))
	if err != nil {
		return nil, err
	}
	chunk, err := compile(c, code, "user_script")
	if err != nil {
		return nil, command.ReplyError("ERR Error compiling script (new function): " + oneLine(err.Error()))
	}
	s := &script{sha: sha1Hex(body), body: string(body), flags: f, chunk: chunk, fn: chunk.Function(), eval: eval}
	e.cache[s.sha] = s
	e.bodies[s.body] = s
	e.bytes += s.size()
	e.compiled += chunk.Bytes()
	if eval {
		e.recent = append(e.recent, s)
		e.trim(c)
	}
	e.count(c)
	return s, nil
}

// compile compiles code, unless that would take more than a script may.
func compile(c *command.Ctx, code, name string) (*lua.Chunk, error) {
	if most := limit(c); most > 0 && lua.CodeBytes(len(code)) > most {
		return nil, lua.MemoryError(limitName, most)
	}
	return lua.Compile(code, name)
}

// used keeps a script that is loaded for ever, or as one that was used last.
func (e *Engine) used(s *script, eval bool) {
	if !s.eval {
		return
	}
	if n := len(e.recent); eval && n > 0 && e.recent[n-1] == s {
		return
	}
	if i := slices.Index(e.recent, s); i >= 0 {
		e.recent = slices.Delete(e.recent, i, i+1)
	}
	if s.eval = eval; eval {
		e.recent = append(e.recent, s)
	}
}

// trim drops scripts that came with EVAL, the oldest first, while there are too many or
// they take too much memory. The newest stays.
func (e *Engine) trim(c *command.Ctx) {
	most := min(cmp.Or(limit(c), maxRecentBytes), maxRecentBytes)
	first, bytes := max(0, len(e.recent)-maxRecent), 0
	for i := len(e.recent) - 1; i > first; i-- {
		if bytes += lua.CodeBytes(len(e.recent[i].body)); bytes > most {
			first = min(i+1, len(e.recent)-1)
		}
	}
	for range first {
		e.drop(c, e.recent[0])
	}
}

func (e *Engine) drop(c *command.Ctx, s *script) {
	e.recent = slices.DeleteFunc(e.recent, func(o *script) bool { return o == s })
	delete(e.cache, s.sha)
	delete(e.bodies, s.body)
	e.bytes -= s.size()
	e.compiled -= s.chunk.Bytes()
	exec.EngineOf(c).Host.Scripts.Evicted.Add(1)
}

// flush forgets all scripts, and what they left in their state.
func (e *Engine) flush(c *command.Ctx) {
	e.eval, e.recent, e.bytes, e.compiled = vm{}, nil, 0, 0
	clear(e.cache)
	clear(e.bodies)
	e.count(c)
}
