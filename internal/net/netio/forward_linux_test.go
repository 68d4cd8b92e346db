//go:build linux && !portable

package netio

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/testkit"
)

// link is a connection between the test, at its outer end, and a Forwarder.
type link struct{ outer, inner net.Conn }

func newLink(t *testing.T, secure bool) link {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	defer ln.Close()
	outer, err := net.Dial("tcp", ln.Addr().String())
	testkit.NoError(t, err)
	accepted, err := ln.Accept()
	testkit.NoError(t, err)
	testkit.NoError(t, outer.SetDeadline(clock.Deadline(time.Minute)))
	inner := Forwardable(accepted)
	t.Cleanup(func() { _, _ = outer.Close(), inner.Close() })
	if !secure {
		return link{outer, inner}
	}
	config := testkit.NewAuthority(t, testkit.Cert{Name: "authority"}).Client(&testkit.Cert{Name: "server"})
	config.ServerName = "127.0.0.1"
	client, server := tls.Client(outer, config), tls.Server(inner, config)
	go client.Handshake()
	testkit.NoError(t, server.Handshake())
	return link{client, server}
}

// forwarding is a call of Forward.
type forwarding struct {
	t              *testing.T
	client, server link
	cancel         func()
	returned       chan struct{}
}

// withForwarding runs a test with plain connections, and with TLS. The test calls start.
func withForwarding(t *testing.T, test func(t *testing.T, f *forwarding)) {
	for name, secure := range map[string]bool{"plain": false, "tls": true} {
		t.Run(name, func(t *testing.T) {
			test(t, &forwarding{t: t, client: newLink(t, secure), server: newLink(t, secure)})
		})
	}
}

func (f *forwarding) start() {
	ctx, cancel := context.WithCancel(context.Background())
	f.cancel, f.returned = cancel, make(chan struct{})
	go func() {
		defer close(f.returned)
		NewForwarder(1).Forward(ctx, f.client.inner, f.server.inner, func() bool { return true })
	}()
	f.t.Cleanup(f.stop)
}

func (f *forwarding) stop() {
	f.cancel()
	<-f.returned
}

func (f *forwarding) hasReturned() bool {
	select {
	case <-f.returned:
		return true
	default:
		return false
	}
}

func (f *forwarding) send(to net.Conn, text string) {
	f.t.Helper()
	_, err := io.WriteString(to, text)
	testkit.NoError(f.t, err)
}

func (f *forwarding) expect(from net.Conn, text string) {
	f.t.Helper()
	got := make([]byte, len(text))
	_, err := io.ReadFull(from, got)
	if string(got) != text {
		f.t.Fatalf("got %.100q, %v; want %.100q", got, err, text)
	}
}

func TestForwardCopiesAndGivesBackOrdinaryConnections(t *testing.T) {
	withForwarding(t, func(t *testing.T, f *forwarding) {
		f.send(f.client.outer, "-early")
		f.expect(f.client.inner, "-") // TLS now holds the rest
		f.start()
		f.expect(f.server.outer, "early")
		f.send(f.server.outer, "reply")
		f.expect(f.client.outer, "reply")
		f.stop()

		testkit.NoError(t, f.client.inner.SetReadDeadline(clock.Deadline(-time.Second)))
		if _, err := f.client.inner.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("Read after the deadline = %v, want os.ErrDeadlineExceeded", err)
		}
		testkit.NoError(t, f.client.inner.SetReadDeadline(time.Time{}))
		f.send(f.client.outer, "late")
		f.expect(f.client.inner, "late")
	})
}

func TestForwardLosesNothingAtAFullSocket(t *testing.T) {
	withForwarding(t, func(t *testing.T, f *forwarding) {
		sent := make([]byte, 16<<20) // more than the sockets hold
		for i := range sent {
			sent[i] = byte(i % 251)
		}
		f.start()
		go func() {
			_, _ = f.server.outer.Write(sent) // the readers see what is missing
			_ = f.server.outer.Close()
		}()
		testkit.Eventually(t, "the full socket", f.hasReturned)
		unread, err := io.ReadAll(f.server.inner)
		testkit.NoError(t, err)
		go FlushForwarded(f.client.inner)
		f.expect(f.client.outer, string(sent[:len(sent)-len(unread)]))
	})
}

func TestForwardLeavesAResetToTheCaller(t *testing.T) {
	withForwarding(t, func(t *testing.T, f *forwarding) {
		f.start()
		socket := beneath(f.client.outer).(*net.TCPConn)
		testkit.NoError(t, errors.Join(socket.SetLinger(0), socket.Close()))
		testkit.Eventually(t, "the reset", f.hasReturned)
		if _, err := f.client.inner.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Fatalf("Read = %v, want ECONNRESET", err)
		}
	})
}
