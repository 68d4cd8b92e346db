package script

import (
	"math"
	"slices"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/base/version"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
	"sigrun/internal/sys/logs"
)

// argBuffer holds the arguments of one call of redis.call.
type argBuffer struct {
	text []byte
	argv [][]byte
}

// maxKept is the capacity in bytes of the largest argument buffer that is reused for the next call.
const maxKept = 1 << 16

// fill copies args into b, and reports whether they are all strings or numbers. If they exceed maxKept bytes in total,
// they count toward the script's memory limit.
func (b *argBuffer) fill(t *lua.Thread, args []lua.Value) bool {
	total := 0
	for _, v := range args {
		total += len(v.Str())
	}
	if total > maxKept {
		t.State.Alloc(total)
	}
	// Formatting a number may reallocate text. Earlier arguments stay valid, since they point into the old array.
	text, argv := slices.Grow(b.text[:0], total), b.argv[:0]
	for _, v := range args {
		from := len(text)
		switch {
		case v.IsString():
			text = append(text, v.Str()...)
		case v.IsNumber():
			text = appendArg(text, v.Num())
		default:
			return false
		}
		argv = append(argv, slices.Clip(text[from:]))
	}
	b.text, b.argv = text, argv
	return true
}

func appendArg(dst []byte, n float64) []byte {
	switch {
	case n == math.Trunc(n) && math.Abs(n) <= 1<<62:
		return num.AppendInt(dst, int64(n))
	case n != n && math.Signbit(n): // C prints 0/0 as "-nan" on x86
		return append(dst, "-nan"...)
	}
	return num.AppendShortest(dst, n)
}

// newState makes a state with everything that scripts may use. eval is false for functions.
func (rn *runner) newState(c *command.Ctx, eval bool) *lua.State {
	clock := exec.EngineOf(c).Clock
	st := lua.New()
	st.Random = rn.random
	stdlib.Open(st, func() float64 { return float64(clock.Mono()) / 1e9 })
	g := st.Globals()
	g.SetString("pcall", lua.NewNative(pcall))
	api := rn.api(eval)
	g.SetString("redis", api.Value())
	g.SetString("server", api.Value())
	setRedisVersion(st, c.Config.String(config.RedisVersion))
	for k, v, _ := g.Next(lua.Nil); !k.IsNil(); k, v, _ = g.Next(k) {
		if tb := v.Table(); tb != nil && tb != g {
			protect(tb, nil)
		}
	}
	meta := lua.NewTable(0, 1)
	meta.SetString("__index", lua.NewNative(func(t *lua.Thread, args []lua.Value) []lua.Value {
		if len(args) != 2 {
			t.Errorf("Wrong number of arguments to luaProtectedTableError")
		}
		name, ok := args[1].ToText()
		if !ok {
			t.Errorf("Second argument to luaProtectedTableError must be a string or number")
		}
		t.Errorf("Script attempted to access nonexistent global variable '%s'", name)
		return nil
	}))
	st.StringMeta.SetReadonly(true)
	protect(meta, nil)
	protect(g, meta)
	return st
}

func protect(tb, meta *lua.Table) {
	if meta != nil {
		tb.SetMeta(meta)
	}
	tb.SetReadonly(true)
}

// pcall is like Lua's pcall, but turns an error table {err = message}, as raised by redis.call, into its message.
func pcall(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) == 0 {
		args = []lua.Value{lua.Bool(true)} // without arguments, Valkey's pcall ends up calling its own result, true
	}
	ret, err := t.PCall(args[0], args[1:]...)
	if err == nil && len(ret) == 1 { // the most common case; avoid allocating
		return append(t.Results(2)[:0], lua.Bool(true), ret[0])
	}
	if err == nil {
		return append([]lua.Value{lua.Bool(true)}, ret...)
	}
	v := err.Value
	if v.Table() != nil {
		if s := t.Index(v, lua.String("err")); s.IsString() || s.IsNumber() {
			v = s
		}
	}
	return []lua.Value{lua.Bool(false), v}
}

