package filter

import (
	"bytes"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/memory/budget"
)

// Sets of bytes.
const (
	digits        = "0123456789"
	letters       = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	nameChars     = letters + digits + "_-"
	operatorChars = letters + "+-*%/!()<>=|&"
	quotes        = `"'`
	whiteSpace    = " \t\n\v\f\r"
)

var constants = [...]struct {
	name  string
	value operand
}{
	{"null", operand{kind: null}},
	{"true", operand{number: 1}},
	{"false", operand{number: 0}},
}

// scanner splits a filter into tokens. After an error, rest starts where Redis says that the error is.
type scanner struct {
	rest   []byte
	budget *budget.Budget // pays for the items of lists
}

// span consumes and returns all leading bytes that are in set.
func (s *scanner) span(set string) []byte {
	all := s.rest
	s.rest = bytes.TrimLeft(all, set)
	return all[:len(all)-len(s.rest)]
}

// peek skips white space and returns the next byte, or 0 at the end.
func (s *scanner) peek() byte {
	s.span(whiteSpace)
	if len(s.rest) == 0 {
		return 0
	}
	return s.rest[0]
}

// has reports whether the byte at offset i is in set.
func (s *scanner) has(i int, set string) bool {
	return i < len(s.rest) && strings.IndexByte(set, s.rest[i]) >= 0
}

// take consumes word if it comes next. It never takes the empty word.
func (s *scanner) take(word string) (found bool) {
	s.rest, found = bytes.CutPrefix(s.rest, []byte(word))
	return found && word != ""
}

// token consumes a token. A minus begins a number only where an operand is wanted.
func (s *scanner) token(wantsOperand bool) (t token, ok bool) {
	negativeNumber := wantsOperand && s.has(0, "-") && s.has(1, digits)
	switch {
	case negativeNumber || s.has(0, digits+quotes):
		t.operand, ok = s.literal()
		return t, ok
	case s.has(1, nameChars) && s.take("."):
		t.operand = operand{kind: member, text: s.span(nameChars)}
		return t, true
	case s.take("["):
		t.operand, ok = s.list()
		return t, ok
	}

	for i := range operators {
		op := &operators[i]
		if s.take(op.symbol) || s.take(op.word) {
			return token{op: op}, true
		}
	}
	for _, c := range constants {
		if s.take(c.name) {
			return token{operand: c.value}, true
		}
	}
	s.span(operatorChars) // Redis shows what follows an unknown operator
	return t, false
}

// literal consumes a number or a string.
func (s *scanner) literal() (v operand, ok bool) {
	switch {
	case s.has(0, "-"+digits):
		v.number, ok = s.number()
	case s.has(0, quotes):
		v.kind = text
		v.text, ok = s.string()
	}
	return v, ok
}

func (s *scanner) number() (float64, bool) {
	all := s.rest
	s.take("-")
	unsigned := s.span(digits + ".eE")

	endsInE := bytes.HasSuffix(unsigned, []byte("e")) || bytes.HasSuffix(unsigned, []byte("E"))
	if endsInE && s.has(0, "-+") { // the sign of an exponent
		s.rest = s.rest[1:]
		s.span(digits)
	}
	return num.ParseBound(all[:len(all)-len(s.rest)])
}

// string consumes a string in either kind of quotes. A backslash escapes a quote or a backslash, and otherwise stands
// for itself.
func (s *scanner) string() (content []byte, ok bool) {
	quote := s.rest[0]
	s.rest = s.rest[1:]
	for len(s.rest) > 0 && s.rest[0] != quote {
		if s.has(1, quotes+`\`) {
			s.take(`\`)
		}
		content = append(content, s.rest[0])
		s.rest = s.rest[1:]
	}
	return content, s.take(string(quote))
}

// list consumes what follows a "[". Its items are numbers and strings.
func (s *scanner) list() (v operand, ok bool) {
	v = operand{kind: list, literals: new(literals)}
	for s.peek() != ']' {
		item, ok := s.literal()
		if !ok {
			return v, false
		}
		if s.peek() != ']' && !s.take(",") {
			return v, false
		}
		if !s.budget.Take(bytesPerItem) {
			return v, false
		}
		v.literals.add(&item)
	}
	v.literals.sort()
	return v, s.take("]")
}
