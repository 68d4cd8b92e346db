package jsonpath

import (
	"sigrun/internal/ds/automaton"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/json/jsondoc"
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
	// OldRules evaluates two things as RedisJSON 2.8 does: an index before the start of an array selects the first
	// element, and a filter that is applied to a scalar tests that scalar.
	OldRules bool

	root       jsondoc.Value
	place      jsondoc.Place // path from the root to the current value
	skipPlaces bool          // do not track place, because the caller does not need it
	err        error

	// See limits.go.
	freeSteps       int        // steps left before an evaluation outside of a command gets a Budget
	allowance       *Allowance // if not nil, work is charged here instead of to Budget
	found, maxFound int        // matches so far, and their limit (0 until computed)
	levels          int        // current recursion depth

	calculator calculator

	patterns     map[patternKey]*automaton.NFA // cache of compiled regexps; nil for an invalid one
	patternBytes int                           // memory charged to the budget for patterns
}

// visitor gets a match, and returns false to end the evaluation.
type visitor = func(jsondoc.Value) bool

// Each calls visit for the matches of p in order, until it returns false. The error is ErrTooComplex, ErrPattern or
// that of the budget. For a query, visit may call Place. The results of a projection are valid during the visit.
func (f *Finder) Each(p *Path, root jsondoc.Value, visit func(jsondoc.Value) bool) error {
	f.root = root
	f.err = f.Budget.Err()
	f.found = 0
	f.maxFound = 0
	f.calculator.finder = f

	if p.IsProjection() {
		f.project(p.projection, visit)
	} else {
		f.walk(root, p.selectors, func(v jsondoc.Value) bool { return f.countMatch() && visit(v) })
	}
	if f.calculator.charged > 0 {
		f.calculator.release()
	}
	f.dropPatterns()
	return f.err
}

// project visits the results of a projection.
func (f *Finder) project(e *expr, visit visitor) {
	for _, v := range f.evaluate(e, f.root).values {
		if !f.countMatch() || !visit(v) {
			return
		}
	}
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

	if selectors[0].kind == descendants { // first v itself, then the same selectors again for each child
		return f.walk(v, selectors[1:], visit) && f.selectChildren(v, nil, selectors, visit)
	}
	return f.apply(v, &selectors[0], selectors[1:], visit)
}

// apply evaluates the selectors in rest on each child of v that s selects.
func (f *Finder) apply(v jsondoc.Value, s *selector, rest []selector, visit visitor) bool {
	switch s.kind {
	case union:
		for i := range s.choices {
			if !f.spend(1) || !f.apply(v, &s.choices[i], rest, visit) {
				return false
			}
		}
		return true
	case wildcard:
		return f.selectChildren(v, nil, rest, visit)
	case slice:
		return f.selectSlice(v, s, rest, visit)
	case filter:
		if f.OldRules && !v.Kind().IsContainer() {
			return !f.holds(s.test, v) || f.walk(v, rest, visit)
		}
		return f.selectChildren(v, s.test, rest, visit)
	}

	child, i := f.child(v, s)
	if i < 0 {
		return f.err == nil
	}
	return f.walkChild(child, i, rest, visit)
}

// walkChild descends to child i of the current value and evaluates selectors on it.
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

// child returns the child of v that a name or an index selects, and its position. That is -1 if there is none.
func (f *Finder) child(v jsondoc.Value, s *selector) (jsondoc.Value, int) {
	if s.kind == byName {
		return f.member(v, s.name)
	}
	if v.Kind() != jsondoc.Array {
		return jsondoc.Value{}, -1
	}

	i := fromStart(s.index, v.Len())
	if f.OldRules {
		i = max(i, 0)
	}
	if i < 0 || i >= v.Len() {
		return jsondoc.Value{}, -1
	}
	return v.Child(i), i
}

// member returns the value and position of the named member of v, or position -1. It charges the budget for the lookup.
func (f *Finder) member(v jsondoc.Value, name []byte) (jsondoc.Value, int) {
	cost := len(name) / bytesPerLookup
	if v.Kind() == jsondoc.Object {
		cost += min(v.Len(), maxScannedMembers) / 2
	}
	if !f.spend(cost) {
		return jsondoc.Value{}, -1
	}
	return v.Find(name)
}

// fromStart turns an index that may count from the end of n elements into one that counts from the start. The result
// may lie outside of the elements.
func fromStart(i, n int) int {
	if i < 0 {
		return n + i
	}
	return i
}

// selectChildren evaluates rest on each child of v for which test holds, or on all if test is nil.
func (f *Finder) selectChildren(v jsondoc.Value, test *expr, rest []selector, visit visitor) bool {
	i := 0
	for child := range v.Elements() {
		if f.err != nil {
			return false
		}
		selected := test == nil || f.holds(test, child)
		if selected && !f.walkChild(child, i, rest, visit) {
			return false
		}
		i++
	}
	return true
}

// selectSlice evaluates rest on each element that the slice s selects, if v is an array (RFC 9535, section 2.3.4.2).
func (f *Finder) selectSlice(v jsondoc.Value, s *selector, rest []selector, visit visitor) bool {
	if v.Kind() != jsondoc.Array || s.step == 0 {
		return true
	}
	if s.step < 0 {
		return f.selectBackward(v, s, rest, visit)
	}

	n := v.Len()
	start, end := max(fromStart(s.index, n), 0), min(fromStart(s.end, n), n)
	elements := v.Cursor(start)
	for i := start; i < end; i++ {
		child := elements.Next()
		if !f.spend(1) {
			return false
		}
		selected := (i-start)%s.step == 0
		if selected && !f.walkChild(child, i, rest, visit) {
			return false
		}
	}
	return true
}

// selectBackward evaluates rest on each element selected by s, a slice with a negative step. Elements can only be read
// forward, and finding one takes a scan, so it reads them in batches.
func (f *Finder) selectBackward(array jsondoc.Value, s *selector, rest []selector, visit visitor) bool {
	const batchSize = 64
	var batch [batchSize]jsondoc.Value
	n := array.Len()
	highest, lowest := min(fromStart(s.index, n), n-1), max(fromStart(s.end, n)+1, 0)

	batchStart := n
	for i := highest; i >= lowest; i += s.step {
		if i < batchStart {
			batchStart = max(i+1-batchSize, lowest)
			size := i + 1 - batchStart
			if !f.spend(size) {
				return false
			}
			elements := array.Cursor(batchStart)
			for j := range size {
				batch[j] = elements.Next()
			}
		}
		if !f.walkChild(batch[i-batchStart], i, rest, visit) {
			return false
		}
	}
	return true
}
