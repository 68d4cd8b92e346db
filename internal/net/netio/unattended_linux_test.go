//go:build linux && !portable

package netio

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory"
	"sigrun/internal/testkit"
)

// tcpPair returns both ends of a connection.
func tcpPair(t *testing.T) (near, far net.Conn) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	defer ln.Close()
	far, err = net.Dial("tcp", ln.Addr().String())
	testkit.NoError(t, err)
	near, err = ln.Accept()
	testkit.NoError(t, err)
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	return near, far
}

// stalledRelay returns a relay whose socket is full of output that its client has not read, and how many bytes that is.
func stalledRelay(t *testing.T) (u *Unattended, relay, client net.Conn, sent int) {
	s := &Server{opts: Options{
		PaysForBuffers: func() bool { return true }, MaxConns: func() int64 { return 100 },
		Clock: clock.Real, Limiter: &memory.Limiter{},
	}}
	u, s.Unattended.srv = &s.Unattended, s
	near, client := tcpPair(t)
	upstream, _ := tcpPair(t)
	relay = Forwardable(near)
	u.Watch(relay, Forwardable(upstream))
	testkit.NoError(t, forwardableOf(relay).control(func(fd int) (err error) {
		for full, n := false, 0; !full && err == nil; sent += n {
			n, full, err = writeRaw(fd, make([]byte, readMost))
		}
		return err
	}))
	if held := u.Bytes(); held <= socketMemory {
		t.Fatalf("a full socket holds %d bytes", held)
	}
	return u, relay, client, sent
}

func TestUnattendedSocketsCanBeFreed(t *testing.T) {
	for _, closed := range []bool{false, true} {
		u, relay, client, _ := stalledRelay(t)
		if closed {
			testkit.NoError(t, relay.Close())
			u.tidy()
		}
		if clients, left := u.Reset(1), u.Bytes(); clients != 1 || left != 0 {
			t.Errorf("closed %v: the reset has cost %d clients, and left %d bytes", closed, clients, left)
		}
		if _, err := io.Copy(io.Discard, client); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("closed %v: the client got %v, want a reset", closed, err)
		}
		u.tidy()
	}
}

func TestClosedSocketDeliversItsOutput(t *testing.T) {
	u, relay, client, sent := stalledRelay(t)
	testkit.NoError(t, relay.Close())
	_, err := client.Write([]byte("input, which would reset a closed socket"))
	testkit.NoError(t, err)
	u.tidy()
	if got, err := io.Copy(io.Discard, client); got != int64(sent) || err != nil {
		t.Errorf("the client got %d of %d bytes, and %v", got, sent, err)
	}
	testkit.Eventually(t, "the close of the socket", func() bool {
		u.tidy()
		return len(u.closed) == 0
	})
}
