package aggregate

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/expr"
)

const (
	defaultRows = 10 // rows returned by a SORTBY without LIMIT or MAX
	maxSortKeys = 8
)

type sortKey struct {
	operand   string // a property or an expression
	slot      int
	direction int // 1 or -1
}

// sortStep is a SORTBY and a LIMIT. As in Redis Search, the two act together at the place
// of the first, unless a GROUPBY is between them.
type sortStep struct {
	keys          []sortKey
	offset, count int
}

// LimitByDefault makes sure that the results are limited, to ten unless a step says otherwise.
func (plan *Plan) LimitByDefault() {
	if plan.sortStep == nil {
		plan.sortStep = &sortStep{count: min(defaultRows, plan.Rows)}
		if plan.first == nil {
			plan.first, plan.firstAt = plan.sortStep, len(plan.steps)
		}
		plan.add(plan.sortStep.build)
		plan.endsSorted = true
	}
}

// Sorted reports whether a SORTBY orders the results.
func (plan *Plan) Sorted() bool { return plan.sortStep != nil && plan.sortStep.keys != nil }

func (plan *Plan) parseLimit(a *command.Args) {
	plan.LimitByDefault()
	step := plan.sortStep
	step.offset, step.count = args.Limit(a, plan.Offset, plan.Rows)
}

// parseDirection takes an optional ASC or DESC, and returns 1 or -1.
func parseDirection(a *command.Args) int {
	if !a.Flag("asc") && a.Flag("desc") {
		return -1
	}
	return 1
}

// parseSortKeys takes "count (@property [ASC|DESC])…". prefixed picks the error for a name without its @.
func parseSortKeys(a *command.Args, prefixed bool) (keys []sortKey) {
	for list := command.NewArgs(args.List(a, "SORTBY")); list.More() && a.Err() == nil; {
		name := args.Value(list, "SORTBY")
		key := sortKey{operand: string(name)}
		switch lacksPrefix := !strings.ContainsAny(key.operand, "@("); {
		case lacksPrefix && prefixed:
			a.Failf(missingPrefix, name, "SORTBY")
		case lacksPrefix:
			a.Failf("MISSING ASC or DESC after sort field (%s)", name)
		case len(keys) == maxSortKeys:
			a.Failf("Cannot sort by more than %d fields", maxSortKeys)
		}
		key.direction = parseDirection(list)
		keys = append(keys, key)
	}
	return keys
}

// parseSort takes "count key… [MAX n]". It joins an earlier LIMIT, but after an earlier SORTBY it is a step of its own.
func (plan *Plan) parseSort(a *command.Args) {
	keys := parseSortKeys(a, plan.Prefixed)
	hasMax := a.Flag("max")
	if len(keys) == 0 && !hasMax {
		return
	}
	if plan.Sorted() {
		plan.sortStep = nil
	}
	plan.LimitByDefault()
	plan.sortStep.keys = keys
	if hasMax {
		rows := int(args.Int(a, "MAX", 0, math.MaxUint32))
		plan.sortStep.count = min(cmp.Or(rows, defaultRows), plan.Rows)
	}
}

// build adds the stage.
func (step *sortStep) build(p *Pipeline) {
	switch {
	case step.count == 0: // only the total is wanted
		p.addBlockingStage(func(*row) {}, func() int { return 0 }, nil)
		p.measure("Counter")
	case len(step.keys) > 0:
		s := step.addSorter(p)
		s.offset = min(s.offset, p.limits.Rows)
		s.count = min(s.count, p.limits.Rows-s.offset)
		p.scope.sortKeys = s.keys
		p.measure("Sorter")
	case p.withCount:
		step.addSorter(p)
		p.measure("Depleter")
	default:
		step.addPager(p)
		p.measure("Pager/Limiter")
	}
}

// addSorter adds a stage that sees all rows. Without keys, it keeps their order.
func (step *sortStep) addSorter(p *Pipeline) *sorter {
	s := step.sorter(p)
	s.documents = p.scope.documents
	p.addBlockingStage(s.add, s.finish, s.result)
	return s
}

// addPager adds a stage that does not block. It passes rows on, and stops asking for more once it has enough.
func (step *sortStep) addPager(p *Pipeline) {
	before, seen := p.last, 0
	p.last = func() *row {
		for seen-step.offset < step.count {
			r := before()
			if r == nil {
				return nil
			}
			seen++
			if seen > step.offset {
				return r
			}
		}
		return nil
	}
}

