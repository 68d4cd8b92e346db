package expr

import (
	"errors"
	"strconv"
	"strings"

	"sigrun/internal/command"
)

// Limits of an expression. They bound the stack.
const (
	maxDepth    = 256
	maxOperands = 16 << 10
)

// Internal begins the names of the properties that results do not show among their fields.
const Internal = "\x00"

// Terms is the property that matched_terms() reads: a list of the query's terms that the
// row's document has.
const Terms = Internal + "terms"

// parser works by precedence climbing. After its first error it sees no more tokens.
type parser struct {
	lexer
	params          Params
	properties      []*Expr
	depth, operands int
	err             error
}

// Compile parses an expression. It calls slot for each property, from left to right and
// without the "@", to learn where that lies in a row. It passes the errors of slot on.
func Compile(src string, slot func(name string) (int, error)) (*Expr, error) {
	return CompileWith(src, func(string) (string, bool) { return "", false }, slot)
}

// Params returns the value of a parameter, whose name comes without the "$".
type Params func(name string) (value string, ok bool)

// CompileWith is like Compile, but also replaces $name by the string that params returns, as valkey-search does.
func CompileWith(src string, params Params, slot func(name string) (int, error)) (*Expr, error) {
	p := parser{lexer: lexer{src: src}, params: params}
	p.next()
	e := p.expression(precOr)
	p.expect("")
	// Properties are resolved last, so slot is not called for an expression with a syntax error.
	for _, prop := range p.properties {
		if p.err == nil {
			prop.slot, p.err = slot(prop.name)
		}
	}
	if p.err != nil {
		return nil, p.err
	}
	return e, nil
}

// failf keeps the first error, and skips the rest of the source. It returns a placeholder, so callers need no check.
func (p *parser) failf(format string, a ...any) *Expr {
	if p.err == nil {
		p.err = command.Errorf(format, a...)
	}
	p.token, p.end = "", len(p.src)
	return &Expr{}
}

func (p *parser) unexpected() *Expr {
	return p.failf("Syntax error at offset %d near '%s'", p.offset, p.word)
}

func (p *parser) take(token string) bool {
	if p.token != token {
		return false
	}
	p.next()
	return true
}

func (p *parser) expect(token string) {
	if !p.take(token) {
		p.unexpected()
	}
}

// expression parses operands joined by operators of at least that precedence.
func (p *parser) expression(minPrecedence int) *Expr {
	p.depth++
	p.operands++
	if p.depth > maxDepth || p.operands > maxOperands {
		return p.failf("The expression is too complex")
	}
	left := p.operand()
	for op := operators[p.token]; op.precedence >= minPrecedence; op = operators[p.token] {
		p.next()
		right := p.expression(min(op.precedence+1, precPower)) // only powers group from the right
		left = &Expr{eval: op.eval, args: []*Expr{left, right}}
	}
	p.depth--
	return left
}

func constant(v Value) *Expr { return &Expr{eval: literal, value: v} }

// property makes a node that reads the row. Compile fills in its slot.
func (p *parser) property(name string, eval func(*Expr, *frame) Value) *Expr {
	e := &Expr{eval: eval, name: name, isProperty: true}
	p.properties = append(p.properties, e)
	return e
}

// operand parses what a binary operator can join. "!" covers a whole comparison, so !a == b is !(a == b). A sign binds
// more tightly than any operator, so -2^2 is 4. It is compiled as 0 - x or 0 + x.
func (p *parser) operand() *Expr {
	switch t := p.token; {
	case p.take("("):
		defer p.expect(")")
		return p.expression(precOr)
	case p.take("!"):
		return &Expr{eval: not, args: []*Expr{p.expression(precComparison)}}
	case p.take("-") || p.take("+"):
		return &Expr{eval: operators[t].eval, args: []*Expr{constant(Number(0)), p.expression(precPower + 1)}}
	case p.take("NULL"):
		return constant(Null())
	case len(t) > 1 && t[0] == '@':
		p.next()
		return p.property(unescape(t[1:]), property)
	case len(t) > 1 && isQuote(t[0]):
		p.next()
		return constant(String(unescape(t[1 : len(t)-1])))
	case t != "" && t[0] == '$':
		value, ok := p.params(t[1:])
		if !ok {
			return p.call(p.word)
		}
		p.next()
		return constant(String(value))
	case t != "" && t != "inf" && isLetter(t[0]):
		return p.call(p.word)
	}
	f, err := strconv.ParseFloat(p.token, 64)
	if errors.Is(err, strconv.ErrSyntax) {
		return p.unexpected()
	}
	p.next()
	return constant(Number(f))
}

// call parses a function call. Three functions cannot just take the values of their arguments:
//
//   - case evaluates only one of its branches.
//   - exists must not fail for a missing property.
//   - matched_terms reads a property that the expression does not name.
func (p *parser) call(name string) *Expr {
	p.next()
	if !p.take("(") {
		return p.failf("Unknown symbol '%s'", name)
	}
	e := &Expr{name: strings.ToLower(name)}
	for more := p.token != ")"; more; more = p.take(",") {
		e.args = append(e.args, p.expression(precOr))
	}
	p.expect(")")
	fn, known := functions[e.name]
	e.eval = fn.call
	switch {
	case !known:
		return p.failf("Unknown function name '%s'", name)
	case len(e.args) < fn.minArgs || len(e.args) > fn.maxArgs:
		return p.failf("Function '%s' expects %s arguments, but got %d", name, fn.arity(), len(e.args))
	case e.name == "case":
		e.eval = choose
	case e.name == "exists" && e.args[0].isProperty:
		// The wrapper keeps an outer exists() from taking the result for a property.
		e.args[0].eval = present
		return &Expr{eval: and, args: []*Expr{e.args[0], constant(Number(1))}}
	case e.name == "matched_terms":
		e.args = append(e.args, p.property(Terms, func(e *Expr, f *frame) Value { return f.row[e.slot] }))
	}
	return e
}
