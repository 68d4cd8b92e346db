package script

import (
	"math"
	"slices"
	"strings"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/script/closed"
	"sigrun/internal/script/lua"
)

// library is a source and the functions that it registered.
type library struct {
	name       string
	code       []byte // source text; shared with Libraries after KeepLibrary
	chunk      *lua.Chunk
	functions  []*function
	immutable  bool // no function can keep a value from one call to the next
	coroutines bool // the source contains the word "coroutine"
}

// entryBytes is the approximate overhead of a library or function in the registry.
const entryBytes = 160

// size is about how many bytes l takes, without the values that its functions hold.
func (l *library) size() int64 {
	return int64(len(l.code) + l.chunk.Bytes() + entryBytes*(1+len(l.functions)))
}

type function struct {
	name        string
	description string
	described   bool
	flags       flags
	flagNames   []string
	plan        *closed.Plan
	fn          lua.Value   // the callback passed to register_function
	fns         []lua.Value // closures by interpreter.index; nil until the interpreter has run the library's code
	library     *library
}

func validName(s string) bool {
	for i := range len(s) {
		if c := s[i]; c != '_' && (c < '0' || c > '9') && (c|32 < 'a' || c|32 > 'z') {
			return false
		}
	}
	return s != ""
}

const badName = " names can only contain letters, numbers, or underscores(_) and must be at least one character long"

// parseLibrary parses the header line "#!lua name=x". source starts at that line's newline, to preserve line numbers.
func parseLibrary(code string) (name, source string, err error) {
	if !strings.HasPrefix(code, "#!") {
		return "", "", command.ReplyError("ERR Missing library metadata")
	}
	line, _, found := strings.Cut(code, "\n")
	words, ok := config.SplitWords(line)
	if !found || !ok {
		return "", "", command.ReplyError("ERR Invalid library metadata")
	}
	named := false
	for _, w := range words[1:] {
		switch key, value, _ := strings.Cut(w, "="); {
		case !strings.EqualFold(key, "name") || len(key) == len(w):
			return "", "", command.ReplyError("ERR Invalid metadata value given: " + w)
		case named:
			return "", "", command.ReplyError("ERR Invalid metadata value, name argument was given multiple times")
		default:
			name, named = value, true
		}
	}
	switch {
	case !named:
		return "", "", command.ReplyError("ERR Library name was not given")
	case !validName(name):
		return "", "", command.ReplyError("ERR Library" + badName)
	case !strings.EqualFold(words[0], "#!lua"):
		return "", "", command.ReplyError("ERR Engine '" + words[0][2:] + "' not found")
	}
	return name, code[len(line):], nil
}

// load runs a library's code, in which it registers its functions. That may take up to timeout. It refuses a
// library whose name is among taken.
func (e *Engine) load(c *command.Ctx, code []byte, taken map[string]*library, timeout time.Duration) (*library, error) {
	text, _, _ := strings.Cut(string(code), "\x00") // Valkey compiles up to the first NUL, but stores all the code
	name, source, err := parseLibrary(text)
	if err != nil {
		return nil, err
	}
	if taken[name] != nil {
		return nil, command.ReplyError("ERR Library '" + name + "' already exists")
	}
	chunk, err := compile(c, source, "user_function")
	if err != nil {
		return nil, command.ReplyError("ERR Error compiling function: " + oneLine(err.Error()))
	}
	l := &library{name: strings.Clone(name), code: code, chunk: chunk}
	l.coroutines = strings.Contains(source, "coroutine")
	st := e.state(c, e.common, &e.common.functions)
	if err := e.common.runLibrary(run{c: c, loading: l}, st, timeout); err != nil {
		return nil, err
	}
	plans := closed.Functions(source, exec.EngineOf(c).Table)
	for _, f := range l.functions {
		f.plan = plans[f.name]
		if f.plan == nil || !l.immutable {
			f.plan = planOfStateful
		}
		f.fns = make([]lua.Value, len(e.all))
		f.fns[e.common.index] = f.fn
	}
	return l, l.check()
}

// instantiate creates this interpreter's closures for the functions of l, by running the library's code again. That is
// safe because l has a function that can run closed (see package closed), so its code reads no setting that could have
// changed.
func (in *interpreter) instantiate(c *command.Ctx, st *lua.State, l *library) error {
	again := &library{chunk: l.chunk}
	if err := in.runLibrary(run{c: c, loading: again, silent: true}, st, noTimeout); err != nil {
		return err
	}
	if !slices.EqualFunc(l.functions, again.functions, func(a, b *function) bool { return a.name == b.name }) {
		return command.ReplyError("ERR Library '" + l.name + "' registers other functions than when it was loaded")
	}
	for i, f := range l.functions {
		f.fns[in.index] = again.functions[i].fn
	}
	return nil
}

// runLibrary runs the code of r.loading, for at most timeout.
func (rn *runner) runLibrary(r run, st *lua.State, timeout time.Duration) error {
	defer rn.restrictGlobals(st.Globals())()
	defer func(before run) { rn.run = before }(rn.run)
	engine, l := exec.EngineOf(r.c), r.loading
	began := engine.Clock.Mono()
	rn.run = r
	st.Interrupt = func() error {
		switch {
		case engine.State.ScriptsMustEnd():
			return errServerEnds
		case engine.Clock.Mono().Sub(began) > timeout:
			return command.ReplyError("FUNCTION LOAD timeout")
		}
		return nil
	}
	if _, err := st.Run(l.chunk.Function()); err != nil {
		return command.ReplyError("ERR Error registering functions: " + errorText(err.Value))
	}
	l.immutable = st.Immutable(l.callbacks()...)
	return nil
}

