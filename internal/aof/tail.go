package aof

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"

	"sigrun/internal/vfs"
)

// A crash leaves the beginning of one command at the end of a file, and a power cut may
// add zeros. Only such a torn end may be cut off without asking. Damage can look much the
// same to the scanner, which just runs out of bytes.

// Why the end of a file is not a torn one.
var (
	errMalformed = errors.New("no command begins with these bytes")
	errLineEnds  = errors.New("a line ends with LF instead of CRLF: an editor or git may have converted the file")
	errOverrun   = errors.New("a length points beyond the end of the file, but whole commands follow it")
)

// checkTorn returns nil if the bytes of f from offset off to size are a torn end. If they
// are damage the error is a *formatError. It takes linear time and constant memory.
func checkTorn(f vfs.File, off, size int64) error {
	zeros, err := trailingZeros(f, size)
	if err != nil {
		return err
	}
	n := max(size-zeros-off, 0)
	t := &tail{r: bufio.NewReader(io.NewSectionReader(f, off, n)), left: n}
	reason := t.entry()
	switch {
	case reason == nil: // it is whole, so the scanner had another objection
		reason = errMalformed
	case reason == errShort && t.hidesCommands():
		reason = errOverrun
	}
	switch {
	case t.err != nil:
		return t.err
	case reason == errShort:
		return nil
	}
	return &formatError{off, reason}
}

// tail reads the end of a file byte by byte. Its methods return errShort if more bytes
// could complete what they read. They never consume a byte that does not fit.
type tail struct {
	r    *bufio.Reader
	left int64 // unread bytes
	err  error // of the disk; nothing is left then
}

// peek returns the next byte, or 0 at the end.
func (t *tail) peek() byte {
	if t.left == 0 {
		return 0
	}
	b, err := t.r.Peek(1)
	if err != nil {
		t.left, t.err = 0, err
		return 0
	}
	return b[0]
}

// skip consumes n bytes, at most as many as are left.
func (t *tail) skip(n int64) {
	n = min(n, t.left)
	t.left -= n
	if _, err := t.r.Discard(int(n)); err != nil {
		t.left, t.err = 0, err
	}
}

// expect consumes text.
func (t *tail) expect(text string) error {
	for _, want := range []byte(text) {
		switch got := t.peek(); {
		case t.left == 0:
			return errShort
		case want == '\r' && got == '\n':
			return errLineEnds
		case got != want:
			return errMalformed
		}
		t.skip(1)
	}
	return nil
}

// restOfLine consumes a line with its end.
func (t *tail) restOfLine() error {
	for t.peek() != '\r' && t.left > 0 {
		t.skip(1)
	}
	return t.expect("\r\n")
}

// number consumes a line of prefix and a number from least to most.
func (t *tail) number(prefix string, least, most int64) (n int64, err error) {
	if err := t.expect(prefix); err != nil {
		return 0, err
	}
	digits := 0
	for ; t.peek()-'0' <= 9; digits++ {
		digit := int64(t.peek() - '0')
		if digits > 0 && n == 0 || n > (most-digit)/10 || n*10+digit < least {
			return 0, errMalformed
		}
		n = n*10 + digit
		t.skip(1)
	}
	if digits == 0 && t.left > 0 {
		return 0, errMalformed
	}
	return n, t.expect("\r\n")
}

// entry consumes a command or an annotation. It stops in front of an argument that
// reaches the end of the file.
func (t *tail) entry() error {
	if t.peek() == '#' {
		return t.restOfLine()
	}
	args, err := t.number("*", 1, math.MaxInt32)
	for ; args > 0 && err == nil; args-- {
		err = t.argument()
	}
	return err
}

func (t *tail) argument() error {
	size, err := t.number("$", 0, int64(noLimits.MaxBulk))
	switch {
	case err != nil:
		return err
	case size >= t.left:
		return errShort
	}
	t.skip(size)
	return t.expect("\r\n")
}

// commands consumes entries for as long as they are well-formed. It returns how many
// bytes belong to whole commands, and whether it was the end of the file that stopped it.
func (t *tail) commands() (whole int64, toEnd bool) {
	for {
		before, isCommand := t.left, t.peek() == '*'
		if err := t.entry(); err != nil {
			return whole, err == errShort
		}
		if isCommand {
			whole += before - t.left
		}
	}
}

// hidesCommands reports whether the rest, which claims to be part of one argument, is
// really the rest of the file: commands run up to its end, or make up most of it.
func (t *tail) hidesCommands() bool {
	size := t.left
	// Behind a wrong length comes the true argument. Commands that begin at once and never
	// break off are a value that holds commands.
	if t.peek() == '*' {
		if whole, toEnd := t.commands(); whole > 0 && toEnd {
			return false
		}
	}
	for found := int64(0); t.left > 0; {
		if t.restOfLine() != nil {
			continue
		}
		whole, toEnd := t.commands()
		if found += whole; whole > 0 && toEnd || found > size/2 {
			return true
		}
	}
	return false
}

// trailingZeros is how many bytes at the end of f, which is size bytes long, are
// zero.
func trailingZeros(f vfs.File, size int64) (int64, error) {
	buf := make([]byte, min(size, 64<<10))
	end := size
	for end > 0 {
		n := min(end, int64(len(buf)))
		b := buf[:n]
		if _, err := f.ReadAt(b, end-n); err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		rest := bytes.TrimRight(b, "\x00")
		end -= n - int64(len(rest))
		if len(rest) > 0 {
			break
		}
	}
	return size - end, nil
}

// CutTail durably shortens the file at path to size bytes. First it copies the rest to a
// new file beside it, whose path it returns. If that fails it cuts nothing.
func CutTail(fsys vfs.FS, path string, size int64) (kept string, err error) {
	f, err := fsys.OpenFile(path, vfs.ReadWrite, 0)
	if err != nil {
		return "", err
	}
	kept, err = vfs.FreeName(fsys, fmt.Sprintf("%s.cut-at-%d", path, size))
	if err == nil {
		err = vfs.Copy(fsys, path, size, kept)
	}
	if err == nil {
		err = f.Truncate(size)
	}
	if err == nil {
		err = f.Sync()
	}
	return kept, errors.Join(err, f.Close())
}
