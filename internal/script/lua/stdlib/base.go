package stdlib

import (
	"errors"
	"strconv"
	"strings"

	"sigrun/internal/script/lua"
)

var baseFunctions = map[string]lua.Native{
	"assert":       baseAssert,
	"error":        baseError,
	"gcinfo":       baseGCInfo,
	"getmetatable": baseGetMeta,
	"ipairs":       baseIpairs,
	"load":         baseLoad,
	"loadstring":   baseLoadString,
	"pairs":        basePairs,
	"pcall":        basePCall,
	"rawequal":     baseRawEqual,
	"rawget":       baseRawGet,
	"rawset":       baseRawSet,
	"select":       baseSelect,
	"setmetatable": baseSetMeta,
	"tonumber":     baseToNumber,
	"tostring":     baseToString,
	"type":         baseType,
	"unpack":       baseUnpack,
	"next":         baseNext,
	"xpcall":       baseXPCall,
}

var pairsStep = lua.NewNative(baseNext)

func baseAssert(t *lua.Thread, args []lua.Value) []lua.Value {
	if checkAny(t, args, 0).Truth() {
		return args
	}
	t.Errorf("%s", lua.CString(optString(t, args, 1, "assertion failed!")))
	return nil
}

// collectGarbage returns the function collectgarbage. Go collects the garbage, so the
// settings of Lua's collector are only remembered.
func collectGarbage() lua.Native {
	settings := map[string]*int{"setpause": new(200), "setstepmul": new(200)}
	return func(t *lua.Thread, args []lua.Value) []lua.Value {
		result := t.Return1(lua.Number(0)) // replaces an earlier result, which would count as reachable
		switch what := optString(t, args, 0, "collect"); what {
		case "collect":
			t.State.Collect()
		case "count":
			result[0] = lua.Number(float64(t.State.Used()) / 1024)
		case "setpause", "setstepmul":
			result[0] = lua.Number(float64(*settings[what]))
			*settings[what] = optInt(t, args, 1, 0)
		case "step":
			result[0] = lua.Bool(true)
		case "stop", "restart":
		default:
			t.ArgError(1, "invalid option '"+what+"'")
		}
		return result
	}
}

func baseGCInfo(t *lua.Thread, _ []lua.Value) []lua.Value {
	return t.Return1(lua.Number(float64(t.State.Used() / 1024)))
}

func baseError(t *lua.Thread, args []lua.Value) []lua.Value {
	raise(t, arg(args, 0), optInt(t, args, 1, 1))
	return nil
}

// raise raises v. A string or number is prefixed with the position of the function level calls up the stack.
func raise(t *lua.Thread, v lua.Value, level int) {
	if text, ok := v.ToText(); ok && level > 0 {
		v = t.NewString(t.Where(level) + text)
	}
	t.Raise(v)
}

func baseGetMeta(t *lua.Thread, args []lua.Value) []lua.Value {
	m := t.State.Metatable(checkAny(t, args, 0))
	if m == nil {
		return t.Return1(lua.Nil)
	}
	if p := m.GetString("__metatable"); !p.IsNil() {
		return t.Return1(p)
	}
	return t.Return1(m.Value())
}

func baseSetMeta(t *lua.Thread, args []lua.Value) []lua.Value {
	tb := checkTable(t, args, 0)
	m := arg(args, 1)
	if len(args) < 2 || !m.IsNil() && m.Table() == nil {
		t.ArgError(2, "nil or table expected")
	}
	if tb.Meta() != nil && !tb.Meta().GetString("__metatable").IsNil() {
		t.Errorf("cannot change a protected metatable")
	}
	if tb.Readonly() {
		readonly(t)
	}
	tb.SetMeta(m.Table())
	return t.Return1(args[0])
}

var ipairsStep = lua.NewNative(func(t *lua.Thread, args []lua.Value) []lua.Value {
	i := checkInt(t, args, 1) + 1
	v := checkTable(t, args, 0).GetInt(i)
	if v.IsNil() {
		return nil
	}
	return t.Return2(lua.Number(float64(i)), v)
})

func baseIpairs(t *lua.Thread, args []lua.Value) []lua.Value {
	tb := checkTable(t, args, 0)
	return append(t.Results(3)[:0], ipairsStep, tb.Value(), lua.Number(0))
}

func basePairs(t *lua.Thread, args []lua.Value) []lua.Value {
	tb := checkTable(t, args, 0)
	return append(t.Results(3)[:0], pairsStep, tb.Value(), lua.Nil)
}

func baseNext(t *lua.Thread, args []lua.Value) []lua.Value {
	k, v, ok := checkTable(t, args, 0).Next(arg(args, 1))
	if !ok {
		t.Raise(lua.String("invalid key to 'next'")) // without a position, as in C Lua
	}
	if k.IsNil() {
		return t.Return1(lua.Nil)
	}
	return t.Return2(k, v)
}

func load(t *lua.Thread, read func() string, name string) []lua.Value {
	fn, err := t.Load(read, name)
	if err != nil {
		return t.Return2(lua.Nil, t.NewString(err.Error()))
	}
	return t.Return1(fn)
}

