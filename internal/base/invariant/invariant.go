// Package invariant holds the assertions of the project.
//
// Cheap assertions are always compiled in. Costly ones, poisoning of freed
// memory and checks of who holds which lock run only in builds with
// -tags invariants: guard them with `if invariant.Enabled`, which the compiler
// removes from a release build.
package invariant

import "fmt"

// Assert panics with "BUG: msg" unless cond holds. It is for our own mistakes,
// never for a client's mistake or a failure of the environment.
func Assert(cond bool, msg string) {
	if !cond {
		panic("BUG: " + msg)
	}
}

// Failf panics with "BUG: " and the formatted text.
func Failf(format string, args ...any) {
	panic("BUG: " + fmt.Sprintf(format, args...))
}
