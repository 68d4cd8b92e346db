package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
)

func TestSecrets(t *testing.T) {
	a, b := start(t, long), start(t, long)
	for _, c := range []struct {
		dialer, listener string
		want             error
	}{
		{"old", "old", nil},
		{"old new", "old", nil},
		{"old new", "new old", nil},
		{"new", "new old", nil},
		{"new", "old", quorum.ErrWrongSecret},
		{"new old", "old", quorum.ErrWrongSecret}, // only the listener objects
		{"old", "new old", quorum.ErrWrongSecret}, // only the dialer objects
	} {
		a.setSecrets(strings.Fields(c.dialer)...)
		b.setSecrets(strings.Fields(c.listener)...)
		hello, err := a.Probe(t.Context(), b.addr)
		if !errors.Is(err, c.want) || err == nil && hello.ID != 7 {
			t.Errorf("%s to %s: Probe = %v, %v, want error %v (ID 7 if nil)", c.dialer, c.listener, hello, err, c.want)
		}
	}
}

func TestRejectedDialerDeliversNothing(t *testing.T) {
	a, b := start(t, long), start(t, long)
	a.setSecrets("other", "secret")
	a.post(b.addr, heartbeat(1))
	a.awaitLoss(t)
	if err := a.SendSnapshot(t.Context(), b.addr, quorum.Transfer{}, nil, 0); err == nil {
		t.Error("a snapshot was accepted")
	}
	if len(b.received()) > 0 {
		t.Error("a message from a rejected dialer was delivered")
	}
}

// useCertificates gives m a certificate from signer, with lax settings that the transport has to tighten.
func (m *member) useCertificates(signer, trusted *testkit.Authority) {
	config := signer.Client(&testkit.Cert{Name: "member"})
	config.RootCAs = trusted.Client(nil).RootCAs
	config.ClientCAs, config.ServerName = config.RootCAs, ""
	config.InsecureSkipVerify, config.MaxVersion = true, tls.VersionTLS12
	m.credentials.Store(&Credentials{
		Client: func() (*tls.Config, error) { return config, nil },
		Server: func() *tls.Config { return config },
	})
}

func TestCertificates(t *testing.T) {
	ours, theirs := testkit.NewAuthority(t, testkit.Cert{Name: "a"}), testkit.NewAuthority(t, testkit.Cert{Name: "b"})
	a, b := start(t, long), start(t, long)
	for i, c := range []struct {
		dialer, listener *testkit.Authority
		want             error
	}{{ours, ours, nil}, {theirs, ours, quorum.ErrWrongSecret}, {ours, theirs, quorum.ErrWrongSecret}} {
		a.useCertificates(c.dialer, ours)
		b.useCertificates(c.listener, ours)
		if _, err := a.Probe(t.Context(), b.addr); !errors.Is(err, c.want) {
			t.Errorf("case %d: Probe = %v, want %v", i, err, c.want)
		}
	}
	b.setSecrets("secret")
	if _, err := a.Probe(t.Context(), b.addr); !errors.Is(err, quorum.ErrWrongSecret) {
		t.Errorf("Probe with a certificate against a secret = %v, want ErrWrongSecret", err)
	}
	a.setSecrets()
	if _, err := a.Probe(t.Context(), b.addr); !errors.Is(err, errNoCredentials) {
		t.Errorf("Probe without credentials = %v, want errNoCredentials", err)
	}
}

func TestProbeOfSomethingElse(t *testing.T) {
	a := start(t, long)
	if _, err := a.Probe(t.Context(), nobody); !errors.Is(err, quorum.ErrRefused) {
		t.Errorf("Probe of a closed port = %v, want ErrRefused", err)
	}

	ln, addr := listen(t)
	if _, err := start(t, short).Probe(t.Context(), addr); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Probe of a silent port = %v, want DeadlineExceeded", err)
	}
	go func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			defer nc.Close()
			_, _ = io.WriteString(nc, "-ERR Protocol error: invalid multibulk length\r\n")
		}
	}()
	if _, err := a.Probe(t.Context(), addr); !errors.Is(err, errOtherProtocol) {
		t.Errorf("Probe of a client port = %v, want errOtherProtocol", err)
	}
}

func TestPipe(t *testing.T) {
	a, b := start(t, long), start(t, long)
	conn, err := a.DialPipe(t.Context(), b.addr)
	testkit.NoError(t, err)
	defer conn.Close()
	a.Close() // closing the transport must not close the pipe
	_, err = io.WriteString(conn, "echo")
	testkit.NoError(t, errors.Join(err, conn.CloseWrite()))
	if got, err := io.ReadAll(conn); string(got) != "echo" {
		t.Errorf("read %q, %v, want echo", got, err)
	}
}

