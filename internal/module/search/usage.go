package search

import (
	"sync/atomic"

	"sigrun/internal/base/clock"
)

// Usage says how an index has been used, for FT.INFO and for the expiry of a temporary index.
type Usage struct {
	Uses       atomic.Int64
	Cursors    atomic.Int64  // idle cursors, maintained by Service.Cursors
	Incomplete atomic.Int64  // queries that ended without their whole result
	Dialects   atomic.Uint32 // bit n is set once dialect n was used
	Nanos      atomic.Int64  // time spent on indexing

	last      clock.Atomic[clock.UnixMilli] // last use on this server
	elsewhere clock.Atomic[clock.UnixMilli] // last possible use on another server
	expiry    atomic.Int32                  // an Expiry
}

// Expiry is how far the nodes of a cluster have come with dropping a temporary index.
type Expiry int32

// The stages of an expiry on one node.
const (
	Unmarked Expiry = iota // no expiry is under way
	Marked                 // another node may drop the index at any time
	Disputed               // the index has been used since it was marked
)

// use records a use at now. The time is stored first, so a caller that calls Mark and then Last
// cannot miss a use.
func (u *Usage) use(now clock.UnixMilli) {
	u.last.Store(now)
	u.expiry.CompareAndSwap(int32(Marked), int32(Disputed))
}

// Last returns when this server has last used the index.
func (u *Usage) Last() clock.UnixMilli { return u.last.Load() }

// UsedElsewhere records that another server may have used the index at a time.
func (u *Usage) UsedElsewhere(at clock.UnixMilli) { u.elsewhere.Store(max(at, u.elsewhere.Load())) }

// Expiry returns the stage of the index's expiry.
func (u *Usage) Expiry() Expiry { return Expiry(u.expiry.Load()) }

// Mark begins an expiry. It reports false if the index has been used since an earlier mark.
func (u *Usage) Mark() bool {
	u.expiry.CompareAndSwap(int32(Unmarked), int32(Marked))
	return u.Expiry() == Marked
}

// Unmark cancels the expiry of an index that was used after it was marked. The caller knows that the other primaries
// keep the index.
func (u *Usage) Unmark() { u.expiry.CompareAndSwap(int32(Disputed), int32(Unmarked)) }
