package link

import (
	"errors"
	"os"
	"slices"
	"time"

	"sigrun/internal/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/logs"
	"sigrun/internal/repl"
	"sigrun/internal/repl/spool"
)

// earlyStream is what arrived on the main link of a dual-channel sync while the snapshot was
// loading: whole chunks in a spool, and then the rest.
type earlyStream struct {
	reader *spool.Reader
	rest   []byte
}

// bufferPoll is how often buffer looks for its next job.
const bufferPoll = 10 * time.Millisecond

// buffer collects the stream until there is another job. Without room it stops reading, and
// the primary keeps the rest.
func (l *uplink) buffer() error {
	queue, readers := spool.New(&l.u.d.disk, 1)
	e := &earlyStream{reader: readers[0], rest: make([]byte, 0, spool.ChunkSize)}
	l.early = e
	for len(l.jobs) == 0 && l.ctx.Err() == nil {
		if len(e.rest) == spool.ChunkSize {
			if queue.Push(e.rest) != nil {
				l.busy.Store(false)
				clock.Sleep(bufferPoll)
				continue
			}
			e.rest = e.rest[:0]
		}
		_ = l.conn.SetReadDeadline(clock.Deadline(bufferPoll)) // if this fails, so does the read
		n, err := l.in.Read(e.rest[len(e.rest):spool.ChunkSize])
		e.rest = e.rest[:len(e.rest)+n]
		l.u.bufferedPeak.Store(max(l.u.bufferedPeak.Load(), l.u.buffered.Add(int64(n))))
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
	}
	l.busy.Store(true)
	return l.conn.SetReadDeadline(time.Time{})
}

// readStream reads the next bytes of the stream into b, which holds at least a chunk.
func (l *uplink) readStream(b []byte) (int, error) {
	e := l.early
	if e == nil {
		return l.in.Read(b)
	}
	n, err := e.reader.Next(b)
	if n == 0 && err == nil {
		n, l.early = copy(b, e.rest), nil
		e.reader.Close()
	}
	l.u.buffered.Add(-int64(n))
	return n, err
}

// The size of the buffer for the stream, in bytes. It grows for a larger command or
// transaction, and keeps that room up to maxStreamBuffer.
const (
	minStreamBuffer = 2 * spool.ChunkSize
	maxStreamBuffer = 8 << 20
)

// apply applies the stream until the link ends.
func (l *uplink) apply() error {
	d := l.u.d
	defer l.u.readEnd.Store(0)
	buf := make([]byte, 0, minStreamBuffer)
	for {
		buf = slices.Grow(buf, spool.ChunkSize)
		n, err := l.readStream(buf[len(buf):cap(buf)])
		if n == 0 && err != nil {
			return err
		}
		buf = buf[:len(buf)+n]
		l.u.readEnd.Store(int64(d.Engine.Feed.End()) + int64(len(buf)))
		consumed, ackWanted, err := l.stream.Apply(buf)
		if err != nil {
			return l.applyFailed(err)
		}
		if ackWanted {
			l.acknowledge(d.offset(d.Engine.Feed.End()), d.durable())
		}
		switch rest := buf[consumed:]; {
		case cap(buf) > maxStreamBuffer && len(rest) < minStreamBuffer:
			buf = append(make([]byte, 0, minStreamBuffer), rest...)
		case consumed > 0:
			buf = buf[:copy(buf, rest)]
		}
	}
}

// acknowledge answers GETACK, unless the link was hung up before the offsets were read. They
// could then count bytes of another history.
func (l *uplink) acknowledge(applied, durable int64) {
	if l.ctx.Err() == nil {
		l.write(repl.Ack(applied, durable))
	}
}

func (l *uplink) applyFailed(err error) error {
	if errors.Is(err, exec.ErrStopped) {
		return err
	}
	d := l.u.d
	l.u.failures.Add(1)
	d.event(func(n *repl.Node) { n.Replica.Diverged(err.Error()) })
	cfg := d.Engine.Config
	// On a writable replica any client can cause such a failure.
	if how := cfg.Text(config.PropagationErrorBehavior); how != "ignore" && cfg.Bool(config.ReplicaReadOnly) {
		d.Engine.Logf(logs.Warning, "Exiting because propagation-error-behavior is %s.", how)
		d.Exit(1)
	}
	return err
}