func baseLoadString(t *lua.Thread, args []lua.Value) []lua.Value {
	s := checkString(t, args, 0)
	read := func() (part string) {
		part, s = s, ""
		return part
	}
	return load(t, read, optString(t, args, 1, s))
}

func baseLoad(t *lua.Thread, args []lua.Value) []lua.Value {
	fn := checkFunction(t, args, 0)
	name := optString(t, args, 1, "=(load)")
	read := func() string {
		part := first(t.Call(fn))
		s, ok := part.ToText()
		if !ok && !part.IsNil() {
			t.Errorf("reader function must return a string")
		}
		return s
	}
	ret, err := t.PCall(lua.NewNative(func(t *lua.Thread, _ []lua.Value) []lua.Value { return load(t, read, name) }))
	if err != nil {
		return t.Return2(lua.Nil, err.Value)
	}
	return ret
}

func basePCall(t *lua.Thread, args []lua.Value) []lua.Value {
	checkAny(t, args, 0)
	ret, err := t.PCall(args[0], args[1:]...)
	if err != nil {
		return t.Return2(lua.Bool(false), err.Value)
	}
	return prepend(lua.Bool(true), ret)
}

func baseXPCall(t *lua.Thread, args []lua.Value) []lua.Value {
	checkAny(t, args, 1)
	ret, err := t.PCall(args[0])
	if err == nil {
		return prepend(lua.Bool(true), ret)
	}
	if args[1].IsFunction() {
		if ret, again := t.PCall(args[1], err.Value); again == nil {
			return t.Return2(lua.Bool(false), first(ret))
		}
	}
	return t.Return2(lua.Bool(false), lua.String("error in error handling"))
}

func baseRawEqual(t *lua.Thread, args []lua.Value) []lua.Value {
	return t.Return1(lua.Bool(lua.RawEqual(checkAny(t, args, 0), checkAny(t, args, 1))))
}

func baseRawGet(t *lua.Thread, args []lua.Value) []lua.Value {
	tb := checkTable(t, args, 0)
	return t.Return1(tb.Get(checkAny(t, args, 1)))
}

func baseRawSet(t *lua.Thread, args []lua.Value) []lua.Value {
	tb := checkTable(t, args, 0)
	k := checkAny(t, args, 1)
	v := checkAny(t, args, 2)
	if tb.Readonly() {
		readonly(t)
	}
	checkKey(t, k)
	t.State.Alloc(tb.Set(k, v))
	return t.Return1(args[0])
}

func baseSelect(t *lua.Thread, args []lua.Value) []lua.Value {
	if strings.HasPrefix(arg(args, 0).Str(), "#") {
		return t.Return1(lua.Number(float64(len(args) - 1)))
	}
	i := checkInt(t, args, 0)
	switch n := len(args); {
	case i < 0:
		i += n
	case i > n:
		i = n
	}
	if i < 1 {
		t.ArgError(1, "index out of range")
	}
	return args[i:]
}

func baseToNumber(t *lua.Thread, args []lua.Value) []lua.Value {
	base := optInt(t, args, 1, 10)
	t.State.Charge(len(arg(args, 0).Str()) >> 4)
	if base == 10 {
		if n, ok := checkAny(t, args, 0).ToNumber(); ok {
			return t.Return1(lua.Number(n))
		}
		return t.Return1(lua.Nil)
	}
	s := strings.Trim(strings.ToLower(lua.CString(checkString(t, args, 0))), spaces)
	if base < 2 || base > 36 {
		t.ArgError(2, "base out of range")
	}
	s, negative := strings.CutPrefix(s, "-")
	if !negative {
		s = strings.TrimPrefix(s, "+")
	}
	if base == 16 {
		s = strings.TrimPrefix(s, "0x")
	}
	n, err := strconv.ParseUint(s, base, 64)
	switch {
	case errors.Is(err, strconv.ErrSyntax):
		return t.Return1(lua.Nil)
	case negative && err == nil: // wrap around, as C's strtoul does
		n = -n
	}
	return t.Return1(lua.Number(float64(n)))
}

func baseToString(t *lua.Thread, args []lua.Value) []lua.Value {
	v := checkAny(t, args, 0)
	if v.IsString() {
		return t.Return1(v)
	}
	if v.IsNumber() {
		return t.Return1(t.State.CopyString(v.AppendText(t.State.Scratch())))
	}
	if h := t.Metamethod(v, "__tostring"); !h.IsNil() {
		return t.Return1(first(t.Call(h, v)))
	}
	return retString(t, v.String())
}

func baseType(t *lua.Thread, args []lua.Value) []lua.Value {
	return t.Return1(typeNames[checkAny(t, args, 0).Kind()])
}

var typeNames = func() (out [lua.KindThread + 1]lua.Value) {
	for i := range out {
		out[i] = lua.Constant(lua.Kind(i).String())
	}
	return out
}()

func baseUnpack(t *lua.Thread, args []lua.Value) []lua.Value {
	tb := checkTable(t, args, 0)
	i := optInt(t, args, 1, 1)
	j := optInt(t, args, 2, tb.Len())
	if i > j {
		return nil
	}
	if j-i >= maxResults-len(args) {
		t.Errorf("too many results to unpack")
	}
	out := t.Results(j - i + 1)
	for k := range out {
		out[k] = tb.GetInt(i + k)
	}
	return out
}
