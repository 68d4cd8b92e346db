package netio

import (
	"math"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/net/netio/outq"
)

// Barriers keep a reply from leaving before what it reports is safe: synced to the AOF, or committed by a quorum.
//
// A loop could wait for the disk or the network before it writes. But it would run no commands meanwhile, so few writes
// would share each sync. Instead the loop goes on, and only the output waits. A barrier is a position in a stream that
// all loops share, in practice an offset of the feed. The code that syncs or commits the stream calls Server.Release. A
// connection's output of one turn is sent when the released position has reached the highest of:
//
//   - the turn's Loop.SetBarrier;
//   - the barriers that Loop.QueueAfter was given for the connection;
//   - the answer of the guard (Server.SetGuard), unless all the output came through QueueAfter. The guard makes
//     waiting the default, so that a new kind of output is safe even if its author forgets about barriers.
//
// Output that all came through Loop.QueueExempt waits for none of them.
//
// A release may never come, or come too late. Output that acknowledges a write is therefore marked as a promise
// (Conn.Promise), and there are three more rules:
//
//   - When the disk fails, Server.ReleaseReads lets other output go, so that clients can still read.
//   - A cluster's primary may be replaced while it is cut off or frozen. So a promise leaves only while the server
//     holds a lease (Server.SetLease), and only in the term in which it was made.
//   - When a quorum's leader is deposed, its uncommitted positions may be filled with other writes, and then released.
//     Server.Revoke ends all present connections, and no later release applies to them.
//
// A promise that cannot be kept closes its connection, which tells the client that the outcome is unknown.
//
// This file has the state that all loops share. holds.go has each loop's part.

// barriers is what decides, for all loops, which output may leave. Any goroutine may use it.
type barriers struct {
	released   atomic.Uint64 // barriers up to this position are released
	readable   atomic.Uint64 // like released, but only for output that acknowledges no write
	generation atomic.Uint32 // counts the calls of Revoke
	guard      atomic.Pointer[func() uint64]
	lease      Lease
	clk        clock.Clock
}

// SetGuard makes a barrier the default for all output. A loop calls f after the handler has made
// output and before any of it is sent, and holds it back as for SetBarrier(f()). Only Loop.QueueAfter
// and Loop.QueueExempt avoid that.
//
// Loops call f concurrently, maybe several times in a turn, and from within Loop.Send. It must not
// block or use the loop. Any goroutine may call SetGuard, but only once.
func (s *Server) SetGuard(f func() uint64) {
	first := s.barriers.guard.CompareAndSwap(nil, &f)
	invariant.Assert(first, "netio: a second guard")
}

// Revoke ends all connections for which Open has been called. Output that has not passed its barrier
// yet never leaves them, whatever is released later and whatever the guard says. They close soon
// with ErrDropped, but may get a Tick until then. Any goroutine may call Revoke; it never blocks.
func (s *Server) Revoke() {
	s.barriers.generation.Add(1)
	for _, l := range s.loops {
		l.postCall((*Loop).closeDropped)
	}
}

// Released is the position up to which barriers have been released.
func (s *Server) Released() uint64 { return s.barriers.released.Load() }

// Release lets go of all output held by barriers up to n. Any goroutine may call it;
// a smaller n than before changes nothing.
func (s *Server) Release(n uint64) {
	if raise(&s.barriers.released, n) {
		s.wakeHeld()
	}
}

// ReleaseReads releases barriers up to n, but only for output that acknowledges no write (see Conn.Promise). Call it
// when Release may never come, as after a disk error. A connection whose acknowledgement still waits a second later is
// closed with ErrUnkept.
func (s *Server) ReleaseReads(n uint64) {
	if raise(&s.barriers.readable, n) {
		s.wakeHeld()
	}
}

// SetLease allows write acknowledgements (see Conn.Promise) to be sent until the given monotonic time, or indefinitely
// for NoLease. After that they wait for a renewal. Acknowledgements from an earlier term are never sent: their
// connections close with ErrRevoked.
//
// SetLease reports whether it has renewed a lease that had run out. One goroutine at a time may
// call it.
func (s *Server) SetLease(term uint32, until clock.Mono) (resumed bool) {
	lease := &s.barriers.lease
	lease.term.Store(term) // store the term first, so that old acknowledgements cannot use the new expiry
	before := lease.until.Swap(until)
	now := s.opts.Clock.Mono()
	resumed = before <= now && now < until
	if resumed {
		s.wakeHeld()
	}
	return resumed
}

// raise moves position at up to n, and reports whether it was lower.
func raise(at *atomic.Uint64, n uint64) bool {
	for old := at.Load(); old < n; old = at.Load() {
		if at.CompareAndSwap(old, n) {
			return true
		}
	}
	return false
}

// wakeHeld makes the loops that hold output back check it again.
func (s *Server) wakeHeld() {
	for _, l := range s.loops {
		if l.counts.held.Load() {
			l.postUnhold()
		}
	}
}

// askGuard returns the default barrier for all output so far, from the function given to Server.SetGuard. It returns 0
// if none is set.
func (b *barriers) askGuard() uint64 {
	if f := b.guard.Load(); f != nil {
		return (*f)()
	}
	return 0
}

func (b *barriers) passed() outq.Passed {
	return outq.Passed{All: b.released.Load(), Reads: b.readable.Load()}
}

// passedFor returns which output of c may leave now. It reads the clock anew for each connection,
// because the process may have been frozen since the last one.
func (b *barriers) passedFor(c *Conn) outq.Passed {
	p := b.passed()
	if c.owesPromise() {
		lapsed := b.lease.until.Load() != NoLease && !b.lease.Holds(b.clk.Mono())
		p.NoPromises = lapsed || c.revoked()
	}
	p.Nothing = b.dropped(c) // check last, so that a release after a Revoke has no effect on c
	return p
}

// dropped reports whether Revoke was called since c was opened.
func (b *barriers) dropped(c *Conn) bool { return c.generation != b.generation.Load() }

// NoLease is the expiry time of a lease that never expires.
const NoLease = math.MaxInt64

// Lease is the period during which a server may acknowledge writes; see Server.SetLease. Any goroutine may read it.
type Lease struct {
	until clock.Atomic[clock.Mono] // expiry time
	term  atomic.Uint32
}

// Holds reports whether the lease is valid at now.
func (l *Lease) Holds(now clock.Mono) bool { return now < l.until.Load() }

// Term returns the present term.
func (l *Lease) Term() uint32 { return l.term.Load() }
