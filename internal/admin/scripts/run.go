package scripts

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/scripting"
	"sigrun/internal/logs"
	"sigrun/internal/lua"
)

// flags are what a script says of itself in its first line.
type flags struct {
	known    bool // there was such a line
	noWrites bool
	allowOOM bool
}

const errLongReply = command.ReplyError("ERR The reply of the script is longer than lua-memory-limit")

// parseShebang reads "#!lua flags=a,b". The code begins with the end of that line, so that lines keep their numbers.
func parseShebang(body string) (f flags, code string, err error) {
	if !strings.HasPrefix(body, "#!") {
		return f, body, nil
	}
	line, _, found := strings.Cut(body, "\n")
	if !found {
		return f, "", command.ReplyError("ERR Invalid script shebang")
	}
	f.known = true
	words, ok := config.SplitWords(line)
	switch {
	case !ok:
		return f, "", command.ReplyError("ERR Invalid engine in script shebang")
	case !strings.EqualFold(words[0], "#!lua"):
		return f, "", command.ReplyError("ERR Could not find scripting engine '" + words[0][2:] + "'")
	}
	for _, w := range words[1:] {
		names, isFlags := strings.CutPrefix(w, "flags=")
		if !isFlags {
			return f, "", command.ReplyError("ERR Unknown lua shebang option: " + w)
		}
		if names == "" {
			continue
		}
		for flag := range strings.SplitSeq(names, ",") {
			if !f.set(flag) {
				return f, "", command.ReplyError("ERR Unexpected flag in script shebang: " + flag)
			}
		}
	}
	return f, body[len(line):], nil
}

// flagNames are all flags, in the order of FUNCTION LIST. The last three concern replicas and clusters.
var flagNames = []string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// set sets a flag by its name and reports whether there is such a one.
func (f *flags) set(name string) bool {
	f.noWrites = f.noWrites || name == "no-writes"
	f.allowOOM = f.allowOOM || name == "allow-oom"
	return slices.Contains(flagNames, name)
}

// OnlyReads reports whether the script or function that a command line runs has
// declared that it does not write. The caller has entered all shards.
func (e *Engine) OnlyReads(spec *command.Spec, argv [][]byte) bool {
	if len(argv) < 2 {
		return false
	}
	var f flags
	switch spec.Name {
	case "eval":
		var err error
		if f, _, err = parseShebang(string(argv[1])); err != nil {
			return false
		}
	case "evalsha":
		if s := e.lookup(argv[1]); s != nil {
			f = s.flags
		}
	case "fcall":
		if fn := e.registry.find(argv[1]); fn != nil {
			f = fn.flags
		}
	}
	return f.noWrites
}

// run is the script that is running.
type run struct {
	c       *command.Ctx
	script  *scripting.Script
	loading *library // nil unless one is
	name    string   // of the function, "" for EVAL
	began   int64    // monotonic nanoseconds
	yielded int64    // the same, when it let others be served; 0 if it never did
	calls   int      // of commands
}

// callsPerLook is after how many commands the clock is looked at: they may take much longer than what else a script does.
const callsPerLook = 16

// yieldEvery is how long, in nanoseconds, a script that takes long goes on before others
// on its loop are served.
const yieldEvery = 1e6

// Errors that end a script from outside.
var (
	errKilledScript   = errors.New("Script killed by user with SCRIPT KILL.")
	errKilledFunction = errors.New("Script killed by user with FUNCTION KILL.")
	errServerEnds     = errors.New("Script stopped because the server is shutting down.")
)

// parseKeys checks the number of keys at argument 2.
func parseKeys(c *command.Ctx, bad error) (n int, err error) {
	a := c.Args(2)
	v := a.Int()
	if a.Err() != nil {
		return 0, bad
	}
	switch {
	case v > int64(len(c.Argv)-3):
		return 0, command.ReplyError("ERR Number of keys can't be greater than number of args")
	case v < 0:
		return 0, command.ReplyError("ERR Number of keys can't be negative")
	}
	return int(v), nil
}

// mayRun is what a script that says what it is must meet before it starts.
func mayRun(c *command.Ctx, f flags, readOnly bool) error {
	if !f.known {
		return nil
	}
	w := exec.WorkerOf(c)
	switch {
	case !f.noWrites && !f.allowOOM && w.Admission.OutOfMemory():
		return command.ErrOOM
	case readOnly && !f.noWrites:
		return command.ReplyError("ERR Can not execute a script with write flag using *_ro command.")
	}
	return nil
}

