package jsoncmd

import (
	"math"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
)

// arithmetic is the operation of a command. It works on integers if both operands are integers, and else on floats.
type arithmetic struct {
	// ints wraps around if the result is not exact. RedisJSON 2.8 stores that result, so a replay needs it.
	ints   func(a, b int64) (result int64, exact bool)
	floats func(a, b float64) float64
}

var (
	addition       = &arithmetic{ints: add, floats: func(a, b float64) float64 { return a + b }}
	multiplication = &arithmetic{ints: multiply, floats: func(a, b float64) float64 { return a * b }}
	power          = &arithmetic{ints: raise, floats: num.Pow}
)

func add(a, b int64) (sum int64, exact bool) {
	sum = a + b
	return sum, (sum > a) == (b > 0)
}

func multiply(a, b int64) (product int64, exact bool) {
	product = a * b
	if a == -1 && b == math.MinInt64 { // the division below would overflow in the same way
		return product, false
	}
	return product, a == 0 || product/a == b
}

// raise exponentiates by squaring. Like RedisJSON, it uses only the low 32 bits of the exponent.
func raise(base, exponent int64) (result int64, exact bool) {
	bits := uint32(exponent)
	exact = exponent == int64(bits) || base == 1 || base == -1

	result = 1
	for bit := uint32(1) << 31; bit > 0; bit >>= 1 {
		var ok bool
		result, ok = multiply(result, result)
		exact = exact && ok
		if bits&bit != 0 {
			result, ok = multiply(result, base)
			exact = exact && ok
		}
	}
	return result, exact
}

// run answers JSON.NUMINCRBY, JSON.NUMMULTBY or JSON.NUMPOWBY key path number, with the new values.
//
// It computes all results before it stores any. So an overflow at one target leaves the whole document as it was.
func (op *arithmetic) run(w *writer) error {
	if err := w.prepare(w.ctx.Arg(2), aNumber); err != nil {
		return err
	}
	singleReply := w.path.Legacy() && !w.out.Proto3 // in RESP3, a legacy path gets an array too
	if singleReply && len(w.targets) == 0 {
		return errNoMatch(w.path.String(), aNumber)
	}

	var last *match // in the order of the path
	if len(w.targets) > 0 {
		last = w.targets[len(w.targets)-1]
		if err := op.compute(w); err != nil {
			return err
		}
	}
	const bytesPerResult = 32 // as a value, and as text
	if b := w.meter.budget; !b.Take(bytesPerResult * len(w.matches.all)) {
		return b.Err()
	}

	// The reply comes before the edits, while the matches of other kinds can still be read.
	switch {
	case singleReply:
		writeText(w.out, last.value)
	case w.out.Proto3:
		writeNumbers(w.out, w.matches.all)
	default:
		writeNumbersAsText(w.out, w.matches.all)
	}

	for _, m := range w.targets {
		w.editor.Replace(m.place, m.value)
	}
	if len(w.targets) > 0 {
		w.commit(0, w.ctx.Spec.Name)
	}
	return nil
}

// compute replaces the value of each target by its result, without changing the document. It sorts the targets.
func (op *arithmetic) compute(w *writer) error {
	operand, err := w.parseValue(w.ctx.Arg(3), withCode)
	if err != nil {
		return err
	}
	if !aNumber.has(operand) {
		return errBadOperand
	}

	w.targets.sortByPlace()
	for i, m := range w.targets {
		if i > 0 && slices.Equal(m.place, w.targets[i-1].place) { // a value that is selected twice changes twice
			m.value = w.targets[i-1].value
		}

		if m.value.Kind() == jsondoc.Int && operand.Kind() == jsondoc.Int {
			n, exact := op.ints(m.value.Int(), operand.Int())
			if !exact && !w.ctx.Replayed() {
				return errOverflow
			}
			m.value = w.parser.Int(n)
			continue
		}

		f := op.floats(m.value.Float(), operand.Float())
		if math.IsNaN(f) || math.IsInf(f, 0) {
			return errNotFinite
		}
		m.value = w.parser.Float(f)
	}
	return nil
}

// writeNumbers writes the matches as an array of RESP3, with null for those that are not numbers.
func writeNumbers(out *resp.Writer, matches []match) {
	out.Array(len(matches))
	for i := range matches {
		if v := matches[i].value; aNumber.has(v) {
			json.WriteExpanded(out, v)
		} else {
			out.Null()
		}
	}
}

// writeNumbersAsText writes the same array as a string of JSON text.
func writeNumbersAsText(out *resp.Writer, matches []match) {
	mark := out.Mark()
	out.Raw("[")
	for i := range matches {
		if i > 0 {
			out.Raw(",")
		}
		if v := matches[i].value; aNumber.has(v) {
			out.Buf = v.AppendText(out.Buf)
		} else {
			out.Raw("null")
		}
	}
	out.Raw("]")
	out.PatchBulk(mark)
}
