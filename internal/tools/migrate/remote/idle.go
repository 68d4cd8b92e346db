package remote

import (
	"net"
	"slices"
	"time"

	"sigrun/internal/base/clock"
)

// WithIdleTimeout returns a socket that times out only when no bytes move, so that a large value may take its time.
func WithIdleTimeout(socket net.Conn, timeout time.Duration) net.Conn {
	return idleConn{socket, timeout}
}

type idleConn struct {
	net.Conn
	timeout time.Duration
}

// Read implements io.Reader.
func (c idleConn) Read(p []byte) (int, error) {
	c.extend()
	return c.Conn.Read(p)
}

// Write implements io.Writer. It writes in parts, each with a deadline of its own.
func (c idleConn) Write(p []byte) (total int, err error) {
	const partSize = 256 << 10
	for part := range slices.Chunk(p, partSize) {
		c.extend()
		n, err := c.Conn.Write(part)
		total += n
		if err != nil {
			return total, err
		}
	}
	return total, nil
}

func (c idleConn) extend() {
	_ = c.SetDeadline(clock.Deadline(c.timeout)) // the read or write reports a closed socket
}
