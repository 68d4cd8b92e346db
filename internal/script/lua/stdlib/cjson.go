package stdlib

import (
	"math"
	"strconv"

	"sigrun/internal/script/lua"
)

// jsonConfig holds the settings of a cjson instance. It lasts as long as the state.
type jsonConfig struct {
	sparseConvert    bool
	sparseRatio      int
	sparseSafe       int
	encodeDepth      int
	decodeDepth      int
	precision        int
	encodeInvalid    bool
	encodeInvalidNil bool
	decodeInvalid    bool
	keepBuffer       bool
	arrayMarks       bool // see SetArrayMarks
	markDecoded      bool // decode_array_with_array_mt
}

func openCJSON(st *lua.State, arrayMarks bool) *lua.Table {
	tb := lua.NewTable(0, 16)
	fillCJSON(tb, arrayMarks)
	st.Globals().SetString("cjson", tb.Value())
	return tb
}

// fillCJSON puts the functions of one instance into tb; all share a configuration.
func fillCJSON(tb *lua.Table, arrayMarks bool) {
	c := &jsonConfig{
		sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, decodeDepth: 1000, precision: 14, decodeInvalid: true,
		keepBuffer: true, arrayMarks: arrayMarks,
	}
	register(tb, map[string]lua.Native{
		"encode": func(t *lua.Thread, args []lua.Value) []lua.Value {
			if len(args) != 1 {
				t.ArgError(1, "expected 1 argument")
			}
			e := jsonEncoder{buffer: newBuffer(t), c: c}
			e.any(args[0], 0)
			return t.Return1(e.value())
		},
		"decode": func(t *lua.Thread, args []lua.Value) []lua.Value {
			if len(args) != 1 {
				t.ArgError(1, "expected 1 argument")
			}
			return t.Return1(decodeJSON(t, c, checkString(t, args, 0)))
		},
		"new": func(t *lua.Thread, _ []lua.Value) []lua.Value {
			tb := t.NewTable(0, 16)
			fillCJSON(tb, arrayMarks)
			return t.Return1(tb.Value())
		},
		"encode_sparse_array": c.setSparse,
		"encode_max_depth": jsonSetter(func(t *lua.Thread, args []lua.Value) []lua.Value {
			return setInt32(t, args, 0, &c.encodeDepth, 1, math.MaxInt32)
		}),
		"decode_max_depth": jsonSetter(func(t *lua.Thread, args []lua.Value) []lua.Value {
			return setInt32(t, args, 0, &c.decodeDepth, 1, math.MaxInt32)
		}),
		"encode_number_precision": jsonSetter(func(t *lua.Thread, args []lua.Value) []lua.Value {
			return setInt32(t, args, 0, &c.precision, 1, 14)
		}),
		"encode_keep_buffer": jsonSetter(func(t *lua.Thread, args []lua.Value) []lua.Value {
			return setBool(t, args, 0, &c.keepBuffer)
		}),
		"decode_invalid_numbers": jsonSetter(func(t *lua.Thread, args []lua.Value) []lua.Value {
			return setBool(t, args, 0, &c.decodeInvalid)
		}),
		"encode_invalid_numbers": jsonSetter(c.setInvalid),
	})
	if arrayMarks {
		tb.SetString(markSetting, lua.NewNative(jsonSetter(c.setMarkDecoded)))
	}
	tb.SetString("null", lua.Null)
	tb.SetString("_NAME", lua.String("cjson"))
	tb.SetString("_VERSION", lua.String("2.1.0"))
}

// jsonSetter wraps the setter of a cjson setting that takes at most one argument.
func jsonSetter(set lua.Native) lua.Native {
	return func(t *lua.Thread, args []lua.Value) []lua.Value {
		beginSetter(t, args, 1)
		return set(t, args)
	}
}

// beginSetter checks that there are at most n arguments. Without any, a setter only returns its setting.
func beginSetter(t *lua.Thread, args []lua.Value, n int) {
	if len(args) > n {
		t.ArgError(n+1, "found too many arguments")
	}
	if len(args) > 0 {
		t.State.Reconfigured = true
	}
}

func setInt32(t *lua.Thread, args []lua.Value, i int, p *int, low, high int) []lua.Value {
	if !arg(args, i).IsNil() {
		n := checkOffset(t, args, i)
		if n < low || n > high {
			t.ArgError(1, "expected integer between "+strconv.Itoa(low)+" and "+strconv.Itoa(high))
		}
		*p = n
	}
	return t.Return1(lua.Number(float64(*p)))
}

func setBool(t *lua.Thread, args []lua.Value, i int, p *bool) []lua.Value {
	switch v := arg(args, i); {
	case v.IsBool():
		*p = v.Truth()
	case v.IsString() && (v.Str() == "on" || v.Str() == "off"):
		*p = v.Str() == "on"
	case !v.IsNil():
		t.ArgError(i+1, "invalid option '"+checkString(t, args, i)+"'")
	}
	return t.Return1(lua.Bool(*p))
}

func (c *jsonConfig) setSparse(t *lua.Thread, args []lua.Value) []lua.Value {
	beginSetter(t, args, 3)
	setBool(t, args, 0, &c.sparseConvert)
	setInt32(t, args, 1, &c.sparseRatio, 0, math.MaxInt32)
	setInt32(t, args, 2, &c.sparseSafe, 0, math.MaxInt32)
	return []lua.Value{lua.Bool(c.sparseConvert), lua.Number(float64(c.sparseRatio)), lua.Number(float64(c.sparseSafe))}
}

