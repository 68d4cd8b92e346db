package daemon

import (
	"bufio"
	"context"
	"io"
	"net"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/net/peer"
	"sigrun/internal/net/resp"
	"sigrun/internal/sentinel"
	"sigrun/internal/sys/logs"
)

const (
	// dialTimeout is short because TCP repeats its first packet less and less often. A new dial
	// finds a server within a second of its return.
	dialTimeout      = 2 * time.Second
	handshakeTimeout = 10 * time.Second
	maxReply         = 4 << 20 // bytes; INFO has a few thousand
)

// link is one connection, with a goroutine for each direction.
type link struct {
	d      *Daemon
	ctx    context.Context // ending it closes the connection
	cancel context.CancelFunc
	unsent []byte // guarded by Daemon.mu; sentinel.MaxPending bounds it
	wakeup peer.Signal
}

func (d *Daemon) open(to sentinel.Dial) *link {
	l := &link{d: d, wakeup: peer.NewSignal()}
	l.ctx, l.cancel = context.WithCancel(d.ctx)
	d.running.Go(func() {
		if err := l.run(to); l.ctx.Err() == nil {
			d.opt.Logf(logs.Verbose, "The link to %s failed: %v", to.Addr, err)
		}
		d.Step(func(n *sentinel.Node) { n.Lost(to.Link) })
	})
	return l
}

func (l *link) run(to sentinel.Dial) error {
	conn, err := l.dial(to)
	if err != nil {
		return err
	}
	l.d.running.Go(func() { l.write(conn) })
	l.d.Step(func(n *sentinel.Node) { n.Connected(to.Link, conn.LocalAddr().(*net.TCPAddr).IP.String()) })
	limited := &io.LimitedReader{R: conn}
	for in := bufio.NewReader(limited); ; {
		limited.N = maxReply
		r, err := client.ReadReply(in)
		if err != nil {
			return err
		}
		l.d.Step(func(n *sentinel.Node) { n.Received(to.Link, r) })
	}
}

func (l *link) dial(to sentinel.Dial) (net.Conn, error) {
	dialer := l.d.opt.Dialer
	dialer.ServerName = to.Name
	dialer.ConnectTimeout = dialTimeout
	dialer.HandshakeTimeout = handshakeTimeout
	// An order that is stuck in a partition must not arrive long after the link was given up.
	dialer.ResetOnClose = true
	return dialer.Open(l.ctx, to.Addr.String())
}

// send never blocks. REQUIRES: Daemon.mu.
func (l *link) send(command []string) {
	l.unsent = resp.AppendCommand(l.unsent, command...)
	l.wakeup.Raise()
}

// write sends the commands of each step together. It leaves errors to the reader.
func (l *link) write(conn net.Conn) {
	var out []byte
	for l.wakeup.Wait(l.ctx) {
		l.d.mu.Lock()
		out, l.unsent = l.unsent, out[:0]
		l.d.mu.Unlock()
		if len(out) > 0 {
			_, _ = conn.Write(out)
		}
	}
}
