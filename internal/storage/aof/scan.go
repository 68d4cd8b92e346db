package aof

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"

	"sigrun/internal/net/resp"
	"sigrun/internal/sys/vfs"
)

// scanner cuts a file of RESP commands, with comment lines between them, into
// commands.
//
//	buf:  [ consumed | unread ............ | free ]
//	                 start                 end
//	file offset      off
type scanner struct {
	f          vfs.File
	size       int64 // the file's size in bytes
	off        int64
	buf        []byte
	start, end int
	parser     resp.Parser
	args       [][]byte
	sums       Sums
	tracker    *positionTracker // nil if the position is of no interest
	// renew, unless nil, takes ownership of the current buffer and returns a new one. The new buffer has size bytes, or
	// at least as many as the parser needs.
	renew func(size int) []byte
}

// scanBuffer is the size of a scanner's buffer at first, in bytes, unless the file
// is smaller.
const scanBuffer = 256 << 10

// errShort says that the file ends inside of a command.
var errShort = errors.New("unexpected end of file")

// formatError is a syntax or checksum error at an offset in the file.
type formatError struct {
	off int64 // where the command begins
	err error
}

func (e *formatError) Error() string   { return fmt.Sprintf("offset %d: %v", e.off, e.err) }
func (e *formatError) Unwrap() []error { return []error{ErrDamaged, e.err} }

var (
	errNoCommand = errors.New("neither a command nor a comment")
	noLimits     = resp.Limits{MaxBulk: math.MaxInt / 4} // the size of the file is the limit
)

// newScanner returns a scanner of f from offset off on.
func newScanner(f vfs.File, off int64) (*scanner, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if _, err := f.Seek(off, io.SeekStart); err != nil {
		return nil, err
	}
	return &scanner{f: f, size: size, off: off, buf: make([]byte, min(scanBuffer, size))}, nil
}

// next returns the next command, and its bytes as they stand in the file. Both
// are valid until the next call. At the end of the file the error is io.EOF if a
// command ended there, else errShort; then off is where the unfinished one began.
func (s *scanner) next() (args [][]byte, raw []byte, err error) {
	for {
		b := s.buf[s.start:s.end]
		need := 1
		switch {
		case len(b) == 0:
		case b[0] == '#':
			if end := bytes.IndexByte(b, '\n'); end >= 0 {
				if _, err := s.sums.Line(b[:end+1]); err != nil {
					return nil, nil, &formatError{s.off, err}
				}
				s.consume(end + 1)
				continue
			}
			need = len(b) + 1
		case b[0] != '*' || len(b) > 1 && (b[1] < '1' || b[1] > '9'):
			return nil, nil, &formatError{s.off, errNoCommand}
		default:
			args, n, err := s.parser.Next(b, s.args[:0], noLimits)
			if err != nil {
				return nil, nil, &formatError{s.off, err}
			}
			s.args = args
			if n > 0 {
				if isMarker := s.command(args, b[:n]); isMarker {
					continue
				}
				return args, b[:n], nil
			}
			need = max(s.parser.Want(), len(b)+1)
		}
		if err := s.fill(need); err != nil {
			return nil, nil, err
		}
	}
}

// command consumes a parsed command, and updates the checksum and the position. It reports whether the command is a
// replication marker, which must not be run.
func (s *scanner) command(args [][]byte, raw []byte) (isMarker bool) {
	s.consume(len(raw))
	s.sums.Add(raw)
	if s.tracker == nil {
		return false
	}
	if s.tracker.marker(args) {
		return true
	}
	s.tracker.command(args, raw)
	return false
}

func (s *scanner) consume(n int) {
	s.start += n
	s.off += int64(n)
}

// fill reads until there are need unread bytes.
func (s *scanner) fill(need int) error {
	have := s.end - s.start
	if int64(need) > s.size-s.off {
		if have == 0 && s.off == s.size {
			return io.EOF
		}
		return errShort // without allocating for a length that may be corrupt
	}
	if s.start+need > len(s.buf) {
		buf := s.buf
		switch {
		case s.renew != nil && have > len(buf)/2: // double, or each argument of a long command would cause a copy
			buf = s.renew(max(need, 2*len(buf)))
		case s.renew != nil:
			buf = s.renew(need)
		case need > len(buf):
			buf = make([]byte, max(need, 2*len(buf)))
		}
		copy(buf, s.buf[s.start:s.end])
		s.buf, s.start, s.end = buf, 0, have
	}
	room := s.buf[s.end:]
	if left := s.size - s.off - int64(have); int64(len(room)) > left {
		room = room[:left]
	}
	n, err := io.ReadAtLeast(s.f, room, need-have)
	s.end += n
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errShort
	}
	return err
}

// HasEffects reports whether text, the content of a file of commands, has more than annotations and replication
// markers. It returns true for a damaged file.
func HasEffects(text []byte) bool {
	s := scanner{size: int64(len(text)), buf: text, end: len(text), tracker: &positionTracker{}}
	_, _, err := s.next()
	return !errors.Is(err, io.EOF)
}
