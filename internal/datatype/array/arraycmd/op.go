package arraycmd

import (
	"bytes"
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

func (e elements) each(integers func([]int64), text func(array.Value)) {
	e.array.EachByKind(e.from, e.to, integers, text)
}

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
		for batch := range all.array.Batches(all.from, all.to) {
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

func exactSum(total int64, more []int64) (_ int64, fits bool) {
	var overflows int64 // in the sign bit
	for _, n := range more {
		next := total + n
		total, overflows = next, overflows|(total^next)&(n^next)
	}
	return total, overflows >= 0
}

// extreme finds the least number if sign is -1, and the greatest if it is +1.
func extreme(sign int) operation {
	return func(w *resp.Writer, all elements) {
		exactBest := func(best int64, more []int64) (int64, bool) {
			least, greatest := best, best
			for _, n := range more {
				least, greatest = min(least, n), max(greatest, n)
			}
			if sign < 0 {
				return least, true
			}
			return greatest, true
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
	all elements, exact func(int64, []int64) (int64, bool), combine func(a, b num.LongDouble) num.LongDouble,
) (result num.LongDouble, ok bool) {
	whole, isWhole := int64(0), false // the result, while it is an integer
	add := func(x num.LongDouble) {
		if ok {
			x = combine(result, x)
		}
		result, ok, isWhole = x, true, false
	}
	all.each(func(integers []int64) {
		if !ok && len(integers) > 0 {
			add(num.LongDoubleOf(integers[0]))
			whole, isWhole, integers = integers[0], true, integers[1:]
		}
		if next, fits := exact(whole, integers); isWhole && fits {
			whole, result = next, num.LongDoubleOf(next)
			return
		}
		for _, n := range integers {
			add(num.LongDoubleOf(n))
		}
	}, func(v array.Value) {
		if x, isNumber := numberOf(v.Bytes()); isNumber {
			add(x)
		}
	})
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
		add := func(integers []int64) {
			a, o, x := and, or, xor // in registers
			for _, n := range integers {
				a, o, x = a&n, o|n, x^n
			}
			and, or, xor, found = a, o, x, found || len(integers) > 0
		}
		all.each(add, func(v array.Value) {
			if n, ok := truncated(v.Bytes()); ok {
				add([]int64{n})
			}
		})
		if found {
			w.Int(choose(and, or, xor))
		} else {
			w.Null()
		}
	}
}

func truncated(text []byte) (n int64, ok bool) {
	x, ok := numberOf(text)
	if !ok {
		return 0, false
	}
	return x.Trunc()
}

func numberOf(text []byte) (x num.LongDouble, ok bool) {
	if f, ok := asDouble(text); ok {
		return num.LongDoubleOfFloat(f), true
	}
	return num.ParseLongDouble(text)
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
