package aggregate

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/sys/budget"
)

const (
	defaultRows = 10 // after a SORTBY
	maxSortKeys = 8
)

type sortKey struct {
	name      string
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
		plan.sortStep = &sortStep{count: defaultRows}
		if plan.first == nil {
			plan.first, plan.firstAt = plan.sortStep, len(plan.steps)
		}
		plan.add(plan.sortStep.build)
	}
}

// Sorted reports whether a SORTBY orders the results.
func (plan *Plan) Sorted() bool { return plan.sortStep != nil && plan.sortStep.keys != nil }

func (plan *Plan) parseLimit(a *command.Args) {
	const bad = "LIMIT needs two numeric arguments"
	plan.LimitByDefault()
	if a.Left() < 2 {
		a.Failf("LIMIT requires two arguments")
	}
	offset := int(a.IntIn(0, math.MaxInt64, bad))
	count := int(a.IntIn(0, math.MaxInt64, bad))
	if count > plan.Rows {
		a.Failf("LIMIT exceeds maximum of %d", plan.Rows)
	} else if offset > plan.Offset && count > 0 {
		a.Failf("OFFSET exceeds maximum of %d", plan.Offset)
	}
	plan.sortStep.offset = offset
	plan.sortStep.count = min(count, math.MaxInt-offset)
}

// parseDirection takes an optional ASC or DESC, and returns 1 or -1.
func parseDirection(a *command.Args) int {
	if !a.Flag("asc") && a.Flag("desc") {
		return -1
	}
	return 1
}

func parseSortKeys(a *command.Args) (keys []sortKey) {
	for list := command.NewArgs(args.List(a, "SORTBY")); list.More() && a.Err() == nil; {
		name := args.Value(list, "SORTBY")
		key := sortKey{name: propertyName(name)}
		if len(key.name) == len(name) {
			a.Failf("MISSING ASC or DESC after sort field (%s)", name)
		} else if len(keys) == maxSortKeys {
			a.Failf("Cannot sort by more than %d fields", maxSortKeys)
		}
		key.direction = parseDirection(list)
		keys = append(keys, key)
	}
	return keys
}

// parseSort takes "count key… [MAX n]". It joins an earlier LIMIT, but after an earlier SORTBY it is a step of its own.
func (plan *Plan) parseSort(a *command.Args) {
	if plan.Sorted() {
		plan.sortStep = nil
	}
	plan.LimitByDefault()
	plan.sortStep.keys = parseSortKeys(a)
	if a.Flag("max") {
		rows := int(args.Int(a, "MAX", 0, math.MaxUint32))
		plan.sortStep.count = min(cmp.Or(rows, defaultRows), plan.Rows)
	}
}

// build adds the stage. A LIMIT without sort keys does not block: it passes rows on, and stops asking for more once it
// has enough.
func (step *sortStep) build(p *Pipeline) {
	switch {
	case step.count == 0: // only the total is wanted
		p.addBlockingStage(func(*row) {}, func() int { return 0 }, nil)
	case len(step.keys) > 0:
		s := step.sorter(p)
		s.documents = p.scope.documents
		p.addBlockingStage(s.add, s.finish, s.result)
	default:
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
}

// numberedRow is a row with its position in the input, which breaks ties.
type numberedRow struct {
	row
	number int
	pin    string // see Source.Pin
}

// sorter finds the rows of a sortStep, whose count is positive. It holds about twice as
// many as it needs, and then drops the worse half.
type sorter struct {
	sortStep
	documents bool // later stages may read the documents of the rows

	p    *Pipeline
	rows []numberedRow
	seen int
	kept int // if not 0: so many sorted rows begin rows, and no worse one is needed
}

func (step *sortStep) sorter(p *Pipeline) *sorter {
	s := &sorter{sortStep: *step, p: p}
	s.keys = slices.Clone(step.keys)
	for i := range s.keys {
		s.keys[i].slot = p.use(s.keys[i].name, true, "Property `%s` not loaded nor in schema")
	}
	return s
}

// compare puts missing values last. Ties keep their order, in the direction of the last key.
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
	return direction * cmp.Compare(a.number, b.number)
}

func (r *numberedRow) size() int { return 96 + len(r.pin) + expr.Size(r.values...) }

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
