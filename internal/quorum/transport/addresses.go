package transport

import (
	"context"
	"errors"
	"net"

	"sigrun/internal/quorum"
)

// connect makes a TCP connection to a member, and depends on its name as little as it can:
//
//   - While the connection for heartbeats is open, the others go to the same IP address.
//   - Otherwise it looks the name up. If that fails, it tries the IP address that the name had last.
//
// The other end checks whether it is meant. A probe uses only the name, because it is to find out where that leads.
func (t *Transport) connect(ctx context.Context, to quorum.Addr, k kind) (net.Conn, error) {
	dialer := t.opts.Dialer
	dialer.TLS, dialer.ResetOnClose, dialer.ConnectTimeout = nil, k != kindPipe, t.opts.Timeout
	linked, lastSeen := t.knownAddresses(to)
	if k != kindProbe && linked != "" {
		return dialer.Dial(ctx, linked)
	}
	socket, err := dialer.Dial(ctx, to.Link())
	if err == nil {
		t.noteAddress(to, socket.RemoteAddr().String())
	}
	if _, lookupFailed := errors.AsType[*net.DNSError](err); lookupFailed && k != kindProbe && lastSeen != "" {
		return dialer.Dial(ctx, lastSeen)
	}
	return socket, err
}

// knownAddresses returns where the connection for heartbeats leads, and where the member's name has led last. Each is
// ip:port, or "".
func (t *Transport) knownAddresses(of quorum.Addr) (linked, lastSeen string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if o := t.outboxes[destination{addr: of}]; o != nil {
		linked = o.remote
	}
	return linked, t.lastSeen[of]
}

func (t *Transport) noteAddress(of quorum.Addr, remote string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastSeen[of] = remote
}

// setRemote says where the connection of o leads, or with "" that it has none.
func (o *outbox) setRemote(remote string) {
	o.t.mu.Lock()
	defer o.t.mu.Unlock()
	o.remote = remote
}
