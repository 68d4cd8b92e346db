package stdlib

import (
	"math"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"sigrun/internal/lua"
	"sigrun/internal/lua/syntax"
)

// jsonToken is what the decoder sees next, under the names that its errors use.
type jsonToken string

const (
	jsonObjBegin jsonToken = "T_OBJ_BEGIN"
	jsonObjEnd   jsonToken = "T_OBJ_END"
	jsonArrBegin jsonToken = "T_ARR_BEGIN"
	jsonArrEnd   jsonToken = "T_ARR_END"
	jsonString   jsonToken = "T_STRING"
	jsonNumber   jsonToken = "T_NUMBER"
	jsonBool     jsonToken = "T_BOOLEAN"
	jsonNil      jsonToken = "T_NULL"
	jsonColon    jsonToken = "T_COLON"
	jsonComma    jsonToken = "T_COMMA"
	jsonEnd      jsonToken = "T_END"
)

var jsonSymbols = map[byte]jsonToken{'{': jsonObjBegin, '}': jsonObjEnd, '[': jsonArrBegin, ']': jsonArrEnd, ':': jsonColon, ',': jsonComma}

type jsonDecoder struct {
	t     *lua.Thread
	c     *jsonConfig
	s     string
	pos   int
	start int // of the token
	tok   jsonToken
	val   lua.Value
	depth int
}

func decodeJSON(t *lua.Thread, c *jsonConfig, s string) lua.Value {
	if len(s) >= 2 && (s[0] == 0 || s[1] == 0) {
		t.Errorf("JSON parser does not support UTF-16 or UTF-32")
	}
	d := jsonDecoder{t: t, c: c, s: s}
	d.next()
	v := d.value()
	d.next()
	if d.tok != jsonEnd {
		d.expected("the end")
	}
	return v
}

func (d *jsonDecoder) expected(what string) { d.bad(what, string(d.tok), d.start) }

func (d *jsonDecoder) bad(what, found string, at int) {
	d.t.Errorf("Expected %s but found %s at character %d", what, found, at+1)
}

// invalid notes a token that is none; who expects something else says so.
func (d *jsonDecoder) invalid(text string) { d.tok = jsonToken(text) }

func (d *jsonDecoder) next() {
	d.t.Tick()
	for d.pos < len(d.s) && (d.s[d.pos] == ' ' || d.s[d.pos] == '\t' || d.s[d.pos] == '\n' || d.s[d.pos] == '\r') {
		d.pos++
	}
	d.start = d.pos
	if d.pos >= len(d.s) {
		d.tok = jsonEnd
		return
	}
	c := d.s[d.pos]
	if tok, ok := jsonSymbols[c]; ok {
		d.tok = tok
		d.pos++
		return
	}
	switch {
	case c == '"':
		d.str()
	case c == '-' || c == '+' || isDigit(c):
		d.number()
	case strings.HasPrefix(d.s[d.pos:], "true"):
		d.word(4, jsonBool, lua.Bool(true))
	case strings.HasPrefix(d.s[d.pos:], "false"):
		d.word(5, jsonBool, lua.Bool(false))
	case strings.HasPrefix(d.s[d.pos:], "null"):
		d.word(4, jsonNil, lua.Null)
	default:
		if d.c.decodeInvalid {
			for _, w := range []string{"infinity", "inf", "nan"} {
				if len(d.s)-d.pos >= len(w) && strings.EqualFold(d.s[d.pos:d.pos+len(w)], w) {
					n := math.Inf(1)
					if w == "nan" {
						n = math.NaN()
					}
					d.word(len(w), jsonNumber, lua.Number(n))
					return
				}
			}
		}
		d.invalid("invalid token")
	}
}

func (d *jsonDecoder) word(n int, tok jsonToken, v lua.Value) {
	d.pos += n
	d.tok, d.val = tok, v
}

// How deep values may be nested whatever a script sets: as deep as C's Lua has room for.
const (
	maxEncodeDepth = 7997
	maxDecodeDepth = 7998
)

// maxNumber is how many bytes of a number are looked at.
const maxNumber = 512

func (d *jsonDecoder) number() {
	i := d.pos
	for i < len(d.s) && (isDigit(d.s[i]) || isLetter(d.s[i]) || strings.IndexByte("+-.", d.s[i]) >= 0) {
		i++
	}
	// The longest prefix that is a number, as strtod takes it. No number that anybody
	// writes is as long as the most that is tried.
	for i = min(i, d.pos+maxNumber); i > d.pos; i-- {
		if n, ok := syntax.ParseNumber(d.s[d.pos:i]); ok {
			d.word(i-d.pos, jsonNumber, lua.Number(n))
			return
		}
	}
	d.invalid("invalid number")
}

