package aggregate

import (
	"cmp"
	"math"
	"strings"

	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/sys/budget"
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
	"AVG":               folding(plus, mean),
	"COLLECT":           collect,
	"COUNT":             count,
	"COUNT_DISTINCT":    countDistinct,
	"COUNT_DISTINCTISH": withHLL((*hyperLogLog).add, (*hyperLogLog).estimate),
	"FIRST_VALUE":       firstValue,
	"HLL":               withHLL((*hyperLogLog).add, (*hyperLogLog).encode),
	"HLL_SUM":           withHLL((*hyperLogLog).merge, (*hyperLogLog).estimate),
	"MAX":               folding(math.Max, asIs),
	"MIN":               folding(math.Min, asIs),
	"QUANTILE":          quantile,
	"RANDOM_SAMPLE":     randomSample,
	"STDDEV":            stdDev,
	"SUM":               folding(plus, asIs),
	"TOLIST":            toList,
}

// otherReducerBytes is the most that a new reducer takes, unless smallReducerBytes has less. Each
// charges by itself for what it collects.
const otherReducerBytes = 208

var smallReducerBytes = map[string]int{"COUNT": 56, "AVG": 112, "MAX": 112, "MIN": 112, "SUM": 112}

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
	p.fail(c.Err())
	return m
}

// property takes a property and returns its slot.
func (c reducerArgs) property() int {
	if !c.More() {
		c.p.failf("Missing arguments for %s", c.function)
	}
	name := propertyName(args.Value(c.Args, c.function))
	return c.p.use(name, true, "Property `%s` not present in document or pipeline")
}

func (c reducerArgs) end() {
	if c.More() {
		c.Failf("Unknown argument `%s` at position %d for %s", c.Peek(), c.Pos(), c.function)
	}
}

// items are those of a list, none of a missing value, or else the value itself.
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

func plus(x, y float64) float64 { return x + y }
func asIs(x, _ float64) float64 { return x }

// fold is the combination of n numbers, such as their sum.
type fold struct{ value, n float64 }

func (f *fold) add(combine func(x, y float64) float64, other fold) {
	if f.n == 0 {
		*f = other
	} else if other.n > 0 {
		*f = fold{combine(f.value, other.value), f.n + other.n}
	}
}

func mean(sum, n float64) float64 { return sum / n }

// folding makes SUM, AVG, MIN and MAX. It combines the numbers of a group, and gives finish the result and their count.
// Without a number the result is 0.
func folding(combine, finish func(x, y float64) float64) func(reducerArgs) newReducer {
	return func(c reducerArgs) newReducer {
		slot := c.property()
		return func() reducer {
			var f fold
			return reducer{
				add: func(r *row) {
					if x, ok := r.values[slot].Float(); ok {
						f.add(combine, fold{x, 1})
					}
				},
				result: func() expr.Value { return expr.Number(finish(f.value, max(f.n, 1))) },
			}
		}
	}
}

// stdDev is the standard deviation of a sample. It updates the mean and the sum of squared deviations with each value,
// which loses far less precision than a sum of squares would (Welford, 1962).
func stdDev(c reducerArgs) newReducer {
	slot := c.property()
	return func() reducer {
		var n, mean, squares float64
		add := func(r *row) {
			for _, v := range r.items(slot) {
				if x, ok := v.Float(); ok {
					n++
					delta := x - mean
					mean += delta / n
					squares += delta * (x - mean)
				}
			}
		}
		result := func() expr.Value { return expr.Number(math.Sqrt(squares / max(n-1, 1))) }
		return reducer{add, result}
	}
}

// quantile takes "property q [resolution]". It keeps all n numbers and returns the ⌈q × n⌉-th (the nearest-rank
// method). That is exact, so it has no use for the resolution.
func quantile(c reducerArgs) newReducer {
	slot, p := c.property(), c.p
	q := args.Float(c.Args, c.function)
	if q < 0 || q > 1 {
		c.Failf("Percentage must be between 0.0 and 1.0")
	}
	if c.More() {
		if n := args.Int(c.Args, "<resolution>", 0, math.MaxUint32); n < 1 || n > maxSample {
			c.Failf("Invalid resolution")
		}
	}
	c.end()

	const floatBytes = 16 // in a growing list
	return func() reducer {
		var all []float64
		add := func(r *row) {
			for _, v := range r.items(slot) {
				if x, ok := v.Float(); ok {
					all = budget.Append(p.source.Budget(), all, x)
					p.charge(floatBytes)
				}
			}
		}
		result := func() expr.Value {
			if len(all) == 0 {
				return expr.Number(0)
			}
			budget.SortFunc(p.source.Budget(), all, cmp.Compare)
			rank := max(int(math.Ceil(q*float64(len(all)))), 1)
			return expr.Number(all[rank-1])
		}
		return reducer{add, result}
	}
}

// firstValue takes "property [BY property [ASC|DESC]]". Rows without the second come last.
func firstValue(c reducerArgs) newReducer {
	slot, p := c.property(), c.p
	by, direction := slot, 0
	if c.Flag("by") {
		by = c.property()
		direction = parseDirection(c.Args)
	}
	c.end()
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

// collectedSlots takes "FIELDS *" or "FIELDS n property…".
func (c reducerArgs) collectedSlots() (slots []int) {
	if !c.Flag("fields") {
		args.Bad(c.Args, c.function, "FIELDS is required")
	}
	if c.Flag("*") {
		for i, column := range c.p.scope.columns {
			c.p.fill(i)
			if column.name != expr.Terms {
				slots = append(slots, i)
			}
		}
		return slots
	}
	for list := (reducerArgs{command.NewArgs(args.List(c.Args, "FIELDS")), c.p, c.function}); list.More(); {
		slots = append(slots, list.property())
	}
	return slots
}

// collect gives some rows of a group, each as a map. It takes "FIELDS … [SORTBY …] [LIMIT …]".
func collect(c reducerArgs) newReducer {
	slots, scope := c.collectedSlots(), c.p.scope
	step := sortStep{count: cmp.Or(c.p.limits.Rows, 1)}
	if c.Flag("sortby") {
		step = sortStep{keys: parseSortKeys(c.Args), count: defaultRows}
	}
	if c.Flag("limit") {
		step.offset = int(args.Int(c.Args, "LIMIT", 0, math.MaxInt32))
		step.count = int(args.Int(c.Args, "LIMIT", 1, math.MaxInt32))
	}
	c.end()

	empty := step.sorter(c.p)
	return func() reducer {
		s := *empty
		result := func() expr.Value {
			rows := make([]expr.Value, s.finish())
			for i := 0; i < len(rows) && s.p.err == nil; i++ {
				s.p.source.Budget().Work(4 * len(slots))
				rows[i] = scope.asMap(&s.rows[i].row, slots)
				s.p.charge(expr.Size(rows[i]))
			}
			return expr.List(rows)
		}
		return reducer{s.add, result}
	}
}

// asMap returns the names and values that r has in some slots.
func (s *scope) asMap(r *row, slots []int) expr.Value {
	var pairs []expr.Value
	for _, slot := range slots {
		if v := r.values[slot]; v.Kind() != expr.KindMissing {
			pairs = append(pairs, expr.String(s.columns[slot].name), v)
		}
	}
	return expr.Map(pairs)
}
