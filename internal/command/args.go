package command

import (
	"bytes"
	"fmt"
	"math"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/num"
)

// Args reads the arguments of a command from left to right. It remembers the first error, so that a handler can parse
// everything and then ask once. After an error, its methods take nothing and return zero values.
//
// Keywords match in any case, however the caller spells them. The slices that it returns belong to the request.
type Args struct {
	argv  [][]byte
	first int // index of the first argument to read
	i     int // index of the next argument
	err   error
}

// Args reads c's arguments from index from on (0 is the name).
func (c *Ctx) Args(from int) Args { return Args{argv: c.Argv, first: from, i: from} }

// ArgsTo reads c's arguments in the index range [from, to).
func (c *Ctx) ArgsTo(from, to int) Args { return Args{argv: c.Argv[:to], first: from, i: from} }

// NewArgs reads any list of arguments, such as a part of a command or a definition from a file.
func NewArgs(argv [][]byte) *Args { return &Args{argv: argv} }

// Fail remembers err, unless something failed before.
func (a *Args) Fail(err error) {
	if a.err == nil {
		a.err = err
	}
}

// Failf records a formatted [ReplyError], unless something failed before.
func (a *Args) Failf(format string, values ...any) { a.Fail(Errorf(format, values...)) }

// Errorf formats a [ReplyError].
func Errorf(format string, values ...any) error { return ReplyError(fmt.Sprintf(format, values...)) }

// Err is the first error.
func (a *Args) Err() error { return a.err }

// More reports whether an argument is left and nothing has failed.
func (a *Args) More() bool { return a.err == nil && a.i < len(a.argv) }

// Left is the number of arguments not read yet.
func (a *Args) Left() int { return len(a.argv) - a.i }

// Pos is the number of arguments between the reader's first one and the next one.
func (a *Args) Pos() int { return a.i - a.first }

// Need fails with missing unless an argument is left. It is for commands that tell a missing value from a bad one.
func (a *Args) Need(missing ReplyError) {
	if !a.More() {
		a.Fail(missing)
	}
}

// Peek returns the next argument without taking it, or nil if More is false.
func (a *Args) Peek() []byte {
	if !a.More() {
		return nil
	}
	return a.argv[a.i]
}

// Next takes an argument. If there is none, it fails with ErrSyntax.
func (a *Args) Next() []byte {
	if a.err != nil || a.i >= len(a.argv) {
		a.Fail(ErrSyntax)
		return nil
	}
	a.i++
	return a.argv[a.i-1]
}

// Take takes the next n arguments. If there are fewer, it fails with ErrSyntax.
func (a *Args) Take(n int) [][]byte {
	if a.err != nil || n < 0 || n > a.Left() {
		a.Fail(ErrSyntax)
		return nil
	}
	a.i += n
	return a.argv[a.i-n : a.i]
}

// Rest takes all arguments that are left.
func (a *Args) Rest() [][]byte { return a.Take(a.Left()) }

// Flag takes the next argument if it is the keyword.
func (a *Args) Flag(keyword string) bool {
	if a.err == nil && a.i < len(a.argv) && isKeyword(a.argv[a.i], keyword) {
		a.i++
		return true
	}
	return false
}

// Option takes the next argument if it is the keyword and another argument follows.
func (a *Args) Option(keyword string) bool {
	return a.Left() > 1 && a.Flag(keyword)
}

// Abbreviation takes the next argument if it begins with the first n letters of the keyword.
func (a *Args) Abbreviation(keyword string, n int) bool {
	next := a.Peek()
	if len(next) < n || !isKeyword(next[:n], keyword[:n]) {
		return false
	}
	a.i++
	return true
}

// Some modules do not read their options in order. They look for each keyword among all arguments, and ignore what
// they do not know. Index, Has and Seek do the same. They search from the reader's first argument on, whatever has
// been read since.

// Index returns the position of the first argument that is one of the keywords, counted like Pos, or -1.
func (a *Args) Index(keywords ...string) int {
	for i := a.first; i < len(a.argv); i++ {
		for _, keyword := range keywords {
			if isKeyword(a.argv[i], keyword) {
				return i - a.first
			}
		}
	}
	return -1
}

