package aggregate

import (
	"bytes"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/expr"
)

// GROUPBY is a blocking stage. It feeds each row to the reducers of its group, and keeps no rows itself. When the input
// has ended, each group becomes one row of a new scope: the values that it is grouped by, and then the result of each
// reducer. Later steps cannot reach the documents any more.

// maxFanOut is the most groups that one row may belong to when it is grouped by list values.
const maxFanOut = 1 << 16

// groupBytes is the allocator's overhead per group.
const groupBytes = 12

// reduceStep is a REDUCE as written.
type reduceStep struct {
	function, name string
	args           [][]byte
	override       func(reducerArgs) newReducer // if set, replaces function in a plan that is split across a cluster
}

// parseReduction takes "function count argument… [AS name]". Without AS, it makes up a name from the rest.
func parseReduction(a *command.Args) (r reduceStep) {
	r.function = string(args.Value(a, "REDUCE"))
	r.args = args.List(a, r.function)
	if a.Flag("as") {
		r.name = string(args.Value(a, "AS"))
		return r
	}
	var words []string
	for _, arg := range r.args {
		words = append(words, propertyName(arg))
	}
	r.name = strings.ToLower("__generated_alias" + r.function + strings.Join(words, ","))
	return r
}

func (plan *Plan) parseGroup(a *command.Args) {
	by := args.List(a, "GROUPBY")
	for _, name := range by {
		if !bytes.HasPrefix(name, []byte("@")) {
			a.Failf("Bad arguments for GROUPBY: Unknown property `%s`. Did you mean `@%s`?", name, name)
		}
	}
	var reductions []reduceStep
	for a.Flag("reduce") {
		reductions = append(reductions, parseReduction(a))
	}
	step := &groupStep{by, reductions}
	plan.Grouped = true
	plan.sortStep = nil
	if plan.first == nil {
		plan.first, plan.firstAt = step, len(plan.steps)
	}
	plan.add(step.build)
}

// groupStep is a GROUPBY as written.
type groupStep struct {
	by         [][]byte
	reductions []reduceStep
}

// build adds the GROUPBY stage to p. It resolves all inputs among the old columns, and then replaces those with the
// columns of the groups.
func (step *groupStep) build(p *Pipeline) {
	by, reductions := step.by, step.reductions
	g := &grouper{
		p:       p,
		scope:   new(scope),
		current: make([]expr.Value, len(by)),
	}
	for _, name := range by {
		g.slots = append(g.slots, p.use(propertyName(name), true, "No such property `%s`"))
	}
	for _, r := range reductions {
		g.newReducers = append(g.newReducers, r.bind(p))
		g.reducerBytes += r.bytes()
	}
	p.scope = g.scope
	for _, name := range by {
		p.declare(propertyName(name))
	}
	for _, r := range reductions {
		p.declare(r.name)
	}
	p.addBlockingStage(func(r *row) { g.spread(r, 0, 1) }, g.finish, g.result)
	p.measure("Grouper")
}

// blockGroups is how many groups share a block.
const blockGroups = 256

// block holds the values and the reducers of consecutive groups. One slice for all groups would be copied whenever it
// grows, and two slices per group would take 50% more memory.
type block struct {
	values   []expr.Value
	reducers []reducer
}

// grouper finds the group of each row in a hash table, and gives the groups in the order of their first rows.
type grouper struct {
	p           *Pipeline
	scope       *scope
	slots       []int
	newReducers []newReducer
	keys        keyTable // maps the encoded values of a group to its number
	blocks      []block

	reducerBytes int // memory for the reducers of one new group

	current []expr.Value // the combination of values that spread is building
	key     []byte
	out     row
}

// spread adds r to the group of each combination of its values from slot i on. A list
// stands for each of its items.
func (g *grouper) spread(r *row, i, fanOut int) {
	if fanOut > maxFanOut {
		g.p.failf("A row belongs to more than %d groups", maxFanOut)
	}
	if g.p.err != nil {
		return
	}
	if i == len(g.slots) {
		if b := g.p.source.Budget(); !b.Work(1 + len(g.newReducers)) {
			g.p.fail(b.Err())
		}
		for _, reducer := range g.reducersOf(g.find()) {
			reducer.add(r)
		}
		return
	}
	items := r.values[g.slots[i]:][:1]
	if items[0].Kind() == expr.KindList {
		items = items[0].Items()
		if len(items) == 0 {
			items = []expr.Value{{}}
		}
	}
	for _, item := range items {
		g.current[i] = item.OrNull()
		g.spread(r, i+1, fanOut*len(items))
	}
}

// find returns the number of the group of g.current.
func (g *grouper) find() int {
	if len(g.current) == 0 && g.keys.count > 0 { // GROUPBY 0
		return 0
	}
	g.key = g.key[:0]
	for _, v := range g.current {
		g.key = v.AppendKey(g.key)
	}
	i, isNew := g.keys.intern(g.p, hashed(g.key))
	if isNew {
		g.add(i)
	}
	return i
}

// add makes the group of g.current, which has the next number.
func (g *grouper) add(i int) {
	const groupSteps = 16
	g.p.source.Budget().Work(groupSteps)
	if i >= g.p.limits.Groups {
		g.p.failf("Aggregate GROUPBY exceeded MAX_AGGREGATE_GROUPS limit of %d groups", g.p.limits.Groups)
	}
	if i%blockGroups == 0 {
		capacity := min(i, blockGroups) // the first block grows, for most queries have few groups
		values := make([]expr.Value, 0, capacity*len(g.slots))
		reducers := make([]reducer, 0, capacity*len(g.newReducers))
		g.blocks = append(g.blocks, block{values, reducers})
	}
	b := &g.blocks[i/blockGroups]
	for _, v := range g.current {
		b.values = append(b.values, v.Clone())
	}
	for _, newReducer := range g.newReducers {
		b.reducers = append(b.reducers, newReducer())
	}
	g.p.chargeUnpadded(groupBytes + g.reducerBytes + expr.Size(g.current...))
}

func (g *grouper) valuesOf(i int) []expr.Value {
	n := len(g.slots)
	return g.blocks[i/blockGroups].values[i%blockGroups*n:][:n]
}

func (g *grouper) reducersOf(i int) []reducer {
	n := len(g.newReducers)
	return g.blocks[i/blockGroups].reducers[i%blockGroups*n:][:n]
}

// finish frees the key table after the last row, and returns the number of groups.
func (g *grouper) finish() int {
	g.p.total = g.keys.count
	g.keys = keyTable{}
	return g.p.total
}

func (g *grouper) result(i int) *row {
	n := copy(g.scope.reset(&g.out).values, g.valuesOf(i))
	for j, reducer := range g.reducersOf(i) {
		g.out.values[n+j] = reducer.result()
	}
	return &g.out
}
