package expr

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
)

// body computes a function. It must not keep args.
type body func(f *frame, args []Value) Value

type function struct {
	minArgs, maxArgs int
	kinds            string // required argument types in order: s string, n number, . any
	body             body
}

var functions = map[string]function{
	"abs":   {1, 1, "", numeric(math.Abs)},
	"ceil":  {1, 1, "", numeric(math.Ceil)},
	"exp":   {1, 1, "", numeric(num.Exp)},
	"floor": {1, 1, "", numeric(math.Floor)},
	"log":   {1, 1, "", numeric(num.Log)},
	"log2":  {1, 1, "", numeric(math.Log2)},
	"sqrt":  {1, 1, "", numeric(math.Sqrt)},

	"concat":     {0, maxOperands, "", concat}, // from valkey-search
	"contains":   {2, 2, "ss", contains},
	"format":     {1, maxOperands, "s", format},
	"lower":      {1, 1, "", recase(strings.ToLower)},
	"split":      {1, 3, "sss", split},
	"startswith": {2, 2, "ss", startsWith},
	"strlen":     {1, 1, "s", func(_ *frame, a []Value) Value { return Number(float64(len(a[0].text))) }},
	"substr":     {3, 3, ".nn", substr},
	"to_number":  {1, 1, "", toNumber},
	"to_str":     {1, 1, "", func(_ *frame, a []Value) Value { return String(a[0].Text()) }},
	"upper":      {1, 1, "", recase(strings.ToUpper)},

	"day":         {1, 1, "", startOf(24 * time.Hour)},
	"dayofmonth":  {1, 1, "", calendar(time.Time.Day)},
	"dayofweek":   {1, 1, "", calendar(time.Time.Weekday)},
	"dayofyear":   {1, 1, "", calendar(func(t time.Time) int { return t.YearDay() - 1 })},
	"hour":        {1, 1, "", startOf(time.Hour)},
	"minute":      {1, 1, "", startOf(time.Minute)},
	"month":       {1, 1, "", calendar(startOfMonth)},
	"monthofyear": {1, 1, "", calendar(func(t time.Time) time.Month { return t.Month() - 1 })},
	"parsetime":   {1, 2, "ss", parseTime},
	"timefmt":     {1, 2, ".s", formatTime},
	"year":        {1, 1, "", calendar(time.Time.Year)},

	"geodistance": {2, 4, "", geoDistance},

	// The parser treats these specially.
	"case":          {3, 3, "", nil},
	"exists":        {1, 1, "", func(*frame, []Value) Value { return Number(1) }},
	"matched_terms": {0, 1, "", matchedTerms},
}

// arity says how many arguments fn takes, for an error.
func (fn function) arity() string {
	if fn.minArgs == fn.maxArgs {
		return strconv.Itoa(fn.minArgs)
	}
	return fmt.Sprintf("between %d and %d", fn.minArgs, fn.maxArgs)
}

const badKind = "Invalid type (%d) for argument %d in function '%s'. VALIDATE_ARG__%s was false."

// call evaluates the arguments, checks their kinds, and runs the body.
func (fn function) call(e *Expr, f *frame) Value {
	// All calls of an evaluation share one stack for their arguments. It can be cut back before the body runs, because
	// a body evaluates nothing that could overwrite them.
	base := len(f.stack)
	for _, arg := range e.args {
		v := f.value(arg)
		f.stack = append(f.stack, v)
	}
	args := f.stack[base:]
	f.stack = f.stack[:base]
	for i, arg := range args[:min(len(args), len(fn.kinds))] {
		if fn.kinds[i] == 's' && arg.Kind() != KindString {
			f.fail(command.Errorf(badKind, arg.Kind(), i, e.name, "STRING(v, 0)"))
		} else if fn.kinds[i] == 'n' && arg.Kind() != KindNumber {
			f.fail(command.Errorf(badKind, arg.Kind(), i, e.name, "TYPE(v, RSValue_Number)"))
		}
	}
	if f.err != nil {
		return Value{}
	}
	if !f.budget.Work(Size(args...) / bytesPerStep) {
		return f.fail(f.budget.Err())
	}
	before := f.produced
	v := fn.body(f, args)
	f.produce(max(Size(v)-(f.produced-before), 0)) // charge whatever the body has not charged itself
	return v
}

func floatOrNaN(v Value) float64 {
	if x, ok := v.Float(); ok {
		return x
	}
	return math.NaN()
}

func numeric(op func(float64) float64) body {
	return func(_ *frame, a []Value) Value { return Number(op(floatOrNaN(a[0]))) }
}

func toNumber(f *frame, a []Value) Value {
	if x, ok := a[0].Float(); ok {
		return Number(x)
	}
	return f.fail(command.Errorf("to_number: cannot convert string '%s'", cmp.Or(a[0].text, "(null)")))
}

// matchedTerms is matched_terms([limit]). The parser appends the property Terms as its last argument.
func matchedTerms(_ *frame, a []Value) Value {
	const maxTerms = 100.0
	terms := a[len(a)-1].Items()
	most := maxTerms
	if len(terms) == 0 {
		return Null()
	}
	if n := floatOrNaN(a[0]); n >= 1 {
		most = min(n, most)
	}
	return List(terms[:min(len(terms), int(most))])
}
