package keyspace

import "slices"

// Waiter is a client that is blocked on some keys. It is queued in each key's shard,
// where writers find it (see Waits.NextReady). Its fields don't change while it waits. To
// serve or remove it, a transaction must lock the shards of all its keys, so only one
// can do so.
type Waiter struct {
	Keys  []Key  // the waiter's own
	DB    int    //
	Class string // name of the class of value that it waits for
	Gone  bool   // it also wakes when a key is deleted
	Owner any    // the caller's state for this wait

	spots []spot // in the queues of Keys; none when it does not wait
}

// Waiting reports whether b is queued for any key.
func (b *Waiter) Waiting() bool { return len(b.spots) > 0 }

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
	gone        int  // waiters with Gone
	ready       *Txn // the last Txn that added the key to its ready keys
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
	for _, k := range b.Keys {
		id := watchKey{b.DB, string(k.B)}
		_, sh := w.t.ks.shardOf(k.Hash)
		if sh.waiting == nil {
			sh.waiting = map[watchKey]*queue{}
		}
		q := sh.waiting[id]
		switch {
		case q == nil:
			q = &queue{key: ReadyKey{k, b.DB}}
			sh.waiting[id] = q
			w.t.ks.waitingKeys.Add(1)
		case q.last.waiter == b:
			continue // the same key twice
		}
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
			_, sh := w.t.ks.shardOf(q.key.Hash)
			delete(sh.waiting, watchKey{q.key.DB, string(q.key.B)})
			w.t.ks.waitingKeys.Add(-1)
		}
	}
	b.spots = nil
}

// HasReady reports whether any key with waiters has changed.
func (w Waits) HasReady() bool { return len(w.t.ready.keys) > w.t.ready.served }

// Adopt takes over the ready keys of another Txn, whose owner is idle.
func (w Waits) Adopt(from *Txn) {
	w.t.ready.keys = append(w.t.ready.keys, from.ready.keys[from.ready.served:]...)
	from.ready = readyKeys{}
}

// NextReady takes the first ready key among the shards that the Txn has locked. Ready keys
// in other shards, which were evicted, are left for a transaction that locks those.
func (w Waits) NextReady() (k ReadyKey, ok bool) {
	i := slices.IndexFunc(w.t.ready.keys[w.t.ready.served:], func(k ReadyKey) bool { return w.t.Locks.holds(k.Hash) })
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
	_, sh := w.t.ks.shardOf(k.Hash)
	if q := sh.waiting[watchKey{k.DB, string(k.B)}]; q != nil {
		q.ready = nil
	}
	return k, true
}

// EachWaiter calls f for each waiter of k that can use its current value, oldest first,
// until f returns false. f may remove the waiter that it is given. The Txn has locked k's
// shard and works on k's database.
func (w Waits) EachWaiter(k ReadyKey, f func(b *Waiter) bool) {
	_, sh := w.t.ks.shardOf(k.Hash)
	q := sh.waiting[watchKey{k.DB, string(k.B)}]
	if q == nil {
		return
	}
	for s := q.first; s != nil; {
		b, next := s.waiter, s.next
		if q.gone == 0 && !w.t.Exists(k.Key) {
			return
		}
		if w.Useful(b, k) && !f(b) {
			return
		}
		s = next
	}
}

// Useful reports whether b can use what its key k holds now. The Txn has locked k's
// shard and works on k's database.
func (w Waits) Useful(b *Waiter, k ReadyKey) bool {
	var l location
	return b.Gone || w.t.find(k.Key, &l) && l.object().Class().Name == b.Class
}
