// Package waitlist keeps the clients that are blocked on keys, such as those of BLPOP.
//
// A pushed element belongs to the client that has waited longest. The obvious design is to wake that client and let it
// run its command again. But another loop could then pop the element first. So the writer serves the waiters itself,
// before it unlocks its partitions:
//
//  1. A command that finds nothing queues a Waiter at each of its keys (View.Await). It still holds their partitions,
//     so it cannot miss a write.
//  2. A waiter may need partitions that the writer does not, for its other keys or for a destination. Partitions cannot
//     be added in the middle of a command, so the writer locks them before it begins (View.Missing). The price is that
//     a push waits for a slow command on the destination of a BLMOVE, as it would in Valkey.
//  3. A change of a key with waiters makes the key ready in the writer's View (View.Changed).
//  4. After its commit, the writer goes through the ready keys and their waiters (View.NextReady, View.EachWaiter).
//
// The package has no lock of its own. A queue is guarded by its key's partition, and removing a waiter needs the
// partitions of all its keys. So when a writer, a timeout and CLIENT UNBLOCK race, exactly one of them ends the wait.
package waitlist

import (
	"bytes"
	"cmp"
	"slices"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/keyspace/locking"
)

// Waiter is a client that is blocked on some keys. Its fields must not change while it waits.
type Waiter struct {
	Keys  []locking.Key // the keys to wait for; the waiter owns this memory
	All   []locking.Key // all keys of the blocked command: first Keys, then its destinations
	DB    int
	Class string // name of the value type that the client waits for
	Gone  bool   // also wake the client when one of Keys is deleted
	Owner any    // the caller's state for this wait

	nodes []queueNode // the waiter's node in each key's queue; empty when not waiting
}

// Waiting reports whether b is queued for any key.
func (b *Waiter) Waiting() bool { return len(b.nodes) > 0 }

// destinations returns the keys that serving b may make ready in turn.
func (b *Waiter) destinations() []locking.Key { return b.All[min(len(b.Keys), len(b.All)):] }

// queueNode is a waiter's node in the doubly linked queue of one key.
type queueNode struct {
	waiter     *Waiter
	queue      *queue
	prev, next *queueNode
}

// queue is the waiters of one key, oldest first.
type queue struct {
	key         ReadyKey
	first, last *queueNode
	gone        int         // number of waiters that have Gone set
	moves       int         // total number of the waiters' destination keys, as in BLMOVE
	needs       locking.Set // the partitions of all keys of current and former waiters
	ready       *View       // the last View that added the key to its ready keys
}

// queueHash leaves out the spare bits of a key's hash, which change when the process opens a slotted keyspace.
func queueHash(hash uint64) uint64 { return hash >> dict.SpareBits }

// bucket is the queues with one queueHash. That is mostly one name, which may be awaited in any number of databases.
type bucket struct {
	queues []*queue    // by database and name
	needs  locking.Set // the union of queue.needs over current and former queues
	moves  bool        // a current or former waiter has destinations
}

// find returns where the queue of k is, or would be.
func (b *bucket) find(k ReadyKey) (i int, found bool) {
	return slices.BinarySearchFunc(b.queues, k, func(q *queue, k ReadyKey) int {
		return cmp.Or(cmp.Compare(q.key.DB, k.DB), bytes.Compare(q.key.B, k.B))
	})
}

// queueOf returns the waiters of k, or nil. Its partition is locked.
func (w *View) queueOf(k ReadyKey) *queue {
	b := w.partitionOf(k.Hash)[queueHash(k.Hash)]
	if i, found := b.find(k); found {
		return b.queues[i]
	}
	return nil
}

// ReadyKey is a key that has waiters and has changed.
type ReadyKey struct {
	locking.Key
	DB int
}

