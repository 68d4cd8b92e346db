package server

import (
	"sync"
	"sync/atomic"

	"sigrun/internal/exec"
	"sigrun/internal/storage/keyspace"
)

// claims are the writes that are too large for the margin above maxmemory. They wait until the cache
// has evicted as much as they add. Valkey evicts the same keys afterwards, and holds both for a while.
//
// Eviction serves one claim at a time. The others only wait for its end, and then try again. By then
// they may need nothing: several clients often ask for the same filter, or its same next layer.
//
// It is safe for concurrent use.
type claims struct {
	active atomic.Pointer[exec.Claim] // nil for none; changes under mu

	mu     sync.Mutex
	taken  bool // the housekeeper has seen the active claim
	others []*exec.Claim
}

// goal is what eviction aims at.
type goal struct {
	bytes  int64           // that may stay in use
	except keyspace.Hashes // keys that have to stay
}

// goal lowers limit by the active claim, so that other writes do not use up the room made for it.
func (cs *claims) goal(limit int64) goal {
	if c := cs.active.Load(); c != nil {
		return goal{limit - c.Bytes, c.Keys}
	}
	return goal{bytes: limit}
}

// pending reports whether a write waits for eviction.
func (cs *claims) pending() bool { return cs.active.Load() != nil }

func (cs *claims) add(c *exec.Claim) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if !cs.pending() {
		cs.active.Store(c)
		return
	}
	cs.others = append(cs.others, c)
}

// take reports whether a claim has become active since the last call. If so, the caller has to call end.
func (cs *claims) take() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.taken || !cs.pending() {
		return false
	}
	cs.taken = true
	return true
}

// end lets all writes try again. failed is about the active claim.
func (cs *claims) end(failed bool) {
	cs.mu.Lock()
	served, others := cs.active.Swap(nil), cs.others
	cs.taken, cs.others = false, nil
	cs.mu.Unlock()

	served.Done(failed)
	for _, c := range others {
		c.Done(false)
	}
}
