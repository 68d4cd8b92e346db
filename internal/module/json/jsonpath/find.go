package jsonpath

import (
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/sys/budget"
)

// A short path can have exponentially many matches, so an evaluation charges a budget.
const (
	// StepsPerByte is the work that a document explains: a few passes over all of its values.
	StepsPerByte = 8
	// baseSteps is the work beyond that for an evaluation outside of a command.
	baseSteps = 1 << 24

	visitCost      = 3   // of one part of a path at one value
	matchCost      = 4   // and the depth, since callers keep the places of matches
	bytesPerVisit  = 4   // of values that are compared
	mostScanned    = 128 // members; larger objects have an index
	bytesPerLookup = 64  // of names and patterns that are hashed
)

// These limits hold whatever the budget, because one long string explains a lot of work.
const (
	baseMatches     = 1 << 19
	matchesPerValue = 4
	maxLevels       = 1 << 15 // on the stack: each nested filter can descend from the root again
)

// Finder evaluates paths and knows where each match is. The zero value is ready for use.
type Finder struct {
	// Budget pays for the work and for compiled patterns. It may be nil.
	Budget *budget.Budget
	// Unlimited lifts the other limits, for a path that another server has already evaluated.
	Unlimited bool

	root            jsondoc.Value
	place           jsondoc.Place
	placeless       bool
	free            int        // steps left before an evaluation outside of a command gets a budget
	allowance       *Allowance // pays for the work instead of a budget, unless nil
	err             error
	patternBytes    int // taken from the budget
	patterns        map[string]*automaton
	found, maxFound int // matches
	levels          int
}

type visitor = func(jsondoc.Value) bool

// Each is Path.Each for a visit that may call Place. The error is ErrTooComplex or that of the budget.
func (f *Finder) Each(p *Path, root jsondoc.Value, visit func(jsondoc.Value) bool) error {
	f.root, f.err = root, f.Budget.Err()
	f.found, f.maxFound = 0, baseMatches
	f.walk(root, p.steps, func(v jsondoc.Value) bool { return f.countMatch() && visit(v) })
	f.dropPatterns()
	return f.err
}

// Place is where the current match is. The view is valid during the visit.
func (f *Finder) Place() jsondoc.Place { return f.place }

func (f *Finder) spend(n int) bool {
	if f.allowance != nil {
		if !f.allowance.spend(n, f.root) {
			f.err = ErrTooComplex
		}
		return f.err == nil
	}
	if f.free > 0 {
		f.free -= n
		if f.free > 0 {
			return f.err == nil
		}
		f.Budget = budget.Steps(int64(StepsPerByte * f.root.Size())) // few get this far, and have to measure
	}
	return f.check(f.Budget.Work(n))
}

// check ends the evaluation unless the budget has granted a charge.
func (f *Finder) check(granted bool) bool {
	if !granted {
		f.err = f.Budget.Err()
	}
	return f.err == nil
}

// within ends the evaluation if n is above its limit.
func (f *Finder) within(n, limit int) bool {
	if n > limit && !f.Unlimited {
		f.err = ErrTooComplex
	}
	return f.err == nil
}

func (f *Finder) countMatch() bool {
	f.found++
	if f.found == baseMatches {
		f.maxFound += matchesPerValue * f.root.Descendants()
	}
	return f.within(f.found, f.maxFound) && f.spend(matchCost+len(f.place))
}

// walk visits what steps select from v. Like the methods below, it reports whether to go on.
func (f *Finder) walk(v jsondoc.Value, steps []step, visit visitor) bool {
	if len(steps) == 0 {
		return visit(v)
	}
	if !f.spend(visitCost) {
		return false
	}
	switch s, rest := &steps[0], steps[1:]; s.kind {
	case union:
		for i := range s.choices {
			if !f.spend(1) || !f.choose(v, &s.choices[i], rest, visit) {
				return false
			}
		}
		return true
	case wildcard:
		return f.children(v, nil, rest, visit)
	case descent:
		return f.walk(v, rest, visit) && f.children(v, nil, steps, visit)
	case slice:
		return v.Kind() != jsondoc.Array || f.slice(v, s, rest, visit)
	case filter:
		if !v.Kind().IsContainer() { // a scalar is tested itself
			return !f.holds(s.test, v) || f.walk(v, rest, visit)
		}
		return f.children(v, s.test, rest, visit)
	default:
		return f.choose(v, s, rest, visit)
	}
}

// enter is walk for child i of the current value.
func (f *Finder) enter(child jsondoc.Value, i int, steps []step, visit visitor) bool {
	if !f.placeless {
		f.place = append(f.place, int32(i))
	}
	f.levels++
	more := f.within(f.levels, maxLevels) && f.walk(child, steps, visit)
	f.levels--
	if !f.placeless {
		f.place = f.place[:len(f.place)-1]
	}
	return more
}

// choose follows a name or an index.
func (f *Finder) choose(v jsondoc.Value, s *step, rest []step, visit visitor) bool {
	if s.kind == byName {
		member, i := v.Find(s.name)
		steps := len(s.name) / bytesPerLookup
		if v.Kind() == jsondoc.Object {
			steps += min(v.Len(), mostScanned) / 2
		}
		return f.spend(steps) && (i < 0 || f.enter(member, i, rest, visit))
	}
	if v.Kind() != jsondoc.Array {
		return true
	}
	i := clamp(s.index, v.Len())
	return i == v.Len() || f.enter(v.Child(i), i, rest, visit)
}

// clamp turns an index that may count from the end into one from 0 to n.
func clamp(i, n int) int {
	if i < 0 {
		return max(0, n+i)
	}
	return min(i, n)
}

// children follows the children of v that pass t, or all if t is nil.
func (f *Finder) children(v jsondoc.Value, t *test, rest []step, visit visitor) bool {
	i := 0
	for child := range v.Elements() {
		if f.err != nil || (t == nil || f.holds(t, child)) && !f.enter(child, i, rest, visit) {
			return false
		}
		i++
	}
	return true
}

func (f *Finder) slice(array jsondoc.Value, s *step, rest []step, visit visitor) bool {
	start, end := clamp(s.index, array.Len()), clamp(s.end, array.Len())
	c := array.Cursor(start)
	for i := start; i < end; i++ {
		if child := c.Next(); !f.spend(1) || (i-start)%s.stride == 0 && !f.enter(child, i, rest, visit) {
			return false
		}
	}
	return true
}