func (q *queue) push(s *queueNode) {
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

func (q *queue) drop(s *queueNode) {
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

// Lists is the queues of one keyspace.
type Lists struct {
	manager                  *locking.Manager
	partitions               []map[uint64]bucket // each partition's queues for all databases, keyed by queueHash
	waitingKeys, waitingGone atomic.Int64
}

// New returns empty queues for the n partitions of manager.
func New(manager *locking.Manager, n int) *Lists {
	l := &Lists{manager: manager}
	for range n {
		l.partitions = append(l.partitions, map[uint64]bucket{})
	}
	return l
}

// Keys returns the number of keys that have waiters. Any goroutine may call it.
func (l *Lists) Keys() int64 { return l.waitingKeys.Load() }

// KeysWithGone returns the number of keys with a waiter that also wakes when the key is deleted.
func (l *Lists) KeysWithGone() int64 { return l.waitingGone.Load() }

// View is one transaction's access to the queues, with the keys that it has made ready.
type View struct {
	lists   *Lists
	locks   *locking.Locks
	classOf func(locking.Key) (class string, exists bool)
	ready   []ReadyKey
	lacking []locking.Key // buffer for the result of lacks
	served  int           // number of keys at the front of ready that NextReady has returned
}

// NewView returns the View of the transaction that has locks. classOf looks a key up in its selected database.
func (l *Lists) NewView(locks *locking.Locks, classOf func(locking.Key) (class string, exists bool)) View {
	return View{lists: l, locks: locks, classOf: classOf}
}

// partitionOf returns the queues in the partition of a hash.
func (w *View) partitionOf(hash uint64) map[uint64]bucket {
	return w.lists.partitions[w.lists.manager.PartitionOf(hash)]
}

// Await makes b wait; the transaction has locked the partitions of its keys.
func (w *View) Await(b *Waiter) {
	invariant.Assert(!b.Waiting(), "a waiter waits twice")
	invariant.Assert(w.locks.HoldsAll(b.Keys), "a waiter is queued without its partitions")
	b.nodes = slices.Grow(b.nodes, len(b.Keys)) // the queues point into this slice, so it must not be reallocated
	var needs locking.Set
	needs.AddKeys(w.lists.manager, b.All)
	for _, k := range b.Keys {
		partition := w.partitionOf(k.Hash)
		in := partition[queueHash(k.Hash)]
		i, found := in.find(ReadyKey{k, b.DB})
		if !found {
			k.B = bytes.Clone(k.B) // the queue may outlive b, and must not keep a large command in memory
			in.queues = slices.Insert(in.queues, i, &queue{key: ReadyKey{k, b.DB}})
			w.lists.waitingKeys.Add(1)
		}
		q := in.queues[i]
		if found && q.last.waiter == b {
			continue // the command names this key twice
		}
		in.needs.AddSet(needs)
		in.moves = in.moves || len(b.destinations()) > 0
		partition[queueHash(k.Hash)] = in
		q.needs.AddSet(needs)
		b.nodes = append(b.nodes, queueNode{waiter: b, queue: q})
		q.push(&b.nodes[len(b.nodes)-1])
		if b.Gone && q.gone == 1 {
			w.lists.waitingGone.Add(1)
		}
	}
}

// Forget ends b's waiting; the transaction has locked the partitions of its keys.
func (w *View) Forget(b *Waiter) {
	for i := range b.nodes {
		s := &b.nodes[i]
		q := s.queue
		q.drop(s)
		if b.Gone && q.gone == 0 {
			w.lists.waitingGone.Add(-1)
		}
		if q.first == nil {
			w.remove(q)
		}
	}
	clear(b.nodes)
	b.nodes = b.nodes[:0]
}

// remove takes an empty queue out of its partition.
func (w *View) remove(q *queue) {
	partition := w.partitionOf(q.key.Hash)
	invariant.Assert(q.gone == 0 && q.moves == 0, "an empty queue still counts waiters")
	hash := queueHash(q.key.Hash)
	if in := partition[hash]; len(in.queues) == 1 {
		delete(partition, hash)
	} else {
		i, _ := in.find(q.key)
		in.queues = slices.Delete(in.queues, i, i+1)
		partition[hash] = in
	}
	w.lists.waitingKeys.Add(-1)
}

// Missing returns a key for each further partition that the transaction needs to serve the waiters of these keys, whose
// partitions it has locked. It looks only at hashes, and at all databases. With the new partitions locked, it may find
// more: the destination of one waiter can have waiters too. The result is valid until the next call of a method of w.
func (w *View) Missing(keys []locking.Key) []locking.Key {
	if !slices.ContainsFunc(keys, w.mayBeAwaited) {
		return nil
	}
	var needs locking.Set
	w.addNeeds(&needs, keys, map[*queue]bool{})
	return w.lacks(needs)
}

// lacks returns a key for each partition of s that is not locked. The keys have only their hashes.
func (w *View) lacks(s locking.Set) []locking.Key {
	w.lacking = w.lacking[:0]
	for i := range s.All {
		if !w.locks.Holds(i) {
			w.lacking = append(w.lacking, locking.Key{Hash: w.locks.PartitionHash(i)})
		}
	}
	return w.lacking
}

func (w *View) mayBeAwaited(k locking.Key) bool { return len(w.bucketInView(k).queues) > 0 }

// bucketInView returns the queues with the hash of k, or none if its partition is not locked.
func (w *View) bucketInView(k locking.Key) bucket {
	if !w.locks.Holds(w.lists.manager.PartitionOf(k.Hash)) {
		return bucket{}
	}
	return w.partitionOf(k.Hash)[queueHash(k.Hash)]
}

// addNeeds adds to needs the partitions that the waiters of keys need, and recurses into their destination keys. These
// may form a cycle, so followed records the queues already visited.
func (w *View) addNeeds(needs *locking.Set, keys []locking.Key, followed map[*queue]bool) {
	for _, k := range keys {
		in := w.bucketInView(k)
		needs.AddSet(in.needs)
		if !in.moves {
			continue
		}
		for _, q := range in.queues {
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

// Changed makes a key ready if it has waiters.
func (w *View) Changed(k ReadyKey) {
	if q := w.queueOf(k); q != nil {
		w.noteReady(q)
	}
}

// Replaced makes all awaited keys of the affected databases ready. The transaction has locked all partitions.
func (w *View) Replaced(affected func(db int) bool) {
	for _, partition := range w.lists.partitions {
		for _, in := range partition {
			for _, q := range in.queues {
				if affected(q.key.DB) {
					w.noteReady(q)
				}
			}
		}
	}
}

func (w *View) noteReady(q *queue) {
	if q.ready != w {
		q.ready = w
		w.ready = append(w.ready, q.key)
	}
}

// HasReady reports whether any key with waiters has changed.
func (w *View) HasReady() bool { return len(w.ready) > w.served }

// Adopt takes over the ready keys of another transaction, whose owner is idle.
func (w *View) Adopt(from *View) {
	w.ready = append(w.ready, from.ready[from.served:]...)
	from.ready, from.served = nil, 0
}

// NextReady takes the first ready key whose waiters need no other partitions than the transaction has locked. The
// other ready keys, which expired or were evicted, are left for a transaction that locks more.
func (w *View) NextReady() (k ReadyKey, ok bool) {
	i := slices.IndexFunc(w.ready[w.served:], w.canServe)
	if i < 0 {
		return k, false
	}
	i += w.served
	k = w.ready[i]
	// The skipped keys keep their order.
	copy(w.ready[w.served+1:i+1], w.ready[w.served:i])
	w.ready[w.served] = ReadyKey{}
	w.served++
	if w.served == len(w.ready) {
		w.ready, w.served = w.ready[:0], 0
	}
	if q := w.queueOf(k); q != nil {
		q.ready = nil // serving a waiter may change the key again
	}
	return k, true
}

func (w *View) canServe(k ReadyKey) bool {
	if !w.locks.Holds(w.lists.manager.PartitionOf(k.Hash)) {
		return false
	}
	q := w.queueOf(k)
	return q == nil || len(w.lacks(q.needs)) == 0
}

// EachWaiter calls f for each waiter of k that can use its current value, oldest first,
// until f returns false. f may remove the waiter that it is given. The transaction has locked k's
// partition and works on k's database.
func (w *View) EachWaiter(k ReadyKey, f func(b *Waiter) bool) {
	q := w.queueOf(k)
	if q == nil {
		return
	}
	for s := q.first; s != nil; {
		b, next := s.waiter, s.next
		class, exists := w.classOf(k.Key) // the previous waiter may have popped the last element
		if q.gone == 0 && !exists {
			return
		}
		useful := b.Gone || exists && class == b.Class
		if useful && !f(b) {
			return
		}
		s = next
	}
}
