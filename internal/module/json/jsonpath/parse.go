package jsonpath

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"sigrun/internal/module/json/jsondoc"
)

// ErrTooComplex is the error for a path that has too many parts, or that needs far more work
// than the size of the document justifies.
var ErrTooComplex = errors.New("the path is too complex")

const (
	maxParts   = 1 << 14 // selectors, choices of unions, and tests
	maxNesting = 128     // of filters and parentheses
)

// SyntaxError describes a malformed path in the words of RedisJSON.
type SyntaxError struct {
	Path     string // as a JSONPath
	Offset   int    // in bytes
	Expected string
}

// Error implements error.
func (e *SyntaxError) Error() string {
	marked := e.Path + " <<<<----"
	if e.Offset < len(e.Path) {
		marked = e.Path[:e.Offset] + " ---->>>> " + e.Path[e.Offset:]
	}
	const format = `Error occurred on position %d, "%s", expected one of the following: %s.`
	return fmt.Sprintf(format, e.Offset, marked, e.Expected)
}

// The values of SyntaxError.Expected.
const (
	wantEnd      = "EOI, '..'"
	wantName     = "<string>, '*'"
	wantSelector = "'<string>[,<string>,...]', '<number>', ['start:end:steps'], '*'"
	wantStride   = "pos_number"
	wantOperand  = "decimal, from_current, from_root, boolean_true, boolean_false, null"
)

// parser parses by recursive descent, with a method for each rule of the grammar in the package comment.
//
// After an error it jumps to the end of the text, where every rule returns at once. So no method has to check for
// errors, and the first one is kept.
type parser struct {
	text           []byte
	pos            int
	parts, nesting int // so far, to enforce the limits
	err            error
}

func (p *parser) stop(err error) {
	p.pos = len(p.text)
	if p.err == nil {
		p.err = err
	}
}

func (p *parser) fail(expected string) {
	if p.err == nil {
		p.stop(&SyntaxError{Path: string(p.text), Offset: p.pos, Expected: expected})
	}
}

func (p *parser) countPart() {
	p.parts++
	if p.parts > maxParts || p.nesting > maxNesting {
		p.stop(ErrTooComplex)
	}
}

// peek skips spaces and returns the next byte, or 0 at the end.
func (p *parser) peek() byte {
	for ; p.pos < len(p.text); p.pos++ {
		if c := p.text[p.pos]; c != ' ' {
			return c
		}
	}
	return 0
}

// take skips spaces, and consumes token if it comes next.
func (p *parser) take(token string) bool {
	if p.peek() != token[0] || len(token) > 1 && !bytes.HasPrefix(p.text[p.pos:], []byte(token)) {
		return false
	}
	p.pos += len(token)
	return true
}

func (p *parser) expect(token string) {
	if !p.take(token) {
		p.fail("'" + token + "'")
	}
}

// at reports whether the byte at offset i is c.
func (p *parser) at(i int, c byte) bool { return i < len(p.text) && p.text[i] == c }

func (p *parser) digitAt(i int) bool { return i < len(p.text) && isDigit(p.text[i]) }

func isDigit(c byte) bool { return c-'0' < 10 }

