package daemon

import (
	"bufio"
	"context"
	"io"
	"net"
	"sync"
	"time"

	"sigrun/internal/base/event"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/sentinel"
	"sigrun/internal/sys/logs"
)

const (
	handshakeTimeout = 10 * time.Second
	maxReply         = 4 << 20 // bytes; INFO has a few thousand
)

// socketLink is a Link over TCP or TLS, with a goroutine for each direction.
type socketLink struct {
	process *process
	ctx     context.Context // cancelled to close the connection
	cancel  context.CancelFunc
	queued  event.Wakeup

	// step is the lock that the Driver holds during a step. It guards unsent, so that the commands of one step, such as
	// a transaction, leave in one write.
	step   *sync.Mutex
	unsent []byte // encoded commands; bounded by sentinel.MaxPending
}

func (p *process) Dial(to sentinel.Dial, report LinkEvents) Link {
	l := &socketLink{process: p, queued: event.NewWakeup(), step: &report.driver.mu}
	l.ctx, l.cancel = context.WithCancel(p.ctx)
	p.running.Go(func() {
		err := l.run(to, report)
		if l.ctx.Err() == nil {
			p.opt.Logf(logs.Verbose, "The link to %s failed: %v", to.Addr, err)
		}
		report.Lost()
	})
	return l
}

// run connects, and reads replies until the connection ends.
func (l *socketLink) run(to sentinel.Dial, report LinkEvents) error {
	dialer := l.process.opt.Dialer
	dialer.ServerName = to.Name
	dialer.ConnectTimeout = DialTimeout
	dialer.HandshakeTimeout = handshakeTimeout
	dialer.ResetOnClose = true // see Link.Close
	conn, err := dialer.Open(l.ctx, to.Addr.String())
	if err != nil {
		return err
	}
	l.process.running.Go(func() { l.write(conn) })
	report.Connected(conn.LocalAddr().(*net.TCPAddr).IP.String())

	limited := &io.LimitedReader{R: conn}
	in := bufio.NewReader(limited)
	for {
		limited.N = maxReply
		r, err := client.ReadReply(in)
		if err != nil {
			return err
		}
		report.Received(r)
	}
}

func (l *socketLink) Send(command []string) {
	l.unsent = resp.AppendCommand(l.unsent, command...)
	l.queued.Raise()
}

func (l *socketLink) Close() { l.cancel() }

// write sends the queued commands until the link is closed. It leaves errors to the reader.
func (l *socketLink) write(conn net.Conn) {
	var batch []byte
	for l.queued.Wait(l.ctx) {
		l.step.Lock()
		batch, l.unsent = l.unsent, batch[:0]
		l.step.Unlock()
		if len(batch) > 0 {
			_, _ = conn.Write(batch)
		}
	}
}
