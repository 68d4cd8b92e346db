package netio

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// detour is a listener that diverts connections to the test.
type detour struct {
	*Listener
	addr  string // the address to pass to dial
	off   atomic.Bool
	conns chan net.Conn
}

func listenDiverting(t *testing.T, s *Server) *detour {
	d := &detour{conns: make(chan net.Conn, 1)}
	o := ListenOptions{Tag: 7, Divert: func() func(net.Conn, *Listener) {
		if d.off.Load() {
			return nil
		}
		return func(nc net.Conn, ln *Listener) {
			if _, ok := nc.(*net.TCPConn); !ok || ln.Tag() != 7 {
				t.Errorf("diverted a %T with tag %d, want a *net.TCPConn with tag 7", nc, ln.Tag())
			}
			d.conns <- nc
		}
	}}
	if strings.Contains(t.Name(), "+tls") {
		o.TLS, d.addr = testTLS, "tls!"
	}
	ln, err := s.Listen("tcp4", "127.0.0.1:0", o)
	testkit.NoError(t, err)
	d.Listener, d.addr = ln, d.addr+ln.Addr()
	return d
}

// adopt dials, and has the server adopt the connection. The channel gets the result.
func (d *detour) adopt(t *testing.T, o AdoptOptions) (*client, <-chan error) {
	result := make(chan error, 1)
	go func() { result <- d.srv.Adopt(<-d.conns, o) }()
	return dial(t, d.addr), result
}

func TestDivert(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, _ := start(t, o)
		d := listenDiverting(t, s)
		go func() {
			nc := <-d.conns
			if config := d.TLS(); config != nil {
				nc = tls.Server(nc, config)
			}
			defer nc.Close()
			_, _ = io.WriteString(nc, "+diverted\n") // the client sees an error
		}()
		c := dial(t, d.addr)
		c.expect("+diverted")
		c.expectEOF()
		if h.opened.Load() != 0 {
			t.Error("Open was called for a diverted connection")
		}

		d.off.Store(true)
		c = dial(t, d.addr)
		c.send("echo served\n")
		c.expect("+served")
		if tag := h.only().Socket().Listener().Tag(); tag != 7 || (*Listener)(nil).Tag() != 0 {
			t.Errorf("Tag = %d, want 7, and 0 for a nil listener", tag)
		}
	})
}

func TestAdopt(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, _ := start(t, o)
		d := listenDiverting(t, s)
		c, result := d.adopt(t, AdoptOptions{Listener: d.Listener})
		testkit.NoError(t, <-result)
		c.send("echo adopted\n")
		c.expect("+adopted")
		conn := h.only()
		sock := conn.Socket()
		if sock.Listener() != d.Listener || sock.Origin() != nil || sock.RemoteAddr() != c.LocalAddr().String() {
			t.Errorf("listener %v, origin %v, remote %s, want the diverting listener, nil, %s",
				sock.Listener(), sock.Origin(), sock.RemoteAddr(), c.LocalAddr())
		}
		if onEpoll := sock.Fd() >= 0; onEpoll != (o.Driver == DriverEpoll) {
			t.Errorf("Fd = %d, want >= 0 with the epoll driver and -1 otherwise", sock.Fd())
		}
		if (conn.TLS() == nil) != (d.TLS() == nil) {
			t.Error("TLS differs from the listener's")
		}
	})
}

var farAway = &Origin{Remote: netip.MustParseAddrPort("192.0.2.1:4711"), Local: "192.0.2.2:6379", Via: 3}

// greet is a preamble that reads five bytes and replies with a line.
func greet(rw io.ReadWriter) (*Origin, error) {
	var hello [5]byte
	if _, err := io.ReadFull(rw, hello[:]); err != nil {
		return nil, err
	}
	if string(hello[:]) != "hello" {
		return nil, errKilled
	}
	_, err := io.WriteString(rw, "+welcome\n")
	return farAway, err
}

func TestAdoptWithOrigin(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, _ := start(t, o)
		d := listenDiverting(t, s)
		c, result := d.adopt(t, AdoptOptions{TLS: d.TLS(), Preamble: greet})
		c.send("helloecho early\n")
		testkit.NoError(t, <-result)
		c.expect("+welcome")
		c.expect("+early")
		conn := h.only()
		sock := conn.Socket()
		isRemote := sock.Remote() == farAway.Remote && sock.RemoteAddr() == "192.0.2.1:4711"
		if !isRemote || sock.LocalAddr() != farAway.Local {
			t.Errorf("remote %s, local %s, want %s, %s",
				sock.RemoteAddr(), sock.LocalAddr(), farAway.Remote, farAway.Local)
		}
		if sock.Origin() != farAway || sock.Listener() != nil || conn.TLS() != nil {
			t.Errorf("origin %v, listener %v, TLS %v, want farAway, nil, nil",
				sock.Origin(), sock.Listener(), conn.TLS())
		}
	})
}

func TestAdoptAPipe(t *testing.T) {
	s, h, _ := start(t, Options{Loops: 1})
	ours, theirs := net.Pipe()
	c, result := wrap(t, ours), make(chan error, 1)
	go func() { result <- s.Adopt(theirs, AdoptOptions{Preamble: greet}) }()
	c.send("hello")
	c.expect("+welcome")
	testkit.NoError(t, <-result)
	c.send("echo piped\n")
	c.expect("+piped")
	if h.only().Socket().Origin() != farAway {
		t.Error("Origin is not the one that the preamble returned")
	}
}

func TestFailedPreambles(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, _ := start(t, o)
		d := listenDiverting(t, s)
		expectFailure := func(c *client, result <-chan error, want error) {
			t.Helper()
			if err := <-result; !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
			c.expectNothing()
		}
		c, result := d.adopt(t, AdoptOptions{TLS: d.TLS(), Preamble: greet})
		c.send("wrong")
		expectFailure(c, result, errKilled)

		c, result = d.adopt(t, AdoptOptions{TLS: d.TLS(), Preamble: greet, PreambleTime: time.Millisecond})
		expectFailure(c, result, os.ErrDeadlineExceeded)

		closeServer := func(rw io.ReadWriter) (*Origin, error) {
			_ = s.Close() // Close never fails
			return greet(rw)
		}
		c, result = d.adopt(t, AdoptOptions{TLS: d.TLS(), Preamble: closeServer, PreambleTime: time.Hour})
		expectFailure(c, result, ErrServerClosed)
		if h.opened.Load() != 0 {
			t.Error("Open was called although the preamble failed")
		}
	})
}
