package keyspace

import (
	"bytes"
	"sync"

	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/tier"
	"sigrun/internal/storage/value"
)

// A cold value that the disk has lost makes every snapshot fail. So a cache evicts its key: at once if a command meets
// it, and in the background if a snapshot does.

// lostKeys collects the keys whose cold values a snapshot has found to be lost, for EvictLost.
type lostKeys struct {
	mu   sync.Mutex
	keys []lostKey
}

type lostKey struct {
	db     int
	name   []byte
	handle tier.Handle
}

// maxLostKeys is the number of lost values at which a failed snapshot stops searching for more, so that it does not
// read all of a dead disk. The next snapshot finds further ones.
const maxLostKeys = 1000

// add records the key of a lost value, and reports whether the list is still below maxLostKeys.
func (lk *lostKeys) add(db int, stub value.Object) (more bool) {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	lk.keys = append(lk.keys, lostKey{db, bytes.Clone(stub.Rec.Key()), stub.Handle()})
	return len(lk.keys) < maxLostKeys
}

func (lk *lostKeys) take() (keys []lostKey) {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	keys, lk.keys = lk.keys, nil
	return keys
}

// EvictLost evicts the keys whose values a snapshot has found lost, as far as the policy allows and no slow command
// holds them. The owner of the Txn holds its worker lock, and has no partition locked.
func (c Cold) EvictLost() {
	t := c.t
	for _, lost := range t.cold.tier.lost.take() {
		k := KeyOf(lost.name)
		if t.Locks.LockUnlessStalled([]Key{k}).Exists() {
			continue
		}
		t.Select(lost.db)
		var l location
		if t.findCold(k, &l) && l.object().Handle() == lost.handle {
			l.evictLost(t, k)
		}
		t.Unlock()
	}
}

// evictLost evicts the key at l if the policy allows that, and reports whether it has.
func (l *location) evictLost(t *Txn, k Key) (evicted bool) {
	policy := t.policy()
	evictable := policy != eviction.NoEviction && (!policy.Volatile() || l.object().Rec.HasExpiry())
	// this server, not another, decides on evictions
	decides := !t.ks.keepExpired.Load() && !t.in(Replay) && !t.Hidden(k.B)
	if !evictable || !decides {
		return false
	}
	t.expireOrEvict(l, k, Evicted)
	return true
}
