package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"

	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
)

func startNamed(t *testing.T) (a, b *member, names *testkit.DNSServer) {
	a, b, names = newMember(t, long), start(t, long), testkit.StartDNSServer(t, "127.0.0.1:0")
	a.opts.Dialer.Resolver = &net.Resolver{
		PreferGo: true,
		Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "udp", names.Addr)
		},
	}
	names.Set("b.test", b.addr.Host)
	b.addr.Host = "b.test"
	return a, b, names
}

func (m *member) echoThroughPipe(t *testing.T, to quorum.Addr) {
	t.Helper()
	conn, err := m.DialPipe(t.Context(), to)
	testkit.NoError(t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, "echo")
	testkit.NoError(t, errors.Join(err, conn.CloseWrite()))
	if got, err := io.ReadAll(conn); string(got) != "echo" {
		t.Errorf("read %q, %v, want echo", got, err)
	}
}

func TestConnectionsFollowTheHeartbeats(t *testing.T) {
	a, b, names := startNamed(t)
	a.post(b.addr, heartbeat(0))
	b.await(t, 1)
	names.Set("b.test", "127.0.0.2")
	queries := names.Queries()

	a.echoThroughPipe(t, b.addr)
	a.post(b.addr, entry(1, nil))
	b.await(t, 2)
	if names.Queries() != queries {
		t.Error("the name was looked up again")
	}
}

func TestLastAddressServesWhileTheNameFails(t *testing.T) {
	a, b, names := startNamed(t)
	_, err := a.Probe(t.Context(), b.addr)
	testkit.NoError(t, err)
	names.Set("b.test", "")

	a.post(b.addr, heartbeat(0))
	b.await(t, 1)
	if _, err := a.Probe(t.Context(), b.addr); err == nil {
		t.Error("Probe succeeded although the name does not resolve")
	}
}

// Followers do not dial each other while they have a leader.
func TestMemberIsFoundWhereItCallsFromWhileItsNameFails(t *testing.T) {
	a, b, names := startNamed(t)
	a.listen(t)
	names.Set("b.test", "")
	call := heartbeat(0)
	call.FromAddr = b.addr
	b.post(a.addr, call)
	a.await(t, 1)

	a.echoThroughPipe(t, b.addr)
}
