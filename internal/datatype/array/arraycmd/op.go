package arraycmd

import (
	"bytes"
	"iter"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/array"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
)

const (
	errOperation  = command.ReplyError("ERR unknown operation")
	errMatchValue = command.ReplyError("ERR MATCH requires a value argument")
)

// elements are those of an array between two indexes.
type elements struct {
	array    array.Array
	from, to uint64
}

func (e elements) batches() iter.Seq[[]array.Element] { return e.array.Batches(e.from, e.to) }

// operation writes the reply of AROP for some elements.
type operation func(w *resp.Writer, all elements)

// operations lists the AROP operations that take no argument.
var operations = []struct {
	name string
	run  operation
}{
	{"sum", sum},
	{"min", extreme(-1)},
	{"max", extreme(+1)},
	{"and", bitwise(func(and, _, _ int64) int64 { return and })},
	{"or", bitwise(func(_, or, _ int64) int64 { return or })},
	{"xor", bitwise(func(_, _, xor int64) int64 { return xor })},
	{"used", used},
}

// runAROp answers AROP key start end operation: one number, or null if the range has none to compute it from.
func runAROp(c *command.Ctx) error {
	args := c.Args(2)
	from, to := nextIndex(&args), nextIndex(&args)
	run := nextOperation(&args)
	if args.More() {
		args.Fail(errArity(c))
	}
	a, err := readAfter(c, &args)
	if err == nil {
		run(c.W, elements{a, from, to})
	}
	return err
}

func nextOperation(args *command.Args) operation {
	if args.Flag("match") {
		if args.Left() != 1 {
			args.Fail(errMatchValue)
		}
		return matching(args.Next())
	}
	for _, op := range operations {
		if args.Flag(op.name) {
			return op.run
		}
	}
	args.Fail(errOperation)
	return nil
}

func used(w *resp.Writer, all elements) {
	var n uint64
	for first, last := range all.array.Runs(min(all.from, all.to), max(all.from, all.to)) {
		n += last - first + 1
	}
	w.Int(int64(n))
}

func matching(text []byte) operation {
	return func(w *resp.Writer, all elements) {
		m, n := listpack.NewMatcher(text), int64(0)
		for batch := range all.batches() {
			for i := range batch {
				if m.Match(batch[i].Value) {
					n++
				}
			}
		}
		w.Int(n)
	}
}

// sum adds in the order of the range, and rounds after each step.
func sum(w *resp.Writer, all elements) {
	undefined := false // both +inf and -inf were seen
	exactSum := func(a, b int64) (int64, bool) { return a + b, (a+b > a) == (b > 0) }
	total, ok := reduce(all, exactSum, func(total, x num.LongDouble) num.LongDouble {
		if x.Finite() {
			return total.Add(x)
		}
		undefined = undefined || !total.Finite() && total.Compare(x) != 0
		return x
	})
	if undefined {
		w.BulkString("nan")
	} else {
		replyNumber(w, total, ok)
	}
}

// extreme finds the least number if sign is -1, and the greatest if it is +1.
func extreme(sign int) operation {
	return func(w *resp.Writer, all elements) {
		exactBest := func(a, b int64) (int64, bool) {
			if sign < 0 {
				return min(a, b), true
			}
			return max(a, b), true
		}
		best, ok := reduce(all, exactBest, func(best, x num.LongDouble) num.LongDouble {
			if x.Compare(best) == sign {
				return x
			}
			return best
		})
		replyNumber(w, best, ok)
	}
}

// reduce combines the elements that are numbers, and reports whether there are any. As long as all are integers, it
// uses exact instead, until that reports an overflow. A long double holds any int64, so the result is the same.
func reduce(
	all elements, exact func(a, b int64) (int64, bool), combine func(a, b num.LongDouble) num.LongDouble,
) (result num.LongDouble, ok bool) {
	whole, isWhole := int64(0), false // the result, while it is an integer
	for batch := range all.batches() {
		for i := range batch {
			v := &batch[i].Value
			if isWhole && v.IsInt {
				if next, fits := exact(whole, v.Int); fits {
					whole = next
					continue
				}
			}
			switch x, isNumber := numberOf(*v); {
			case !isNumber:
			case !ok:
				result, ok, whole, isWhole = x, true, v.Int, v.IsInt
			case isWhole:
				result, isWhole = combine(num.LongDoubleOf(whole), x), false
			default:
				result = combine(result, x)
			}
		}
	}
	if isWhole {
		result = num.LongDoubleOf(whole)
	}
	return result, ok
}

func replyNumber(w *resp.Writer, x num.LongDouble, ok bool) {
	if ok {
		w.Bulk(num.AppendLongDoubleShort(nil, x))
	} else {
		w.Null()
	}
}

// bitwise combines the elements that are numbers in the range of an int64, without their fractions. Computing all three
// results costs less than a call for each element.
func bitwise(choose func(and, or, xor int64) int64) operation {
	return func(w *resp.Writer, all elements) {
		and, or, xor, found := int64(-1), int64(0), int64(0), false
		for batch := range all.batches() {
			for i := range batch {
				n, ok := batch[i].Value.Int, batch[i].Value.IsInt
				if !ok {
					n, ok = truncated(batch[i].Value)
				}
				if ok {
					and, or, xor, found = and&n, or|n, xor^n, true
				}
			}
		}
		if found {
			w.Int(choose(and, or, xor))
		} else {
			w.Null()
		}
	}
}

func truncated(v array.Value) (n int64, ok bool) {
	x, ok := numberOf(v)
	if !ok {
		return 0, false
	}
	return x.Trunc()
}

func numberOf(v array.Value) (x num.LongDouble, ok bool) {
	if v.IsInt {
		return num.LongDoubleOf(v.Int), true
	}
	if f, ok := asDouble(v.Bytes()); ok {
		return num.LongDoubleOfFloat(f), true
	}
	return num.ParseLongDouble(v.Bytes())
}

// asDouble returns the double that Redis stores in place of text, if it does so. Redis then computes with that double
// and not with the more precise value of the text, which shows in the last digit of a result.
func asDouble(text []byte) (f float64, ok bool) {
	const tagBits = 0b11 // Redis stores a tag in these bits, so they must be 0
	if !bytes.ContainsRune(text, '.') || bytes.ContainsRune(text, 'e') {
		return 0, false
	}
	f, ok = num.ParseFloat(text)
	if !ok || math.Float64bits(f)&tagBits != 0 {
		return 0, false
	}
	var room [num.MaxDoubleLen]byte
	return f, bytes.Equal(array.AppendDouble(room[:0], f), text)
}