func (c *jsonConfig) setInvalid(t *lua.Thread, args []lua.Value) []lua.Value {
	if v := arg(args, 0); v.Str() == "null" || v.IsNil() && c.encodeInvalidNil {
		c.encodeInvalid, c.encodeInvalidNil = true, true
		return t.Return1(lua.String("null"))
	}
	c.encodeInvalidNil = false
	return setBool(t, args, 0, &c.encodeInvalid)
}

// jsonEncoder writes a value as JSON. What it has written counts against the memory limit as it grows.
type jsonEncoder struct {
	buffer
	c *jsonConfig
}

func (e *jsonEncoder) fail(v lua.Value, why string) {
	e.t.Errorf("Cannot serialise %s: %s", v.TypeName(), why)
}

func (e *jsonEncoder) any(v lua.Value, depth int) {
	e.t.State.Tick()
	e.reserve(maxNumberText)
	switch v.Kind() {
	case lua.KindString:
		e.str(v.Str())
	case lua.KindNumber:
		e.number(v)
	case lua.KindBool:
		e.b = strconv.AppendBool(e.b, v.Truth())
	case lua.KindNil:
		e.b = append(e.b, "null"...)
	case lua.KindTable:
		depth++
		if depth > min(e.c.encodeDepth, maxEncodeDepth) {
			e.t.Errorf("Cannot serialise, excessive nesting (%d)", depth)
		}
		e.table(v, depth)
	default:
		if v != lua.Null {
			e.fail(v, "type not supported")
		}
		e.b = append(e.b, "null"...)
	}
}

func (e *jsonEncoder) number(v lua.Value) {
	if math.IsInf(v.Num(), 0) || math.IsNaN(v.Num()) {
		if !e.c.encodeInvalid {
			e.fail(v, "must not be NaN or Inf")
		}
		if e.c.encodeInvalidNil {
			e.b = append(e.b, "null"...)
			return
		}
	}
	e.b = lua.AppendNumber(e.b, v.Num(), e.c.precision)
}

// jsonEscapes maps each byte to its JSON escape sequence, or to "" if it needs none.
var jsonEscapes = func() [256]string {
	escapes := [256]string{
		'"': `\"`, '\\': `\\`, '/': `\/`, 8: `\b`, 9: `\t`, 10: `\n`, 12: `\f`, 13: `\r`, 127: `\u007f`,
	}
	for c := range ' ' {
		if escapes[c] == "" {
			escapes[c] = `\u00` + string([]byte{hexDigits[c>>4], hexDigits[c&15]})
		}
	}
	return escapes
}()

func (e *jsonEncoder) str(s string) {
	e.reserve(len(s) + 2)
	e.b = append(e.b, '"')
	written := 0
	for i := range len(s) {
		if escape := jsonEscapes[s[i]]; escape != "" {
			e.b = append(e.b, s[written:i]...)
			e.reserve(len(s) - i + len(escape))
			e.b, written = append(e.b, escape...), i+1
		}
	}
	e.b = append(append(e.b, s[written:]...), '"')
	e.count()
}

// arrayLength returns the highest index if all keys are positive integers, else -1. As in C, an
// index that overflows int becomes the lowest int, which any other exceeds.
func (e *jsonEncoder) arrayLength(v lua.Value) int {
	tb := v.Table()
	top, items := 0, 0
	for k := range tb.All() {
		if !k.IsNumber() || k.Num() < 1 || k.Num() != math.Trunc(k.Num()) {
			return -1
		}
		if k.Num() > math.MaxInt32 {
			top = math.MinInt32
		} else {
			top = max(top, int(k.Num()))
		}
		items++
	}
	if e.c.sparseRatio > 0 && top > items*e.c.sparseRatio && top > e.c.sparseSafe {
		if !e.c.sparseConvert {
			e.fail(v, "excessively sparse array")
		}
		return -1
	}
	return top
}

// asArray reports whether the table v becomes an array, and of which length.
func (e *jsonEncoder) asArray(v lua.Value) (n int, ok bool) {
	if e.c.arrayMarks && isMarkedAsArray(v.Table()) {
		return v.Table().Len(), true
	}
	n = e.arrayLength(v)
	return n, n > 0
}

func (e *jsonEncoder) table(v lua.Value, depth int) {
	tb := v.Table()
	if n, isArray := e.asArray(v); isArray {
		e.b = append(e.b, '[')
		for i := 1; i <= n; i++ {
			if i > 1 {
				e.b = append(e.b, ',')
			}
			e.any(tb.GetInt(i), depth)
		}
		e.b = append(e.b, ']')
		return
	}
	e.b = append(e.b, '{')
	comma := false
	for k, val := range tb.All() {
		if comma {
			e.b = append(e.b, ',')
		}
		comma = true
		switch k.Kind() {
		case lua.KindNumber:
			e.b = append(e.b, '"')
			e.number(k)
			e.b = append(e.b, '"', ':')
		case lua.KindString:
			e.str(k.Str())
			e.b = append(e.b, ':')
		default:
			e.fail(k, "table key must be a number or string")
		}
		e.any(val, depth)
	}
	e.b = append(e.b, '}')
}
