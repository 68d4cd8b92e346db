// Package args reads the arguments of search commands, with the errors of Redis Search.
package args

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
)

// Why an argument is bad, for Reader.Bad.
const (
	Absent      = "Expected an argument, but none provided"
	Malformed   = "Could not convert argument to expected type"
	OutOfBounds = "Value is outside acceptable bounds"
	Unlisted    = "Unknown argument"
)

// Errorf returns a reply error.
func Errorf(format string, a ...any) error { return command.ReplyError(fmt.Sprintf(format, a...)) }

// Reader goes through arguments and keeps its first error. After that it returns zero values.
// In its methods, what names the option in the error.
type Reader struct {
	argv [][]byte
	pos  int
	err  error
}

// New returns a reader of argv.
func New(argv [][]byte) *Reader { return &Reader{argv: argv} }

// More reports whether an argument is left and nothing has failed.
func (r *Reader) More() bool { return r.err == nil && r.pos < len(r.argv) }

// Left is the number of unread arguments.
func (r *Reader) Left() int { return len(r.argv) - r.pos }

// Pos is the number of arguments read.
func (r *Reader) Pos() int { return r.pos }

// Err is the first error.
func (r *Reader) Err() error { return r.err }

// Fail records err, unless something has failed before.
func (r *Reader) Fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

// Failf is Fail with a new reply error.
func (r *Reader) Failf(format string, a ...any) { r.Fail(Errorf(format, a...)) }

// Bad fails because of an option's value.
func (r *Reader) Bad(what, why string) { r.Failf("Bad arguments for %s: %s", what, why) }

// Unknown fails because of the next argument, in a reader that began behind a query.
func (r *Reader) Unknown() {
	r.Failf("Unknown argument `%s` at position %d for <main>", r.Peek(), r.Pos()+1)
}

// Peek returns the next argument without taking it, or nil.
func (r *Reader) Peek() []byte {
	if !r.More() {
		return nil
	}
	return r.argv[r.pos]
}

// Flag takes the next argument if it is word, in any case.
func (r *Reader) Flag(word string) bool {
	if b := r.Peek(); len(b) != len(word) || !strings.EqualFold(string(b), word) {
		return false
	}
	r.pos++
	return true
}

// Next takes an argument.
func (r *Reader) Next(what string) []byte {
	if !r.More() {
		r.Bad(what, Absent)
		return nil
	}
	r.pos++
	return r.argv[r.pos-1]
}

// Int takes an integer in [lo, hi].
func (r *Reader) Int(what string, lo, hi int64) int64 {
	n, ok := num.ParseInt(r.Next(what))
	switch {
	case !ok:
		r.Bad(what, Malformed)
	case n < lo || n > hi:
		r.Bad(what, OutOfBounds)
	default:
		return n
	}
	return 0
}

// IntOr is Int with the given errors for an argument that is absent or bad.
func (r *Reader) IntOr(lo, hi int64, absent, bad string) int64 {
	if !r.More() {
		r.Fail(command.ReplyError(absent))
	} else if n, ok := num.ParseInt(r.Next("")); ok && lo <= n && n <= hi {
		return n
	}
	r.Fail(command.ReplyError(bad))
	return 0
}

// Float takes a number.
func (r *Reader) Float(what string) float64 {
	f, ok := ParseFloat(r.Next(what))
	if !ok {
		r.Bad(what, Malformed)
	}
	return f
}

// List takes a count and that many arguments.
func (r *Reader) List(what string) [][]byte {
	n := int(r.Int(what, 0, math.MaxUint32))
	if n > r.Left() {
		r.Bad(what, Absent)
		return nil
	}
	r.pos += n
	return r.argv[r.pos-n : r.pos]
}

// ParseFloat reads a decimal or hexadecimal number, or infinity.
func ParseFloat(b []byte) (float64, bool) {
	if f, ok := num.ParseFloat(b); ok {
		return f, true
	}
	s := strings.ToLower(string(b))
	if !strings.Contains(s, "0x") || strings.Contains(s, "_") {
		return 0, false
	}
	if !strings.Contains(s, "p") {
		s += "p0"
	}
	f, err := strconv.ParseFloat(s, 64)
	return f, err == nil
}