func (l *library) callbacks() (fns []lua.Value) {
	for _, f := range l.functions {
		fns = append(fns, f.fn)
	}
	return fns
}

// check reports what is wrong with the functions that a library has registered.
func (l *library) check() error {
	if len(l.functions) == 0 {
		return command.ReplyError("ERR No functions registered")
	}
	seen := map[string]bool{}
	for _, f := range l.functions {
		if !validName(f.name) {
			return command.ReplyError("ERR Function" + badName)
		}
		if seen[f.name] {
			return command.ReplyError("ERR Function already exists in the library")
		}
		seen[f.name] = true
	}
	return nil
}

// restrictGlobals hides all globals in g except the API for loading a library, and returns a function that restores
// them. Valkey does the same, so it could not load a library that needed more, nor a data file that contained one.
func (rn *runner) restrictGlobals(g *lua.Table) (restore func()) {
	all := map[string]lua.Value{}
	for k, v, _ := g.Next(lua.Nil); !k.IsNil(); k, v, _ = g.Next(k) {
		all[k.Str()] = v
	}
	loading := rn.loadingAPI(g).Value()
	for name := range all {
		g.SetString(name, lua.Nil)
	}
	g.SetString("redis", loading)
	g.SetString("server", loading)
	return func() {
		for name, v := range all {
			g.SetString(name, v)
		}
	}
}

// Time limits for running a library's top-level code. loadTimeout applies when a client sends the library. A library
// loaded with the data has no limit: it was accepted before, and must not be lost because the machine is slower today.
const (
	loadTimeout = 500 * time.Millisecond
	noTimeout   = math.MaxInt64
)

// loadingAPI returns the reduced "redis" table that a library sees while it is being loaded.
func (rn *runner) loadingAPI(g *lua.Table) *lua.Table {
	tb := lua.NewTable(0, 32)
	api := g.GetString("redis").Table()
	for k, v, _ := api.Next(lua.Nil); !k.IsNil(); k, v, _ = api.Next(k) {
		if name := k.Str(); name == "log" || !v.IsFunction() && !strings.HasPrefix(name, "REPL_") {
			tb.Set(k, v)
		}
	}
	tb.SetString("register_function", lua.NewNative(rn.register))
	meta := lua.NewTable(0, 1)
	meta.SetString("__index", g.Meta().GetString("__index"))
	protect(meta, nil)
	protect(tb, meta)
	return tb
}

// register implements redis.register_function, which takes either (name, callback) or a table of named arguments.
func (rn *runner) register(t *lua.Thread, args []lua.Value) []lua.Value {
	l := rn.run.loading
	f := &function{library: l, flags: flags{known: true}} // unlike in EVAL, omitted flags count as declared off
	switch {
	case l == nil:
		raise(t, "ERR server.register_function can only be called on FUNCTION LOAD command")
	case len(args) < 1 || len(args) > 2:
		raise(t, "ERR wrong number of arguments to server.register_function")
	case len(args) == 1:
		if args[0].Table() == nil {
			raise(t,
				"ERR calling server.register_function with a single argument is only applicable to Lua table (representing named arguments).")
		}
		f.named(t, args[0].Table())
	default:
		name, ok := args[0].ToText()
		if !ok {
			raise(t, "ERR first argument to server.register_function must be a string")
		}
		if !args[1].IsFunction() {
			raise(t, "ERR second argument to server.register_function must be a function")
		}
		f.name, f.fn = name, args[1]
	}
	l.functions = append(l.functions, f)
	return nil
}

func (f *function) named(t *lua.Thread, tb *lua.Table) {
	named := false
	for k, v, _ := tb.Next(lua.Nil); !k.IsNil(); k, v, _ = tb.Next(k) {
		if !k.IsString() && !k.IsNumber() {
			raise(t, "ERR named argument key given to server.register_function is not a string")
		}
		key, _ := k.ToText()
		text, isText := v.ToText()
		switch strings.ToLower(key) {
		case "function_name":
			f.name, named = text, true
			if !isText {
				raise(t, "ERR function_name argument given to server.register_function must be a string")
			}
		case "description":
			f.description, f.described = text, true
			if !isText {
				raise(t, "ERR description argument given to server.register_function must be a string")
			}
		case "callback":
			f.fn = v
			if !v.IsFunction() {
				raise(t, "ERR callback argument given to server.register_function must be a function")
			}
		case "flags":
			f.takeFlags(t, v.Table())
		default:
			raise(t, "ERR unknown argument given to server.register_function")
		}
	}
	if !named {
		raise(t, "ERR server.register_function must get a function name argument")
	}
	if f.fn.IsNil() {
		raise(t, "ERR server.register_function must get a callback argument")
	}
}

func (f *function) takeFlags(t *lua.Thread, tb *lua.Table) {
	if tb == nil {
		raise(t, "ERR flags argument to server.register_function must be a table representing function flags")
	}
	given := map[string]bool{}
	for i := 1; !tb.GetInt(i).IsNil(); i++ {
		name := strings.ToLower(tb.GetInt(i).Str())
		if !f.flags.set(name) {
			raise(t, "ERR unknown flag given")
		}
		given[name] = true
	}
	f.flagNames = slices.DeleteFunc(slices.Clone(flagNames), func(name string) bool { return !given[name] })
}
