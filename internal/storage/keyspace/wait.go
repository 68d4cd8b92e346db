package keyspace

import (
	"bytes"
	"slices"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/keyspace/shardlock"
)

// Waiter is a client that is blocked on some keys. It is queued in each key's shard,
// where writers find it (see Waits.NextReady). Its fields don't change while it waits. To
// serve or remove it, a transaction must lock the shards of all its keys, so only one
// can do so. A writer locks those shards before it changes anything (see Waits.Missing).
type Waiter struct {
	Keys  []Key  // the waiter's own
	All   []Key  // of its command: first Keys, then those that it writes to
	DB    int    //
	Class string // name of the class of value that it waits for
	Gone  bool   // it also wakes when a key is deleted
	Owner any    // the caller's state for this wait

	spots []spot // in the queues of Keys; none when it does not wait
}

// Waiting reports whether b is queued for any key.
func (b *Waiter) Waiting() bool { return len(b.spots) > 0 }

// destinations returns the keys that serving b may make ready in turn.
func (b *Waiter) destinations() []Key { return b.All[min(len(b.Keys), len(b.All)):] }

// spot is a place in a queue.
type spot struct {
	waiter     *Waiter
	queue      *queue
	prev, next *spot
}

// queue is the waiters of one key, oldest first.
type queue struct {
	key         ReadyKey
	first, last *spot
	gone        int           // waiters with Gone
	moves       int           // how many destinations the waiters have
	needs       shardlock.Set // the shards of all keys of the waiters, also of those who have left
	ready       *Txn          // the last Txn that added the key to its ready keys
}

// queueHash is the index of k in shard.waiting. It leaves out the bits that depend on slottedOpen.
func queueHash(hash uint64) uint64 { return hash >> dict.SpareBits }

// queueOf returns the waiters of k, or nil. Its shard is locked.
func (w Waits) queueOf(k ReadyKey) *queue {
	sh := w.t.ks.shardOf(k.Hash)
	for _, q := range sh.waiting[queueHash(k.Hash)] {
		if q.key.DB == k.DB && bytes.Equal(q.key.B, k.B) {
			return q
		}
	}
	return nil
}

// ReadyKey is a key that has waiters and has changed.
type ReadyKey struct {
	Key
	DB int
}

func (q *queue) push(s *spot) {
	s.prev = q.last
	if q.last == nil {
		q.first = s
	} else {
		q.last.next = s
	}
	q.last = s
	q.moves += len(s.waiter.destinations())
	if s.waiter.Gone {
		q.gone++
	}
}

func (q *queue) drop(s *spot) {
	if s.prev == nil {
		q.first = s.next
	} else {
		s.prev.next = s.next
	}
	if s.next == nil {
		q.last = s.prev
	} else {
		s.next.prev = s.prev
	}
	q.moves -= len(s.waiter.destinations())
	if s.waiter.Gone {
		q.gone--
	}
}

// WaitedFor returns the number of keys that have waiters. Any goroutine may call it.
func (ks *Keyspace) WaitedFor() int64 { return ks.waitingKeys.Load() }

// WaitedForEnd returns the number of keys with a waiter that also wakes when the key is
// deleted. Any goroutine may call it.
func (ks *Keyspace) WaitedForEnd() int64 { return ks.waitingGone.Load() }

// Waits manages the queues of blocked clients, and the keys that a Txn has made ready.
type Waits struct{ t *Txn }

// Waits returns t's view of the blocked clients.
func (t *Txn) Waits() Waits { return Waits{t} }

// Await makes b wait; the Txn has locked the shards of its keys.
func (w Waits) Await(b *Waiter) {
	b.spots = make([]spot, 0, len(b.Keys))
	var needs shardlock.Set
	needs.AddKeys(&w.t.ks.Gates, b.All)
	for _, k := range b.Keys {
		sh := w.t.ks.shardOf(k.Hash)
		if sh.waiting == nil {
			sh.waiting = map[uint64][]*queue{}
		}
		q := w.queueOf(ReadyKey{k, b.DB})
		switch {
		case q == nil:
			q = &queue{key: ReadyKey{k, b.DB}}
			sh.waiting[queueHash(k.Hash)] = append(sh.waiting[queueHash(k.Hash)], q)
			w.t.ks.waitingKeys.Add(1)
		case q.last.waiter == b:
			continue // the same key twice
		}
		q.needs.AddSet(needs)
		b.spots = append(b.spots, spot{waiter: b, queue: q})
		q.push(&b.spots[len(b.spots)-1])
		if b.Gone && q.gone == 1 {
			w.t.ks.waitingGone.Add(1)
		}
	}
}

// Forget ends b's waiting; the Txn has locked the shards of its keys.
func (w Waits) Forget(b *Waiter) {
	for i := range b.spots {
		s := &b.spots[i]
		q := s.queue
		q.drop(s)
		if b.Gone && q.gone == 0 {
			w.t.ks.waitingGone.Add(-1)
		}
		if q.first == nil {
			w.remove(q)
		}
	}
	b.spots = nil
}

