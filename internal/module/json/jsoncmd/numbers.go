package jsoncmd

import (
	"math"
	"math/big"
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
	// bigInts sets z to the result and returns it. It may return nil for a result that does not fit into 64 bits.
	bigInts func(z, a, b *big.Int) *big.Int
}

var (
	addition       = &arithmetic{add, func(a, b float64) float64 { return a + b }, (*big.Int).Add}
	multiplication = &arithmetic{multiply, func(a, b float64) float64 { return a * b }, (*big.Int).Mul}
	power          = &arithmetic{raise, num.Pow, raiseBig}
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

func raiseBig(z, base, exponent *big.Int) *big.Int {
	const maxBits = 64
	overflows := base.BitLen() > 1 && exponent.Cmp(big.NewInt(maxBits)) > 0
	if overflows || exponent.Sign() < 0 {
		return nil
	}
	return z.Exp(base, exponent, nil)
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

	var last *match // the last target in match order, before compute sorts them
	if len(w.targets) > 0 {
		last = w.targets[len(w.targets)-1]
		if err := op.compute(w); err != nil {
			return err
		}
	}
	const bytesPerResult = 32 // covers the packed value and its text
	if b := w.meter.budget; !b.Take(bytesPerResult * len(w.matches.all)) {
		return b.Err()
	}

	spell := appendNumber
	if w.forValkey() {
		spell = appendValkeyNumber
	}
	// The reply comes before the edits, while the matches of other kinds can still be read.
	switch {
	case singleReply:
		mark := w.out.Mark()
		w.out.Buf = spell(w.out.Buf, last.value)
		w.out.PatchBulk(mark)
	case w.out.Proto3:
		writeNumbers(w.out, w.matches.all)
	default:
		writeNumbersAsText(w.out, w.matches.all, spell)
	}

	if len(w.targets) > 0 {
		w.storeNumbers()
		w.commit(0, w.ctx.Spec.Name)
	}
	return nil
}

// storeNumbers puts the results of compute into the document. Those that keep their size need no search for their
// place, and come first, while the views are valid.
func (w *writer) storeNumbers() {
	resized := w.targets[:0]
	for i, m := range w.targets {
		isFinal := i+1 == len(w.targets) || !slices.Equal(m.place, w.targets[i+1].place)
		if isFinal && !w.editor.Overwrite(m.old, m.value) {
			resized = append(resized, m)
		}
	}
	for _, m := range resized {
		w.editor.Replace(m.place, m.value)
	}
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
		m.old = m.value
		if i > 0 && slices.Equal(m.place, w.targets[i-1].place) { // a value that is selected twice changes twice
			m.value = w.targets[i-1].value
		}
		if m.value, err = op.result(w, m, operand); err != nil {
			return err
		}
	}
	return nil
}

// result computes the new value of one target.
func (op *arithmetic) result(w *writer, m *match, operand jsondoc.Value) (jsondoc.Value, error) {
	v := m.value
	areSigned := v.Kind() == jsondoc.Int && operand.Kind() == jsondoc.Int
	var wrapped int64
	if areSigned {
		n, exact := op.ints(v.Int(), operand.Int())
		if exact {
			return w.parser.Int(n), nil
		}
		wrapped = n
	}

	// Since Redis 8.8, integers in arrays may use the range of uint64 too. Elsewhere they count as floats there.
	areWide := v.IsInteger() && operand.IsInteger() && w.isElement(m)
	if areWide {
		if n := op.bigInts(new(big.Int), v.BigInt(), operand.BigInt()); n != nil {
			if result, fits := w.parser.BigInt(n); fits {
				return result, nil
			}
		}
	}

	switch {
	case (areSigned || areWide) && !w.ctx.Replayed():
		return v, errOverflow
	case areSigned:
		return w.parser.Int(wrapped), nil
	}
	return op.floatResult(w, m, operand)
}

// floatResult computes the new value of one target in floating point. A number that FPHA has rounded keeps its
// precision, as long as the result fits.
func (op *arithmetic) floatResult(w *writer, m *match, operand jsondoc.Value) (jsondoc.Value, error) {
	v := m.value
	f := op.floats(v.Float(), operand.Float())
	switch {
	case math.IsInf(f, 0) && !v.IsInteger() && w.isElement(m): // Redis has a different error in float arrays
		return v, errOverflow
	case math.IsInf(f, 0) || math.IsNaN(f):
		return v, errNotFinite
	}
	result, _ := w.parser.Rounded(f, v.Precision())
	return result, nil
}

// isElement reports whether m is an element of an array. The document must not have been edited.
func (w *writer) isElement(m *match) bool {
	return len(m.place) > 0 && w.doc.Root().At(m.parent()).Kind() == jsondoc.Array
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

func appendNumber(dst []byte, v jsondoc.Value) []byte { return v.AppendText(dst) }

// writeNumbersAsText writes the matches as a JSON array in one bulk string, with null for non-numbers.
func writeNumbersAsText(out *resp.Writer, matches []match, spell func([]byte, jsondoc.Value) []byte) {
	mark := out.Mark()
	out.Raw("[")
	for i := range matches {
		if i > 0 {
			out.Raw(",")
		}
		if v := matches[i].value; aNumber.has(v) {
			out.Buf = spell(out.Buf, v)
		} else {
			out.Raw("null")
		}
	}
	out.Raw("]")
	out.PatchBulk(mark)
}
