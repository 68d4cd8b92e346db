package link

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/repl"
	"sigrun/internal/repl/spool"
)

// replicaConn is a connection from a replica. It implements session.Link. All output goes through
// the connection's mailbox, which keeps its order.
type replicaConn struct {
	d       *driver
	id      repl.PeerID
	session *session.Session
	sent    *atomic.Uint64 // total bytes sent to all replicas

	ctx    context.Context // ends when the connection takes no more output
	cancel context.CancelFunc

	loaded     chan struct{} // closed once the replica is known to be done with any snapshot
	markLoaded func()        // closes loaded; idempotent
	borrowed   atomic.Int64  // bytes; see borrow

	// These belong to the session's loop.
	options   repl.Options
	whenReady func() // to be called when the socket has taken all output
	unsent    int
}

func newReplicaConn(d *driver, s *session.Session, sent *atomic.Uint64) *replicaConn {
	p := &replicaConn{d: d, id: repl.PeerID(s.ID), session: s, sent: sent, loaded: make(chan struct{})}
	p.markLoaded = sync.OnceFunc(func() { close(p.loaded) })
	p.ctx, p.cancel = context.WithCancel(d.ctx)
	p.options.Addr.Host = "?"
	if remote := s.Conn.Socket().Remote(); remote.IsValid() {
		p.options.Addr.Host = remote.Addr().Unmap().String()
	}
	return p
}

// becomeReplica keeps replies and messages away from the connection. They would end up in
// the middle of the snapshot or the stream.
func (p *replicaConn) becomeReplica(w *exec.World) {
	s := p.session
	w.MakeReplica(s)
	if p.d.Config.Bool(config.ReplDisableTCPNoDelay) {
		_ = s.Conn.Socket().Coalesce() // a failure only costs bandwidth
	}
}

// write queues a copy of b. It runs on the session's loop.
func (p *replicaConn) write(b []byte) {
	p.count(len(b))
	p.session.Conn.Write(b)
}

// These limit the bytes that offer queues on the connection. queuedWhenFull applies if the socket has just filled up,
// and queuedAtMost if nothing can be sent directly, as with TLS. While memory is short, all replicas share the latter.
const (
	queuedWhenFull = 4 << 10
	queuedAtMost   = 2 << 20
)

// offer sends or queues a prefix of b and returns its length; the caller keeps the rest. Where possible, it sends at
// once and without a copy. If the socket fills up, it queues a little more, so that Drained will be called.
func (p *replicaConn) offer(b []byte) (taken int) {
	c := p.session.Conn
	room := queuedAtMost
	for taken < len(b) {
		n := c.Loop().Send(c, 0, 0, b[taken:], "")
		if n == 0 {
			break
		}
		taken += n
		room = queuedWhenFull
	}
	p.count(taken)
	if len(b)-taken > queuedWhenFull {
		p.d.Limiter.Poll() // one turn may make such a copy for each replica
	}
	if p.d.Limiter.Short() {
		share := queuedAtMost / max(len(p.d.down.allStreams()), 1)
		room = min(room, spool.ChunkSize, max(share, queuedWhenFull))
	}
	queued := min(len(b)-taken, max(room-c.Pending(), 0))
	p.write(b[taken : taken+queued])
	return taken + queued
}

func (p *replicaConn) count(sent int) {
	p.session.Usage.NetOut += uint64(sent)
	p.sent.Add(uint64(sent))
}

// ifReady calls f now, or when the socket has taken all output. It runs on the session's loop.
func (p *replicaConn) ifReady(f func()) {
	if p.session.Backlog.Present {
		p.whenReady = f
		return
	}
	f()
}

// sendText sends a short text. Any goroutine may call it; it never blocks.
func (p *replicaConn) sendText(text string) { p.session.Conn.Post(func() { p.write([]byte(text)) }) }

// send sends b, if possible without a copy. The result is closed when the caller may reuse b and send more. It is never
// closed if the connection ends first.
func (p *replicaConn) send(b []byte) <-chan struct{} {
	done := make(chan struct{})
	var step func()
	step = func() {
		switch {
		case p.ctx.Err() != nil:
		case p.session.Backlog.Present:
			p.whenReady = func() { p.session.Conn.Post(step) }
		default:
			b = b[p.offer(b):]
			if len(b) == 0 {
				close(done)
			} else {
				p.session.Conn.Post(step) // a backlog shows only after this turn
			}
		}
	}
	p.session.Conn.Post(step)
	return done
}

// await waits for event, and returns false if the connection ends first.
func (p *replicaConn) await(event <-chan struct{}) bool {
	select {
	case <-event:
		return true
	case <-p.ctx.Done():
		return false
	}
}

// borrow returns a buffer of that many chunks, which counts for the connection until giveBack. Many replicas can need
// one at the same moment, so it waits while memory is short and such buffers are a cause. It returns nil if the
// connection ends first.
func (p *replicaConn) borrow(chunks int) []byte {
	limiter, all := p.d.Limiter, &p.d.down.borrowed
	for limiter.Poll(); limiter.Short() && limiter.Matters(all.Load()) && p.ctx.Err() == nil; limiter.Poll() {
		clock.Sleep(spillPeriod)
	}
	if p.ctx.Err() != nil {
		return nil
	}
	p.charge(chunks * spool.ChunkSize)
	return bytes.Repeat([]byte{1}, chunks*spool.ChunkSize) // touched, so that the next measurement includes it
}

func (p *replicaConn) giveBack(buf []byte) { p.charge(-len(buf)) }

func (p *replicaConn) charge(size int) {
	p.borrowed.Add(int64(size))
	p.d.down.borrowed.Add(int64(size))
}

// fail reports an error of a goroutine that serves p.
func (p *replicaConn) fail(err error) {
	p.d.concurrentStep(func(n *repl.Node) { n.Primary.Failed(p.id, err.Error()) })
}

var errDropped = errors.New("dropped by replication")

// drop closes the connection: after the queued output if flush is set, and otherwise at once.
func (p *replicaConn) drop(flush bool) {
	p.cancel()
	p.session.Conn.Post(func() {
		if flush {
			p.ifReady(p.session.Quit)
		} else {
			p.session.Abort(errDropped)
		}
	})
}

// Drained implements session.Link.
func (p *replicaConn) Drained() {
	if f := p.whenReady; f != nil {
		p.whenReady = nil
		f()
	}
}

// Closed implements session.Link.
func (p *replicaConn) Closed() {
	p.cancel()
	p.d.concurrentStep(func(n *repl.Node) { n.Primary.Closed(p.id) })
}

// Unsent implements session.Link.
func (p *replicaConn) Unsent() int { return p.unsent }

// Buffers implements session.Link.
func (p *replicaConn) Buffers() int {
	if !p.d.Limiter.Matters(p.d.down.borrowed.Load()) { // a few syncs must not pay for what clients hold
		return 0
	}
	return int(p.borrowed.Load())
}
