package jsonpath

import "sigrun/internal/memory/budget"

// A short path can have exponentially many matches. So an evaluation counts its work in the steps of package budget,
// and stops when it has run out. Who pays depends on the caller:
//
//   - A command sets Finder.Budget.
//   - Path.Each has baseSteps, and then a budget in proportion to the document.
//   - An Allowance pays for several paths, in a way that is the same on every server.
const (
	// StepsPerByte is the work budget granted per byte of a document: enough for a few passes over all of its values.
	StepsPerByte = 8
	// baseSteps is the fixed work budget of an evaluation outside of a command, on top of StepsPerByte.
	baseSteps = 1 << 24

	visitCost         = 3   // steps for applying one selector to one value
	matchCost         = 4   // steps for a match; its depth is added, because callers keep the places of matches
	bytesPerCompare   = 4   // bytes of values that are compared in one step
	bytesPerLookup    = 64  // bytes of names and patterns that are hashed in one step
	maxScannedMembers = 128 // caps the cost of a lookup; larger objects have an index
)

// These memory limits apply whatever the budget, because a single long string earns a document a large work budget.
const (
	baseMatches     = 1 << 19
	matchesPerValue = 4       // further matches for each value in the document
	maxLevels       = 1 << 15 // recursion depth; each nested filter can descend from the root again
	maxComputed     = 1 << 29 // bytes of the values that expressions hold at once
)

// spend charges n steps. Like the methods below, it reports whether the evaluation may go on, and sets f.err if not.
func (f *Finder) spend(n int) bool {
	if f.allowance != nil {
		if !f.allowance.spend(n, f.root) {
			f.err = ErrTooComplex
		}
		return f.err == nil
	}

	if f.freeSteps > 0 {
		f.freeSteps -= n
		if f.freeSteps > 0 {
			return f.err == nil
		}
		// Measuring the document takes a pass over it, so that waits until it matters.
		f.Budget = budget.Steps(int64(StepsPerByte * f.root.Size()))
	}
	return f.checkGranted(f.Budget.Work(n))
}

// checkGranted records the budget's error if a charge was refused. It reports whether the evaluation may go on.
func (f *Finder) checkGranted(granted bool) bool {
	if !granted {
		f.err = f.Budget.Err()
	}
	return f.err == nil
}

// checkLimit ends the evaluation if n is above limit.
func (f *Finder) checkLimit(n, limit int) bool {
	if n > limit && !f.Unlimited {
		f.err = ErrTooComplex
	}
	return f.err == nil
}

// checkCount ends the evaluation if n matches are too many for the document.
func (f *Finder) checkCount(n int) bool {
	if n <= baseMatches {
		return f.err == nil
	}
	if f.maxFound == 0 { // only now is it worth counting the values
		f.maxFound = baseMatches + matchesPerValue*f.root.Descendants()
	}
	return f.checkLimit(n, f.maxFound)
}

// countMatch charges for one more match.
func (f *Finder) countMatch() bool {
	f.found++
	return f.checkCount(f.found) && f.spend(matchCost+len(f.place))
}
