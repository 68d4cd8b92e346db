package remote

import (
	"errors"
	"math"
	"net"
	"slices"
	"time"

	"sigrun/internal/base/clock"
)

// ErrTooLarge is in the error of a call whose replies have exceeded Conn.MaxReplies.
var ErrTooLarge = errors.New("the reply is too large")

// WithIdleTimeout returns a socket that times out only when no bytes move, so that a large value may take its time.
func WithIdleTimeout(raw net.Conn, timeout time.Duration) net.Conn {
	return &socket{Conn: raw, timeout: timeout, allowance: math.MaxInt}
}

type socket struct {
	net.Conn
	timeout   time.Duration // 0 for none
	allowance int           // how many more bytes may be read
}

// Read implements io.Reader.
func (s *socket) Read(p []byte) (int, error) {
	if s.allowance <= 0 {
		return 0, ErrTooLarge
	}
	s.extend()
	n, err := s.Conn.Read(p)
	s.allowance -= n
	return n, err
}

// Write implements io.Writer. It writes in parts, each with a deadline of its own.
func (s *socket) Write(p []byte) (total int, err error) {
	const partSize = 256 << 10
	for part := range slices.Chunk(p, partSize) {
		s.extend()
		n, err := s.Conn.Write(part)
		total += n
		if err != nil {
			return total, err
		}
	}
	return total, nil
}

func (s *socket) extend() {
	if s.timeout > 0 {
		_ = s.SetDeadline(clock.Deadline(s.timeout)) // the read or write reports a closed socket
	}
}
