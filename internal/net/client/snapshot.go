package client

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// MarkSize is the length of the mark that ends a streamed snapshot.
const MarkSize = 40

// Snapshot reads the RDB file that a server sends after SYNC or PSYNC. It consumes nothing beyond the file and its
// mark, because a stream of writes may follow in the same buffer.
type Snapshot struct {
	// Size is the length of the file in bytes. For a streamed file, it is the number of bytes read so far.
	Size int64

	in    *bufio.Reader
	left  int64  // unread bytes, if the size is known
	mark  []byte // the EOF mark of a streamed file, or nil
	ended bool   // the mark has been read
}

// OpenSnapshot returns the file in in. header is the line before it: "$SIZE", or "$EOF:MARK" if the server streams the
// file and does not know its size yet.
func OpenSnapshot(header string, in *bufio.Reader) (*Snapshot, error) {
	if mark, ok := strings.CutPrefix(header, "$EOF:"); ok && len(mark) >= MarkSize {
		return &Snapshot{in: in, mark: []byte(mark[:MarkSize])}, nil
	}
	size, err := strconv.ParseUint(strings.Trim(header, "$\r\n"), 10, 63)
	if err != nil {
		return nil, fmt.Errorf("expected a snapshot, got %.80q", header)
	}
	return &Snapshot{in: in, Size: int64(size), left: int64(size)}, nil
}

// Streamed reports whether the file ends with a mark.
func (s *Snapshot) Streamed() bool { return s.mark != nil }

// Read implements io.Reader. If the connection ends before the file, the error is io.ErrUnexpectedEOF.
func (s *Snapshot) Read(p []byte) (int, error) {
	if s.Streamed() {
		return s.readToMark(p)
	}
	if s.left == 0 {
		return 0, io.EOF
	}
	n, err := s.in.Read(p[:min(int64(len(p)), s.left)])
	s.left -= int64(n)
	return n, cutShort(err)
}

func (s *Snapshot) readToMark(p []byte) (int, error) {
	if s.ended {
		return 0, io.EOF
	}
	window, err := s.in.Peek(max(MarkSize, min(s.in.Buffered(), len(p)+MarkSize)))
	if err != nil {
		return 0, cutShort(err)
	}
	n := bytes.Index(window, s.mark)
	if n == 0 {
		s.ended = true
		_, _ = s.in.Discard(MarkSize) // cannot fail: the mark is buffered
		return 0, io.EOF
	}
	if n < 0 {
		n = len(window) - (MarkSize - 1) // the rest may start the mark
	}
	n = copy(p, window[:n])
	s.Size += int64(n)
	return s.in.Discard(n)
}

func cutShort(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
