package stdlib

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/syntax"
)

// jsonToken is what the decoder sees next.
type jsonToken uint8

const (
	jsonInvalid jsonToken = iota
	jsonObjBegin
	jsonObjEnd
	jsonArrBegin
	jsonArrEnd
	jsonString
	jsonNumber
	jsonBool
	jsonNil
	jsonColon
	jsonComma
	jsonEnd
)

// jsonTokenNames are what errors call the tokens.
var jsonTokenNames = [...]string{
	jsonObjBegin: "T_OBJ_BEGIN", jsonObjEnd: "T_OBJ_END", jsonArrBegin: "T_ARR_BEGIN", jsonArrEnd: "T_ARR_END",
	jsonString: "T_STRING", jsonNumber: "T_NUMBER", jsonBool: "T_BOOLEAN", jsonNil: "T_NULL",
	jsonColon: "T_COLON", jsonComma: "T_COMMA", jsonEnd: "T_END",
}

var jsonSymbols = [256]jsonToken{
	'{': jsonObjBegin, '}': jsonObjEnd, '[': jsonArrBegin, ']': jsonArrEnd, ':': jsonColon, ',': jsonComma,
}

type jsonDecoder struct {
	t     *lua.Thread
	c     *jsonConfig
	build builder
	s     string
	pos   int
	start int // offset of the current token
	tok   jsonToken
	text  string    // a string token's content (may alias s), or an invalid token's error
	val   lua.Value // value of a number, boolean or null token
	depth int
}

func decodeJSON(t *lua.Thread, c *jsonConfig, s string) lua.Value {
	if len(s) >= 2 && (s[0] == 0 || s[1] == 0) {
		t.Errorf("JSON parser does not support UTF-16 or UTF-32")
	}
	d := jsonDecoder{t: t, c: c, build: newBuilder(t, len(s)), s: lua.CString(s)}
	t.State.Charge(len(s) >> 8)
	d.next()
	v := d.value()
	d.next()
	if d.tok != jsonEnd {
		d.expected("the end")
	}
	return v
}

func (d *jsonDecoder) expected(what string) {
	d.t.Errorf("Expected %s but found %s at character %d", what, cmp.Or(jsonTokenNames[d.tok], d.text), d.start+1)
}

// invalid records an invalid token. The caller reports what it expected instead.
func (d *jsonDecoder) invalid(text string) { d.tok, d.text = jsonInvalid, text }

