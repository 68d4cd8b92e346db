package link

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"

	"sigrun/internal/exec"
	"sigrun/internal/repl"
	"sigrun/internal/repl/drive"
)

// uplink is a connection to the primary. Its goroutine reads lines and reports them, unless
// the node has given it a job: to load a snapshot, or to buffer or apply the stream. It implements drive.Link.
type uplink struct {
	u      *upstream
	id     repl.LinkID
	ctx    context.Context // ending it closes the connection
	cancel context.CancelFunc
	jobs   chan func() error
	outbox chan string
	busy   atomic.Bool  // the goroutine works, instead of waiting for the primary
	conn   net.Conn     // set before the node hears of the connection
	stream *exec.Stream // set before the apply job is queued

	// Only the goroutine that executes run uses these fields.
	in      *bufio.Reader
	readErr error
	early   *earlyStream // nil unless a part of the stream came during the load
}

const (
	maxJobs    = 2 // a link gets Load or Buffer, and then Apply
	outboxSize = 256
	readBuffer = 64 << 10 // also the longest line
)

func newUplink(u *upstream, id repl.LinkID) *uplink {
	l := &uplink{u: u, id: id, jobs: make(chan func() error, maxJobs), outbox: make(chan string, outboxSize)}
	l.ctx, l.cancel = context.WithCancel(u.d.ctx)
	l.in = bufio.NewReaderSize(l, readBuffer)
	return l
}

// run connects, and then does the jobs and reads the lines until the link ends.
func (l *uplink) run(addr repl.Addr) {
	d := l.u.d
	select {
	case <-d.ready:
	case <-l.ctx.Done():
	}
	drive.BeforeDial(l, addr)
	var err error
	l.conn, err = d.Dialer.Open(l.ctx, addr.HostPort())
	if err == nil {
		d.running.Go(l.writeOutbox)
		d.lockAndStep(func(n *repl.Node) { n.Replica.Connected(l.id) })
	}
	for err == nil {
		select {
		case job := <-l.jobs:
			err = job()
		default:
			err = l.readLine()
		}
	}
	if l.ctx.Err() != nil {
		err = errors.New("closed by this server")
	}
	l.cancel()
	if l.early != nil {
		l.early.reader.Close()
		l.u.buffered.Store(0)
	}
	d.lockAndStep(func(n *repl.Node) { n.Replica.Lost(l.id, err.Error()) })
}

var errHungUp = errors.New("the primary closed the connection")

// Read reads from the connection. It never returns io.EOF, because no end is expected.
func (l *uplink) Read(b []byte) (int, error) {
	l.busy.Store(false)
	n, err := l.conn.Read(b)
	l.busy.Store(n > 0)
	l.u.received.Add(uint64(n))
	if err == io.EOF {
		err = errHungUp
	}
	l.readErr = err
	return n, err
}

func (l *uplink) readLine() error {
	line, err := l.in.ReadSlice('\n')
	if err != nil {
		return err
	}
	if text := strings.TrimRight(string(line), "\r\n"); text != "" { // an empty line is only a keep-alive
		l.u.d.lockAndStep(func(n *repl.Node) { n.Replica.Line(l.id, text) })
	}
	return l.ctx.Err()
}

// send queues text for the primary without blocking. It closes the link if the queue is full, which means that the
// primary has not read for minutes.
func (l *uplink) send(text string) {
	select {
	case l.outbox <- text:
	default:
		l.cancel()
	}
}

func (l *uplink) writeOutbox() {
	for {
		select {
		case <-l.ctx.Done():
			return
		case text := <-l.outbox:
			l.write(text)
		}
	}
}

// write ignores errors. The reader notices a broken connection too, but only after it has
// applied what the primary sent last.
func (l *uplink) write(text string) { _, _ = io.WriteString(l.conn, text) }
