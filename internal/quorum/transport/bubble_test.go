package transport

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/peer"
)

// inBubble runs a test in fake time, so that a busy machine cannot make a timeout pass. Fake time stands still while a
// goroutine waits for a real socket, so the members and proxies of such a test are connected in memory.
func inBubble(t *testing.T, test func(t *testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		clock.DetectBubble()
		test(t)
	})
}

var (
	memoryListeners sync.Map // *memoryListener by its ip:port
	lastMemoryPort  atomic.Int32
)

// newListener listens on a new port, which in a bubble exists only in memory.
func newListener() (net.Listener, error) {
	if !clock.InBubble() {
		return net.Listen("tcp", "127.0.0.1:0")
	}
	ln := &memoryListener{
		addr:  &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: int(lastMemoryPort.Add(1))},
		conns: make(chan net.Conn),
	}
	ln.open, ln.close = context.WithCancel(context.Background())
	memoryListeners.Store(ln.addr.String(), ln)
	return ln, nil
}

// dialSocket connects to a listener from newListener.
func dialSocket(d peer.Dialer, ctx context.Context, addr string) (net.Conn, error) {
	if !clock.InBubble() {
		return d.Dial(ctx, addr)
	}
	found, _ := memoryListeners.Load(addr)
	ln := found.(*memoryListener)
	near, far := net.Pipe()
	select {
	case ln.conns <- memoryConn{far, ln.addr}:
		return memoryConn{near, ln.addr}, nil
	case <-ln.open.Done():
		return nil, syscall.ECONNREFUSED
	}
}

type memoryListener struct {
	addr  *net.TCPAddr
	conns chan net.Conn
	open  context.Context
	close context.CancelFunc
}

func (ln *memoryListener) Accept() (net.Conn, error) {
	select {
	case nc := <-ln.conns:
		return nc, nil
	case <-ln.open.Done():
		return nil, net.ErrClosed
	}
}

func (ln *memoryListener) Close() error {
	ln.close()
	return nil
}

func (ln *memoryListener) Addr() net.Addr { return ln.addr }

// memoryConn has a remote address that the transport can dial again.
type memoryConn struct {
	net.Conn
	remote net.Addr
}

func (c memoryConn) RemoteAddr() net.Addr { return c.remote }
