package exectest

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

// loop is a real event loop that stands still in the middle of a tick, so that the test's
// goroutine can act as its handler.
type loop struct {
	t      testing.TB
	server *netio.Server
	bell   net.Conn      // writing a byte to this connection starts a tick
	baton  chan struct{} // passes control between the test and Tick
	opened *netio.Conn   // the latest connection
	posted []any
}

func newLoop(t testing.TB) *loop {
	l := &loop{t: t, baton: make(chan struct{})}
	var err error
	l.server, err = netio.New(netio.Options{Handler: l, Driver: netio.DriverNet, Loops: 1, CronEvery: time.Hour})
	testkit.NoError(t, err)
	l.server.Start()
	_, l.bell = l.connect("127.0.0.1")
	l.stop()
	t.Cleanup(func() {
		l.baton <- struct{}{}
		testkit.NoError(t, l.server.Close())
	})
	return l
}

// stop lets the loop receive what was posted, and then stops it in a tick.
func (l *loop) stop() {
	received := make(chan struct{})
	l.server.Loops()[0].Post(received)
	<-received
	_, err := l.bell.Write([]byte{0})
	testkit.NoError(l.t, err)
	<-l.baton
}

// runDuring lets the loop run freely while it calls f.
func (l *loop) runDuring(f func()) {
	l.baton <- struct{}{}
	defer l.stop()
	f()
}

// connect returns both ends of a new connection from an IP address. The loop is running.
func (l *loop) connect(ip string) (*netio.Conn, net.Conn) {
	server, client := net.Pipe()
	testkit.NoError(l.t, l.server.Attach(remote{server, &net.TCPAddr{IP: net.ParseIP(ip).To4(), Port: 1}}))
	return l.opened, client
}

// remote is a pipe with the address of a TCP client.
type remote struct {
	net.Conn
	addr net.Addr
}

func (r remote) RemoteAddr() net.Addr { return r.addr }

// endMark is sent after a client's output, so that a test knows when it has read everything, even if there was no
// output.
var endMark = []byte("\x00end\x00")

// readToMark reads up to endMark or to the end of the connection.
func readToMark(client net.Conn) (string, error) {
	var all []byte
	for buf := make([]byte, 64<<10); !bytes.HasSuffix(all, endMark); {
		n, err := client.Read(buf)
		all = append(all, buf[:n]...)
		if err == io.EOF {
			break
		} else if err != nil {
			return "", err
		}
	}
	return string(bytes.TrimSuffix(all, endMark)), nil
}

func (l *loop) Tick(_ *netio.Loop, ready []*netio.Conn) {
	ready[0].Discard(1) // only the bell has input
	l.baton <- struct{}{}
	<-l.baton
}

func (l *loop) Message(_ *netio.Loop, m any) {
	if received, ok := m.(chan struct{}); ok {
		close(received)
		return
	}
	l.posted = append(l.posted, m)
}

func (l *loop) Open(c *netio.Conn)               { l.opened = c }
func (l *loop) Backlog(*netio.Conn)              {}
func (l *loop) Drained(*netio.Conn)              {}
func (l *loop) Moved([]*netio.Conn, *netio.Loop) {}
func (l *loop) Closed(*netio.Conn, error)        {}
func (l *loop) Cron(*netio.Loop)                 {}
