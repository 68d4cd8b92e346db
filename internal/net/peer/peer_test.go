package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

func listen(t *testing.T) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	return ln
}

func accept(t *testing.T, ln net.Listener) net.Conn {
	t.Helper()
	conn, err := ln.Accept()
	testkit.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

// serveTLS completes the handshake of one client, and then sends it the server name that it has asked for.
func serveTLS(t *testing.T, ca *testkit.Authority) (port string) {
	t.Helper()
	pair, err := tls.X509KeyPair(ca.Issue(testkit.Cert{Name: "server"}))
	testkit.NoError(t, err)
	ln := listen(t)
	go func() {
		socket, err := ln.Accept()
		if err != nil {
			return
		}
		conn := tls.Server(socket, &tls.Config{Certificates: []tls.Certificate{pair}})
		defer conn.Close()
		if conn.Handshake() == nil {
			io.WriteString(conn, conn.ConnectionState().ServerName)
		}
	}()
	_, port, _ = net.SplitHostPort(ln.Addr().String())
	return port
}

func trustAnybody() (*tls.Config, error) { return &tls.Config{InsecureSkipVerify: true}, nil }

func TestOnlyOpenTiesTheConnectionToItsContext(t *testing.T) {
	ln := listen(t)
	ctx, cancel := context.WithCancel(t.Context())
	plain := Dialer{TLS: func() (*tls.Config, error) { return nil, nil }}
	dialed, err := plain.Dial(ctx, ln.Addr().String())
	testkit.NoError(t, err)
	defer dialed.Close()
	server := accept(t, ln)
	opened, err := plain.Open(ctx, ln.Addr().String())
	testkit.NoError(t, err)

	cancel()
	if _, err := opened.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Read after cancelling Open's context = %v, want net.ErrClosed", err)
	}
	io.WriteString(server, "x")
	if _, err := dialed.Read(make([]byte, 1)); err != nil {
		t.Errorf("a read after Dial and the end of the context: %v", err)
	}
}

func TestSourceAddress(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has a second loopback address by default")
	}
	ln := listen(t)
	for source, want := range map[string]string{"127.0.0.2": "127.0.0.2", "": "127.0.0.1"} {
		d := Dialer{Source: func() string { return source }, Multipath: func() bool { return false }}
		_, err := d.Open(t.Context(), ln.Addr().String())
		testkit.NoError(t, err)
		if got := accept(t, ln).RemoteAddr().(*net.TCPAddr).IP.String(); got != want {
			t.Errorf("source %q: connected from %s, want %s", source, got, want)
		}
	}
}

func TestResetOnClose(t *testing.T) {
	ln := listen(t)
	for _, reset := range []bool{false, true} {
		conn, err := Dialer{ResetOnClose: reset}.Dial(t.Context(), ln.Addr().String())
		testkit.NoError(t, err)
		server := accept(t, ln)
		conn.Close()
		if _, err := server.Read(make([]byte, 1)); (err != io.EOF) != reset {
			t.Errorf("ResetOnClose %v: the peer reads %v, want EOF exactly if it is false", reset, err)
		}
	}
}

func TestServerName(t *testing.T) {
	ca := testkit.NewAuthority(t, testkit.Cert{Name: "authority"})
	for _, c := range []struct{ host, name, want string }{
		{"localhost", "", "localhost"},
		{"127.0.0.1", "primary.example", "primary.example"},
	} {
		d := Dialer{TLS: trustAnybody, ServerName: c.name}
		conn, err := d.Open(t.Context(), net.JoinHostPort(c.host, serveTLS(t, ca)))
		testkit.NoError(t, err)
		if got, _ := io.ReadAll(conn); string(got) != c.want {
			t.Errorf("the server was asked for %q, want %q", got, c.want)
		}
	}
}

func TestUntrustedServerIsRefused(t *testing.T) {
	trusted := testkit.NewAuthority(t, testkit.Cert{Name: "trusted"})
	other := testkit.NewAuthority(t, testkit.Cert{Name: "other"})
	d := Dialer{TLS: func() (*tls.Config, error) { return trusted.Client(nil), nil }}

	_, err := d.Open(t.Context(), "127.0.0.1:"+serveTLS(t, trusted))
	testkit.NoError(t, err)
	conn, err := d.Open(t.Context(), "127.0.0.1:"+serveTLS(t, other))
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); !ok || conn != nil {
		t.Errorf("Open = %v, %v, want nil and a CertificateVerificationError", conn, err)
	}
}

func TestMissingCertificateDoesNotFallBackToPlainTCP(t *testing.T) {
	missing := errors.New("no certificate")
	d := Dialer{TLS: func() (*tls.Config, error) { return nil, missing }}
	if conn, err := d.Dial(t.Context(), listen(t).Addr().String()); err != missing || conn != nil {
		t.Errorf("Dial = %v, %v, want nil, %v", conn, err, missing)
	}
}

func TestHandshakeTimeout(t *testing.T) {
	silent := listen(t)
	d := Dialer{TLS: trustAnybody, HandshakeTimeout: time.Millisecond}
	if _, err := d.Dial(t.Context(), silent.Addr().String()); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Dial = %v, want context.DeadlineExceeded", err)
	}
}
