package index

import (
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/module/search/epoch"
	"sigrun/internal/sys/offheap"
)

// past holds the old state that writers have saved for one paused snapshot. The index's lock guards it.
type past struct {
	documents int                        // number of documents in the snapshot
	retired   map[string]uint64          // key to old id, for documents changed or deleted since
	expiries  map[uint64]clock.UnixMilli // id to old expiry, for expiries changed since
	bytes     int64                      // approximate memory of the two maps
}

// pastEntryBytes is about how many resident bytes a map entry in a past takes, besides its key string.
const pastEntryBytes = 96

// Snapshots tracks the paused snapshots and the cursor positions of an index, so that writers can preserve what they
// need.
type Snapshots struct {
	index        *Index
	readers      epoch.Readers
	resumePoints resumePoints

	mu     sync.Mutex // guards paused, which readers change without the write lock
	paused []*Snapshot

	// The index's lock guards these.
	garbage    epoch.Queue[block]
	held       int64 // bytes in garbage
	postponed  int64 // total bytes ever added to garbage
	reclaiming bool

	locks, writes atomic.Uint64 // the calls of Index.Lock and of Index.Unlock
}

// block is a heap block that is freed once no snapshot needs it. It may be the record of a retired document.
type block struct {
	ref     offheap.Ref
	purpose offheap.Purpose
	retired bool
}

// Writes returns how often the index's write lock has been released, and whether a writer holds it or waits for it now.
// It needs no lock.
func (all *Snapshots) Writes() (done uint64, busy bool) {
	done = all.writes.Load()
	return done, all.locks.Load() != done
}

func (all *Snapshots) add(s *Snapshot) {
	all.mu.Lock()
	defer all.mu.Unlock()
	s.epoch = all.readers.Enter()
	s.garbageBefore = all.postponed
	all.paused = append(all.paused, s)
}

func (all *Snapshots) remove(s *Snapshot) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.readers.Leave(s.epoch)
	all.paused = slices.DeleteFunc(all.paused, func(other *Snapshot) bool { return other == s })
}

// eachContaining calls visit with the saved state of each paused snapshot that includes the document id. The document
// must still be in the index.
func (all *Snapshots) eachContaining(id uint64, visit func(*past)) {
	if !all.readers.Any() {
		return
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, s := range all.paused {
		if id <= s.Stats.LastID {
			visit(s.Docs.past)
		}
	}
}

// retire preserves a document that is about to be removed for the paused snapshots that include it. It reports whether
// there are any. If so, reclaim frees its record later.
func (all *Snapshots) retire(d Doc) (needed bool) {
	var key string
	all.eachContaining(d.ID(), func(p *past) {
		if !needed {
			key, needed = string(d.Key()), true
		}
		if p.retired == nil {
			p.retired = map[string]uint64{}
		}
		p.retired[key] = d.ID()
		p.bytes += int64(pastEntryBytes + 2*len(key))
	})
	if needed {
		all.keep(block{all.index.Docs.ref(d.ID()), offheap.Records, true})
	}
	return needed
}

// keepExpiry hands the expiry of a document to the snapshots that have it, before it changes. It reports whether there
// are any.
func (all *Snapshots) keepExpiry(d Doc) (needed bool) {
	all.eachContaining(d.ID(), func(p *past) {
		needed = true
		if _, known := p.expiries[d.ID()]; known {
			return
		}
		if p.expiries == nil {
			p.expiries = map[uint64]clock.UnixMilli{}
		}
		p.expiries[d.ID()] = d.metadata().Expiry
		p.bytes += pastEntryBytes
	})
	return needed
}

// postponeFree delays freeing a heap block while a snapshot may point into it. Snapshots keep no pointers into hash
// tables, so those are freed at once.
func (all *Snapshots) postponeFree(ref offheap.Ref, purpose offheap.Purpose) bool {
	if !all.readers.Any() || all.reclaiming || purpose == offheap.Tables {
		return false
	}
	all.keep(block{ref: ref, purpose: purpose})
	return true
}

func (all *Snapshots) keep(b block) {
	size := int64(all.index.Heap.Size(b.ref))
	all.held += size
	all.postponed += size
	all.garbage.Push(&all.readers, b)
}

// reclaimSlice is how many blocks one call of reclaim frees.
const reclaimSlice = 1024

// reclaimable reports whether there is garbage that no snapshot needs any more.
func (all *Snapshots) reclaimable() bool { return all.garbage.Ready(&all.readers) }

// reclaim frees up to reclaimSlice blocks that no snapshot needs any more.
func (all *Snapshots) reclaim() {
	x := all.index
	all.reclaiming = true
	for n := 0; n < reclaimSlice && all.reclaimable(); n++ {
		b := all.garbage.Pop()
		if b.retired {
			d := x.Docs.at(b.ref)
			x.sweeper.dead += d.footprint()
			x.Docs.byID.Set(x.Heap, d.ID(), 0)
		}
		all.held -= int64(x.Heap.Size(b.ref))
		x.Heap.Free(b.ref, b.purpose)
	}
	all.reclaiming = false
}

// abort aborts all paused snapshots.
func (all *Snapshots) abort(err error) {
	all.mu.Lock()
	paused := slices.Clone(all.paused)
	all.mu.Unlock()
	for _, s := range paused {
		s.Abort(err)
	}
}
