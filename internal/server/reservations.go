package server

import (
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// reservations makes room for the writes that are too large to fit on top of a full cache.
//
// Valkey stores such a value first and evicts afterwards, so for a while it holds both the value and the keys that have
// to go. Here the write waits until the cache has evicted as much as the write adds, and then starts again.
//
// Evicting for all waiting writes at once would often evict too much, because several clients tend to ask for the same
// thing, such as the next layer of one Bloom filter. So only one claim is active. The other writes wait for its end as
// well, and then find out whether they still need anything.
//
// It is safe for concurrent use.
type reservations struct {
	active atomic.Pointer[command.Reservation] // nil for none
	unseen atomic.Bool                         // the housekeeper has yet to take the active claim
	ended  event.Signal
}

// goal is what eviction aims at.
type goal struct {
	bytes  int64           // that may stay in use
	except keyspace.Hashes // keys that have to stay
}

// goal lowers limit by the active claim, so that other writes do not use up the room made for it.
func (cs *reservations) goal(limit int64) goal {
	if c := cs.active.Load(); c != nil {
		return goal{limit - c.Bytes, c.Keys}
	}
	return goal{bytes: limit}
}

// pending reports whether a write waits for eviction.
func (cs *reservations) pending() bool { return cs.active.Load() != nil }

// add makes c the active claim unless there is one, and returns the end of whichever is active.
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

// end lets all writes try again. failed is about the active claim.
func (cs *reservations) end(failed bool) {
	cs.active.Swap(nil).Failed.Store(failed)
	cs.ended.Fire()
}
