package aof

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"

	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/vfs"
)

// A crash leaves the beginning of one command at the end of a file, and a power cut may
// add zeros. Only such a torn end may be cut off without asking. Damage can look much the
// same to the scanner, which just runs out of bytes.

// The reasons why the end of a file is corrupt instead of merely torn by a crash.
var (
	errMalformed = errors.New("expected the start of a command")
	errLineEnds  = errors.New("a line ends with LF instead of CRLF: an editor or git may have converted the file")
	errOverrun   = errors.New("an argument length overlaps later arguments or commands")
)

// checkTorn returns nil if the bytes of f from offset off to size are a torn end. If they
// are damage the error is a *formatError. It takes linear time and constant memory.
func checkTorn(f vfs.File, off, size int64) error {
	zeros, err := trailingZeros(f, size)
	if err != nil {
		return err
	}
	end := size - zeros
	t := newTail(f, off, end)
	reason := t.entry()
	if reason == errShort {
		// A wrong length may reach beyond the end, up to the last line end, or up to an earlier one.
		last, all := newTail(f, end-t.last.toEnd, end), newTail(f, off, end)
		if last.hidesCommands(t.last) || all.swallowsCommands(t.left) {
			reason = errOverrun
		}
		t.err = cmp.Or(t.err, last.err, all.err)
	}
	switch {
	case t.err != nil:
		return t.err
	case reason == errShort:
		return nil
	case reason == nil: // the entry is complete, so the scanner rejected it for another reason
		reason = errMalformed
	}
	return &formatError{off, reason}
}

// tail reads the end of a file byte by byte. Its methods return errShort if more bytes
// could complete what they read. They never consume a byte that does not fit.
type tail struct {
	r    *bufio.Reader
	left int64    // unread bytes
	err  error    // the read error, which also sets left to 0
	last argument // the last argument that entry reached, or zero
}

// argument is where an argument of a command lies, according to its length.
type argument struct {
	length    int64 // as the file states it
	toEnd     int64 // bytes from the start of the argument to the end of the file
	following int64 // the number of arguments after this one
}

// newTail returns a tail for the bytes of f from offset off to end.
func newTail(f io.ReaderAt, off, end int64) *tail {
	n := max(end-off, 0)
	return &tail{r: bufio.NewReader(io.NewSectionReader(f, off, n)), left: n}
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

// number consumes a line that holds prefix and then a number in [least, most].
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
	for i := int64(0); i < args && err == nil; i++ {
		err = t.argument(i == 0, args-i-1)
	}
	return err
}

// longestLook is how many bytes of a command's name are searched for a line end.
const longestLook = 64

func (t *tail) argument(isName bool, following int64) error {
	size, err := t.number("$", 0, int64(noLimits.MaxBulk))
	if err != nil {
		return err
	}
	t.last = argument{length: size, toEnd: t.left, following: following}
	if isName && bytes.Contains(t.look(min(size, longestLook)), []byte("\r\n")) {
		return errOverrun
	}
	if size >= t.left {
		return errShort
	}
	t.skip(size)
	return t.expect("\r\n")
}

// commands consumes entries for as long as they are well-formed. It returns how many bytes
// belong to whole commands, checksums and timestamps, and whether it was the end of the file
// that stopped it.
func (t *tail) commands() (whole int64, toEnd bool) {
	for {
		before := t.left
		counts := t.startsWith("*") || t.startsWith(sumPrefix) || t.startsWith(timestampPrefix)
		if err := t.entry(); err != nil {
			return whole, err == errShort
		}
		if counts {
			whole += before - t.left
		}
	}
}

// look returns up to n of the next bytes without consuming them.
func (t *tail) look(n int64) []byte {
	b, _ := t.r.Peek(int(n)) // a read error shows when the bytes are consumed
	return b
}

func (t *tail) startsWith(prefix string) bool { return string(t.look(int64(len(prefix)))) == prefix }

// hidesCommands reports whether arg, which begins at the read position, has a corrupt length that covers later
// commands. That is assumed if the command's other arguments or further commands parse up to the end of the file, or if
// commands make up most of the remaining bytes.
func (t *tail) hidesCommands(arg argument) bool {
	size := t.left
	if t.startsWith("*") {
		if isValue, isDamage := t.leadingCommands(arg.length); isValue || isDamage {
			return isDamage
		}
	}
	for found := int64(0); t.left > 0; {
		if t.restOfLine() != nil {
			continue
		}
		endsCommand := arg.following > 0 && t.arguments(arg.following)
		whole, toEnd := t.commands()
		found += whole
		if toEnd && (endsCommand || whole > 0) || found > size/2 {
			return true
		}
	}
	return false
}

