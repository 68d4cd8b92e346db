package server

import (
	"sync"
	"sync/atomic"
)

// claim is a write that is too large for the margin above maxmemory. It waits until the cache has
// evicted as much as it adds. Valkey evicts the same keys afterwards, and holds both for a while.
type claim struct {
	bytes int64
	done  func(fits bool)
}

// claims are the writes that wait for eviction. It is safe for concurrent use.
type claims struct {
	bytes atomic.Int64 // their sum; eviction aims that far below maxmemory, so that nobody refills the room

	mu    sync.Mutex
	fresh []claim // the keeper has not seen them yet
}

func (cs *claims) add(c claim) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.bytes.Add(c.bytes)
	cs.fresh = append(cs.fresh, c)
}

// takeFresh returns the claims that were added since the last call. The caller has to end them.
func (cs *claims) takeFresh() []claim {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	taken := cs.fresh
	cs.fresh = nil
	return taken
}

// end lets the writes try again. spare is how many bytes of new data eviction has made room for.
func (cs *claims) end(taken []claim, spare int64) {
	for _, c := range taken {
		cs.bytes.Add(-c.bytes)
		c.done(c.bytes <= spare)
	}
}
