package netio

import (
	"math"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/net/netio/outq"
)

// barriers is what decides, for all loops, which output may leave. Any goroutine may use it.
type barriers struct {
	released   atomic.Uint64 // all barriers up to here
	readable   atomic.Uint64 // barriers up to here for output that promises nothing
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

// ReleaseReads is Release for the output of connections that have not called
// Promise in the turn that it comes from. It means that Release may never come: a connection
// whose promise still waits a second later is closed with ErrUnkept.
func (s *Server) ReleaseReads(n uint64) {
	if raise(&s.barriers.readable, n) {
		s.wakeHeld()
	}
}

// SetLease lets promises leave until a time on the clock's Mono, or always for NoLease. After that
// time they wait for a renewal. The promises of an earlier term never leave: their connections
// close with ErrRevoked.
//
// SetLease reports whether it has renewed a lease that had run out. One goroutine at a time may
// call it.
func (s *Server) SetLease(term uint32, until int64) (resumed bool) {
	lease := &s.barriers.lease
	lease.term.Store(term) // first, so that no promise of the old term can use the new time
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

// wakeHeld has loops look for what may leave now.
func (s *Server) wakeHeld() {
	for _, l := range s.loops {
		if l.counts.held.Load() {
			l.postUnhold()
		}
	}
}

// askGuard returns the guard's barrier for all output so far, or 0 without a guard.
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
	p.Nothing = b.dropped(c) // last, so that no release that follows a Revoke counts
	return p
}

// dropped reports whether Revoke was called since c was opened.
func (b *barriers) dropped(c *Conn) bool { return c.born != b.generation.Load() }

// NoLease is the end of a lease that never runs out.
const NoLease = math.MaxInt64

// Lease is the time for which a server may send promises; see Server.SetLease. Any goroutine may
// read it.
type Lease struct {
	until atomic.Int64 // by the clock's Mono
	term  atomic.Uint32
}

// Holds reports whether promises may leave at a time on the clock's Mono.
func (l *Lease) Holds(now int64) bool { return now < l.until.Load() }

// Term returns the present term.
func (l *Lease) Term() uint32 { return l.term.Load() }
