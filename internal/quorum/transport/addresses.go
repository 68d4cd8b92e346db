package transport

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"

	"sigrun/internal/quorum"
)

// connect makes a TCP connection to a member, and relies on DNS as little as it can:
//
//   - While the heartbeat connection is open, other connections go to the same IP address.
//   - Otherwise it resolves the host name. If that fails, it tries the IP address from which the member last connected,
//     and then the one to which the name last resolved.
//
// The other end checks that it is the intended recipient. A probe always resolves the name, because its purpose is to
// find out which server the name reaches.
func (t *Transport) connect(ctx context.Context, to quorum.Addr, k kind) (net.Conn, error) {
	dialer := t.opts.Dialer
	dialer.TLS, dialer.ResetOnClose, dialer.ConnectTimeout = nil, true, t.opts.Timeout
	linked, earlier := t.knownAddresses(to)
	if k != kindProbe && linked != "" {
		return t.dialSocket(dialer, ctx, linked)
	}
	socket, err := t.dialSocket(dialer, ctx, to.Link())
	if err == nil {
		t.noteAddress(t.lastSeen, to, socket.RemoteAddr())
	}
	if _, lookupFailed := errors.AsType[*net.DNSError](err); !lookupFailed || k == kindProbe {
		return socket, err
	}
	for _, addr := range earlier {
		socket, err = t.dialSocket(dialer, ctx, addr)
		if err == nil {
			break
		}
	}
	return socket, err
}

// knownAddresses returns the remote address of the heartbeat connection to a member, or "", and the member's earlier
// addresses. Each is ip:port.
func (t *Transport) knownAddresses(of quorum.Addr) (linked string, earlier []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if o := t.outboxes[destination{addr: of}]; o != nil {
		linked = o.remote
	}
	earlier = slices.Compact([]string{t.lastCaller[of], t.lastSeen[of]})
	return linked, slices.DeleteFunc(earlier, func(addr string) bool { return addr == "" })
}

// noteAddress enters the IP address of remote into lastSeen or lastCaller, with the member's quorum port.
func (t *Transport) noteAddress(table map[quorum.Addr]string, of quorum.Addr, remote net.Addr) {
	ip, _, _ := net.SplitHostPort(remote.String()) // a TCP address always has a port
	t.mu.Lock()
	defer t.mu.Unlock()
	table[of] = net.JoinHostPort(ip, strconv.Itoa(of.LinkPort))
}

// setRemote records the remote ip:port of o's connection, or "" if there is none.
func (o *outbox) setRemote(remote string) {
	o.t.mu.Lock()
	defer o.t.mu.Unlock()
	o.remote = remote
}
