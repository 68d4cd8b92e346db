package transport

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/sockets"
)

const (
	// idleTimeouts is the number of timeouts after which a sender closes a connection that it has not used.
	idleTimeouts = 60
	// writeSize is the number of encoded bytes at which a sender writes without waiting for the rest of the batch.
	writeSize = 256 << 10
	// ackSize is the size of an acknowledgement in bytes. It holds the number of decrypted bytes read so far,
	// big-endian.
	ackSize = 8
)

var (
	errIdle           = errors.New("the connection was not in use")
	errUnacknowledged = errors.New("the peer has acknowledged nothing for a timeout")
)

// sender is the dialling end of a connection for messages. Only one goroutine at a time may send. Failures show in
// ended and cause.
type sender struct {
	conn    *tls.Conn
	socket  *bufferedConn
	timeout time.Duration
	encoder encoder
	padAt   clock.Mono    // when the next padding frame is due
	ended   chan struct{} // closed when the socket is closed and its reader has returned

	mu          sync.Mutex // guards the read deadline too
	sent, acked uint64     // bytes before encryption
	err         error
}

// startSender begins to read acknowledgements from conn, which has made its handshake over a *bufferedConn.
func startSender(conn *tls.Conn, timeout time.Duration) *sender {
	s := &sender{conn: conn, socket: conn.NetConn().(*bufferedConn), timeout: timeout, ended: make(chan struct{})}
	s.socket.buffering = true
	s.acknowledge(0)
	go func() {
		defer close(s.ended)
		s.fail(s.readAcks())
	}()
	return s
}

// send writes what trySend has left, and then batch. It blocks while the socket is full.
func (s *sender) send(batch []quorum.Message) {
	for _, m := range batch {
		if !s.encode(m) {
			return
		}
		if len(s.encoder.frames) >= writeSize && !s.write() {
			return
		}
	}
	s.write()
}

// trySend buffers all of batch, and writes what it can without blocking. If it returns false, send must be called to
// finish.
func (s *sender) trySend(batch []quorum.Message) bool {
	for _, m := range batch {
		if !s.encode(m) {
			return false
		}
	}
	return s.encrypt() && s.socket.tryFlush()
}

// finish waits until the peer has read everything and hung up, or the connection has failed.
func (s *sender) finish() {
	closeWrite(s.socket.Conn)
	<-s.ended
}

func (s *sender) encode(m quorum.Message) bool {
	return s.check(s.padIfDue()) && s.check(s.encoder.add(m))
}

// padIfDue adds a packet-sized frame that exposes MTU problems, at the start of the connection and then once per
// timeout.
func (s *sender) padIfDue() error {
	now := clock.Real.Mono()
	if now < s.padAt {
		return nil
	}
	s.padAt = now.Add(s.timeout)
	return s.encoder.pad()
}

func (s *sender) write() bool { return s.encrypt() && s.check(s.socket.flush()) }

// encrypt moves the encoded frames to the socket's buffer.
func (s *sender) encrypt() bool {
	frames := s.encoder.frames
	if len(frames) == 0 {
		return true
	}
	s.encoder.frames = emptied(frames)
	_, err := s.conn.Write(frames)
	s.expectAck(len(frames))
	return s.check(err)
}

// expectAck counts n more bytes as sent, and starts the acknowledgement timeout unless it is already running.
func (s *sender) expectAck(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.acked == s.sent {
		_ = s.socket.SetReadDeadline(clock.Deadline(s.timeout)) // the reader reports a broken connection
	}
	s.sent += uint64(n)
}

// acknowledge notes that the peer has read so many bytes in all, and restarts or stops the timeout.
func (s *sender) acknowledge(total uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acked = total
	timeout := s.timeout
	if s.acked == s.sent {
		timeout *= idleTimeouts
	}
	_ = s.socket.SetReadDeadline(clock.Deadline(timeout)) // the reader reports a broken connection
}

// readAcks returns the error that ends the connection.
func (s *sender) readAcks() error {
	var ack [ackSize]byte
	for {
		_, err := io.ReadFull(s.conn, ack[:])
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return errUnacknowledged
		}
		if err != nil {
			return err
		}
		s.acknowledge(binary.BigEndian.Uint64(ack[:]))
	}
}

// check reports whether err is nil. Otherwise it fails the connection.
func (s *sender) check(err error) bool {
	if err != nil {
		s.fail(err)
	}
	return err == nil
}

// fail closes the socket, which interrupts its reader and its writer.
func (s *sender) fail(err error) {
	s.mu.Lock()
	if s.err == nil {
		s.err = err
	}
	s.mu.Unlock()
	_ = s.socket.Close() // the first error matters
}

// cause says why the connection has ended. It is errIdle only if no message is lost.
func (s *sender) cause() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == errUnacknowledged && s.acked == s.sent {
		return errIdle
	}
	return s.err
}

// bufferedConn wraps the socket under TLS, because TLS cannot resume a partial write. Once buffering is set, Write
// always accepts everything, and only flush can block.
type bufferedConn struct {
	net.Conn
	buffering bool

	mu     sync.Mutex // guards buffer, because the reading goroutine may write a TLS alert
	buffer []byte
}

// Write implements net.Conn.
func (c *bufferedConn) Write(b []byte) (int, error) {
	if !c.buffering {
		return c.Conn.Write(b)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buffer = append(c.buffer, b...)
	return len(b), nil
}

// flush writes the buffer to the socket.
func (c *bufferedConn) flush() error {
	unsent := c.unsent()
	if len(unsent) == 0 {
		return nil
	}
	n, err := c.Conn.Write(unsent)
	c.discard(n)
	return err
}

// tryFlush writes what the socket takes at once, and reports whether that was everything.
func (c *bufferedConn) tryFlush() bool {
	unsent := c.unsent()
	if len(unsent) == 0 {
		return true
	}
	n := sockets.TryWrite(c.Conn, unsent)
	c.discard(n)
	return n == len(unsent)
}

func (c *bufferedConn) unsent() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.buffer
}

// discard removes the first n bytes of the buffer.
func (c *bufferedConn) discard(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buffer = append(emptied(c.buffer), c.buffer[n:]...)
}
