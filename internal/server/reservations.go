package server

import (
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// reservations tracks the writes that are so large that a full cache must evict keys before they can run.
//
// Valkey stores such a value first and evicts afterwards, so for a while it holds both the value and the keys to be
// evicted. Here the write waits until the cache has evicted as much as the write adds, and is then retried.
//
// Evicting for all waiting writes at once would often evict too much, because several clients tend to ask for the same
// thing, such as the next layer of one Bloom filter. So only one reservation is active. The other writes also wait for
// it to end, and then check whether they still need memory.
//
// It is safe for concurrent use.
type reservations struct {
	active atomic.Pointer[command.Reservation] // nil for none
	unseen atomic.Bool                         // the housekeeper has not seen the active reservation yet
	ended  event.Signal
}

// current returns the size of the active reservation, and the keys that must not be evicted for it.
func (cs *reservations) current() (bytes int64, except keyspace.Hashes) {
	if c := cs.active.Load(); c != nil {
		return c.Bytes, c.Keys
	}
	return 0, nil
}

// pending reports whether a write waits for eviction.
func (cs *reservations) pending() bool { return cs.active.Load() != nil }

// add makes c the active reservation, unless another is active. The returned event fires when the active one ends.
func (cs *reservations) add(c *command.Reservation) event.Event {
	ended := cs.ended.Next()
	activated := cs.active.CompareAndSwap(nil, c)
	if activated {
		cs.unseen.Store(true)
	}
	return ended
}

// take reports whether a reservation has become active since the last call. If so, the caller has to call end.
func (cs *reservations) take() bool { return cs.unseen.Swap(false) }

// end ends the active reservation, records whether it failed, and wakes all waiting writes to retry.
func (cs *reservations) end(failed bool) {
	cs.active.Swap(nil).Failed.Store(failed)
	cs.ended.Fire()
}
