//go:build linux && !portable

package netio

import "golang.org/x/sys/unix"

// A large request arrives in many packets. A loop that is faster than the sender would wake up for
// each of them, and that costs more than copying the bytes. So the socket gets a low-water mark
// (SO_RCVLOWAT): epoll reports it only once that many bytes have arrived, or the peer has hung up.
//
// A mark is always below what the request still lacks, so a complete request never waits for it.

// A socket gets a low-water mark if its request still lacks lowWaterFrom bytes. The mark is at most lowWaterMost bytes.
const (
	lowWaterFrom = 128 << 10
	lowWaterMost = 1 << 20
)

// lowWaterFor returns the SO_RCVLOWAT value for a socket whose request still lacks missing bytes, or 0 for none.
func lowWaterFor(fd, missing int) int {
	if missing < lowWaterFrom {
		return 0
	}
	buffer, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF)
	if err != nil {
		return 0
	}
	// The last quarter arrives while the loop reads the others. It also covers the part of a TLS
	// record that has left the socket but still counts as missing.
	early := missing - missing/4
	// With a mark near the buffer's size, new kernels enlarge the buffer and old ones stall.
	return min(early, buffer/4, lowWaterMost)
}

// lowWaters manages the low-water marks (SO_RCVLOWAT) of a loop's connections.
type lowWaters struct {
	some bool // some connection may have a mark set
}

// adjust updates the mark of c after a read.
func (w *lowWaters) adjust(c *Conn) {
	mark := lowWaterFor(int(c.fd), c.want-c.InputBytes())
	c.setLowWater(mark)
	if mark > 0 {
		w.some = true
	}
}

// clear removes the marks of all connections of l. It runs before each Cron, so that the limits and
// CLIENT LIST also see the bytes of a sender that is slow or has stopped.
func (w *lowWaters) clear(l *Loop) {
	if !w.some {
		return
	}
	w.some = false
	l.Conns(func(c *Conn) bool {
		c.setLowWater(0)
		return true
	})
}

// setLowWater sets the mark of c's socket; 0 removes it.
func (c *Conn) setLowWater(mark int) {
	if c.large == nil || c.large.lowWater == mark {
		return
	}
	if unix.SetsockoptInt(int(c.fd), unix.SOL_SOCKET, unix.SO_RCVLOWAT, max(mark, 1)) == nil {
		c.large.lowWater = mark
	}
}
