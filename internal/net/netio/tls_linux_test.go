//go:build linux && !portable

package netio

import (
	"crypto/tls"
	"io"
	"net"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

// TestPeerThatNeverReads checks that no buffer grows for a peer that asks for answers but reads none.
func TestPeerThatNeverReads(t *testing.T) {
	var p bufPool
	s := secure{owned: true, out: append(p.get(smallBatch+answersRoom), make([]byte, smallBatch)...)}
	room := cap(s.out)
	answer, n := make([]byte, 30), 0
	for err := error(nil); err == nil && n < 1<<20; n++ {
		_, err = s.Write(answer)
	}
	if n < answersRoom/len(answer) || cap(s.out) != room {
		t.Errorf("buffered %d answers in capacity %d, want at least %d in %d",
			n, cap(s.out), answersRoom/len(answer), room)
	}
}

// TestDecryptingBehindAHeldRecord is the worst case for the gap of readTLS: the first byte of a
// read completes a whole record.
func TestDecryptingBehindAHeldRecord(t *testing.T) {
	secureDrivers(t, func(t *testing.T, o Options) {
		_, _, addr := start(t, o)
		nc, err := net.Dial("tcp", strings.TrimPrefix(addr, "tls!"))
		testkit.NoError(t, err)
		held := &holding{Conn: nc, open: true}
		c := wrap(t, tls.Client(held, &tls.Config{InsecureSkipVerify: true, DynamicRecordSizingDisabled: true}))
		c.send("echo handshake\n")
		c.expect("+handshake")

		held.open = false
		text := strings.Repeat("y", recordMost-len("echo \n"))
		c.send("echo first\n")
		c.send("echo %s\n", text)
		cut := len(held.kept) - 1
		c.send("echo %s\n", text)
		_, err = nc.Write(held.kept[:cut])
		testkit.NoError(t, err)
		c.expect("+first")
		_, err = nc.Write(held.kept[cut:])
		testkit.NoError(t, err)
		c.expect("+" + text)
		c.expect("+" + text)
	})
}

// TestSlowReaderHoldsASmallBatch checks that nothing large is encrypted for a socket without room.
func TestSlowReaderHoldsASmallBatch(t *testing.T) {
	const size = 16 << 20 // more than the sockets take
	secureDrivers(t, func(t *testing.T, o Options) {
		_, h, addr := start(t, o)
		c := dial(t, addr)
		conn := h.only()
		testkit.NoError(t, unix.SetsockoptInt(conn.Socket().Fd(), unix.SOL_SOCKET, unix.SO_SNDBUF, 100_000))
		c.send("big %d\n", size)
		testkit.Eventually(t, "a backlog", func() bool { return h.backlog.Load() > 0 })
		if n := onLoop(conn, conn.tls.buffered); n > 64<<10 {
			t.Errorf("TLS buffers %d bytes, want at most %d", n, 64<<10)
		}
		_, err := io.CopyN(io.Discard, c.r, size)
		testkit.NoError(t, err)
		c.expect("")
	})
}

// TestIdleTLSConnectionIsSmall also fails if a release of Go has renamed the fields that tlsbuffers_linux.go uses.
func TestIdleTLSConnectionIsSmall(t *testing.T) {
	secureDrivers(t, func(t *testing.T, o Options) {
		_, h, addr := start(t, o)
		c := dial(t, addr)
		text := strings.Repeat("y", 20_000)
		c.send("echo %s\n", text)
		c.expect("+" + text)
		conn := h.only()
		kept := onLoop(conn, func() int {
			fields := reflect.ValueOf(conn.tls.tc).Elem()
			return fields.FieldByName("rawInput").FieldByName("buf").Cap() +
				fields.FieldByName("hand").FieldByName("buf").Cap()
		})
		if kept > 0 {
			t.Errorf("an idle connection keeps %d bytes of input buffers", kept)
		}
	})
}
