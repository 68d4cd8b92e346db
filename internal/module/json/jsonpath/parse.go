package jsonpath

import (
	"errors"
	"strings"
)

// ErrTooComplex is the error for a path that has too many parts, or that needs far more work
// than the size of the document justifies.
var ErrTooComplex = errors.New("the path is too complex")

const (
	maxParts   = 1 << 14 // selectors, operands, negations and calls
	maxNesting = 128     // nesting depth of filters, parentheses and calls
)

// parser parses by recursive descent, with a method for each rule of the grammar in the package comment. This file has
// the queries, and parse_expr.go the expressions.
type parser struct {
	scanner
	parts, nesting int // counters for maxParts and maxNesting
}

func (p *parser) countPart() {
	p.parts++
	if p.parts > maxParts || p.nesting > maxNesting {
		p.stop(ErrTooComplex)
	}
}

// path parses the whole text. It appends the selectors of a query to dst, or else returns a projection.
func (p *parser) path(dst []selector) (_ []selector, projection *expr) {
	// Most paths are queries, which need no expression and so no allocation.
	if p.take("$") {
		selectors := p.segments(dst)
		if p.pos == len(p.text) {
			return selectors, nil
		}
		*p = parser{scanner: scanner{text: p.text, oldSyntax: p.oldSyntax}}
	}

	e := p.value(p.sum())
	p.peek() // skips blanks
	if p.pos < len(p.text) {
		p.fail(wantEnd)
	}
	if e.kind == query { // a plain query in parentheses is not a projection
		return e.selectors, nil
	}
	return dst, e
}

// query parses a query in an expression.
func (p *parser) query() *expr {
	e := &expr{kind: query, fromRoot: p.text[p.pos] == '$'}
	p.pos++
	if p.lacksFirstDot() {
		e.selectors = append(e.selectors, p.segment())
	}
	e.selectors = p.segments(e.selectors)
	e.singular = areSingular(e.selectors)
	return e
}

// lacksFirstDot reports whether a name or a wildcard follows right at pos, and no operator: "@a" and "@*" are queries,
// and "@in[1]" and "@*2" are not.
func (p *parser) lacksFirstDot() bool {
	if p.byteAt(p.pos) == '*' {
		after := scanner{text: p.text, pos: p.pos + 1}
		return strings.IndexByte(".[]),=!<>&|", after.peek()) >= 0
	}
	return isWordChar(p.byteAt(p.pos)) && p.peekOperator() == nil
}

// segments appends the selectors of the segments that come next. It stops before a call such as ".length()".
func (p *parser) segments(dst []selector) []selector {
	for c := p.peek(); c == '.' || c == '['; c = p.peek() {
		start := p.pos
		descends := c == '.' && p.byteAt(start+1) == '.'
		if descends {
			dst = append(dst, selector{kind: descendants})
			p.pos++
		}
		if c == '.' {
			p.pos++
		}

		s := p.segment()
		if !descends && p.peek() == '(' {
			p.pos = start
			break
		}
		dst = append(dst, s)
	}
	return dst
}

// segment parses what follows the dots of a segment: a name, a wildcard or brackets.
func (p *parser) segment() selector {
	switch c := p.peek(); {
	case c == '*':
		return p.selector()
	case c != '[':
		p.countPart()
		return selector{kind: byName, name: p.name()}
	}

	p.pos++
	s := p.selector()
	if p.peek() == ',' {
		s = selector{kind: union, choices: []selector{s}}
		for p.take(",") {
			s.choices = append(s.choices, p.selector())
		}
	}
	p.expect("]")
	return s
}

// selector parses one of the selectors between brackets.
func (p *parser) selector() selector {
	p.countPart()
	switch {
	case isQuote(p.peek()):
		return selector{kind: byName, name: p.string()}
	case p.take("*"):
		return selector{kind: wildcard}
	case p.take("?"):
		return selector{kind: filter, test: p.test(p.or())}
	}

	index, hasIndex := p.integer()
	if p.take(":") {
		return p.slice(index, hasIndex)
	}
	if !hasIndex {
		p.fail(wantSelector)
	}
	return selector{kind: byIndex, index: index}
}

// slice parses what follows the first colon of a slice.
func (p *parser) slice(start int, hasStart bool) selector {
	end, hasEnd := p.integer()
	s := selector{kind: slice, index: 0, end: maxIndex, step: 1}
	if p.take(":") {
		if step, hasStep := p.integer(); hasStep {
			s.step = step
		}
	}

	if s.step < 0 {
		s.index, s.end = maxIndex, -maxIndex
	}
	if hasStart {
		s.index = start
	}
	if hasEnd {
		s.end = end
	}
	return s
}