func (d *jsonDecoder) str() {
	i := d.pos + 1
	for i < len(d.s) && d.s[i] != '"' && d.s[i] != '\\' {
		i++
	}
	if i < len(d.s) && d.s[i] == '"' {
		v := part(d.t, d.s, d.pos+1, i)
		d.word(i+1-d.pos, jsonString, v)
		return
	}
	var b strings.Builder
	b.WriteString(d.s[d.pos+1 : min(i, len(d.s))])
	for i < len(d.s) {
		c := d.s[i]
		if c == '"' {
			v := d.t.NewString(b.String())
			d.word(i+1-d.pos, jsonString, v)
			return
		}
		if c != '\\' {
			b.WriteByte(c)
			i++
			continue
		}
		n, why := unescape(&b, d.s[i:])
		if why != "" {
			d.start = i
			d.invalid(why)
			return
		}
		i += n
	}
	d.start = len(d.s)
	d.invalid("unexpected end of string")
}

var jsonUnescapes = map[byte]byte{'"': '"', '\\': '\\', '/': '/', 'b': 8, 't': 9, 'n': 10, 'f': 12, 'r': 13}

// unescape reads one escape at the start of s and returns its length, or what is wrong.
func unescape(b *strings.Builder, s string) (int, string) {
	if len(s) < 2 {
		return 0, "invalid escape code"
	}
	if c, ok := jsonUnescapes[s[1]]; ok {
		b.WriteByte(c)
		return 2, ""
	}
	if s[1] != 'u' {
		return 0, "invalid escape code"
	}
	r, ok := hex4(s)
	if !ok {
		return 0, "invalid unicode escape code"
	}
	n := 6
	if utf16.IsSurrogate(r) {
		low, ok := hex4(s[6:])
		if r = utf16.DecodeRune(r, low); !ok || r == utf8.RuneError {
			return 0, "invalid unicode escape code"
		}
		n = 12
	}
	b.WriteRune(r)
	return n, ""
}

func hex4(s string) (rune, bool) {
	if len(s) < 6 || s[0] != '\\' || s[1] != 'u' {
		return 0, false
	}
	var r rune
	for i := 2; i < 6; i++ {
		d := strings.IndexByte(hexDigits, s[i]|0x20)
		if d < 0 || s[i] < '0' {
			return 0, false
		}
		r = r<<4 | rune(d)
	}
	return r, true
}

// value reads the value that the current token starts.
func (d *jsonDecoder) value() lua.Value {
	switch d.tok {
	case jsonString, jsonNumber, jsonBool, jsonNil:
		return d.val
	case jsonObjBegin:
		return d.nested(d.object)
	case jsonArrBegin:
		return d.nested(d.array)
	}
	d.expected("value")
	return lua.Nil
}

func (d *jsonDecoder) nested(fill func(tb *lua.Table)) lua.Value {
	if d.depth++; d.depth > min(d.c.decodeDepth, maxDecodeDepth) {
		d.t.Errorf("Found too many nested data structures (%d) at character %d", d.depth, d.pos)
	}
	tb := d.t.NewTable(0, 0)
	at := d.t.Keep(tb.Value())
	fill(tb)
	d.t.Drop(at)
	d.depth--
	return tb.Value()
}

func (d *jsonDecoder) object(tb *lua.Table) {
	d.next()
	if d.tok == jsonObjEnd {
		return
	}
	for {
		if d.tok != jsonString {
			d.expected("object key string")
		}
		k := d.val
		if d.next(); d.tok != jsonColon {
			d.expected("colon")
		}
		d.next()
		d.t.Alloc(tb.Set(k, d.value()))
		d.next()
		if d.tok == jsonObjEnd {
			return
		}
		if d.tok != jsonComma {
			d.expected("comma or object end")
		}
		d.next()
	}
}

func (d *jsonDecoder) array(tb *lua.Table) {
	d.next()
	if d.tok == jsonArrEnd {
		return
	}
	for i := 1; ; i++ {
		d.t.Alloc(tb.SetInt(i, d.value()))
		d.next()
		if d.tok == jsonArrEnd {
			return
		}
		if d.tok != jsonComma {
			d.expected("comma or array end")
		}
		d.next()
	}
}
