package search

import (
	"math"
	"slices"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// backfill indexes the keys that existed before an index or some of its fields, or that a load skipped for lack of
// memory. It is advanced by the background worker, or by a command that has locked all partitions.
type backfill struct {
	index *Index
	scan  atomic.Pointer[scan] // nil unless a scan is running
}

// scan is one pass of a backfill over the database.
type scan struct {
	pass           keyspace.FullCursor
	completeFields int                      // number of leading schema fields already fully indexed
	done           atomic.Uint64            // fraction of the keys scanned, as float64 bits
	halt           atomic.Pointer[shortage] // nil unless the last attempt lacked memory

	hasShare bool         // started by a client, so it may use Memory.backfillShare
	grown    atomic.Int64 // bytes that the scan has added to the index
}

// shortage is why a scan has halted.
type shortage struct {
	key    string // key of the document that did not fit
	needed int64  // the scan resumes once its memory limit reaches this many bytes
}

// newShortage records that the document at key exceeds limit. The scan retries only when the limit has grown
// noticeably, because analyzing a document takes time.
func newShortage(key []byte, limit index.MemoryLimit) *shortage {
	const leastGrowth = 256 << 10
	return &shortage{string(key), max(limit.Kept, 0) + max(limit.Kept/8, leastGrowth)}
}

// limit returns the memory limit for indexing the next document.
func (sc *scan) limit(m Memory) index.MemoryLimit {
	limit := m.backfillLimit()
	if sc.hasShare {
		shareLeft := m.backfillShare() - max(sc.grown.Load(), 0)
		limit.Kept = max(limit.Kept, min(shareLeft, m.Spare()))
	}
	return limit
}

// halted returns the memory shortage that blocks the scan, or nil. sc may be nil.
func (sc *scan) halted(memory func() Memory) *shortage {
	if sc == nil {
		return nil
	}
	if why := sc.halt.Load(); why != nil && sc.limit(memory()).Kept < why.needed {
		return why
	}
	return nil
}

func (b *backfill) running() bool { return b.scan.Load() != nil }

// maxInlineKeys is the largest database, in keys, that is backfilled synchronously.
const maxInlineKeys = 256

// start begins a scan for all fields after the first completeFields. It replaces any running scan.
func (b *backfill) start(t *keyspace.Txn, completeFields int) {
	ix := b.index
	if ix.service.loading || ix.Health.Disabled() {
		return
	}
	isNew := func(f *schema.Field) bool { return f != nil && f.Number >= completeFields }
	if slices.ContainsFunc(ix.Schema().Filter.Inputs, isNew) {
		completeFields = 0 // the filter may admit other documents now
	}
	if running := b.scan.Load(); running != nil {
		completeFields = min(completeFields, running.completeFields)
	}
	ix.Lock()
	if ix.deferred.clear() {
		completeFields = 0 // the scan takes over the documents that are missing
	}
	ix.Unlock()

	b.scan.Store(&scan{completeFields: completeFields, hasShare: true})
	if t.Database().Len() <= maxInlineKeys {
		b.finish(t)
	}
	ix.service.background.note(ix)
	ix.service.background.wake()
}

// finish scans to the end, or until memory is short. t has locked all partitions and selected the index's database.
func (b *backfill) finish(t *keyspace.Txn) {
	invariant.Assert(t.Locks.All() && t.DB() == b.index.db, "a scan is finished without its partitions or its database")
	for b.step(t) {
	}
}

// step scans a few keys and reports whether it can go on.
func (b *backfill) step(t *keyspace.Txn) (more bool) {
	ix, s := b.index, b.index.service
	sc := b.scan.Load()
	if sc != nil && ix.Health.Disabled() {
		b.scan.Store(nil)
		s.backfillStopped.Fire() // waiting queries get the disabled index's error
		return false
	}
	if sc == nil {
		return false
	}
	if sc.halted(ix.memory) != nil {
		s.backfillStopped.Fire() // a query may have begun to wait while memory was briefly available
		return false
	}

	sc.halt.Store(nil)
	before := sc.pass
	fits := true
	done := sc.pass.Next(t, func(o value.Object) {
		if fits && ix.Schema().Covers(o.Rec.Key()) {
			fits = b.put(t, sc, o)
		}
	})
	if !fits {
		sc.pass = before
		s.backfillStopped.Fire()
		return false
	}

	sc.done.Store(math.Float64bits(done))
	if done == 1 && b.scan.CompareAndSwap(sc, nil) {
		s.backfillStopped.Fire()
	}
	return done < 1
}

// put indexes o, or halts the scan if o does not fit. The key's partition is locked, so a later write to the key sees
// the halt and can clear it.
func (b *backfill) put(t *keyspace.Txn, sc *scan, o value.Object) (fits bool) {
	ix, s := b.index, b.index.service
	memory, began := ix.memory(), s.Clock.Mono()
	limit := sc.limit(memory)
	if int64(o.ColdLength()) <= max(limit.Kept, 0) {
		o = ix.recall(t, o)
	} else if document.Is(o, ix.Schema().JSON) {
		sc.halt.Store(newShortage(o.Rec.Key(), limit))
		return false
	}
	grown, fits := ix.lockAndTryPut(o, t.Now(), limit, memory)
	ix.Usage.Nanos.Add(int64(s.Clock.Mono().Sub(began)))
	sc.grown.Add(grown)
	if !fits {
		sc.halt.Store(newShortage(o.Rec.Key(), limit))
	}
	return fits
}

// changed is called when key is written or deleted. It resumes a scan that had halted at that key.
func (b *backfill) changed(key []byte) {
	sc := b.scan.Load()
	if sc == nil {
		return
	}
	if why := sc.halt.Load(); why != nil && why.key == string(key) {
		sc.halt.CompareAndSwap(why, nil)
	}
}
