package query

import (
	"cmp"
	"strconv"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/search/args"
)

// resolver turns tokens into strings and numbers, substituting $parameters.
type resolver struct {
	parser *parser
	copied int   // total bytes of parameter values substituted
	err    error // first invalid value; reported only if there is no syntax error
}

// param returns the value of $name. Each use is charged, because a short query can name a large parameter many times.
func (r *resolver) param(name string) []byte {
	v, ok := r.parser.Params[name]
	if !ok && r.err == nil {
		r.err = command.Errorf("Parameter not found `%s`", name)
	}
	r.copied += len(v)
	if r.copied > MaxBytes {
		r.parser.failf("The query is too long")
		return nil
	}
	r.parser.charge(textFactor * len(v))
	return v
}

// text returns what t stands for.
func (r *resolver) text(t token) string {
	if t.param {
		return string(r.param(t.text))
	}
	return unescape(t.text)
}

// termText returns the text of a word, a tag or a pattern. It unescapes parameter values too, because many clients
// escape whatever they send. A wildcard keeps the escapes that its matcher needs.
func (r *resolver) termText(t token) string {
	switch {
	case t.affix == Wildcard && !t.param:
		return strings.ReplaceAll(t.text, `\'`, `'`)
	case t.affix != Wildcard && t.param:
		return unescapeParam(r.text(t))
	}
	return r.text(t)
}

// badNumber notes that the parameter t is no number, unless a parameter has failed before.
func (r *resolver) badNumber(t token) {
	earlier := r.err
	r.err = cmp.Or(earlier, command.Errorf("Invalid numeric value (%s) for parameter `%s`", r.text(t), t.text))
}

func (r *resolver) number(o operand) float64 {
	if !o.param {
		f, _ := strconv.ParseFloat(o.text, 64) // what is too large becomes infinite
		return o.sign * f
	}
	f, ok := args.ParseFloat(r.param(o.text))
	if !ok {
		r.badNumber(o.token)
	}
	return o.sign * f
}

// bound returns an end of a range. The parenthesis that excludes it may stand in the query or in a parameter's value.
func (r *resolver) bound(o operand, side string) (f float64, open bool) {
	if !o.param {
		return r.number(o), o.open
	}
	f, open, err := ParseBound(r.text(o.token), side)
	r.err = cmp.Or(r.err, err)
	return o.sign * f, open || o.open
}
