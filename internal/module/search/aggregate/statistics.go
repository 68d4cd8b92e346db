package aggregate

import (
	"cmp"
	"math"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/expr"
)

// These are the reducers that compute with numbers. They skip all other values. For a group without a number, MIN gives
// infinity, MAX its negative, STDDEV 0, and the others NaN, as in Redis 8.

// sum is the exact sum of n numbers. So it does not depend on their order, nor on how they are spread over a cluster.
type sum struct {
	exact exactSum
	n     float64
}

func (s *sum) total() expr.Value {
	if s.n == 0 {
		return expr.Number(math.NaN())
	}
	return expr.Number(s.exact.over(1))
}

func (s *sum) mean() expr.Value { return expr.Number(s.exact.over(s.n)) }

// partial is what a cluster shard sends of s: a list of n and of numbers that add up to the sum.
func (s *sum) partial() expr.Value {
	items := []expr.Value{expr.Number(s.n)}
	for x := range s.exact.parts {
		items = append(items, expr.Number(x))
	}
	return expr.List(items)
}

// summing makes SUM and AVG, which differ only in how they finish.
func summing(finish func(*sum) expr.Value) func(reducerArgs) newReducer {
	return func(c reducerArgs) newReducer {
		slot, p := c.property(), c.p
		return func() reducer {
			var s sum
			add := func(r *row) {
				if x, ok := r.values[slot].Float(); ok {
					s.exact.add(p, x)
					s.n++
				}
			}
			return reducer{add, func() expr.Value { return finish(&s) }}
		}
	}
}

// mergingSums makes the SUM and AVG reducers that add up the partial sums sent by cluster shards.
func mergingSums(finish func(*sum) expr.Value) func(reducerArgs) newReducer {
	return func(c reducerArgs) newReducer {
		slot, p := c.property(), c.p
		return func() reducer {
			var s sum
			add := func(r *row) {
				for i, item := range r.values[slot].Items() {
					x, _ := item.Float()
					if i == 0 {
						s.n += x
					} else {
						s.exact.add(p, x)
					}
				}
			}
			return reducer{add, func() expr.Value { return finish(&s) }}
		}
	}
}

// extreme makes MIN and MAX. neutral is the number that pick never prefers.
func extreme(pick func(x, y float64) float64, neutral float64) func(reducerArgs) newReducer {
	return func(c reducerArgs) newReducer {
		slot := c.property()
		return func() reducer {
			best := neutral
			add := func(r *row) {
				if x, ok := r.values[slot].Float(); ok {
					best = pick(best, x)
				}
			}
			return reducer{add, func() expr.Value { return expr.Number(best) }}
		}
	}
}

// deviation computes the standard deviation of a sample. It updates the mean and the sum of squared deviations with
// each value (Welford, 1962). It subtracts the first value from all values, so a large common offset costs no
// precision. It also scales them by their spread, so squares neither overflow nor underflow.
type deviation struct {
	n, origin     float64
	unit          float64 // a power of two; 0 while all values are equal
	mean, squares float64
}

func (d *deviation) add(x float64) {
	if d.n == 0 {
		d.origin = x
	}
	d.n++
	if !(math.Abs(x-d.origin) <= 2*d.unit) { // also true for NaN
		d.widen(x)
	}
	if d.unit == 0 {
		return
	}
	y := (x - d.origin) / d.unit
	if math.IsInf(y, 0) { // the difference has overflowed
		y = x/d.unit - d.origin/d.unit
	}
	delta := y - d.mean
	d.mean += delta / d.n
	d.squares += float64(delta * (y - d.mean)) // the conversion forbids a fused multiply-add
}

// widen picks a unit for a value that is farther from the origin than all before.
func (d *deviation) widen(x float64) {
	_, exponent := math.Frexp(min(math.Abs(x-d.origin), math.MaxFloat64))
	unit := math.Ldexp(0.5, exponent)
	factor := d.unit / unit
	d.unit = unit
	d.mean *= factor
	d.squares *= factor * factor
}

func (d *deviation) result() expr.Value {
	return expr.Number(math.Sqrt(d.squares/max(d.n-1, 1)) * d.unit)
}

func stdDev(c reducerArgs) newReducer {
	slot := c.property()
	return func() reducer {
		var d deviation
		add := func(r *row) {
			for _, v := range r.items(slot) {
				if x, ok := v.Float(); ok {
					d.add(x)
				}
			}
		}
		return reducer{add, d.result}
	}
}

// quantile takes "property q [resolution]". It keeps all numbers, and returns one by the nearest-rank method. That is
// exact, so it has no use for the resolution.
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

	const floatBytes = 16 // bytes per number, including the slice's spare capacity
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
				return expr.Number(math.NaN())
			}
			budget.SortFunc(p.source.Budget(), all, cmp.Compare)
			return expr.Number(all[nearestRank(q, len(all))-1])
		}
		return reducer{add, result}
	}
}

// nearestRank is ⌈q × n⌉, and at least 1, for the decimal fraction that q was rounded from. The product alone would not
// do: 0.07 × 100 is above 7 in floating point, while 7 / 100 is the same number as 0.07.
func nearestRank(q float64, n int) int {
	rank := math.Ceil(q * float64(n))
	if (rank-1)/float64(n) >= q {
		rank--
	}
	return max(int(rank), 1)
}
