package jsondoc

import (
	"math"
	"math/bits"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// The characters that have short escapes, and the letters of these.
const (
	escapedChars  = "\"\\\b\f\n\r\t/"
	escapeLetters = `"\bfnrt/`
)

// plainPrefix is the number of bytes before the first quote, backslash or control character.
func plainPrefix(s []byte) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	i := 0
	for ; i+8 <= len(s); i += 8 {
		// An ASCII byte borrows in one of the differences exactly if it is special.
		w := le.Uint64(s[i:])
		if found := ((w - ' '*ones) | ((w ^ '"'*ones) - ones) | ((w ^ '\\'*ones) - ones)) &^ w & highs; found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
	for i < len(s) && s[i] >= ' ' && s[i] != '"' && s[i] != '\\' {
		i++
	}
	return i
}

// string parses the string at pos and also returns a view of its content.
func (p *Parser) string() (s []byte, ok bool) {
	p.pos++
	s = p.plain()
	if !p.take('"') {
		for p.unescaped = append(p.unescaped[:0], s...); !p.take('"'); p.unescaped = append(p.unescaped, p.plain()...) {
			if !p.escape() {
				return nil, false
			}
		}
		s = p.unescaped
	}
	p.out = appendString(p.out, s)
	return s, true
}

func (p *Parser) plain() []byte {
	rest := p.text[p.pos:]
	n := plainPrefix(rest)
	p.pos += n
	return rest[:n]
}

func (p *Parser) escape() bool {
	if !p.take('\\') {
		return p.failIn("a string", `control character (\u0000-\u001F) found while parsing a string`)
	}
	if p.take('u') {
		return p.unicodeEscape()
	}
	for i := range len(escapeLetters) {
		if p.take(escapeLetters[i]) {
			p.unescaped = append(p.unescaped, escapedChars[i])
			return true
		}
	}
	return p.failIn("a string", "invalid escape")
}

func (p *Parser) unicodeEscape() bool {
	const firstTrailing = 0xdc00
	r, ok := p.hex()
	if ok && utf16.IsSurrogate(r) {
		var trailing rune
		if r < firstTrailing {
			if !p.take('\\') || !p.take('u') {
				return p.failIn("a string", "unexpected end of hex escape")
			}
			trailing, ok = p.hex()
		}
		r = utf16.DecodeRune(r, trailing)
		if ok && r == utf8.RuneError {
			p.pos--
			return p.fail("lone leading surrogate in hex escape")
		}
	}
	p.unescaped = utf8.AppendRune(p.unescaped, r)
	return ok
}

const hexDigits = "0123456789abcdef"

func (p *Parser) hex() (r rune, ok bool) {
	if p.pos+4 > len(p.text) {
		p.pos = len(p.text)
		return 0, p.fail("EOF while parsing a string")
	}
	for range 4 {
		c := p.text[p.pos]
		digit := strings.IndexByte(hexDigits, c|0x20)
		if digit < 0 || c < '0' {
			return 0, p.fail("invalid escape")
		}
		r, p.pos = r<<4|rune(digit), p.pos+1
	}
	return r, true
}

func isDigit(c byte) bool { return c-'0' < 10 }

// digits reads digits into n, which may wrap, and counts them.
func (p *Parser) digits(n uint64) (_ uint64, count int) {
	for _, c := range p.text[p.pos:] {
		if !isDigit(c) {
			break
		}
		n, count = n*10+uint64(c-'0'), count+1
	}
	p.pos += count
	return n, count
}

// exactDigits is how many decimal digits always fit the mantissa of a float64.
const exactDigits = 15

func (p *Parser) number() bool {
	start, sign := p.pos, 1
	if p.take('-') {
		sign = -1
	}
	n, whole := p.digits(0)
	if whole > 1 && p.text[p.pos-whole] == '0' {
		p.pos -= whole - 1
		return p.fail("invalid number")
	}
	ok, decimals, exponent := whole > 0, 0, 0
	if ok && p.take('.') {
		n, decimals = p.digits(n)
		ok = decimals > 0
	}
	if ok && (p.take('e') || p.take('E')) {
		_ = p.take('+') || p.take('-')
		_, exponent = p.digits(0)
		ok = exponent > 0
	}
	switch {
	case !ok:
		return p.failIn("a value", "invalid number")
	case exponent > 0 || whole+decimals > exactDigits:
		return p.longNumber(p.text[start:p.pos], decimals+exponent == 0)
	case decimals > 0 || n == 0 && sign < 0:
		// Both operands are exact, so the quotient is rounded correctly.
		p.out = appendFloat(p.out, float64(sign)*float64(n)/math.Pow10(decimals))
	default:
		p.out = appendInt(p.out, int64(sign)*int64(n))
	}
	return true
}

func (p *Parser) longNumber(text []byte, integer bool) bool {
	if integer {
		if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
			p.out = appendInt(p.out, n)
			return true
		}
		if n, err := strconv.ParseUint(string(text), 10, 64); err == nil {
			p.out = appendUint(p.out, n)
			return true
		}
	}
	f, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		p.pos--
		return p.fail("number out of range")
	}
	p.out = appendFloat(p.out, f)
	return true
}
