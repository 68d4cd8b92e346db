//go:build !invariants

package invariant

// Enabled reports whether this build asserts invariants at their full cost.
const Enabled = false
