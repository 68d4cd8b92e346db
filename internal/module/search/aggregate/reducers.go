package aggregate

import (
	"cmp"
	"math"
	"slices"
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

// maker makes the reducer of a new group.
type maker func() reducer

// call is a REDUCE whose arguments are being read.
type call struct {
	*command.Args
	p        *Pipeline
	function string
}

var reducers = map[string]func(call) maker{
	"AVG":               folding(plus, func(sum, n float64) float64 { return sum / n }),
	"COLLECT":           collect,
	"COUNT":             count,
	"COUNT_DISTINCT":    countDistinct,
	"COUNT_DISTINCTISH": sketching((*sketch).add, (*sketch).estimate),
	"FIRST_VALUE":       firstValue,
	"HLL":               sketching((*sketch).add, (*sketch).encode),
	"HLL_SUM":           sketching((*sketch).merge, (*sketch).estimate),
	"MAX":               folding(math.Max, asIs),
	"MIN":               folding(math.Min, asIs),
	"QUANTILE":          quantile,
	"RANDOM_SAMPLE":     randomSample,
	"STDDEV":            deviation,
	"SUM":               folding(plus, asIs),
	"TOLIST":            toList,
}

// otherReducerBytes is the most that a new reducer takes, unless smallReducerBytes has less. Each
// charges by itself for what it collects.
const otherReducerBytes = 208

var smallReducerBytes = map[string]int{"COUNT": 56, "AVG": 112, "MAX": 112, "MIN": 112, "SUM": 112}

// bytes is what the reducer of a new group takes.
func (r reduction) bytes() int {
	if r.half != nil {
		return otherReducerBytes
	}
	return cmp.Or(smallReducerBytes[strings.ToUpper(r.function)], otherReducerBytes)
}

// maxSample bounds RANDOM_SAMPLE, and the resolution of QUANTILE.
const maxSample = 1000

// bind reads the arguments of r. Errors go to p.
func (r reduction) bind(p *Pipeline) maker {
	parse := reducers[strings.ToUpper(r.function)]
	if r.half != nil {
		parse = r.half
	} else if parse == nil {
		p.failf("No such reducer: %s", r.function)
		return nil
	}
	c := call{command.NewArgs(r.args), p, r.function}
	m := parse(c)
	p.fail(c.Err())
	return m
}

// property takes a property and returns its slot.
func (c call) property() int {
	if !c.More() {
		c.p.failf("Missing arguments for %s", c.function)
	}
	return c.p.use(propertyName(args.Value(c.Args, c.function)), true, "Property `%s` not present in document or pipeline")
}

func (c call) end() {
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

func count(c call) maker {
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

// folding combines the numbers of a group, and finishes with their count. Without a number
// the result is 0.
func folding(combine, finish func(x, y float64) float64) func(call) maker {
	return func(c call) maker {
		slot := c.property()
		return func() reducer {
			var all, n float64
			return reducer{func(r *row) {
				if x, ok := r.values[slot].Float(); ok && n == 0 {
					all, n = x, 1
				} else if ok {
					all, n = combine(all, x), n+1
				}
			}, func() expr.Value { return expr.Number(finish(all, max(n, 1))) }}
		}
	}
}

// deviation is that of a sample, by Welford's method.
func deviation(c call) maker {
	slot := c.property()
	return func() reducer {
		var n, mean, squares float64
		return reducer{func(r *row) {
			for _, v := range r.items(slot) {
				if x, ok := v.Float(); ok {
					n++
					delta := x - mean
					mean += delta / n
					squares += delta * (x - mean)
				}
			}
		}, func() expr.Value { return expr.Number(math.Sqrt(squares / max(n-1, 1))) }}
	}
}

// quantile is exact, by the nearest rank. So it has no use for the resolution.
func quantile(c call) maker {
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
	return func() reducer {
		var all []float64
		return reducer{func(r *row) {
			for _, v := range r.items(slot) {
				if x, ok := v.Float(); ok {
					all = append(all, x)
					p.charge(16) // with the room to grow
				}
			}
		}, func() expr.Value {
			slices.Sort(all)
			if len(all) == 0 {
				return expr.Number(0)
			}
			return expr.Number(all[max(int(math.Ceil(q*float64(len(all)))), 1)-1])
		}}
	}
}

// valueSet is a set of values.
type valueSet map[string]struct{}

// firstSlots is the bytes that a map takes with its first element.
const firstSlots = 192

// add reports whether v is new.
func (s valueSet) add(p *Pipeline, v expr.Value) bool {
	p.key = v.AppendKey(p.key[:0])
	if _, known := s[string(p.key)]; known {
		return false
	}
	if len(s) == 0 {
		p.charge(firstSlots)
	}
	s[string(p.key)] = struct{}{}
	p.charge(2 * expr.Size(v))
	return true
}

func countDistinct(c call) maker {
	slot, p := c.property(), c.p
	return func() reducer {
		seen := valueSet{}
		return reducer{func(r *row) {
			if !isNull(r.values[slot]) {
				seen.add(p, r.values[slot])
			}
		}, func() expr.Value { return expr.Number(float64(len(seen))) }}
	}
}

func toList(c call) maker {
	slot, p := c.property(), c.p
	return func() reducer {
		var list []expr.Value
		seen := valueSet{}
		return reducer{func(r *row) {
			for _, v := range r.items(slot) {
				if seen.add(p, v) {
					list = append(list, v)
				}
			}
		}, func() expr.Value { return expr.List(list) }}
	}
}

// firstValue takes "property [BY property [ASC|DESC]]". Rows without the second come last.
func firstValue(c call) maker {
	slot, p := c.property(), c.p
	by, direction := slot, 0
	if c.Flag("by") {
		by, direction = c.property(), 1
		if !c.Flag("asc") && c.Flag("desc") {
			direction = -1
		}
	}
	c.end()
	beats := func(a, b expr.Value) bool {
		order, _ := expr.Compare(a, b)
		return direction != 0 && !isNull(a) && (isNull(b) || order*direction < 0)
	}
	return func() reducer {
		var first, rank expr.Value
		return reducer{func(r *row) {
			if first.Kind() == expr.KindMissing || beats(r.values[by], rank) {
				p.charge(expr.Size(r.values[slot], r.values[by]) - expr.Size(first, rank))
				first, rank = r.values[slot].OrNull(), r.values[by]
			}
		}, func() expr.Value { return first }}
	}
}

// randomSample keeps a reservoir (Vitter's algorithm R).
func randomSample(c call) maker {
	slot, p, src := c.property(), c.p, rng.NewRandom()
	size := uint64(args.Int(c.Args, "<sample size>", 0, math.MaxUint32))
	if size > maxSample {
		c.Failf("Sample size too large")
	}
	return func() reducer {
		var sample []expr.Value
		var seen uint64
		return reducer{func(r *row) {
			v := r.values[slot]
			if v.Kind() == expr.KindMissing {
				return
			}
			seen++
			if seen <= size {
				p.charge(expr.Size(v))
				sample = append(sample, v)
			} else if i := src.Uint64n(seen); i < size {
				p.charge(expr.Size(v) - expr.Size(sample[i]))
				sample[i] = v
			}
		}, func() expr.Value { return expr.List(sample) }}
	}
}

// collectedSlots takes "FIELDS *" or "FIELDS n property…".
func (c call) collectedSlots() (slots []int) {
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
	for list := (call{command.NewArgs(args.List(c.Args, "FIELDS")), c.p, c.function}); list.More(); {
		slots = append(slots, list.property())
	}
	return slots
}

// collect gives some rows of a group, each as a map. It takes "FIELDS … [SORTBY …] [LIMIT …]".
func collect(c call) maker {
	slots, scope := c.collectedSlots(), c.p.scope
	ar := arrangement{count: cmp.Or(c.p.limits.Rows, 1)}
	if c.Flag("sortby") {
		ar = arrangement{keys: parseSortKeys(c.Args), count: defaultRows}
	}
	if c.Flag("limit") {
		ar.offset, ar.count = int(args.Int(c.Args, "LIMIT", 0, math.MaxInt32)), int(args.Int(c.Args, "LIMIT", 1, math.MaxInt32))
	}
	c.end()
	empty := ar.sorter(c.p)
	return func() reducer {
		s := *empty
		return reducer{s.add, func() expr.Value {
			maps := make([]expr.Value, s.finish())
			for i := 0; i < len(maps) && s.p.err == nil; i++ {
				var pairs []expr.Value
				for _, slot := range slots {
					if v := s.rows[i].values[slot]; v.Kind() != expr.KindMissing {
						pairs = append(pairs, expr.String(scope.columns[slot].name), v)
					}
				}
				maps[i] = expr.Map(pairs)
				s.p.charge(expr.Size(maps[i]))
			}
			return expr.List(maps)
		}}
	}
}
