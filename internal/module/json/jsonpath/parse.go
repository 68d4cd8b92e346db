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
// than the size of the document explains.
var ErrTooComplex = errors.New("the path is too complex")

const (
	maxParts   = 1 << 14 // steps, choices and tests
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
	return fmt.Sprintf(`Error occurred on position %d, "%s", expected one of the following: %s.`, e.Offset, marked, e.Expected)
}

const (
	wantEnd      = "EOI, '..'"
	wantName     = "<string>, '*'"
	wantSelector = "'<string>[,<string>,...]', '<number>', ['start:end:steps'], '*'"
	wantStride   = "pos_number"
	wantTerm     = "decimal, from_current, from_root, boolean_true, boolean_false, null"
)

// parser keeps its first error, and is at the end of the text from then on.
type parser struct {
	text           []byte
	pos            int
	parts, nesting int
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
		p.stop(&SyntaxError{string(p.text), p.pos, expected})
	}
}

func (p *parser) countPart() {
	p.parts++
	if p.parts > maxParts || p.nesting > maxNesting {
		p.stop(ErrTooComplex)
	}
}

// peek skips blanks and returns the next byte, or 0 at the end.
func (p *parser) peek() byte {
	for ; p.pos < len(p.text); p.pos++ {
		if c := p.text[p.pos]; c != ' ' {
			return c
		}
	}
	return 0
}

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

func (p *parser) steps(steps []step) []step {
	for c := p.peek(); c == '.' || c == '['; c = p.peek() {
		if c == '.' {
			p.pos++
			if p.pos < len(p.text) && p.text[p.pos] == '.' {
				p.pos++
				steps = append(steps, step{kind: descent})
			}
		}
		steps = append(steps, p.step())
	}
	return steps
}

func isDigit(c byte) bool { return c-'0' < 10 }

func isQuote(c byte) bool { return c == '"' || c == '\'' }

func inName(c byte) bool {
	return (c|0x20)-'a' < 26 || isDigit(c) || strings.IndexByte("_-`~+#%$^/:", c) >= 0
}

func (p *parser) step() step {
	p.countPart()
	switch p.peek() {
	case '*':
		p.pos++
		return step{kind: wildcard}
	case '[':
		p.pos++
		s := p.selector()
		p.expect("]")
		return s
	}
	start := p.pos
	for p.pos < len(p.text) && inName(p.text[p.pos]) {
		p.pos++
	}
	if p.pos == start {
		p.fail(wantName)
	}
	return step{kind: byName, name: p.text[start:p.pos]}
}

// selector parses what stands between brackets.
func (p *parser) selector() step {
	switch {
	case p.take("*"):
		return step{kind: wildcard}
	case p.take("?"):
		return step{kind: filter, test: p.or()}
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
	s := step{kind: union, choices: []step{first}}
	for p.take(",") {
		p.countPart()
		s.choices = append(s.choices, p.choice(quoted))
	}
	return s
}

func (p *parser) choice(quoted bool) step {
	if quoted {
		return step{kind: byName, name: p.string(wantSelector)}
	}
	i, ok := p.integer()
	if !ok {
		p.fail(wantSelector)
	}
	return step{kind: byIndex, index: i}
}

func (p *parser) slice(start int) step {
	s := step{kind: slice, index: start, end: math.MaxInt32, stride: 1}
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

// integer reads an integer, if there is one, and clamps it to 32 bits.
func (p *parser) integer() (_ int, ok bool) {
	sign, n := 1, int64(0)
	if p.peek() == '-' && p.digitAt(p.pos+1) {
		sign, p.pos = -1, p.pos+1
	}
	for ; p.digitAt(p.pos) && (n > 0 || !ok); p.pos++ { // nothing follows a leading 0
		n, ok = min(10*n+int64(p.text[p.pos]-'0'), math.MaxInt32), true
	}
	return sign * int(n), ok
}

func (p *parser) digitAt(i int) bool { return i < len(p.text) && isDigit(p.text[i]) }

// string reads a string in either kind of quotes. Only that quote and the backslash have escapes.
func (p *parser) string(expected string) []byte {
	quote := p.peek()
	var unescaped []byte
	for i, from := p.pos+1, p.pos+1; isQuote(quote) && i < len(p.text); i++ {
		if p.text[i] == quote {
			if !utf8.Valid(p.text[p.pos:i]) {
				break
			}
			p.pos = i + 1
			if unescaped == nil {
				return p.text[from:i]
			}
			return append(unescaped, p.text[from:i]...)
		}
		if p.text[i] == '\\' {
			i++
			if i == len(p.text) || p.text[i] != quote && p.text[i] != '\\' {
				break
			}
			unescaped, from = append(unescaped, p.text[from:i-1]...), i
		}
	}
	p.fail(expected)
	return nil
}

func (p *parser) or() *test {
	p.nesting++
	t := p.and()
	for p.take("||") {
		t = &test{op: opOr, first: t, second: p.and()}
	}
	p.nesting--
	return t
}

func (p *parser) and() *test {
	t := p.test()
	for p.take("&&") {
		t = &test{op: opAnd, first: t, second: p.test()}
	}
	return t
}

func (p *parser) test() *test {
	p.countPart()
	if p.take("(") {
		t := p.or()
		p.expect(")")
		return t
	}
	t := &test{op: opExists, left: p.term()}
	for op, token := range comparisons {
		if p.take(token) {
			t.op, t.right = operator(op), p.term()
			break
		}
	}
	return t
}

func (p *parser) term() (t term) {
	c := p.peek()
	if c != '@' && c != '$' {
		return term{literal: p.literal()}
	}
	t.origin, p.pos = c, p.pos+1
	c = p.peek()
	if c == '*' || inName(c) {
		t.steps = append(t.steps, p.step())
	}
	t.steps = p.steps(t.steps)
	return t
}

func (p *parser) literal() jsondoc.Value {
	var values jsondoc.Parser
	if isQuote(p.peek()) {
		return values.String(p.string(wantTerm))
	}
	start := p.pos
	if _, ok := p.integer(); !ok {
		_ = p.take("true") || p.take("false") || p.take("null")
	} else if p.digitAt(p.pos+1) && p.text[p.pos] == '.' {
		for p.pos++; p.digitAt(p.pos); {
			p.pos++
		}
	}
	v, err := values.Parse(p.text[start:p.pos])
	if err != nil {
		p.pos = start
		p.fail(wantTerm)
	}
	return v
}
