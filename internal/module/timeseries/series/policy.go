package series

import "math"

// Policy says what a second sample for the same time does. The numbers are those of RDB files, where 0 leaves the
// choice to the server.
type Policy uint8

// The policies.
const (
	Block Policy = iota + 1 // refuses the second sample
	KeepLast
	KeepFirst
	KeepMin
	KeepMax
	KeepSum

	// Overwrite is KeepLast that also lets NaN replace a number. It is for compaction; no series has it as its own.
	Overwrite
)

var policyNames = [...]string{"", "block", "last", "first", "min", "max", "sum"}

// String is the name in lower case. Overwrite has none.
func (p Policy) String() string { return policyNames[p] }

// resolve returns the value to keep if v arrives for the time of old. ok is false if the policy refuses v.
//
// KeepFirst and KeepLast prefer a number to NaN. The policies that compute refuse to mix the two.
func (p Policy) resolve(old, v float64) (kept float64, ok bool) {
	computes := p == KeepMin || p == KeepMax || p == KeepSum
	switch {
	case p == Overwrite:
		return v, true
	case p == Block, computes && math.IsNaN(old) != math.IsNaN(v):
		return old, false
	case math.IsNaN(old):
		return v, true
	case math.IsNaN(v), p == KeepFirst, p == KeepMin && old < v, p == KeepMax && old > v:
		return old, true
	case p == KeepSum:
		return old + v, true
	}
	return v, true
}
