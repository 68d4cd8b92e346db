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

type elements = iter.Seq2[uint64, array.Value]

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
	{"and", bitwise(-1, func(a, b int64) int64 { return a & b })},
	{"or", bitwise(0, func(a, b int64) int64 { return a | b })},
	{"xor", bitwise(0, func(a, b int64) int64 { return a ^ b })},
	{"used", counting(func(array.Value) bool { return true })},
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
		run(c.W, a.Range(from, to))
	}
	return err
}

func nextOperation(args *command.Args) operation {
	if args.Flag("match") {
		if args.Left() != 1 {
			args.Fail(errMatchValue)
		}
		want := args.Next()
		return counting(func(v array.Value) bool { return listpack.Equal(v, want) })
	}
	for _, op := range operations {
		if args.Flag(op.name) {
			return op.run
		}
	}
	args.Fail(errOperation)
	return nil
}

func counting(wanted func(array.Value) bool) operation {
	return func(w *resp.Writer, all elements) {
		var n int64
		for _, v := range all {
			if wanted(v) {
				n++
			}
		}
		w.Int(n)
	}
}

// sum adds in the order of the range, and rounds after each step.
func sum(w *resp.Writer, all elements) {
	undefined := false // both +inf and -inf were seen
	total, ok := reduce(all, func(total, x num.LongDouble) num.LongDouble {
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
		best, ok := reduce(all, func(best, x num.LongDouble) num.LongDouble {
			if x.Compare(best) == sign {
				return x
			}
			return best
		})
		replyNumber(w, best, ok)
	}
}

// reduce combines the elements that are numbers, and reports whether there are any.
func reduce(all elements, combine func(a, b num.LongDouble) num.LongDouble) (result num.LongDouble, ok bool) {
	for _, v := range all {
		switch x, isNumber := numberOf(v); {
		case !isNumber:
		case ok:
			result = combine(result, x)
		default:
			result, ok = x, true
		}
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

// bitwise combines the elements that are numbers in the range of an int64, without their fractions.
func bitwise(identity int64, combine func(a, b int64) int64) operation {
	return func(w *resp.Writer, all elements) {
		result, found := identity, false
		for _, v := range all {
			if n, ok := integerOf(v); ok {
				result, found = combine(result, n), true
			}
		}
		if found {
			w.Int(result)
		} else {
			w.Null()
		}
	}
}

func integerOf(v array.Value) (n int64, ok bool) {
	if v.IsInt {
		return v.Int, true
	}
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
