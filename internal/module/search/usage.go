package search

import "sync/atomic"

// Usage says how an index has been used, for FT.INFO and for the expiry of a temporary index.
type Usage struct {
	Uses       atomic.Int64
	Cursors    atomic.Int64  // idle cursors, maintained by Service.Cursors
	Incomplete atomic.Int64  // queries that ended without their whole result
	Dialects   atomic.Uint32 // bit n is set once dialect n was used
	Nanos      atomic.Int64  // time spent on indexing

	last      atomic.Int64 // last use on this server, in Unix milliseconds
	elsewhere atomic.Int64 // last possible use on another server, in Unix milliseconds
	expiry    atomic.Int32 // an Expiry
}

// Expiry is how far the nodes of a cluster have come with dropping a temporary index.
type Expiry int32

// The stages of an expiry on one node.
const (
	Unmarked Expiry = iota // no expiry is under way
	Marked                 // another node may drop the index at any time
	Disputed               // the index has been used since it was marked
)

// use records a use at now, in Unix milliseconds. The time is stored first, so a caller that calls Mark and then Last
// cannot miss a use.
func (u *Usage) use(now int64) {
	u.last.Store(now)
	u.expiry.CompareAndSwap(int32(Marked), int32(Disputed))
}

// Last returns when this server has last used the index, in Unix milliseconds.
func (u *Usage) Last() int64 { return u.last.Load() }

// UsedElsewhere records that another server may have used the index at a time, in Unix milliseconds.
func (u *Usage) UsedElsewhere(at int64) { u.elsewhere.Store(max(at, u.elsewhere.Load())) }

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