// remove takes an empty queue out of its shard.
func (w Waits) remove(q *queue) {
	sh := w.t.ks.shardOf(q.key.Hash)
	hash := queueHash(q.key.Hash)
	sh.waiting[hash] = slices.DeleteFunc(sh.waiting[hash], func(other *queue) bool { return other == q })
	if len(sh.waiting[hash]) == 0 {
		delete(sh.waiting, hash)
	}
	w.t.ks.waitingKeys.Add(-1)
}

// Missing returns a key for each further shard that the Txn needs to serve the waiters of these keys, whose shards it
// has locked. It looks only at hashes, and at all databases. With the new shards locked, it may find more: the
// destination of one waiter can have waiters too.
func (w Waits) Missing(keys []Key) []Key {
	if !slices.ContainsFunc(keys, w.mayBeAwaited) {
		return nil
	}
	var needs shardlock.Set
	w.addNeeds(&needs, keys, map[*queue]bool{})
	return w.lacks(needs)
}

// lacks returns a key for each shard of s that is not locked. The keys have only their hashes.
func (w Waits) lacks(s shardlock.Set) (keys []Key) {
	for i := range s.All {
		if !w.t.Locks.Holds(i) {
			keys = append(keys, Key{Hash: w.t.Locks.ShardHash(i)})
		}
	}
	return keys
}

func (w Waits) mayBeAwaited(k Key) bool { return len(w.queuesInView(k)) > 0 }

// queuesInView returns the queues with the hash of k, or none if its shard is not locked.
func (w Waits) queuesInView(k Key) []*queue {
	if !w.t.Locks.Holds(w.t.ks.ShardOf(k.Hash)) {
		return nil
	}
	sh := w.t.ks.shardOf(k.Hash)
	return sh.waiting[queueHash(k.Hash)]
}

// addNeeds adds the shards that the waiters of keys need, and follows their destinations. Those may form a cycle, so
// followed has the queues that it has been through.
func (w Waits) addNeeds(needs *shardlock.Set, keys []Key, followed map[*queue]bool) {
	for _, k := range keys {
		for _, q := range w.queuesInView(k) {
			needs.AddSet(q.needs)
			if q.moves == 0 || followed[q] {
				continue
			}
			followed[q] = true
			for s := q.first; s != nil; s = s.next {
				w.addNeeds(needs, s.waiter.destinations(), followed)
			}
		}
	}
}

// HasReady reports whether any key with waiters has changed.
func (w Waits) HasReady() bool { return len(w.t.ready.keys) > w.t.ready.served }

// Adopt takes over the ready keys of another Txn, whose owner is idle.
func (w Waits) Adopt(from *Txn) {
	w.t.ready.keys = append(w.t.ready.keys, from.ready.keys[from.ready.served:]...)
	from.ready = readyKeys{}
}

// NextReady takes the first ready key whose waiters need no other shards than the Txn has locked. The
// other ready keys, which expired or were evicted, are left for a transaction that locks more.
func (w Waits) NextReady() (k ReadyKey, ok bool) {
	i := slices.IndexFunc(w.t.ready.keys[w.t.ready.served:], w.canServe)
	if i < 0 {
		return k, false
	}
	i += w.t.ready.served
	k = w.t.ready.keys[i]
	copy(w.t.ready.keys[w.t.ready.served+1:i+1], w.t.ready.keys[w.t.ready.served:i])
	w.t.ready.keys[w.t.ready.served] = ReadyKey{}
	w.t.ready.served++
	if w.t.ready.served == len(w.t.ready.keys) {
		w.t.ready.keys, w.t.ready.served = w.t.ready.keys[:0], 0
	}
	if q := w.queueOf(k); q != nil {
		q.ready = nil
	}
	return k, true
}

func (w Waits) canServe(k ReadyKey) bool {
	if !w.t.Locks.Holds(w.t.ks.ShardOf(k.Hash)) {
		return false
	}
	q := w.queueOf(k)
	return q == nil || len(w.lacks(q.needs)) == 0
}

// EachWaiter calls f for each waiter of k that can use its current value, oldest first,
// until f returns false. f may remove the waiter that it is given. The Txn has locked k's
// shard and works on k's database.
func (w Waits) EachWaiter(k ReadyKey, f func(b *Waiter) bool) {
	q := w.queueOf(k)
	if q == nil {
		return
	}
	for s := q.first; s != nil; {
		b, next := s.waiter, s.next
		if q.gone == 0 && !w.t.Exists(k.Key) {
			return
		}
		if w.useful(b, k) && !f(b) {
			return
		}
		s = next
	}
}

// useful reports whether b can use what its key k holds now. The Txn has locked k's
// shard and works on k's database.
func (w Waits) useful(b *Waiter, k ReadyKey) bool {
	var l location
	return b.Gone || w.t.find(k.Key, &l) && l.object().Class().Name == b.Class
}