// api builds the Lua table "redis". eval adds the entries that EVAL scripts have and functions lack.
func (rn *runner) api(eval bool) *lua.Table {
	tb := lua.NewTable(0, 32)
	fns := map[string]lua.Native{
		"error_reply":   func(t *lua.Thread, args []lua.Value) []lua.Value { return singleField(t, args, "err") },
		"status_reply":  func(t *lua.Thread, args []lua.Value) []lua.Value { return singleField(t, args, "ok") },
		"sha1hex":       sha1hex,
		"log":           rn.log,
		"setresp":       rn.setResp,
		"set_repl":      rn.setRepl,
		"acl_check_cmd": rn.aclCheck,
	}
	if eval {
		fns["replicate_commands"] = func(t *lua.Thread, _ []lua.Value) []lua.Value { return t.Return1(lua.Bool(true)) }
		fns["breakpoint"] = func(t *lua.Thread, _ []lua.Value) []lua.Value { return t.Return1(lua.Bool(false)) }
		fns["debug"] = func(*lua.Thread, []lua.Value) []lua.Value { return nil }
	}
	if d := rn.debugger; d != nil {
		fns["breakpoint"], fns["debug"] = d.Breakpoint, d.Debug
	}
	for name, fn := range fns {
		tb.SetString(name, lua.NewNative(fn))
	}
	tb.SetString("call", rn.caller(true))
	tb.SetString("pcall", rn.caller(false))
	for name, n := range map[string]float64{
		"LOG_DEBUG": 0, "LOG_VERBOSE": 1, "LOG_NOTICE": 2, "LOG_WARNING": 3,
		"REPL_NONE": 0, "REPL_AOF": 1, "REPL_REPLICA": 2, "REPL_SLAVE": 2, "REPL_ALL": 3,
	} {
		tb.SetString(name, lua.Number(n))
	}
	setVersion(tb, "VALKEY_VERSION", version.Valkey)
	tb.SetString("SERVER_NAME", lua.String("valkey"))
	return tb
}

// setVersion stores a version in the table redis, as a text and as a number.
func setVersion(api *lua.Table, name, text string) {
	number, _ := version.Number(text)
	api.SetString(name, lua.String(text))
	api.SetString(name+"_NUM", lua.Number(float64(number)))
}

// arrayMarksSince is 8.4.0, the first version of Redis whose cjson lets a table be marked as a JSON array.
const arrayMarksSince = 0x08_04_00

// setRedisVersion sets redis.REDIS_VERSION in st to text, and makes cjson behave as in that version.
func setRedisVersion(st *lua.State, text string) {
	setVersion(st.Globals().GetString("redis").Table(), "REDIS_VERSION", text)
	number, _ := version.Number(text)
	stdlib.SetArrayMarks(st, number >= arrayMarksSince)
}

// raise raises the Lua error {err = text}, which has the same form as an error from a command.
func raise(t *lua.Thread, text string) { fail(t, text, true) }

// fail builds the error table {err = text}. It raises the table if raising is set, like redis.call, and otherwise
// returns it, like redis.pcall.
func fail(t *lua.Thread, text string, raising bool) []lua.Value {
	tb := t.NewTable(0, 1)
	tb.SetString("err", t.NewString(text))
	return raiseOrReturn(t, tb, raising)
}

func raiseOrReturn(t *lua.Thread, tb *lua.Table, raising bool) []lua.Value {
	if raising {
		t.Raise(tb.Value())
	}
	return t.Return1(tb.Value())
}

// caller returns the Lua function redis.call if raising is set, and otherwise redis.pcall.
func (rn *runner) caller(raising bool) lua.Value {
	return lua.NewNativePair(
		func(t *lua.Thread, args []lua.Value) []lua.Value { return rn.call(t, args, raising, true) },
		func(t *lua.Thread, args []lua.Value) []lua.Value { return rn.call(t, args, raising, false) })
}

// maxSkipped is the size in bytes up to which a reply that the script ignores is not converted to Lua. Longer replies
// are always converted, because they may push the script over its memory limit.
const maxSkipped = 256

