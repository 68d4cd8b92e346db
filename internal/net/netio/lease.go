package netio

import (
	"math"
	"sync/atomic"
)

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
