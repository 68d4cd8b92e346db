package aggregate

import (
	"math"
	"slices"
	"strings"

	"sigrun/internal/module/search/expr"
)

// Candidates finds the documents of one shard that can get past the first SORTBY or LIMIT, in
// ascending order. dropped is how many others count towards the total. If ok is false, the plan
// needs all documents, and none has been read.
func (plan *Plan) Candidates(source Source) (docs []uint64, dropped int, ok bool, err error) {
	first, ok := plan.first.(*arrangement)
	if !ok {
		return nil, 0, false, nil
	}
	head, wider := *plan, *first
	if wider.count > 0 {
		wider.offset, wider.count = 0, wider.offset+wider.count
	}
	var kept stage // later stages only load fields
	head.steps = append(slices.Clone(plan.steps[:plan.firstAt]), wider.build, func(p *Pipeline) { kept = p.last })
	p, err := head.Start(source)
	if err != nil {
		return nil, 0, false, err
	}
	for r := kept(); r != nil; r = kept() {
		docs = append(docs, r.doc)
	}
	slices.Sort(docs)
	if wider.count == 0 || len(wider.keys) > 0 {
		dropped = p.total - len(docs)
	}
	return docs, dropped, true, p.err
}

// AddDropped counts the documents that Candidates has left out.
func (p *Pipeline) AddDropped(n int) { p.total += n }

// ReadsAll reports whether the pipeline calls Source.Each.
func (p *Pipeline) ReadsAll() bool { return p.scope.loadAll }

// halves are the reducers that shards can begin: what each of them does, and what merges that.
var halves = map[string][2]func(call) maker{
	"AVG":               {partial(plus), completing(plus, func(sum, n float64) float64 { return sum / n })},
	"COUNT":             {count, reducers["SUM"]},
	"COUNT_DISTINCTISH": {reducers["HLL"], reducers["HLL_SUM"]},
	"MAX":               {partial(math.Max), completing(math.Max, asIs)},
	"MIN":               {partial(math.Min), completing(math.Min, asIs)},
	"SUM":               {reducers["SUM"], reducers["SUM"]},
	"TOLIST":            {toList, toList},
}

// fold is the combination of n numbers.
type fold struct{ all, n float64 }

func (f *fold) add(combine func(x, y float64) float64, other fold) {
	if f.n == 0 {
		*f = other
	} else if other.n > 0 {
		*f = fold{combine(f.all, other.all), f.n + other.n}
	}
}

// partial gives a fold as a list.
func partial(combine func(x, y float64) float64) func(call) maker {
	return func(c call) maker {
		slot := c.property()
		return func() reducer {
			var f fold
			return reducer{func(r *row) {
				if x, ok := r.values[slot].Float(); ok {
					f.add(combine, fold{x, 1})
				}
			}, func() expr.Value { return expr.List([]expr.Value{expr.Number(f.all), expr.Number(f.n)}) }}
		}
	}
}

// completing is folding for the results of partial.
func completing(combine, finish func(x, y float64) float64) func(call) maker {
	return func(c call) maker {
		slot := c.property()
		return func() reducer {
			var f fold
			return reducer{func(r *row) {
				if pair := r.items(slot); len(pair) == 2 {
					all, _ := pair[0].Float()
					n, _ := pair[1].Float()
					f.add(combine, fold{all, n})
				}
			}, func() expr.Value { return expr.Number(finish(f.all, max(f.n, 1))) }}
		}
	}
}

// Split divides a plan in the middle of its first GROUPBY. Each shard runs head, and tail takes
// their results as properties. Both are nil if the plan cannot be divided so.
func (plan *Plan) Split() (head, tail *Plan) {
	whole, ok := plan.first.(*grouping)
	if !ok {
		return nil, nil
	}
	early, late := grouping{by: whole.by}, grouping{by: whole.by}
	for _, r := range whole.reductions {
		pair, ok := halves[strings.ToUpper(r.function)]
		if !ok {
			return nil, nil
		}
		early.reductions = append(early.reductions, reduction{r.function, r.name, r.args, pair[0]})
		late.reductions = append(late.reductions, reduction{r.function, r.name, [][]byte{[]byte("@" + r.name)}, pair[1]})
	}
	steps := slices.Concat(plan.steps[:plan.firstAt], []func(*Pipeline){early.build, late.build}, plan.steps[plan.firstAt+1:])
	return &Plan{Limits: plan.Limits, steps: steps[:plan.firstAt+1]}, &Plan{Limits: plan.Limits, steps: steps[plan.firstAt+1:]}
}

// Columns names the values that Rows gives.
func (p *Pipeline) Columns() (names []string) {
	for _, c := range p.scope.columns {
		names = append(names, c.name)
	}
	return names
}

// Rows is Next for the head of a plan. Each row is valid until the next.
func (p *Pipeline) Rows(yield func([]expr.Value) bool) {
	for r := p.last(); r != nil && yield(r.values); r = p.last() {
	}
}