// call implements redis.call (if raising is set) and redis.pcall. wanted says whether the script uses the result.
func (rn *runner) call(t *lua.Thread, args []lua.Value, raising, wanted bool) []lua.Value {
	switch {
	case rn.run.script == nil:
		t.Errorf("Script attempted to access nonexistent global variable 'call'")
	case len(args) == 0:
		return fail(t, "ERR Please specify at least one argument for this call", raising)
	case !rn.args.fill(t, args):
		return fail(t, "ERR Command arguments must be strings or integers", raising)
	}
	b, err := rn.send(t)
	if cap(rn.args.text) > maxKept {
		rn.args = argBuffer{}
	}
	if err != nil {
		tb := t.NewTable(0, 2)
		tb.SetString("err", t.NewString(oneLine(err.Error())))
		tb.SetString(counted, lua.Bool(true))
		return raiseOrReturn(t, tb, raising)
	}
	failed := b[0] == '-'
	if !wanted && !failed && len(b) <= maxSkipped {
		return nil
	}
	d := decoder{t, b}
	v := d.value()
	if failed {
		v.Table().SetString(counted, lua.Bool(true))
		return raiseOrReturn(t, v.Table(), raising)
	}
	return t.Return1(v)
}

// singleField implements redis.status_reply and redis.error_reply, which return the table {[field] = args[0]}.
func singleField(t *lua.Thread, args []lua.Value, field string) []lua.Value {
	if len(args) != 1 || !args[0].IsString() {
		return fail(t, "ERR wrong number or type of arguments", false)
	}
	text := args[0].Str()
	if field == "err" {
		text = withCode(lua.CString(text))
	}
	tb := t.NewTable(0, 1)
	tb.SetString(field, t.NewString(strings.Clone(text))) // text may be a slice of a much longer string
	return t.Return1(tb.Value())
}

// withCode strips a leading "-" from an error message, and prepends the code ERR if the message is a single word.
func withCode(s string) string {
	if len(s) > 0 && s[0] == '-' {
		s = s[1:]
	}
	for i := range len(s) {
		if s[i] == ' ' {
			return s
		}
	}
	return "ERR " + s
}

func sha1hex(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) != 1 {
		raise(t, "ERR wrong number of arguments")
	}
	s, _ := args[0].ToText()
	t.State.Charge(len(s) >> 4)
	return t.Return1(t.NewString(sha1Hex([]byte(s))))
}

// integer converts an argument as C does: it drops the fraction.
func integer(v lua.Value) (int64, bool) {
	n, ok := v.ToNumber()
	return num.ToInt64(n), ok
}

func (rn *runner) log(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) < 2 {
		raise(t, "ERR server.log() requires two arguments or more.")
	}
	level, ok := integer(args[0])
	if !ok {
		raise(t, "ERR First argument must be a number (log level).")
	}
	if level < 0 || level > 3 {
		raise(t, "ERR Invalid log level.")
	}
	words, total := make([]string, 0, len(args)), 0
	for _, v := range args[1:] {
		if s, ok := v.ToText(); ok {
			total += len(s) + 1
			words = append(words, s)
		}
	}
	t.State.Alloc(total)
	if rn.run.c != nil && !rn.run.silent {
		rn.run.c.Logf(logs.Level(level), "<lua> %s", strings.Join(words, " "))
	}
	return nil
}

func (rn *runner) setResp(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) != 1 {
		raise(t, "ERR server.setresp() requires one argument.")
	}
	v, _ := integer(args[0])
	if v != 2 && v != 3 {
		raise(t, "ERR RESP version must be 2 or 3.")
	}
	if rn.run.script != nil {
		rn.run.script.SetProto3(v == 3)
	}
	return nil
}

func (rn *runner) setRepl(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) != 1 {
		raise(t, "ERR server.set_repl() requires one argument.")
	}
	v, _ := integer(args[0])
	if v < 0 || v > 3 {
		raise(t, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	if rn.run.script != nil {
		rn.run.script.Propagate(v&1 != 0, v&2 != 0)
	}
	return nil
}

func (rn *runner) aclCheck(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) == 0 {
		raise(t, "ERR Please specify at least one argument for this call")
	}
	if !rn.args.fill(t, args) {
		raise(t, "ERR server.acl_check_cmd() command arguments must be strings or integers")
	}
	if rn.run.script == nil {
		raise(t, "ERR Invalid command passed to server.acl_check_cmd()")
	}
	allowed, known := rn.run.script.Allowed(rn.args.argv)
	if !known {
		raise(t, "ERR Invalid command passed to server.acl_check_cmd()")
	}
	return t.Return1(lua.Bool(allowed))
}
