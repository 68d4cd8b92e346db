package aofcheck

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"sigrun/internal/storage/aof"
)

// scanner checks the syntax of a file's commands and annotations. It stores none of them, so corrupt lengths cost
// neither memory nor time.
type scanner struct {
	r     *bufio.Reader
	path  string // the file's path, for messages
	off   int64  // offset of the next byte
	line  *int64 // lines of commands so far, counted from 1
	until int64  // stop at a timestamp after this Unix time in seconds; 0 for no limit

	item         int64  // where the line or string that is being read begins
	good         int64  // where the last whole command, or transaction, ends
	multi        bool   // inside a transaction
	late         bool   // an annotation is later than until
	badTimestamp bool   // a #TS annotation has an invalid time
	format       bool   // something is neither command nor annotation
	problem      string // what is wrong at offset item, or ""
	sums         aof.Sums
	block        int64 // where the current checksum block begins
}

// maxLine is the most bytes of a line that begins a command or a string.
const maxLine = 127

func newScanner(r io.Reader, path string, line *int64, until int64) *scanner {
	return &scanner{r: bufio.NewReaderSize(r, 1<<16), path: path, line: line, until: until}
}

// restart continues scanning from r, which is positioned at offset off.
func (s *scanner) restart(r io.Reader, off int64) {
	s.r.Reset(r)
	s.off, s.good, s.block = off, off, off
}

// run scans up to the end of the file, the first problem, or the time limit.
func (s *scanner) run() {
	for ok := true; ok; {
		if !s.multi {
			s.good = s.off
		}
		first, err := s.r.Peek(1)
		switch {
		case err != nil:
			ok = false
		case first[0] == '#':
			ok = s.annotation()
		case first[0] == '*':
			ok = s.command()
		default:
			s.format = true
			return
		}
	}
	if _, err := s.r.Peek(1); err != nil && s.multi && s.problem == "" && !s.late {
		s.problem = "Reached EOF before reading EXEC for MULTI"
	}
}

// annotation reads a comment line. A timestamp later than s.until ends the scan.
func (s *scanner) annotation() bool {
	text, err := s.r.ReadSlice('\n')
	if time, ok := bytes.CutPrefix(text, []byte("#TS:")); ok && s.until != 0 {
		time, _, _ = bytes.Cut(time, []byte("\r"))
		at, bad := strconv.ParseInt(string(time), 10, 64)
		s.badTimestamp = bad != nil
		if s.badTimestamp {
			return false
		}
		if at > s.until {
			s.late, s.good = true, s.off
			return false
		}
	}
	if err == nil {
		return s.sum(text)
	}
	start := s.off
	for s.add(text); errors.Is(err, bufio.ErrBufferFull); s.add(text) {
		text, err = s.r.ReadSlice('\n')
	}
	if err != nil { // the server would refuse to append after an unterminated line
		s.item, s.problem = start, "Expected a line end after an annotation"
	}
	return err == nil
}

// add counts bytes that have been read.
func (s *scanner) add(p []byte) {
	s.sums.Add(p)
	s.off += int64(len(p))
}

// sum processes an annotation, and verifies it if it is a checksum. A mismatch invalidates the whole block.
func (s *scanner) sum(line []byte) bool {
	ends, err := s.sums.Line(line)
	if err != nil {
		s.item, s.good, s.problem = s.off, s.block, "Checksum error: "+err.Error()
		return false
	}
	s.off += int64(len(line))
	if ends {
		s.block = s.off
	}
	return true
}

// command reads a command and reports whether it is whole.
func (s *scanner) command() bool {
	argc, ok := s.number('*')
	for i := int64(0); ok && i < argc; i++ {
		ok = s.text(i == 0)
	}
	return ok
}

// number reads a line that holds prefix and a number. At the end of the file it fails without setting s.problem.
func (s *scanner) number(prefix byte) (n int64, ok bool) {
	s.item = s.off
	line, _ := s.r.Peek(maxLine)
	if len(line) == 0 {
		return 0, false
	}
	if end := bytes.IndexByte(line, '\n'); end >= 0 {
		line = line[:end+1]
	}
	if line[0] != prefix {
		s.problem = fmt.Sprintf("Expected prefix '%c', got: '%s'", prefix, line[:1])
		return 0, false
	}
	digits := 1
	for digits < len(line) && (line[digits] >= '0' && line[digits] <= '9' || digits == 1 && line[digits] == '-') {
		digits++
	}
	if line[digits-1] == '-' { // there is no number
		digits = 1
	}
	if !s.lineEnd(line[digits:]) {
		return 0, false
	}
	n, err := strconv.ParseInt(string(line[1:digits]), 10, 64)
	if err != nil && digits > 1 {
		n = -1 // too large for any string
	}
	s.discard(int64(len(line)))
	return n, true
}

// lineEnd reports whether b begins with CRLF, and counts the line if so.
func (s *scanner) lineEnd(b []byte) bool {
	var got [2]byte
	copy(got[:], b)
	if got != [2]byte{'\r', '\n'} {
		s.problem = fmt.Sprintf("Expected \\r\\n, got: %02x%02x", got[0], got[1])
		return false
	}
	*s.line++
	return true
}

// text reads a string. The name of a command may begin or end a transaction.
func (s *scanner) text(name bool) bool {
	n, ok := s.number('$')
	if !ok {
		return false
	}
	if n < 0 {
		s.problem = fmt.Sprintf("Expected to read string of %d bytes, which is not in the suitable range", n)
		return false
	}
	s.item = s.off
	var word string
	if name && n <= maxLine {
		b, _ := s.r.Peek(int(n))
		word = string(b)
	}
	if got := s.discard(n); got < n {
		return s.short(n, got)
	}
	end, _ := s.r.Peek(2)
	if len(end) < 2 {
		return s.short(n, n+int64(len(end)))
	}
	if !s.lineEnd(end) {
		return false
	}
	s.discard(2)
	return !name || s.transaction(word)
}

func (s *scanner) short(n, got int64) bool {
	s.problem = fmt.Sprintf("Expected to read %d bytes, got %d bytes", n+2, got)
	return false
}

// discard skips up to n bytes and returns how many there were.
func (s *scanner) discard(n int64) (done int64) {
	for done < n {
		p, err := s.r.Peek(int(min(n-done, int64(s.r.Size()))))
		s.add(p)
		_, _ = s.r.Discard(len(p))
		done += int64(len(p))
		if err != nil {
			break
		}
	}
	return done
}

// transaction tracks MULTI and EXEC, and returns false if one is out of place. word is a command's name.
func (s *scanner) transaction(word string) bool {
	begins, ends := strings.EqualFold(word, "MULTI"), strings.EqualFold(word, "EXEC")
	switch {
	case begins && s.multi, ends && !s.multi:
		s.problem = "Unexpected " + strings.ToUpper(word) + " in AOF " + s.path
		return false
	case begins, ends:
		s.multi = !s.multi
	}
	return true
}
