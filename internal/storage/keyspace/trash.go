package keyspace

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/keylist"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/sys/thread"
)

// Freeing a large value or a flushed database takes time in proportion to its size, and a command should not hold its
// partition for that long. So the command only unlinks it, and leaves it to the trash.
//
// The trash's goroutine needs a lock, although no command can reach its garbage. The blocks belong to a partition's
// heap, and a snapshot or a ReadView that began before a flush still reads the discarded tables. So the goroutine locks
// the partition like any other worker, for one short slice at a time, and shows each record to those readers before
// freeing it. The memory counts as Used until then.

// drain frees about n records of a discarded table, from position pos on, or all for math.MaxInt. It returns the next
// position, or 0 once the table is empty. The caller has locked part.
func (ks *Keyspace) drain(part *partition, tb *table, pos uint64, n int) uint64 {
	var room [64]offheap.Ref
	inSlices := n != math.MaxInt
	part.use(tb.account)
	for {
		var refs []offheap.Ref
		refs, pos = tb.d.Drain(part.heap, pos, room[:0])
		for _, r := range refs {
			o := part.object(r)
			if tb.tags != nil {
				announce(ks.readViews.Load(), part, tb, o)
			}
			part.preserve(tb, o)
			if inSlices && lazily(o) && part.frozenAt(o) == nil { // too large for this slice
				ks.trash.add(discarded{part: part, account: tb.account, kind: o.Rec.Kind(), word: o.Rec.Word()})
			} else {
				part.discard(o)
			}
			part.heap.Free(r, offheap.Records)
		}
		if pos == 0 {
			invariant.Assert(tb.d.Len() == 0, "a discarded table has gained a record")
			tb.d.Clear(part.heap)
			if tb.tags != nil { // only now, because a ReadView may search the index while keys are left
				tb.charge(-int64(tb.tags.Size()))
				tb.tags = nil
			}
			tb.charge(-int64(tb.listed.Size()))
			tb.listed = keylist.List{}
			tb.dropAdaptive()
			tb.counts = typeCounts{}
			ks.count(tb, false)
			ks.removeUnusedAccounts()
			return 0
		}
		n -= len(refs) + 1
		if n < 0 {
			return pos
		}
	}
}

// discarded is what waits to be freed: a table, or a value that no record holds.
type discarded struct {
	part    *partition
	tb      *table // nil for a value
	account *Account
	share   *Share // that of account, when it was discarded
	kind    dict.Kind
	word    uint64
}

// trash frees discarded tables and values in the background, oldest first.
type trash struct {
	ks         *Keyspace
	workerLock *WorkerLock
	locks      locking.Locks
	pacer      thread.Pacer
	worker     sync.WaitGroup
	stop       atomic.Bool
	mu         sync.Mutex
	list       []discarded  // queue of things to free; the worker runs while it is not empty
	emptied    event.Signal // fires when list has become empty

	values atomic.Int64 // number of individual values queued so far; see LazyFreed
}

const (
	trashSlice = 256                    // records or blocks freed per hold of a partition's lock
	trashTurn  = 500 * time.Microsecond // time per hold of the worker lock, which blocks global transactions
)

func (tr *trash) init(ks *Keyspace) {
	tr.ks, tr.workerLock = ks, ks.NewWorkerLock()
	tr.locks = tr.workerLock.NewLocks()
}

func (tr *trash) add(d discarded) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	if d.tb != nil {
		d.account = d.tb.account
	}
	d.share = d.account.Share()
	d.share.pendingFrees.Add(1)
	tr.list = append(tr.list, d)
	if len(tr.list) == 1 {
		tr.worker.Go(tr.run)
	}
}

func (tr *trash) close() {
	tr.stop.Store(true)
	tr.worker.Wait()
}

func (tr *trash) run() {
	defer tr.emptied.Fire()
	tr.mu.Lock()
	defer tr.mu.Unlock()
	for len(tr.list) > 0 {
		d := tr.list[0] // d stays in the list until it is freed, so that add and PendingFrees count it
		tr.mu.Unlock()
		tr.free(d)
		tr.mu.Lock()
		d.share.pendingFrees.Add(-1)
		tr.list = tr.list[1:]
	}
}

func (tr *trash) free(d discarded) {
	for pos, done := uint64(0), false; !done && !tr.stop.Load(); {
		tr.workerLock.Lock()
		for began := clock.Real.Mono(); !done && clock.Real.Mono().Sub(began) < trashTurn; {
			pos, done = tr.slice(&d, pos)
		}
		tr.workerLock.Unlock()
		tr.pacer.Yield()
	}
}

// slice frees some of d, from position pos on.
func (tr *trash) slice(d *discarded, pos uint64) (next uint64, done bool) {
	tr.locks.LockPartition(d.part.index)
	defer tr.locks.Release()
	if d.tb == nil {
		d.part.use(d.account)
		d.word, done = value.FreeSome(d.part.heap, d.kind, d.word, trashSlice)
		return 0, done
	}
	next = tr.ks.drain(d.part, d.tb, pos, trashSlice)
	if next == 0 {
		d.part.heap.Trim()
	}
	return next, next == 0
}

// AwaitFrees blocks until PendingFrees is 0. The caller holds no worker lock.
func (ks *Keyspace) AwaitFrees() {
	ks.trash.emptied.WaitFor(context.Background(), func() bool { return ks.PendingFrees() == 0 })
}

// PendingFrees is the number of tables and values that wait to be freed.
func (ks *Keyspace) PendingFrees() int {
	ks.trash.mu.Lock()
	defer ks.trash.mu.Unlock()
	return len(ks.trash.list)
}

// lazyEffort is the largest number of blocks for which a value is freed at once. Larger values are freed in the
// background.
const lazyEffort = 64

// lazily reports whether o is better freed a little at a time.
func lazily(o value.Object) bool {
	effort := o.Class().Effort
	return effort != nil && effort(o) > lazyEffort
}

// free gives back what o holds outside its record, at once or a little at a time.
//
// Between two slow commands on a partition, the trash gets only one slice. So a slow command frees its own garbage
// while the trash is behind. Otherwise the garbage would pile up, and a cache would evict all its keys for it.
func (ks *Keyspace) free(part *partition, o value.Object) {
	if o.Rec.Kind() < dict.KindBlob {
		return
	}
	if !lazily(o) || part.frozenAt(o) != nil || ks.trash.heldUpAt(part) {
		part.discard(o)
		return
	}
	ks.trash.values.Add(1)
	ks.trash.add(discarded{part: part, account: accountOf(part.heap), kind: o.Rec.Kind(), word: o.Rec.Word()})
}

// heldUpAt reports whether frees are pending while a slow command holds part.
func (tr *trash) heldUpAt(part *partition) bool {
	return part.mu.Stall().Exists() && tr.ks.PendingFrees() > 0
}

// CollectRemoteFrees returns to each partition's heap some of its blocks that other partitions have freed, and reports
// whether more are left. The caller holds its worker lock.
func (ks *Keyspace) CollectRemoteFrees() (more bool) {
	began := clock.Real.Mono()
	for _, part := range ks.partitions {
		for part.heap.Strays() {
			if clock.Real.Mono().Sub(began) > trashTurn {
				return true
			}
			if part.mu.LockUnlessStalled().Exists() {
				break
			}
			part.heap.TakeBack(remoteFreesPerCall)
			part.mu.Unlock()
		}
	}
	return false
}

// remoteFreesPerCall is how many blocks are taken back while a partition is held.
const remoteFreesPerCall = 1024