// numberedRow is a row with its position in the input, which breaks ties.
type numberedRow struct {
	row
	number int
	pin    string // finds the document again; see Source.Pin
}

// sorter finds the rows of a sortStep. It holds about twice as
// many as it needs, and then drops the worse half.
type sorter struct {
	sortStep
	documents bool // later stages may read the documents of the rows

	// These are for COLLECT. A row that is kept gets its projection as one more value.
	project  func(*row) expr.Value
	distinct bool // keep only the best of the rows with equal projections

	p    *Pipeline
	rows []numberedRow
	seen int
	kept int // if not 0, rows[:kept] is sorted and worse rows can be skipped
}

func (step *sortStep) sorter(p *Pipeline) *sorter {
	s := &sorter{sortStep: *step, p: p}
	s.keys = slices.Clone(step.keys)
	for i := range s.keys {
		s.keys[i].slot = p.useOperand(s.keys[i].operand, "Property `%s` not loaded nor in schema")
	}
	return s
}

// compare puts missing values last. Ties keep their order, which outside COLLECT has the direction of the last key.
func (s *sorter) compare(a, b numberedRow) int {
	direction := 1
	for _, key := range s.keys {
		x, y := a.values[key.slot], b.values[key.slot]
		order, _ := expr.Compare(x, y)
		direction = key.direction
		order *= direction
		if x.Kind() == expr.KindMissing || y.Kind() == expr.KindMissing {
			order = cmp.Compare(y.Kind(), x.Kind())
		}
		if order != 0 {
			return order
		}
	}
	if s.project != nil {
		direction = 1
	}
	return direction * cmp.Compare(a.number, b.number)
}

func (r *numberedRow) size() int { return 96 + len(r.pin) + expr.Size(r.values...) }

func (r *numberedRow) projection() expr.Value { return r.values[len(r.values)-1] }

// add copies r, unless the last trim has kept enough rows that are better.
func (s *sorter) add(r *row) {
	s.seen++
	if s.kept > 0 && s.compare(numberedRow{row: *r, number: s.seen}, s.rows[s.kept-1]) > 0 {
		return
	}
	kept := numberedRow{row: row{r.doc, slices.Clone(r.values)}, number: s.seen}
	for i, v := range kept.values {
		kept.values[i] = v.Clone()
	}
	if s.project != nil {
		kept.values = append(kept.values, s.project(r))
		s.p.source.Budget().Work(2 * len(kept.projection().Items()))
	}
	if s.documents {
		kept.pin = s.p.source.Pin(r.doc)
	}
	s.p.charge(kept.size())
	s.rows = budget.Append(s.p.source.Budget(), s.rows, kept)
	if len(s.rows)/2-s.offset > s.count {
		s.trim()
	}
}

// trim sorts the rows, and drops those beyond the offset and the count.
func (s *sorter) trim() {
	b := s.p.source.Budget()
	budget.SortFunc(b, s.rows, s.compare)
	if s.distinct {
		s.dropDuplicates()
	}
	if len(s.rows)-s.offset > s.count {
		s.kept = s.offset + s.count
		for i := s.kept; i < len(s.rows); i++ {
			b.Work(1)
			s.p.charge(-s.rows[i].size())
			s.rows[i] = numberedRow{}
		}
		s.rows = s.rows[:s.kept]
	}
}

// dropDuplicates keeps the first row of each projection.
func (s *sorter) dropDuplicates() {
	const keySteps, bytesPerStep = 8, 32
	seen := map[string]bool{} // not charged: the padding on the rows' charge covers it
	s.rows = slices.DeleteFunc(s.rows, func(r numberedRow) bool {
		s.p.key = r.projection().AppendKey(s.p.key[:0])
		s.p.source.Budget().Work(keySteps + len(s.p.key)/bytesPerStep)
		if seen[string(s.p.key)] {
			s.p.charge(-r.size())
			return true
		}
		seen[string(s.p.key)] = true
		return false
	})
}

// finish leaves the result in s.rows, and returns its length.
func (s *sorter) finish() int {
	s.trim()
	s.rows = s.rows[min(s.offset, len(s.rows)):]
	return len(s.rows)
}

// result returns row i, or nil if its document has gone meanwhile.
func (s *sorter) result(i int) *row {
	r, found := &s.rows[i], true
	if s.documents {
		r.doc, found = s.p.source.Locate(r.doc, r.pin)
	}
	if !found {
		return nil
	}
	return &r.row
}
