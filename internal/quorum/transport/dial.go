package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"sigrun/internal/net/netio"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/sockets"
)

var errOtherProtocol = errors.New("it does not speak the protocol between members")

// Probe asks the server at an address for its Hello. It takes at most Options.Timeout. The error wraps
// quorum.ErrRefused if nobody listens, and quorum.ErrWrongSecret if either end rejects the other's key or certificate.
func (t *Transport) Probe(ctx context.Context, to quorum.Addr) (*quorum.Hello, error) {
	ctx, cancel := context.WithTimeout(ctx, t.opts.Timeout)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	conn, err := t.dial(ctx, to, kindProbe)
	if err != nil {
		return nil, err
	}
	defer closeWith(ctx, conn.NetConn())()

	hello := new(quorum.Hello)
	if err := newFrameReader(conn, maxMessageFrame).readJSON(frameHello, hello); err != nil {
		return nil, explain(ctx, err)
	}
	return hello, nil
}

// DialPipe returns a connection whose other end goes to Handler.Pipe. It takes a few timeouts at most. The caller owns
// the result. If the peer rejects our key, the error appears only on the first read. Until the caller calls SetLinger,
// closing the socket resets it, so that failed attempts hold no ports.
func (t *Transport) DialPipe(ctx context.Context, to quorum.Addr) (*tls.Conn, error) {
	return t.dial(ctx, to, kindPipe)
}

// dial connects and makes the handshake, each within a timeout. For kindMessages, TLS runs over a *bufferedConn.
func (t *Transport) dial(ctx context.Context, to quorum.Addr, k kind) (*tls.Conn, error) {
	config, err := t.clientConfig(k, to.Host)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()

	socket, err := t.connect(ctx, to, k)
	if sockets.Refused(err) {
		return nil, fmt.Errorf("%s: %w", to.Link(), quorum.ErrRefused)
	}
	if err != nil {
		return nil, err
	}
	switch k {
	case kindMessages:
		socket = &bufferedConn{Conn: socket}
	case kindPipe:
		socket = netio.Forwardable(socket)
	}
	ctx, cancelHandshake := context.WithTimeout(ctx, t.opts.Timeout)
	defer cancelHandshake()
	conn := tls.Client(socket, config)
	if _, err = io.WriteString(socket, k.prefix()); err == nil {
		err = conn.HandshakeContext(ctx)
	}
	if err != nil {
		_ = socket.Close() // the first error matters
		return nil, explain(ctx, err)
	}
	return conn, nil
}

// explain says why a handshake has failed, or the first read after it. In TLS 1.3, only that read shows whether the
// server has accepted the client.
func explain(ctx context.Context, err error) error {
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case notTLS:
		return fmt.Errorf("%w; is that a port for clients?", errOtherProtocol)
	case unverified || isCertificateAlert(err):
		return asDistrust(err)
	case errors.Is(err, quorum.ErrWrongSecret):
		return err
	case ctx.Err() != nil:
		return fmt.Errorf("it accepts connections but does not answer. It may be frozen or the network may lose "+
			"large packets (check the MTU): %w", ctx.Err())
	}
	return fmt.Errorf("it hung up; it may be stopping or running another version, or this may not be its "+
		"quorum port: %w", err)
}

// isCertificateAlert reports whether the peer has rejected a certificate. Package tls does not export its alerts.
func isCertificateAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error" && strings.Contains(op.Err.Error(), "certificate")
}