// openPipe opens a pipe, sends a byte through it, and reports whether it resumed a TLS session.
func (m *member) openPipe(ctx context.Context, to quorum.Addr) (resumed bool, err error) {
	conn, err := m.DialPipe(ctx, to)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	if _, err = conn.Write([]byte{0}); err == nil {
		_, err = conn.Read([]byte{0})
	}
	return conn.ConnectionState().DidResume, err
}

func TestPipesResumeSessionsWhileTheSecretsStay(t *testing.T) {
	a, b := start(t, long), start(t, long)
	for i, c := range []struct {
		dialer, listener string
		resumes, fails   bool
	}{
		{dialer: "old", listener: "old"},
		{dialer: "old", listener: "old", resumes: true},
		{dialer: "old new", listener: "old"},
		{dialer: "old new", listener: "new old"},
		{dialer: "old new", listener: "new old", resumes: true},
		{dialer: "old new", listener: "new", fails: true},
	} {
		a.setSecrets(strings.Fields(c.dialer)...)
		b.setSecrets(strings.Fields(c.listener)...)
		if resumed, err := a.openPipe(t.Context(), b.addr); resumed != c.resumes || (err != nil) != c.fails {
			t.Errorf("step %d: resumed = %v, error %v, want resumed = %v, failure = %v",
				i, resumed, err, c.resumes, c.fails)
		}
	}

	authority := testkit.NewAuthority(t, testkit.Cert{Name: "a"})
	a.useCertificates(authority, authority)
	b.useCertificates(authority, authority)
	for range 2 {
		if resumed, err := a.openPipe(t.Context(), b.addr); resumed || err != nil {
			t.Errorf("openPipe with certificates = %v, %v, want false, nil", resumed, err)
		}
	}
}

// BenchmarkOpenPipe measures the work of both ends for one relayed connection.
func BenchmarkOpenPipe(b *testing.B) {
	follower, leader := start(b, long), start(b, long)
	for b.Loop() {
		_, err := follower.openPipe(b.Context(), leader.addr)
		testkit.NoError(b, err)
	}
}

func stranger(t *testing.T, to quorum.Addr, says string) net.Conn {
	nc, err := net.Dial("tcp", to.Link())
	testkit.NoError(t, err)
	t.Cleanup(func() { nc.Close() })
	_, err = io.WriteString(nc, says)
	testkit.NoError(t, err)
	return nc
}

func expectHangUp(t *testing.T, nc net.Conn) {
	t.Helper()
	testkit.NoError(t, nc.SetDeadline(clock.Deadline(100*short)))
	var timeout net.Error
	if _, err := io.ReadAll(nc); errors.As(err, &timeout) && timeout.Timeout() {
		t.Error("the connection is still open")
	}
}

func TestStrangersAreClosed(t *testing.T) {
	withLongTimeout, withShortTimeout := start(t, long), start(t, short/4)
	garbage := []string{"GET / HTTP/1.1\r\nHost: x\r\n\r\n", magic + "2m\r\n", kindMessages.prefix() + "garbage"}
	for _, says := range garbage {
		expectHangUp(t, stranger(t, withLongTimeout.addr, says))
	}
	for _, says := range []string{"", magic, kindSnapshot.prefix()} {
		expectHangUp(t, stranger(t, withShortTimeout.addr, says))
	}
}

func TestStrangersCannotKeepMembersOut(t *testing.T) {
	a, b := start(t, long), newMember(t, long)
	b.unauthenticated.Limit = 4
	b.listen(t)
	a.post(b.addr, heartbeat(0))
	b.await(t, 1)
	oldest := stranger(t, b.addr, "")
	for range b.unauthenticated.Limit {
		stranger(t, b.addr, "")
	}
	expectHangUp(t, oldest)
	_, err := a.Probe(t.Context(), b.addr)
	testkit.NoError(t, err)
	a.post(b.addr, heartbeat(1))
	survives(t, a, b, 2)
}

func TestAlteredPrefixFailsTheHandshake(t *testing.T) {
	b := start(t, long)
	config, err := b.clientConfig(kindPipe, b.addr.Host)
	testkit.NoError(t, err)
	if tls.Client(stranger(t, b.addr, kindMessages.prefix()), config).Handshake() == nil {
		t.Error("a pipe's handshake succeeded after the prefix of a message connection")
	}
}
