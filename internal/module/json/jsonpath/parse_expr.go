package jsonpath

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/module/json/jsondoc"
)

// A parenthesis can start a test, as in "(@.a || @.b) && @.c", or a value, as in "(@.a + @.b) * 2". So one grammar
// covers both, and each rule checks afterwards that its operands are what it needs.

// test checks that e can decide a filter. That rules out what would be true by accident, as in "[?count(@.a)]" or
// "[?0]".
func (p *parser) test(e *expr) *expr {
	isConstant := e.kind == literal && !e.isBoolean()
	if !p.oldSyntax && (isConstant || e.isStandardValue()) {
		p.fail(wantOperator)
	}
	return e
}

// value checks that e can be an operand or an argument.
func (p *parser) value(e *expr) *expr {
	if e.kind >= comparison {
		p.fail(wantValue)
	}
	return e
}

func (p *parser) or() *expr {
	p.nesting++
	e := p.and()
	for p.take("||") {
		e = &expr{kind: disjunction, left: p.test(e), right: p.test(p.and())}
	}
	p.nesting--
	return e
}

func (p *parser) and() *expr {
	e := p.not()
	for p.take("&&") {
		e = &expr{kind: conjunction, left: p.test(e), right: p.test(p.not())}
	}
	return e
}

func (p *parser) not() *expr {
	if p.take("!") {
		p.countPart()
		return &expr{kind: negation, left: p.test(p.not())}
	}

	e := p.sum()
	op := p.peekOperator()
	if op == nil {
		return e
	}
	p.pos += len(op.token)
	return &expr{kind: comparison, operator: op, left: p.value(e), right: p.value(p.sum())}
}

// peekOperator returns the operator of a comparison that comes next, or nil.
func (p *parser) peekOperator() *operator {
	word := p.peekWord()
	for i := range operators {
		op := &operators[i]
		if string(word) == op.token || len(word) == 0 && bytes.HasPrefix(p.text[p.pos:], []byte(op.token)) {
			return op
		}
	}
	return nil
}

func (p *parser) sum() *expr {
	e := p.product()
	for sign := p.peek(); sign == '+' || sign == '-'; sign = p.peek() {
		p.pos++
		e = p.newCall(arithmetic[sign], e, p.product())
	}
	return e
}

func (p *parser) product() *expr {
	e := p.signed()
	for sign := p.peek(); sign == '*' || sign == '/' || sign == '%'; sign = p.peek() {
		p.pos++
		e = p.newCall(arithmetic[sign], e, p.signed())
	}
	return e
}

// signs maps unary plus and minus to the factors 1 and -1.
var signs = map[byte]*expr{
	'+': newLiteral(new(jsondoc.Parser).Int(1)),
	'-': newLiteral(new(jsondoc.Parser).Int(-1)),
}

func (p *parser) signed() *expr {
	sign := p.peek()
	isNumber := sign == '-' && isDigit(p.byteAt(p.pos+1))
	if signs[sign] == nil || isNumber {
		return p.methods(p.primary())
	}
	p.pos++
	return p.newCall(arithmetic['*'], signs[sign], p.methods(p.primary()))
}

// methods parses method-style calls on e, such as .length(), or the ~ operator.
func (p *parser) methods(e *expr) *expr {
	if p.take("~") {
		return p.newCall(functions["keys"], e, nil)
	}
	for p.take(".") {
		e = p.call([]*expr{e})
	}
	return e
}

func (p *parser) primary() *expr {
	p.countPart()
	switch c := p.peek(); {
	case c == '@' || c == '$':
		return p.query()
	case p.take("("):
		e := p.or()
		p.expect(")")
		return e
	case p.atCall():
		return p.call(nil)
	}
	return newLiteral(p.literal())
}

// call parses the name of a function and its arguments, which it appends to args.
func (p *parser) call(args []*expr) *expr {
	p.countPart()
	name := p.peekWord()
	start := p.pos
	fn := functions[string(name)]
	if fn == nil {
		p.fail(strings.Join(slices.Sorted(maps.Keys(functions)), "(), ") + "()")
		return emptyString
	}
	p.pos += len(name)
	args = p.arguments(args)

	switch {
	case fn.variadic && len(args) > 0:
		e := emptyString
		for _, arg := range args {
			e = p.newCall(fn, e, arg)
		}
		return e
	case len(args) != fn.arity:
		p.failAt(start, fmt.Sprintf("%s() with %d argument(s)", name, fn.arity))
		return emptyString
	case fn.takesQuery && args[0].kind == literal:
		p.failAt(start, wantQuery)
	}
	args = append(args, nil)
	return p.newCall(fn, args[0], args[1])
}

// arguments appends the arguments that come next in parentheses.
func (p *parser) arguments(dst []*expr) []*expr {
	p.expect("(")
	p.nesting++
	for more := p.peek() != ')'; more; more = p.take(",") {
		dst = append(dst, p.sum())
	}
	p.nesting--
	p.expect(")")
	return dst
}

// newCall applies a function to one or two arguments. b may be nil.
func (p *parser) newCall(fn *function, a, b *expr) *expr {
	if b != nil {
		p.value(b)
	}
	return &expr{kind: call, function: fn, left: p.value(a), right: b}
}

func newLiteral(v jsondoc.Value) *expr { return &expr{kind: literal, literal: []jsondoc.Value{v}} }

// emptyString starts each concatenation. It also stands in for an expression that could not be parsed.
var emptyString = newLiteral(new(jsondoc.Parser).String(nil))
