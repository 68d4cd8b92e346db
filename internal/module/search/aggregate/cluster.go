package aggregate

import (
	"cmp"
	"slices"
	"strings"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/expr"
)

// In a cluster, the first SORTBY, LIMIT or GROUPBY of a plan decides how much a cluster shard has to send:
//
//   - For a SORTBY or a LIMIT, it sends only the documents that can get past that step (Candidates). The client's node
//     runs the whole plan on them.
//   - For a GROUPBY whose reducers can all be merged, it sends its groups (Split). The client's node merges them, and
//     runs the rest of the plan.
//   - Otherwise it sends a row for every document.
//
// A KNN query uses neither shortcut, because the nearest K of the whole cluster have to be chosen first.

// Candidates finds the documents of one cluster shard that can get past the first SORTBY or LIMIT, in
// ascending order. dropped is how many others count towards the total. If ok is false, the plan
// needs all documents, and none has been read.
func (plan *Plan) Candidates(source Source) (docs []uint64, dropped int, ok bool, err error) {
	first, ok := plan.first.(*sortStep)
	if !ok {
		return nil, 0, false, nil
	}
	head, wider := *plan, *first
	if wider.count > 0 {
		wider.count += wider.offset // any cluster shard may have all the rows that are skipped
		wider.offset = 0
	}
	var kept stage // later stages only load fields
	head.steps = append(slices.Clone(plan.steps[:plan.firstAt]), wider.build, func(p *Pipeline) { kept = p.last })
	p, err := head.Start(source)
	if err != nil {
		return nil, 0, false, err
	}
	for r := kept(); r != nil; r = kept() {
		docs = budget.Append(source.Budget(), docs, r.doc)
	}
	budget.SortFunc(source.Budget(), docs, cmp.Compare)
	if wider.count == 0 || len(wider.keys) > 0 || plan.WithCount {
		dropped = p.total - len(docs)
	}
	return docs, dropped, true, p.err
}

// AddDropped counts the documents that Candidates has left out.
func (p *Pipeline) AddDropped(n int) { p.total += n }

// ReadsAll reports whether the pipeline calls Source.Each.
func (p *Pipeline) ReadsAll() bool { return p.scope.loadAll || p.collectsAll }

// splitReducers lists the reducers that can be distributed, each with the reducer that runs on every cluster shard and
// the reducer that merges their results.
var splitReducers = map[string]struct{ clusterShard, merge func(reducerArgs) newReducer }{
	"AVG":               {summing((*sum).partial), mergingSums((*sum).mean)},
	"COUNT":             {count, reducers["SUM"]},
	"COUNT_DISTINCTISH": {reducers["HLL"], reducers["HLL_SUM"]},
	"MAX":               {reducers["MAX"], reducers["MAX"]},
	"MIN":               {reducers["MIN"], reducers["MIN"]},
	"SUM":               {summing((*sum).partial), mergingSums((*sum).total)},
	"TOLIST":            {toList, toList},
}

// Split divides a plan in the middle of its first GROUPBY. Each cluster shard runs head, and tail takes their results
// as properties. Both are nil if the plan cannot be divided so.
func (plan *Plan) Split() (head, tail *Plan) {
	whole, ok := plan.first.(*groupStep)
	if !ok {
		return nil, nil
	}
	onClusterShard, onMerge := groupStep{by: whole.by}, groupStep{by: whole.by}
	for _, r := range whole.reductions {
		halves, ok := splitReducers[strings.ToUpper(r.function)]
		if !ok {
			return nil, nil
		}
		r.override = halves.clusterShard
		onClusterShard.reductions = append(onClusterShard.reductions, r)
		r.override = halves.merge
		r.args = [][]byte{[]byte("@" + r.name)}
		onMerge.reductions = append(onMerge.reductions, r)
	}

	before, after := plan.steps[:plan.firstAt], plan.steps[plan.firstAt+1:]
	head, tail = new(*plan), new(*plan)
	head.steps = append(slices.Clone(before), onClusterShard.build)
	tail.steps = slices.Insert(slices.Clone(after), 0, onMerge.build)
	return head, tail
}

// Columns names the values that Rows gives.
func (p *Pipeline) Columns() (names []string) {
	for _, c := range p.scope.columns {
		names = append(names, c.name)
	}
	return names
}

// Rows yields the remaining rows as plain values, for the cluster shard's half of a split plan. Each row is valid until
// the next.
func (p *Pipeline) Rows(yield func([]expr.Value) bool) {
	for r := p.last(); r != nil && yield(r.values); r = p.last() {
	}
}
