package filter

import (
	"bytes"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/sys/budget"
)

// maxSource is the length of the longest filter, in bytes.
const maxSource = 1 << 20

// The memory that compiling takes, in bytes.
const (
	bytesPerToken = 320 // in three lists and on the stack
	bytesPerItem  = 48
)

// Compile parses a filter, which keeps views of src. If the syntax is wrong it returns nil,
// and the end of src that Redis shows in its error. b, which may be nil, pays for the filter and
// for its matches. Compile also returns nil if b is spent.
func Compile(src []byte, b *budget.Budget) (f *Filter, near []byte) {
	if len(src) > maxSource {
		return nil, src[maxSource:min(len(src), maxSource+32)]
	}
	var tokens []token
	for s, signed := (scanner{src, b}), true; s.peek() != 0; {
		t, ok := s.token(signed)
		if !ok && len(s.rest) > 0 {
			return nil, s.rest
		} else if !ok {
			return nil, src
		}
		if !b.Take(bytesPerToken) {
			return nil, src
		}
		tokens, signed = append(tokens, t), t.op != nil && t.op.name != ")"
	}
	if program, ok := postfix(tokens); ok && balanced(program) {
		return &Filter{program: program, budget: b}, nil
	}
	return nil, src
}

// postfix is Dijkstra's shunting yard. It fails if the parentheses do not match.
func postfix(tokens []token) (program []token, ok bool) {
	var waiting []token
	flush := func(binds int) {
		for n := len(waiting) - 1; n >= 0 && waiting[n].op.binds >= binds; n-- {
			program, waiting = append(program, waiting[n]), waiting[:n]
		}
	}
	for _, t := range tokens {
		switch {
		case t.op == nil:
			program = append(program, t)
			continue
		case t.op.name == ")":
			flush(1)
			if len(waiting) == 0 {
				return nil, false
			}
			waiting = waiting[:len(waiting)-1]
			continue
		case t.op.binds >= bindsRight:
			flush(t.op.binds + 1)
		case t.op.name != "(":
			flush(t.op.binds)
		}
		waiting = append(waiting, t)
	}
	flush(1)
	return program, len(waiting) == 0
}

// balanced reports whether each operator finds its operands, and one value is left.
func balanced(program []token) bool {
	depth := 0
	for _, t := range program {
		if t.op != nil {
			depth -= t.op.operands
		}
		depth++
		if depth < 1 {
			return false
		}
	}
	return depth == 1
}

type scanner struct {
	rest   []byte
	budget *budget.Budget
}

const (
	digits  = "0123456789"
	letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
)

var constants = [...]struct {
	name  string
	value operand
}{{"null", operand{kind: null}}, {"true", operand{number: 1}}, {"false", operand{}}}

// span takes all leading bytes that are in set.
func (s *scanner) span(set string) []byte {
	all := s.rest
	s.rest = bytes.TrimLeft(all, set)
	return all[:len(all)-len(s.rest)]
}

// peek skips white space and returns the next byte, or 0.
func (s *scanner) peek() byte {
	s.span(" \t\n\v\f\r")
	if len(s.rest) == 0 {
		return 0
	}
	return s.rest[0]
}

func (s *scanner) has(i int, set string) bool {
	return i < len(s.rest) && strings.IndexByte(set, s.rest[i]) >= 0
}

func (s *scanner) take(word string) (found bool) {
	s.rest, found = bytes.CutPrefix(s.rest, []byte(word))
	return found && word != ""
}

// token takes a token. With signed, a minus may begin a number.
func (s *scanner) token(signed bool) (t token, ok bool) {
	const name = letters + digits + "_-"
	switch {
	case s.has(0, digits+`"'`) || signed && s.has(0, "-") && s.has(1, digits):
		t.operand, ok = s.literal()
		return t, ok
	case s.has(1, name) && s.take("."):
		return token{operand: operand{kind: member, text: s.span(name)}}, true
	case s.take("["):
		t.operand, ok = s.list()
		return t, ok
	}
	for i := range operators {
		if op := &operators[i]; s.take(op.name) || s.take(op.word) {
			return token{op: op}, true
		}
	}
	for _, c := range constants {
		if s.take(c.name) {
			return token{operand: c.value}, true
		}
	}
	s.span(letters + "+-*%/!()<>=|&")
	return t, false
}

// literal takes a number or a string.
func (s *scanner) literal() (v operand, ok bool) {
	all := s.rest
	if s.take("-") || s.has(0, digits) {
		if n := s.span(digits + ".eE"); len(n) > 0 && n[len(n)-1]|0x20 == 'e' && (s.take("-") || s.take("+")) {
			s.span(digits)
		}
		v.number, ok = num.ParseBound(all[:len(all)-len(s.rest)])
		return v, ok
	}
	if !s.has(0, `"'`) {
		return v, false
	}
	for v.kind, s.rest = text, all[1:]; len(s.rest) > 0 && s.rest[0] != all[0]; s.rest = s.rest[1:] {
		if s.has(1, `"'\`) {
			s.take(`\`)
		}
		v.text = append(v.text, s.rest[0])
	}
	return v, s.take(string(all[:1]))
}

// list takes what follows a "[".
func (s *scanner) list() (v operand, ok bool) {
	v.kind, v.literals = list, new(literals)
	for s.peek() != ']' {
		item, ok := s.literal()
		if !ok || s.peek() != ']' && !s.take(",") {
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
