// Package args reads the values of options from a [command.Args], with the errors of Redis Search. In its functions,
// what names the option in the error. After an error they return zero values.
package args

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
)

// Why an argument is bad, for Bad.
const (
	Absent      = "Expected an argument, but none provided"
	Malformed   = "Could not convert argument to expected type"
	OutOfBounds = "Value is outside acceptable bounds"
	Unlisted    = "Unknown argument"
)

// Bad fails because of an option's value.
func Bad(a *command.Args, what, why string) { a.Failf("Bad arguments for %s: %s", what, why) }

// Unknown records an "Unknown argument" error for the next argument. a must begin right after the query string.
func Unknown(a *command.Args) {
	a.Failf("Unknown argument `%s` at position %d for <main>", a.Peek(), a.Pos()+1)
}

// Value takes an argument.
func Value(a *command.Args, what string) []byte {
	if !a.More() {
		Bad(a, what, Absent)
	}
	return a.Next()
}

// Int takes an integer in [lo, hi].
func Int(a *command.Args, what string, lo, hi int64) int64 {
	n, ok := num.ParseInt(Value(a, what))
	switch {
	case !ok:
		Bad(a, what, Malformed)
	case n < lo || n > hi:
		Bad(a, what, OutOfBounds)
	default:
		return n
	}
	return 0
}

// IntOr takes an integer in [lo, hi]. It fails with absent if there is no argument, and with bad if it is invalid.
func IntOr(a *command.Args, lo, hi int64, absent, bad command.ReplyError) int64 {
	a.Need(absent)
	return a.IntIn(lo, hi, bad)
}

// Float takes a number that ParseFloat accepts.
func Float(a *command.Args, what string) float64 {
	f, ok := ParseFloat(Value(a, what))
	if !ok {
		Bad(a, what, Malformed)
	}
	return f
}

// List takes a count and that many arguments. After an error, the list is empty.
func List(a *command.Args, what string) [][]byte {
	n := int(Int(a, what, 0, math.MaxUint32))
	if n > a.Left() {
		Bad(a, what, Absent)
	}
	return a.Take(n)
}

// Limit takes the "offset count" of a LIMIT. A count of 0 asks only for the total.
func Limit(a *command.Args, maxOffset, maxCount int) (offset, count int) {
	const bad = "LIMIT needs two numeric arguments"
	if a.Left() < 2 {
		a.Failf("LIMIT requires two arguments")
	}
	offset = int(a.IntIn(0, math.MaxInt, bad))
	count = int(a.IntIn(0, math.MaxInt, bad))
	switch {
	case count == 0 && offset > 0:
		a.Failf("The `offset` of the LIMIT must be 0 when `num` is 0")
	case count > maxCount:
		a.Failf("LIMIT exceeds maximum of %d", maxCount)
	case offset > maxOffset:
		a.Failf("OFFSET exceeds maximum of %d", maxOffset)
	default:
		return offset, count
	}
	return 0, 0
}

// ParseFloat reads a decimal or hexadecimal number, or infinity.
func ParseFloat(b []byte) (float64, bool) { return num.ParseFloatOrHex(b) }