// arguments consumes up to n arguments, and reports whether there were that many.
func (t *tail) arguments(n int64) bool {
	for range n {
		if t.argument(false, 0) != nil {
			return false
		}
	}
	return true
}

// leadingCommands consumes the commands that an argument begins with. If they parse up to the end of the file, the
// argument is a torn value that holds commands. But the same bytes arise if a value ends in a command without its line
// end, and more commands follow in the file. That counts as damage if one wrong digit in the stated length explains it.
func (t *tail) leadingCommands(stated int64) (isValue, isDamage bool) {
	size := t.left
	var begun, mayHaveEnded bool
	for {
		if err := t.entry(); err != nil {
			toEnd := begun && err == errShort
			return toEnd && !isDamage, toEnd && isDamage
		}
		begun, isDamage = true, mayHaveEnded
		mayHaveEnded = mayHaveEnded || oneDigitWrong(stated, size-t.left-int64(len("\r\n")))
	}
}

// oneDigitWrong reports whether got is want with one digit changed or added.
func oneDigitWrong(got, want int64) bool {
	g, w := strconv.FormatInt(got, 10), strconv.FormatInt(want, 10)
	for i := range len(g) {
		added := g[:i]+g[i+1:] == w
		changed := len(g) == len(w) && g[:i] == w[:i] && g[i+1:] == w[i+1:]
		if added || changed {
			return true
		}
	}
	return false
}

// swallowsCommands reports whether a sequence of valid commands starts before the point where parsing stopped, and runs
// to the end of the file. unread is the number of bytes after that point. If so, a corrupt length has covered the
// commands, and happens to end at a line end.
func (t *tail) swallowsCommands(unread int64) bool {
	for t.left > unread {
		if t.restOfLine() != nil || t.left <= unread {
			continue
		}
		if whole, toEnd := t.commands(); whole > 0 && toEnd {
			return true
		}
	}
	return false
}

// hidesExec reports whether txn, the whole commands of an unfinished transaction, can also be read
// as an EXEC and whole commands behind it. A wrong length has then covered that EXEC. Commands in a
// value do not read like that: they break off at the line end that follows the value.
func hidesExec(txn []byte) bool {
	t := newTail(bytes.NewReader(txn), 0, int64(len(txn)))
	for t.left > 0 {
		if t.restOfLine() != nil || !t.startsWith(feed.Exec) {
			continue
		}
		for t.entry() == nil {
			if t.left == 0 {
				return true
			}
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

// Truncation says what became of the bytes that TruncateTail has removed.
type Truncation struct {
	Kept    string // the path of the copy of the removed bytes
	NotKept error  // why no copy could be made, or nil
}

// String is a sentence for the user.
func (c Truncation) String() string {
	if c.NotKept != nil {
		return "No copy of the removed bytes could be kept: " + vfs.Reason(c.NotKept)
	}
	return "The removed bytes are kept in " + c.Kept
}

// copyAttempts is how often TruncateTail tries to copy the bytes that it removes, so that a transient error does not
// lose them.
const copyAttempts = 2

// TruncateTail durably shortens the file at path to size bytes. First it copies the rest to a new file
// beside it. It cuts even if that is impossible: a full disk is what tears files most often, and
// the server could not start otherwise.
func TruncateTail(fsys vfs.FS, path string, size int64) (cut Truncation, err error) {
	f, err := fsys.OpenFile(path, vfs.ReadWrite, 0)
	if err != nil {
		return Truncation{}, err
	}
	for range copyAttempts {
		cut = keepTail(fsys, path, size)
		if cut.NotKept == nil {
			break
		}
	}
	err = f.Truncate(size)
	if err == nil {
		err = f.Sync()
	}
	return cut, errors.Join(err, f.Close())
}

// keepTail copies the file at path from offset off on.
func keepTail(fsys vfs.FS, path string, off int64) Truncation {
	kept, err := vfs.FreeName(fsys, fmt.Sprintf("%s.cut-at-%d", path, off))
	if err == nil {
		err = vfs.Copy(fsys, path, off, kept)
	}
	if err != nil {
		return Truncation{NotKept: err}
	}
	return Truncation{Kept: kept}
}