// execute runs a Lua function as the command of c, and replies.
func (e *Engine) execute(c *command.Ctx, st *lua.State, f flags, readOnly bool, name string, fn lua.Value, args ...lua.Value) error {
	if err := mayRun(c, f, readOnly); err != nil {
		return err
	}
	s := exec.SessionOf(c)
	sc := exec.WorkerOf(c).Scripts.Begin(c, s)
	sc.ReadOnly = readOnly || f.noWrites
	sc.OOMAllowed = f.allowOOM || f.known
	e.run = run{c: c, script: sc, name: name}
	st.Interrupt = e.interrupt
	ret, err := st.Run(fn, args...)
	defer clear(ret) // or a large result would stay in memory until the next script
	sc.End()
	e.running.Store(nil)
	killed := e.run.killed()
	e.run = run{}
	if killed != nil {
		exec.EngineOf(c).Logf(logs.Notice, "%s", killed)
		return command.ReplyError("ERR " + killed.Error() + place(err))
	}
	r := replier{w: c.W, bools: sc.Proto3(), errors: &exec.WorkerOf(c).Stats.Errors, start: len(c.W.Buf), limit: st.MemoryLimit}
	switch {
	case err != nil:
		r.error(err.Value.Table(), errorText(err.Value)+place(err))
	case len(ret) > 0:
		r.value(ret[0], 0)
	default:
		r.value(lua.Nil, 0)
	}
	if r.full() {
		c.W.Buf = c.W.Buf[:r.start]
		return errLongReply
	}
	if r.failed {
		return command.ErrNoReply
	}
	return nil
}

// interrupt is asked every so often whether the script may go on.
func (e *Engine) interrupt() error {
	r := &e.run
	if r.c == nil || r.script == nil {
		return nil
	}
	engine := exec.EngineOf(r.c)
	now := engine.Clock.Mono()
	if engine.State.ScriptsMustEnd() {
		return errServerEnds
	}
	if r.began == 0 {
		r.began = now
		return nil
	}
	limit := engine.Config.Int(config.BusyReplyThreshold)
	if limit <= 0 || now-r.began < limit*1e6 || now-r.yielded < yieldEvery {
		return nil
	}
	refusal := errBusyScript
	if r.name != "" {
		refusal = errBusyFunction
	}
	if r.yielded == 0 {
		e.tooLong(r, engine, now)
	}
	r.script.Yield(refusal)
	r.yielded = engine.Clock.Mono()
	return r.killed()
}

// called has others served if commands of a script take long. That it has to end it hears from interrupt.
func (e *Engine) called() {
	if r := &e.run; r.calls%callsPerLook == 0 || r.yielded != 0 {
		_ = e.interrupt()
	}
	e.run.calls++
}

// tooLong tells others of the script.
func (e *Engine) tooLong(r *run, engine *exec.Engine, now int64) {
	t := &running{function: r.name, began: r.began, script: r.script}
	for _, a := range r.c.Argv {
		t.argv = append(t.argv, bytes.Clone(a))
	}
	word, name := "FUNCTION", r.name
	if name == "" {
		word, name = "SCRIPT", string(r.c.Arg(1))
		if !strings.HasPrefix(r.c.Spec.Name, "evalsha") {
			name = sha1Hex(r.c.Arg(1))
		}
	}
	e.running.Store(t)
	engine.Logf(logs.Warning, "Slow script detected: still in execution after %d milliseconds. You can try killing the script using the %s KILL command. Script name is: %s.",
		(now-r.began)/1e6, word, name)
}

// killed is why the script has to end, if somebody wants that.
func (r *run) killed() error {
	switch {
	case !r.script.Killed():
		return nil
	case r.name != "":
		return errKilledFunction
	}
	return errKilledScript
}

// place tells where a script failed, if that is known.
func place(err *lua.Error) string {
	if err == nil || err.Source == "" {
		return ""
	}
	return " script: on " + err.Source + ":" + itoa(err.Line) + "."
}

// errorText is an error value as a reply, code first.
func errorText(v lua.Value) string {
	tb := v.Table()
	if tb == nil {
		return lua.CString("ERR " + v.String())
	}
	if s, ok := tb.GetString("err").ToText(); ok {
		return lua.CString(s)
	}
	return "ERR unknown error"
}

var lineEnds = strings.NewReplacer("\r", " ", "\n", " ")

// oneLine makes a text fit for a line of the protocol.
func oneLine(s string) string { return lineEnds.Replace(lua.CString(s)) }
