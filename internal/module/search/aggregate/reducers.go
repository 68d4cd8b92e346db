package aggregate

import (
	"cmp"
	"math"
	"strings"

	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/expr"
)

// reducer sums up the rows of one group. result is called once, at the end.
type reducer struct {
	add    func(*row)
	result func() expr.Value
}

// newReducer makes the reducer of a new group.
type newReducer func() reducer

// reducerArgs is a REDUCE whose arguments are being read.
type reducerArgs struct {
	*command.Args
	p        *Pipeline
	function string
}

// reducers has a parser for the arguments of each function. It runs once, and what it returns runs for each group.
var reducers = map[string]func(reducerArgs) newReducer{
	"AVG":               summing((*sum).mean),
	"COLLECT":           collect,
	"COUNT":             count,
	"COUNT_DISTINCT":    countDistinct,
	"COUNT_DISTINCTISH": withHLL((*hyperLogLog).add, (*hyperLogLog).estimate),
	"FIRST_VALUE":       firstValue,
	"HLL":               withHLL((*hyperLogLog).add, (*hyperLogLog).encode),
	"HLL_SUM":           withHLL((*hyperLogLog).merge, (*hyperLogLog).estimate),
	"MAX":               extreme(math.Max, math.Inf(-1)),
	"MIN":               extreme(math.Min, math.Inf(1)),
	"QUANTILE":          quantile,
	"RANDOM_SAMPLE":     randomSample,
	"STDDEV":            stdDev,
	"SUM":               summing((*sum).total),
	"TOLIST":            toList,
}

// otherReducerBytes is the most memory that a new reducer takes, for functions not in smallReducerBytes. Values that a
// reducer collects are charged separately.
const otherReducerBytes = 208

var smallReducerBytes = map[string]int{"COUNT": 56, "AVG": 128, "MAX": 112, "MIN": 112, "SUM": 128}

// bytes is what the reducer of a new group takes.
func (r reduceStep) bytes() int {
	if r.override != nil {
		return otherReducerBytes
	}
	return cmp.Or(smallReducerBytes[strings.ToUpper(r.function)], otherReducerBytes)
}

// maxSample bounds RANDOM_SAMPLE, and the resolution of QUANTILE.
const maxSample = 1000

// bind reads the arguments of r. Errors go to p.
func (r reduceStep) bind(p *Pipeline) newReducer {
	parse := reducers[strings.ToUpper(r.function)]
	if r.override != nil {
		parse = r.override
	} else if parse == nil {
		p.failf("No such reducer: %s", r.function)
		return nil
	}
	c := reducerArgs{command.NewArgs(r.args), p, r.function}
	m := parse(c)
	if c.More() {
		c.Failf("Unknown argument `%s` at position %d for %s", c.Peek(), c.Pos(), c.function)
	}
	p.fail(c.Err())
	return m
}

// property takes a property and returns its slot.
func (c reducerArgs) property() int {
	if !c.More() {
		c.p.failf("Missing arguments for %s", c.function)
	}
	arg := args.Value(c.Args, c.function)
	c.p.checkPrefix(arg, c.function)
	return c.p.useOperand(string(arg), notInPipeline)
}

// items returns the value in slot as a slice: the items of a list, nothing if it is missing, or else the value itself.
func (r *row) items(slot int) []expr.Value {
	if k := r.values[slot].Kind(); k == expr.KindList || k == expr.KindMissing {
		return r.values[slot].Items()
	}
	return r.values[slot : slot+1]
}

func isNull(v expr.Value) bool { return v.OrNull().Kind() == expr.KindNull }

func count(c reducerArgs) newReducer {
	if c.More() {
		c.Failf("Count accepts 0 values only")
	}
	return func() reducer {
		n := 0.0
		return reducer{func(*row) { n++ }, func() expr.Value { return expr.Number(n) }}
	}
}

// firstValue parses FIRST_VALUE's "property [BY property [ASC|DESC]]". Rows that lack the BY property come last.
func firstValue(c reducerArgs) newReducer {
	slot, p := c.property(), c.p
	by, direction := slot, 0
	if c.Flag("by") {
		by = c.property()
		direction = parseDirection(c.Args)
	}
	precedes := func(a, b expr.Value) bool {
		if direction == 0 || isNull(a) {
			return false
		}
		order, _ := expr.Compare(a, b)
		return isNull(b) || order*direction < 0
	}

	return func() reducer {
		var first, key expr.Value
		add := func(r *row) {
			if first.Kind() == expr.KindMissing || precedes(r.values[by], key) {
				p.charge(expr.Size(r.values[slot], r.values[by]) - expr.Size(first, key))
				first = r.values[slot].OrNull().Clone()
				key = r.values[by].Clone()
			}
		}
		result := func() expr.Value { return first }
		return reducer{add, result}
	}
}

// randomSample takes "property size". It fills a reservoir with the first values. The n-th value then replaces a random
// one with the probability size/n, so that each is equally likely to stay (Algorithm R in Vitter, "Random Sampling with
// a Reservoir", 1985).
func randomSample(c reducerArgs) newReducer {
	slot, p := c.property(), c.p
	size := uint64(args.Int(c.Args, "<sample size>", 0, math.MaxUint32))
	if size > maxSample {
		c.Failf("Sample size too large")
	}

	random := rng.NewRandom()
	return func() reducer {
		var sample []expr.Value
		var seen uint64
		add := func(r *row) {
			v := r.values[slot]
			if v.Kind() == expr.KindMissing {
				return
			}
			seen++
			if seen <= size {
				p.charge(expr.Size(v))
				sample = append(sample, v.Clone())
			} else if i := random.Uint64n(seen); i < size {
				p.charge(expr.Size(v) - expr.Size(sample[i]))
				sample[i] = v.Clone()
			}
		}
		result := func() expr.Value { return expr.List(sample) }
		return reducer{add, result}
	}
}