func (d *jsonDecoder) next() {
	for d.pos < len(d.s) && isJSONSpace(d.s[d.pos]) {
		d.pos++
	}
	d.start = d.pos
	if d.pos >= len(d.s) {
		d.tok = jsonEnd
		return
	}
	c := d.s[d.pos]
	if tok := jsonSymbols[c]; tok != jsonInvalid {
		d.tok = tok
		d.pos++
		return
	}
	switch {
	case c == '"':
		d.str()
	case c == '-' || isDigit(c) || c == '+' && d.c.decodeInvalid:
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

// Hard limits on nesting, whatever a script configures. They match the stack capacity of C Lua.
const (
	maxEncodeDepth = 7997
	maxDecodeDepth = 7998
)

// maxNumber is the most bytes of a number that are parsed.
const maxNumber = 512

// beyondJSON reports whether s starts with a number that only strtod reads: hexadecimal,
// with leading zeros, infinity or NaN.
func beyondJSON(s string) bool {
	s = strings.TrimPrefix(s, "-")
	return len(s) > 1 && (isLetter(s[0]) || s[0] == '0' && (isDigit(s[1]) || s[1]|32 == 'x'))
}

func (d *jsonDecoder) number() {
	rest := d.s[d.pos:]
	if !d.c.decodeInvalid && beyondJSON(rest) {
		d.invalid("invalid number")
		return
	}
	if n, size := syntax.ShortDecimal(rest); size > 0 && (size == len(rest) || !isLetter(rest[size])) {
		d.word(size, jsonNumber, lua.Number(n))
		return
	}
	i := d.pos
	for i < len(d.s) && (isDigit(d.s[i]) || isLetter(d.s[i]) || d.s[i] == '.' || d.s[i] == '-' || d.s[i] == '+') {
		i++
	}
	if text := d.s[d.pos:i]; isDigit(text[len(text)-1]) {
		if n, err := strconv.ParseFloat(text, 64); err == nil {
			d.word(len(text), jsonNumber, lua.Number(n))
			return
		}
	}
	// Take the longest prefix that is a number, as strtod does. maxNumber bounds the search, and is longer than any
	// realistic number.
	for i = min(i, d.pos+maxNumber); i > d.pos; i-- {
		if n, ok := syntax.ParseNumber(d.s[d.pos:i]); ok {
			d.word(i-d.pos, jsonNumber, lua.Number(n))
			return
		}
	}
	d.invalid("invalid number")
}

// plainText returns how many bytes at the start of s are neither a quote nor a backslash.
func plainText(s string) (n int) {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for ; n+8 <= len(s); n += 8 {
		w := binary.LittleEndian.Uint64([]byte(s[n : n+8]))
		quotes, backslashes := w^'"'*ones, w^'\\'*ones
		// The lowest bit that remains belongs to the first zero byte of either word.
		if found := ((quotes-ones)&^quotes | (backslashes-ones)&^backslashes) & highs; found != 0 {
			return n + bits.TrailingZeros64(found)/8
		}
	}
	for n < len(s) && s[n] != '"' && s[n] != '\\' {
		n++
	}
	return n
}

func (d *jsonDecoder) str() {
	i := d.pos + 1 + plainText(d.s[d.pos+1:])
	if i < len(d.s) && d.s[i] == '"' {
		d.tok, d.text, d.pos = jsonString, d.s[d.pos+1:i], i+1
		return
	}
	var b strings.Builder
	b.WriteString(d.s[d.pos+1 : min(i, len(d.s))])
	for i < len(d.s) {
		c := d.s[i]
		if c == '"' {
			d.tok, d.text, d.pos = jsonString, b.String(), i+1
			return
		}
		if c != '\\' {
			n := plainText(d.s[i:])
			b.WriteString(d.s[i : i+n])
			i += n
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

var jsonUnescapes = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': 8, 't': 9, 'n': 10, 'f': 12, 'r': 13}

// unescape reads one escape at the start of s and returns its length, or what is wrong.
func unescape(b *strings.Builder, s string) (int, string) {
	if len(s) < 2 {
		return 0, "invalid escape code"
	}
	if c := jsonUnescapes[s[1]]; c != 0 {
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
		r = utf16.DecodeRune(r, low)
		if !ok || r == utf8.RuneError {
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
	d.t.State.Tick()
	switch d.tok {
	case jsonString:
		return d.t.State.CloneString(d.text)
	case jsonNumber, jsonBool, jsonNil:
		return d.val
	case jsonObjBegin:
		return d.object()
	case jsonArrBegin:
		return d.array()
	}
	d.expected("value")
	return lua.Nil
}

// open enters an object or array, and reports whether it has a first item.
func (d *jsonDecoder) open(end jsonToken) bool {
	d.depth++
	if d.depth > min(d.c.decodeDepth, maxDecodeDepth) {
		d.t.Errorf("Found too many nested data structures (%d) at character %d", d.depth, d.pos)
	}
	d.next()
	return d.tok != end
}

// more moves on after an item, and reports whether another one follows.
func (d *jsonDecoder) more(end jsonToken, expected string) bool {
	d.next()
	if d.tok == end {
		return false
	}
	if d.tok != jsonComma {
		d.expected(expected)
	}
	d.next()
	return true
}

func (d *jsonDecoder) object() lua.Value {
	var tb draft
	for ok := d.open(jsonObjEnd); ok; ok = d.more(jsonObjEnd, "comma or object end") {
		if d.tok != jsonString {
			d.expected("object key string")
		}
		k := d.build.key(d.text)
		d.next()
		if d.tok != jsonColon {
			d.expected("colon")
		}
		d.next()
		d.build.set(&tb, k, d.value())
	}
	d.depth--
	return d.build.object(&tb)
}

func (d *jsonDecoder) array() lua.Value {
	var tb draft
	for ok := d.open(jsonArrEnd); ok; ok = d.more(jsonArrEnd, "comma or array end") {
		d.build.append(&tb, d.value())
	}
	d.depth--
	v := d.build.array(&tb)
	if d.c.markDecoded {
		markAsArray(d.t, v.Table())
	}
	return v
}

func isJSONSpace(c byte) bool { return c <= ' ' && (c == ' ' || c == '\t' || c == '\n' || c == '\r') }