func isLetter(c byte) bool { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' }

func isQuote(c byte) bool { return c == '"' || c == '\'' }

// isNameChar reports whether c may occur in a name without quotes.
func isNameChar(c byte) bool {
	return isLetter(c) || isDigit(c) || strings.IndexByte("_-`~+#%$^/:", c) >= 0
}

// selectors appends the selectors that come next.
func (p *parser) selectors(dst []selector) []selector {
	for c := p.peek(); c == '.' || c == '['; c = p.peek() {
		if c == '.' {
			p.pos++
			if p.at(p.pos, '.') {
				p.pos++
				dst = append(dst, selector{kind: descendants})
			}
		}
		dst = append(dst, p.selector())
	}
	return dst
}

// selector parses a name, a wildcard or brackets.
func (p *parser) selector() selector {
	p.countPart()
	switch p.peek() {
	case '*':
		p.pos++
		return selector{kind: wildcard}
	case '[':
		p.pos++
		s := p.bracketed()
		p.expect("]")
		return s
	}

	start := p.pos
	for p.pos < len(p.text) && isNameChar(p.text[p.pos]) {
		p.pos++
	}
	if p.pos == start {
		p.fail(wantName)
	}
	return selector{kind: byName, name: p.text[start:p.pos]}
}

// bracketed parses what stands between brackets.
func (p *parser) bracketed() selector {
	switch {
	case p.take("*"):
		return selector{kind: wildcard}
	case p.take("?"):
		return selector{kind: filter, condition: p.or()}
	case p.take(":"):
		return p.slice(0)
	}

	quoted := isQuote(p.peek())
	first := p.choice(quoted)
	if !quoted && p.take(":") {
		return p.slice(first.index)
	}
	if p.peek() != ',' {
		return first
	}

	s := selector{kind: union, choices: []selector{first}}
	for p.take(",") {
		p.countPart()
		s.choices = append(s.choices, p.choice(quoted))
	}
	return s
}

// choice parses a quoted name, or else an index.
func (p *parser) choice(quoted bool) selector {
	if quoted {
		return selector{kind: byName, name: p.string(wantSelector)}
	}
	i, ok := p.integer()
	if !ok {
		p.fail(wantSelector)
	}
	return selector{kind: byIndex, index: i}
}

// slice parses what follows the first colon of a slice.
func (p *parser) slice(start int) selector {
	s := selector{kind: slice, index: start, end: math.MaxInt32, stride: 1}
	if end, ok := p.integer(); ok {
		s.end = end
	}
	if p.take(":") && p.peek() != ']' {
		at := p.pos
		s.stride, _ = p.integer()
		if s.stride <= 0 {
			p.pos = at
			p.fail(wantStride)
		}
	}
	return s
}

// integer parses an integer, if one comes next, and clamps it to 32 bits.
func (p *parser) integer() (_ int, ok bool) {
	sign := 1
	if p.peek() == '-' && p.digitAt(p.pos+1) {
		sign = -1
		p.pos++
	}
	if p.at(p.pos, '0') { // a leading zero is the whole number
		p.pos++
		return 0, true
	}

	start := p.pos
	var n int64
	for ; p.digitAt(p.pos); p.pos++ {
		digit := int64(p.text[p.pos] - '0')
		n = min(10*n+digit, math.MaxInt32)
	}
	return sign * int(n), p.pos > start
}

// string parses a string in either kind of quotes. If there is no valid one, the error says what was expected.
func (p *parser) string(expected string) []byte {
	if isQuote(p.peek()) {
		content, size := unquote(p.text[p.pos:])
		if size > 0 {
			p.pos += size
			return content
		}
	}
	p.fail(expected)
	return nil
}

// unquote returns the content of the string that text starts with, and its size in text. The size is 0 if the string
// is malformed. Only its own kind of quote and the backslash can be escaped. Without escapes, the content is a view.
func unquote(text []byte) (content []byte, size int) {
	quote := text[0]
	var unescaped []byte
	from := 1 // the first byte that is not in unescaped yet

	for i := 1; i < len(text); i++ {
		switch text[i] {
		case quote:
			if !utf8.Valid(text[:i]) {
				return nil, 0
			}
			if unescaped == nil {
				return text[from:i], i + 1
			}
			return append(unescaped, text[from:i]...), i + 1
		case '\\':
			if i+1 == len(text) || text[i+1] != quote && text[i+1] != '\\' {
				return nil, 0
			}
			unescaped = append(unescaped, text[from:i]...)
			i++
			from = i
		}
	}
	return nil, 0
}

// or parses a filter, or what stands in parentheses. It calls and, which calls test, so && binds more tightly than ||.
func (p *parser) or() *condition {
	p.nesting++
	c := p.and()
	for p.take("||") {
		c = &condition{op: opOr, first: c, second: p.and()}
	}
	p.nesting--
	return c
}

func (p *parser) and() *condition {
	c := p.test()
	for p.take("&&") {
		c = &condition{op: opAnd, first: c, second: p.test()}
	}
	return c
}

// test parses a condition in parentheses, a comparison, or a lone operand, which tests for existence.
func (p *parser) test() *condition {
	p.countPart()
	if p.take("(") {
		c := p.or()
		p.expect(")")
		return c
	}

	c := &condition{op: opExists, left: p.operand()}
	for op, token := range comparisons {
		if p.take(token) {
			c.op = operator(op)
			c.right = p.operand()
			break
		}
	}
	return c
}

// operand parses a literal, or a path from the current value (@) or from the root ($).
func (p *parser) operand() operand {
	origin := p.peek()
	if origin != '@' && origin != '$' {
		return operand{literal: p.literal()}
	}
	p.pos++

	var selectors []selector
	if c := p.peek(); c == '*' || isNameChar(c) { // the first dot may be left out
		selectors = append(selectors, p.selector())
	}
	return operand{origin: origin, selectors: p.selectors(selectors)}
}

// literal parses a constant. Each has a JSON parser of its own, because a value lives in the memory of its parser.
func (p *parser) literal() jsondoc.Value {
	var values jsondoc.Parser
	if isQuote(p.peek()) {
		return values.String(p.string(wantOperand))
	}

	start := p.pos
	p.skipBareLiteral()
	v, err := values.Parse(p.text[start:p.pos])
	if err != nil {
		p.pos = start
		p.fail(wantOperand)
	}
	return v
}

// skipBareLiteral consumes true, false, null or a number without an exponent, if one comes next.
func (p *parser) skipBareLiteral() {
	if p.take("true") || p.take("false") || p.take("null") {
		return
	}
	_, isNumber := p.integer()
	if isNumber && p.at(p.pos, '.') && p.digitAt(p.pos+1) {
		p.pos++
		for p.digitAt(p.pos) {
			p.pos++
		}
	}
}
