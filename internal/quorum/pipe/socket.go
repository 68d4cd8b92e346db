package pipe

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

const (
	// The sizes of buffers, in bytes. Each direction of a pipe owns a small one, and borrows a large one under load.
	smallBuffer = 512
	largeBuffer = 32 << 10
	// loanTime is how long a large buffer is borrowed for.
	loanTime = time.Second
	// lingerTime is how long a client has to be silent before a graceful close lets go of the socket.
	lingerTime = 500 * time.Millisecond
)

var largeBuffers = sync.Pool{New: func() any { return new([largeBuffer]byte) }}

// source reads from a connection, and holds little memory while that is idle.
type source struct {
	conn  net.Conn
	small *[smallBuffer]byte
	large *[largeBuffer]byte // nil unless borrowed
}

func newSource(conn net.Conn) source { return source{conn: conn, small: new([smallBuffer]byte)} }

// read returns the next bytes, which are valid until the next call. A deadline makes it return nothing and no error.
//
// It sets the read deadline itself. So a goroutine that interrupts it with a deadline must set a flag first, and the
// caller must check that flag after each call.
func (s *source) read() ([]byte, error) {
	data, err := s.fill()
	if len(data) == 0 && errors.Is(err, os.ErrDeadlineExceeded) {
		s.release()
		_ = s.conn.SetReadDeadline(time.Time{}) // the next read reports a broken connection
	}
	if s.borrowAfter(data) {
		_ = s.conn.SetReadDeadline(clock.Deadline(loanTime)) // the next read reports a broken connection
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return data, nil
	}
	return data, err
}

// readWithin is like read, but fails if nothing arrives in time.
func (s *source) readWithin(timeout time.Duration) ([]byte, error) {
	_ = s.conn.SetReadDeadline(clock.Deadline(timeout)) // the read reports a broken connection
	data, err := s.fill()
	s.borrowAfter(data)
	return data, err
}

func (s *source) fill() ([]byte, error) {
	buffer := s.small[:]
	if s.large != nil {
		buffer = s.large[:]
	}
	n, err := s.conn.Read(buffer)
	return buffer[:n], err
}

// borrowAfter borrows a large buffer if data has filled the small one, and reports whether it has.
func (s *source) borrowAfter(data []byte) bool {
	if s.large != nil || len(data) < smallBuffer {
		return false
	}
	s.large = largeBuffers.Get().(*[largeBuffer]byte)
	return true
}

// release gives back the large buffer, if there is one.
func (s *source) release() {
	if s.large != nil {
		largeBuffers.Put(s.large)
		s.large = nil
	}
}

// discardInput reads socket to its end, or until it has been silent for linger after outputEnded became true.
// Input to a closed socket would reset the connection, and a reset destroys the replies that are still on their way.
func discardInput(socket net.Conn, linger time.Duration, outputEnded func() bool) {
	in := newSource(socket)
	defer in.release()
	for {
		last := outputEnded()
		_, err := in.readWithin(linger)
		if silent := errors.Is(err, os.ErrDeadlineExceeded); err != nil && (last || !silent) {
			return
		}
	}
}

// beneath returns the connection under the TLS layer of conn, or conn if it has none.
func beneath(conn net.Conn) net.Conn {
	if secure, ok := conn.(*tls.Conn); ok {
		return secure.NetConn()
	}
	return conn
}

// closeSocket closes conn without sending the TLS close_notify alert, which could block.
func closeSocket(conn net.Conn) {
	_ = beneath(conn).Close() // an error changes nothing now
}

// setResetOnClose decides whether closing conn resets it, which frees its port at once, but discards unsent bytes.
func setResetOnClose(conn net.Conn, reset bool) {
	seconds := -1
	if reset {
		seconds = 0
	}
	if tcp, ok := beneath(conn).(interface{ SetLinger(seconds int) error }); ok {
		_ = tcp.SetLinger(seconds) // fails only if the connection has ended
	}
}

// closeWrite ends the sending side of conn. It ignores errors, because the next read reports a broken connection.
func closeWrite(conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		_ = secure.CloseWrite()
	}
	if tcp, ok := beneath(conn).(interface{ CloseWrite() error }); ok {
		_ = tcp.CloseWrite()
	}
}
