package stdlib

import (
	"strings"

	"sigrun/internal/script/lua"
)

var stringFunctions = map[string]lua.Native{
	"byte":    strByte,
	"char":    strChar,
	"dump":    strDump,
	"find":    strFind,
	"format":  strFormat,
	"gfind":   strGmatch,
	"gmatch":  strGmatch,
	"gsub":    strGsub,
	"len":     strLen,
	"lower":   strLower,
	"match":   strMatch,
	"rep":     strRep,
	"reverse": strReverse,
	"sub":     strSub,
	"upper":   strUpper,
}

func openString(st *lua.State) {
	tb := library(st.Globals(), "string", stringFunctions)
	st.StringMeta = lua.NewTable(0, 1)
	st.StringMeta.SetString("__index", tb.Value())
}

// span turns positions that may count from the end into a slice's bounds.
func span(i, j, n int) (from, to int) {
	if i < 0 {
		i = max(i+n+1, 1)
	} else if i == 0 {
		i = 1
	}
	if j < 0 {
		j += n + 1
	}
	j = min(j, n)
	if i > j {
		return 0, 0
	}
	return i - 1, j
}

func strByte(t *lua.Thread, args []lua.Value) []lua.Value {
	s := checkString(t, args, 0)
	i := optOffset(t, args, 1, 1)
	from, to := span(i, optOffset(t, args, 2, i), len(s))
	if to-from >= maxResults {
		t.Errorf("stack overflow (string slice too long)")
	}
	out := t.Results(to - from)
	for k := range out {
		out[k] = lua.Number(float64(s[from+k]))
	}
	return out
}

func strChar(t *lua.Thread, args []lua.Value) []lua.Value {
	b := make([]byte, len(args))
	for i := range args {
		n := checkInt(t, args, i)
		if n < 0 || n > 255 {
			t.ArgError(i+1, "invalid value")
		}
		b[i] = byte(n)
	}
	return retString(t, string(b))
}

// chunkHeader is the header of a compiled chunk in C Lua, and all that string.dump returns here, since there is no byte
// code. Scripts cannot load a dump in Valkey either.
const chunkHeader = "\x1bLuaQ\x00\x01\x04\x08\x04\x08\x00"

func strDump(t *lua.Thread, args []lua.Value) []lua.Value {
	if checkFunction(t, args, 0).IsNative() {
		t.Errorf("unable to dump given function")
	}
	return retString(t, chunkHeader)
}

func strLen(t *lua.Thread, args []lua.Value) []lua.Value {
	return t.Return1(lua.Number(float64(len(checkString(t, args, 0)))))
}

// mapBytes flips the ASCII case of the bytes from low to high.
func mapBytes(t *lua.Thread, s string, low, high byte) []lua.Value {
	t.AllocString(len(s))
	b := []byte(s)
	for i, c := range b {
		if c >= low && c <= high {
			b[i] = c ^ 0x20
		}
	}
	return t.Return1(lua.String(string(b)))
}

func strLower(t *lua.Thread, args []lua.Value) []lua.Value {
	return mapBytes(t, checkString(t, args, 0), 'A', 'Z')
}
func strUpper(t *lua.Thread, args []lua.Value) []lua.Value {
	return mapBytes(t, checkString(t, args, 0), 'a', 'z')
}

func strRep(t *lua.Thread, args []lua.Value) []lua.Value {
	s, n := checkString(t, args, 0), checkInt(t, args, 1)
	if n <= 0 || s == "" {
		return t.Return1(lua.String(""))
	}
	t.AllocString(n * len(s))
	return t.Return1(lua.String(strings.Repeat(s, n)))
}

func strReverse(t *lua.Thread, args []lua.Value) []lua.Value {
	s := checkString(t, args, 0)
	t.AllocString(len(s))
	b := make([]byte, len(s))
	for i := range len(s) {
		b[len(s)-1-i] = s[i]
	}
	return t.Return1(lua.String(string(b)))
}

func strSub(t *lua.Thread, args []lua.Value) []lua.Value {
	s := checkString(t, args, 0)
	i := checkOffset(t, args, 1)
	from, to := span(i, optOffset(t, args, 2, -1), len(s))
	return t.Return1(part(t, s, from, to))
}
