package keyspace

import (
	"sigrun/internal/memory"
	"sigrun/internal/sys/offheap"
)

// A server with maxmemory compares the memory in use with its limit before each write. Adding up the heaps of all
// partitions would make each write slower on a machine with more cores. So the heaps keep common totals
// (account.go), and Keyspace.Used only loads those.
//
// But if every allocation updated a total, all cores would contend for its cache line. So a busy owner, such as a
// loop during its tick, opens a budget of bytes. Its allocations and frees are then added up in its Txn, and published
// when their balance exceeds the budget in either direction, or when the owner closes the budget. In a full cache, a
// loop frees about as much as it allocates, and so rarely publishes before the end of its tick.
//
// Used is therefore off by at most the sum of the open budgets, and exact while none is open. An owner that adds its
// own unpublished bytes misses only what other owners are doing at the same time.

// maxBudget is the largest budget in bytes, and the default.
const maxBudget = 64 << 10

// SetBudget sets by how many bytes Used may lag behind each Txn, up to maxBudget. It applies to later calls of
// Usage.OpenBudget.
func (ks *Keyspace) SetBudget(bytes int64) { ks.budget.Store(min(bytes, maxBudget)) }

// Usage is the part of a Txn that counts the memory which it allocates and frees.
type Usage struct {
	t     *Txn
	batch offheap.Batch
	heaps []*offheap.Heap // the heaps that report to batch until the Txn unlocks their partitions

	// strained is the result of Keyspace.Relieve when checkedIn.Used was checkedAt, and Space.Grown was grownAt.
	strained           bool
	checkedIn          *Share
	checkedAt, grownAt int64

	roomIn  *Share // see NoteRoom; nil if there is no such note
	ceiling int64  // the Used of roomIn at which the note ends
}

// OpenBudget lets Keyspace.Used lag behind the Txn's changes until CloseBudget.
func (u *Usage) OpenBudget() { u.batch.Limit = u.t.ks.budget.Load() }

// CloseBudget publishes the Txn's changes. Later ones are published at once.
func (u *Usage) CloseBudget() {
	u.batch.Limit, u.roomIn = 0, nil
	u.Publish()
}

// NoteRoom notes that s, which holds used bytes, has so many free. The note lasts until s has grown by that much or by
// the largest budget, or until CloseBudget. With nil it ends the last note.
func (u *Usage) NoteRoom(s *Share, used, free int64) {
	u.roomIn, u.ceiling = s, used+min(free, maxBudget)
}

// HasRoom reports whether the last NoteRoom was for the Share of db, and still holds.
func (u *Usage) HasRoom(db int) bool {
	s := u.roomIn
	return s == u.t.ks.ShareOf(db) && s.Used()+s.Unpublished(u.t) < u.ceiling
}

// Publish makes Keyspace.Used include all of the Txn's changes so far, and DBUsage its Stats.
func (u *Usage) Publish() {
	u.batch.Flush()
	u.t.publishStats()
}

// Unpublished returns the bytes allocated minus the bytes freed that Keyspace.Used does not include yet.
func (u *Usage) Unpublished() int64 {
	n, _ := u.batch.Pending()
	return n
}

// GrownSince reports whether the keyspace has grown by more than the largest budget since Keyspace.Used returned used.
func (u *Usage) GrownSince(used int64) bool { return u.t.ks.Used()+u.Unpublished()-used > maxBudget }

// useBudget makes the heap of part, which t has locked, count its allocations in t.Usage until t unlocks. This is only
// an optimization: without it, the heap updates the shared total directly. A Txn that holds all partitions has nobody
// to contend with, and may report the total to a client, so it does without the budget.
func (t *Txn) useBudget(part *partition) {
	u := &t.Usage
	if part.heap.Batch == nil && !t.Locks.All() {
		t.Locks.AssertHolder(part.index)
		part.heap.Batch = &u.batch
		u.heaps = append(u.heaps, part.heap)
	}
}

// releaseHeaps undoes useBudget. The partitions are still locked.
func (u *Usage) releaseHeaps() {
	for _, h := range u.heaps {
		h.Batch = nil
	}
	u.heaps = u.heaps[:0]
}

// MakeRoom frees memory for a caller that replays and is about to add need bytes, and reports whether the server is
// full. It may wait for the disk or for compression.
//
// The owner of t holds its worker lock and has no partition locked. Global transactions may run meanwhile, as in
// Locks.WithoutWorkerLock.
func (t *Txn) MakeRoom(c memory.Caller, need int64) (full bool) {
	return t.ks.Reclaim != nil && t.ks.Reclaim(t, c, need)
}

// MakeRoomForPiece is MakeRoom for a caller that is about to read a string of that size, which may become a piece (see
// package offheap). The server that wrote it had compressed or offloaded enough for that, but this one may not have.
func (t *Txn) MakeRoomForPiece(c memory.Caller, size int) {
	t.ks.space.CountPiece(int64(size), 1)
	defer t.ks.space.CountPiece(int64(size), -1)
	t.MakeRoom(c, int64(size))
}
