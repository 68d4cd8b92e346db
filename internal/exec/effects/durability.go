package effects

import (
	"sync/atomic"

	"sigrun/internal/storage/feed"
)

// Store makes the feed durable. *aof.Writer is one.
type Store interface {
	// Flush starts to make the feed durable up to an offset, and reports whether it
	// already is.
	Flush(upTo uint64) bool
	// Safe is the offset before which the feed is durable.
	Safe() uint64
}

// Durability ties the feed to its Store, if it has one. It is safe for concurrent use.
type Durability struct {
	Feed  *feed.Feed
	store atomic.Pointer[Store]
}

// SetStore makes s responsible for the feed from now on.
func (d *Durability) SetStore(s Store) { d.store.Store(&s) }

// Enabled reports whether there is a store.
func (d *Durability) Enabled() bool { return d.store.Load() != nil }

// Flush starts to make the whole feed durable. If that is not done yet, it returns false
// and the offset to wait for.
func (d *Durability) Flush() (end uint64, done bool) {
	s := d.store.Load()
	if s == nil {
		return 0, true
	}
	end = d.Feed.End()
	return end, (*s).Flush(end)
}

// Reached reports whether the whole feed is as durable as the settings promise.
func (d *Durability) Reached() bool {
	s := d.store.Load()
	return s == nil || (*s).Safe() >= d.Feed.End()
}
