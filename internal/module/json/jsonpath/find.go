package jsonpath

import (
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/sys/budget"
)

// Finder evaluates paths, and knows where each match is. The zero value is ready for use.
//
// It walks the document depth first and reports each match when it reaches it. So it keeps no lists of intermediate
// results, and a caller that wants only the first match pays only for that.
type Finder struct {
	// Budget pays for the work and for compiled patterns. It may be nil.
	Budget *budget.Budget
	// Unlimited lifts the other limits, for a path that another server has already evaluated.
	Unlimited bool

	root       jsondoc.Value
	place      jsondoc.Place // of the current value
	skipPlaces bool          // nobody will ask for place
	err        error

	// See limits.go.
	freeSteps       int        // left before an evaluation outside of a command gets a Budget
	allowance       *Allowance // unless nil, it pays for the work in place of Budget
	found, maxFound int        // matches
	levels          int        // of recursion

	patterns     map[string]*automaton // by source; nil for an invalid one
	patternBytes int                   // taken from the budget
}

// visitor gets a match, and returns false to end the evaluation.
type visitor = func(jsondoc.Value) bool

// Each calls visit for the matches of p in order, until it returns false. visit may call Place. The error is
// ErrTooComplex or that of the budget.
func (f *Finder) Each(p *Path, root jsondoc.Value, visit func(jsondoc.Value) bool) error {
	f.root = root
	f.err = f.Budget.Err()
	f.found = 0
	f.maxFound = baseMatches

	f.walk(root, p.selectors, func(v jsondoc.Value) bool { return f.countMatch() && visit(v) })
	f.dropPatterns()
	return f.err
}

// Place is where the current match is. The view is valid during the visit.
func (f *Finder) Place() jsondoc.Place { return f.place }

// walk visits the values that a sequence of selectors selects from v. Like the methods below, it reports whether the
// evaluation should go on.
func (f *Finder) walk(v jsondoc.Value, selectors []selector, visit visitor) bool {
	if len(selectors) == 0 {
		return visit(v)
	}
	if !f.spend(visitCost) {
		return false
	}

	s, rest := &selectors[0], selectors[1:]
	switch s.kind {
	case union:
		for i := range s.choices {
			if !f.spend(1) || !f.selectOne(v, &s.choices[i], rest, visit) {
				return false
			}
		}
		return true
	case wildcard:
		return f.selectChildren(v, nil, rest, visit)
	case descendants: // first v itself, then the same selector again for each child
		return f.walk(v, rest, visit) && f.selectChildren(v, nil, selectors, visit)
	case slice:
		return f.selectSlice(v, s, rest, visit)
	case filter:
		if v.Kind().IsContainer() {
			return f.selectChildren(v, s.condition, rest, visit)
		}
		return !f.holds(s.condition, v) || f.walk(v, rest, visit)
	default:
		return f.selectOne(v, s, rest, visit)
	}
}

// walkChild is walk for child number i of the current value.
func (f *Finder) walkChild(child jsondoc.Value, i int, selectors []selector, visit visitor) bool {
	if !f.skipPlaces {
		f.place = append(f.place, int32(i))
	}
	f.levels++

	more := f.checkLimit(f.levels, maxLevels) && f.walk(child, selectors, visit)

	f.levels--
	if !f.skipPlaces {
		f.place = f.place[:len(f.place)-1]
	}
	return more
}

// selectOne goes on with the child of v that a name or an index selects, if there is one.
func (f *Finder) selectOne(v jsondoc.Value, s *selector, rest []selector, visit visitor) bool {
	if s.kind == byName {
		member, i := v.Find(s.name)
		cost := len(s.name) / bytesPerLookup
		if v.Kind() == jsondoc.Object {
			cost += min(v.Len(), maxScannedMembers) / 2
		}
		if !f.spend(cost) {
			return false
		}
		return i < 0 || f.walkChild(member, i, rest, visit)
	}

	if v.Kind() != jsondoc.Array {
		return true
	}
	i := clamp(s.index, v.Len())
	return i == v.Len() || f.walkChild(v.Child(i), i, rest, visit)
}

// clamp turns an index that may count from the end into one from 0 to n.
func clamp(i, n int) int {
	if i < 0 {
		return max(0, n+i)
	}
	return min(i, n)
}

// selectChildren goes on with the children of v for which c holds, or with all if c is nil.
func (f *Finder) selectChildren(v jsondoc.Value, c *condition, rest []selector, visit visitor) bool {
	i := 0
	for child := range v.Elements() {
		if f.err != nil {
			return false
		}
		selected := c == nil || f.holds(c, child)
		if selected && !f.walkChild(child, i, rest, visit) {
			return false
		}
		i++
	}
	return true
}

// selectSlice goes on with the elements that the slice s selects, if v is an array.
func (f *Finder) selectSlice(v jsondoc.Value, s *selector, rest []selector, visit visitor) bool {
	if v.Kind() != jsondoc.Array {
		return true
	}
	start, end := clamp(s.index, v.Len()), clamp(s.end, v.Len())
	elements := v.Cursor(start)
	for i := start; i < end; i++ {
		child := elements.Next()
		if !f.spend(1) {
			return false
		}
		selected := (i-start)%s.stride == 0
		if selected && !f.walkChild(child, i, rest, visit) {
			return false
		}
	}
	return true
}
