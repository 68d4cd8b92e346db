package stdlib

import (
	"maps"
	"math"
	"slices"

	"sigrun/internal/script/lua"
)

func typeError(t *lua.Thread, args []lua.Value, i int, want string) {
	got := "no value"
	if i < len(args) {
		got = args[i].TypeName()
	}
	t.ArgError(i+1, want+" expected, got "+got)
}

func arg(args []lua.Value, i int) lua.Value {
	if i < len(args) {
		return args[i]
	}
	return lua.Nil
}

// checkAny fails if there is no argument i, counted from 0 here and below.
func checkAny(t *lua.Thread, args []lua.Value, i int) lua.Value {
	if i >= len(args) {
		t.ArgError(i+1, "value expected")
	}
	return args[i]
}

func checkString(t *lua.Thread, args []lua.Value, i int) string {
	s, ok := arg(args, i).ToText()
	if !ok {
		typeError(t, args, i, "string")
	}
	return s
}

func optString(t *lua.Thread, args []lua.Value, i int, d string) string {
	if arg(args, i).IsNil() {
		return d
	}
	return checkString(t, args, i)
}

func checkNumber(t *lua.Thread, args []lua.Value, i int) float64 {
	if v := arg(args, i); v.IsNumber() {
		return v.Num()
	}
	n, ok := arg(args, i).ToNumber()
	if !ok {
		typeError(t, args, i, "number")
	}
	return n
}

// checkInt returns argument i truncated to 32 bits, for parameters that are an int in C Lua.
func checkInt(t *lua.Thread, args []lua.Value, i int) int {
	n := checkNumber(t, args, i)
	if !(n > -1<<63 && n < 1<<63) {
		return 0
	}
	return int(int32(int64(n)))
}

func optInt(t *lua.Thread, args []lua.Value, i, d int) int {
	if arg(args, i).IsNil() {
		return d
	}
	return checkInt(t, args, i)
}

// checkOffset returns argument i as an integer, for parameters that have 64 bits in C Lua.
func checkOffset(t *lua.Thread, args []lua.Value, i int) int { return toInt(checkNumber(t, args, i)) }

func optOffset(t *lua.Thread, args []lua.Value, i, d int) int {
	if arg(args, i).IsNil() {
		return d
	}
	return checkOffset(t, args, i)
}

func checkTable(t *lua.Thread, args []lua.Value, i int) *lua.Table {
	tb := arg(args, i).Table()
	if tb == nil {
		typeError(t, args, i, "table")
	}
	return tb
}

// readonly raises the error for modifying a read-only table. As in C, the message has no position.
func readonly(t *lua.Thread) { t.Raise(lua.String("Attempt to modify a readonly table")) }

func checkFunction(t *lua.Thread, args []lua.Value, i int) lua.Value {
	if !arg(args, i).IsFunction() {
		typeError(t, args, i, "function")
	}
	return args[i]
}

func retString(t *lua.Thread, s string) []lua.Value { return t.Return1(t.NewString(s)) }

// register fills a table with native functions.
func register(tb *lua.Table, fns map[string]lua.Native) {
	for _, name := range slices.Sorted(maps.Keys(fns)) {
		tb.SetString(name, lua.NewNative(fns[name]))
	}
}

func library(g *lua.Table, name string, fns map[string]lua.Native) *lua.Table {
	tb := lua.NewTable(0, len(fns))
	register(tb, fns)
	g.SetString(name, tb.Value())
	return tb
}

func prepend(v lua.Value, rest []lua.Value) []lua.Value {
	out := make([]lua.Value, 1, len(rest)+1)
	out[0] = v
	return append(out, rest...)
}

// toInt converts a number to an integer as C does for indices, held within 2^53.
func toInt(n float64) int {
	if n != n {
		return 0
	}
	return int(max(-1<<53, min(1<<53, n)))
}

func first(results []lua.Value) lua.Value { return arg(results, 0) }

// maxResults is how many values a function may return: the size of a native function's stack in C.
const maxResults = 8000

// checkKey raises an error if k is nil or NaN, which cannot be table keys.
func checkKey(t *lua.Thread, k lua.Value) {
	switch {
	case k.IsNil():
		t.Raise(lua.String("table index is nil"))
	case k.IsNumber() && math.IsNaN(k.Num()):
		t.Raise(lua.String("table index is NaN"))
	}
}
