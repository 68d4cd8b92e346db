package link

import (
	"errors"
	"fmt"
	"os"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/repl"
	"sigrun/internal/repl/drive"
	"sigrun/internal/repl/spool"
	"sigrun/internal/sys/logs"
)

// earlyStream is what arrived on the main link of a dual-channel sync while the snapshot was
// loading: whole chunks in a spool, and then the rest.
type earlyStream struct {
	queue  *spool.Spool
	reader *spool.Reader
	rest   []byte
	chunk  []byte // buffer for one chunk read from the spool
	unread []byte // the part of chunk or rest that read has yet to return

	collected clock.Mono // when the socket was last read
}

// bufferPoll is how often uplink.buffer checks whether another job has arrived.
const bufferPoll = 10 * time.Millisecond

// buffer spools the replication stream until the next job arrives. While the spool is full it stops reading, and the
// primary keeps the rest.
func (l *uplink) buffer() error {
	queue, readers := spool.New(&l.u.d.disk, 1)
	l.early = &earlyStream{
		queue:  queue,
		reader: readers[0],
		rest:   make([]byte, 0, spool.ChunkSize),
		chunk:  make([]byte, spool.ChunkSize),
	}
	for len(l.jobs) == 0 && l.ctx.Err() == nil {
		full, err := l.collect(bufferPoll)
		if err != nil {
			return err
		}
		if full {
			l.busy.Store(false)
			clock.Sleep(bufferPoll) // the spool has no reader yet, so wait for disk space
		}
	}
	l.busy.Store(true)
	return nil
}

// collect reads from the socket into l.early for up to d. It stops sooner if the spool is full.
func (l *uplink) collect(d time.Duration) (full bool, err error) {
	e := l.early
	err = l.conn.SetReadDeadline(clock.Deadline(d))
	for err == nil {
		if len(e.rest) == spool.ChunkSize {
			full = e.queue.Push(e.rest) != nil
			if full {
				break
			}
			e.rest = e.rest[:0]
		}
		var n int
		n, err = l.in.Read(e.rest[len(e.rest):spool.ChunkSize])
		e.rest = e.rest[:len(e.rest)+n]
		buffered := l.u.buffered.Add(int64(n))
		l.u.bufferedPeak.Store(max(l.u.bufferedPeak.Load(), buffered))
	}
	e.collected = clock.Real.Mono()
	if full || errors.Is(err, os.ErrDeadlineExceeded) {
		err = l.conn.SetReadDeadline(time.Time{})
	}
	return full, err
}

// read copies the next buffered bytes into b. It returns 0 and no error once all are consumed.
func (e *earlyStream) read(b []byte) (int, error) {
	if len(e.unread) == 0 {
		n, err := e.reader.Next(e.chunk)
		if err != nil {
			return 0, err
		}
		e.unread = e.chunk[:n]
		if n == 0 {
			e.unread, e.rest = e.rest, nil
		}
	}
	n := copy(b, e.unread)
	e.unread = e.unread[n:]
	return n, nil
}

// readStream reads the next bytes of the stream into b, which is not empty.
func (l *uplink) readStream(b []byte) (int, error) {
	e := l.early
	if e == nil {
		return l.in.Read(b)
	}
	// A primary drops a replica that stops reading, and a long buffer takes long to apply.
	if e.rest != nil && clock.Real.Mono().Sub(e.collected) > bufferPoll {
		_, _ = l.collect(bufferPoll / 5) // a read error recurs once the buffer is drained
		l.busy.Store(true)
	}
	n, err := e.read(b)
	if n == 0 && err == nil {
		l.early = nil
		e.reader.Close()
	}
	l.u.buffered.Add(-int64(n))
	return n, err
}

// apply applies the stream until the link ends.
func (l *uplink) apply() error {
	d := l.u.d
	defer l.u.readEnd.Store(0)
	in := newInput(l.stream.Appetite())
	defer in.free()
	var acks drive.AckPacer
	for {
		if n, err := in.fill(l.readStream); n == 0 && err != nil {
			return err
		}
		l.u.readEnd.Store(int64(d.Feed.End()) + int64(len(in.bytes)))
		if len(in.bytes) > maxStreamBuffer {
			l.stream.Expect(len(in.bytes))
		}
		consumed, ackWanted, err := l.stream.Drain(in.bytes)
		if err != nil {
			return l.applyFailed(err)
		}
		if acks.Due(consumed, ackWanted) {
			l.acknowledge(d.offset(d.Feed.End()), d.durable())
		}
		in.consume(consumed)
		from, to := l.stream.Arriving()
		if in.expect(d.Keyspace.Space(), from, to) {
			l.stream.ExpectPiece(to - from)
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

// applyFailed reports a command of the stream that has failed, and obeys propagation-error-behavior.
func (l *uplink) applyFailed(err error) error {
	if errors.Is(err, exec.ErrStopped) {
		return err
	}
	d := l.u.d
	l.u.failures.Add(1)
	name := ""
	if failed, ok := errors.AsType[*exec.CommandError](err); ok {
		name = failed.Name
	}
	d.lockAndStep(func(n *repl.Node) { n.Replica.Diverged(name, err.Error()) })
	cfg := d.Config
	// On a writable replica any client can cause such a failure.
	if how := cfg.Text(config.PropagationErrorBehavior); how != "ignore" && cfg.Bool(config.ReplicaReadOnly) {
		d.Logf(logs.Warning, "Exiting because propagation-error-behavior is %s.", how)
		d.Fatal(fmt.Errorf("applying a command from the primary: %w", err))
	}
	return err
}
