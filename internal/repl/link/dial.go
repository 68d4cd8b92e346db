package link

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"strconv"

	"sigrun/internal/config"
	"sigrun/internal/net/client"
	"sigrun/internal/repl"
)

// dial connects to another server as replication's settings say. The connection ends with ctx.
func (d *driver) dial(ctx context.Context, addr repl.Addr) (net.Conn, error) {
	cfg := d.Engine.Config
	var dialer net.Dialer
	if source := net.ParseIP(cfg.String(config.BindSourceAddr)); source != nil {
		dialer.LocalAddr = &net.TCPAddr{IP: source}
	}
	dialer.SetMultipathTCP(cfg.Bool(config.ReplMPTCP))
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(addr.Host, strconv.Itoa(addr.Port)))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if !cfg.Bool(config.TLSReplication) {
		return conn, nil
	}
	settings, err := d.TLS()
	if err != nil {
		return nil, err
	}
	settings.ServerName = addr.Host
	secure := tls.Client(conn, settings)
	return secure, secure.HandshakeContext(ctx)
}

// maxAnswer is how many bytes ask reads at most.
const maxAnswer = 1 << 20

// ask sends commands to another server on a connection of their own, which ends with ctx. It
// returns one reply for each, or nil.
func (d *driver) ask(ctx context.Context, addr repl.Addr, commands [][]string) []client.Reply {
	socket, err := d.dial(ctx, addr)
	if err != nil {
		return nil
	}
	conn := client.NewConn(socket)
	conn.In.Reset(io.LimitReader(socket, maxAnswer))
	replies, _ := conn.Pipeline(commands...) // every caller can do without them
	return replies
}