// Has reports whether any argument is the keyword.
func (a *Args) Has(keyword string) bool { return a.Index(keyword) >= 0 }

// Seek moves the reader just past the first occurrence of keyword. It returns false, and does not move, if the keyword
// is absent or an error has occurred.
func (a *Args) Seek(keyword string) bool {
	at := a.Index(keyword)
	if at < 0 || a.err != nil {
		return false
	}
	a.i = a.first + at + 1
	return true
}

// isKeyword compares ASCII letters without regard to case.
func isKeyword(arg []byte, keyword string) bool {
	if len(arg) != len(keyword) {
		return false
	}
	const caseBit = 'a' - 'A'
	for i, c := range arg {
		if c == keyword[i] {
			continue
		}
		isLetter := (c|caseBit)-'a' <= 'z'-'a'
		if c^caseBit != keyword[i] || !isLetter {
			return false
		}
	}
	return true
}

// Int takes an integer. If the argument is something else, it fails with ErrNotInteger.
func (a *Args) Int() int64 {
	b := a.Next()
	if a.err != nil {
		return 0
	}
	n, ok := num.ParseInt(b)
	if !ok {
		a.Fail(ErrNotInteger)
	}
	return n
}

// Parse takes an argument and returns what parse makes of it. It fails with invalid if the argument is missing or if
// parse refuses it.
func Parse[T any](a *Args, parse func([]byte) (T, bool), invalid ReplyError) T {
	if a.More() {
		if v, ok := parse(a.Next()); ok {
			return v
		}
	}
	a.Fail(invalid)
	var zero T
	return zero
}

// IntOr takes an integer. It fails with invalid if the argument is missing or is something else.
func (a *Args) IntOr(invalid ReplyError) int64 { return a.IntIn(math.MinInt64, math.MaxInt64, invalid) }

// IntIn takes an integer in the range [low, high]. It fails with invalid if the argument is missing, malformed or out
// of range.
func (a *Args) IntIn(low, high int64, invalid ReplyError) int64 {
	n, ok := num.ParseInt(a.Peek())
	if !ok || n < low || n > high {
		a.Fail(invalid)
		return 0
	}
	a.i++
	return n
}

// FloatOr takes a number for a module's command. The number may be hexadecimal or infinite, but not NaN. FloatOr fails
// with invalid if the argument is missing or is something else.
func (a *Args) FloatOr(invalid ReplyError) float64 {
	// Do not use the generic Parse here. Once inlined into another package, that call makes the caller's Args escape to
	// the heap.
	a.Need(invalid)
	f, ok := num.ParseFloatOrHex(a.Next())
	if !ok {
		a.Fail(invalid)
		return 0
	}
	return f
}

// ParseFloat parses a float argument. In a replayed command it also accepts the looser spellings that Redis allows and
// propagates.
func (c *Ctx) ParseFloat(b []byte) (f float64, ok bool) {
	f, ok = num.ParseFloat(b)
	if !ok && c.Replayed() {
		return num.ParseLooseFloat(b)
	}
	return f, ok
}

// Cursor takes the cursor of a scan. If the argument is something else, it fails with ErrBadCursor. As in C, spaces
// and a sign may precede the digits, and a NUL byte ends the text.
func (a *Args) Cursor() uint64 {
	b := a.Next()
	if a.err != nil {
		return 0
	}
	n, ok := parseCursor(b)
	if !ok {
		a.Fail(ErrBadCursor)
	}
	return n
}

func parseCursor(b []byte) (n uint64, ok bool) { return num.ParseLooseUint(untilNUL(b)) }

// Text returns an argument up to its first NUL byte, for quoting in an error message.
func Text(b []byte) string { return string(untilNUL(b)) }

func untilNUL(b []byte) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		return b[:i]
	}
	return b
}

// Slot takes the number of a hash slot.
func (a *Args) Slot() int {
	n, ok := num.ParseInt(a.Next())
	if !ok || n < 0 || n >= hashslot.Slots {
		a.Fail(ReplyError("ERR Invalid or out of range slot"))
		return 0
	}
	return int(n)
}
