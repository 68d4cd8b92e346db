package index

import (
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/module/search/epoch"
	"sigrun/internal/sys/offheap"
)

// past is what writers have handed over to one snapshot. The index's lock guards it.
type past struct {
	documents int               // how many the snapshot has
	retired   map[string]uint64 // the ids of those that have gone, by key
	expiries  map[uint64]int64  // those that have changed, by id
	bytes     int64             // about what the maps take
}

// pastEntryBytes is about how many resident bytes an entry of those maps takes, besides a key.
const pastEntryBytes = 96

// Snapshots is what the writers of an index do for the snapshots that have paused, and for the cursors that lie
// between two snapshots.
type Snapshots struct {
	index        *Index
	readers      epoch.Readers
	resumePoints resumePoints

	mu     sync.Mutex // guards the list, which readers change without the write lock
	paused []*Snapshot

	// The index's lock guards these.
	garbage    epoch.Queue[block]
	held       int64 // bytes in garbage
	postponed  int64 // bytes that were ever put there
	reclaiming bool

	locks, writes atomic.Uint64 // the calls of Index.Lock and of Index.Unlock
}

// block is one that has been freed, or the record of a retired document.
type block struct {
	ref     offheap.Ref
	purpose offheap.Purpose
	retired bool
}

// Writes returns how often a writer has had the index, and whether one has it or waits for it now. It needs no lock.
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

// having visits the past of each paused snapshot that has the document with that id. The document has not gone yet.
func (all *Snapshots) having(id uint64, visit func(*past)) {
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

// retire hands a document that is about to go to the snapshots that have it. It reports whether there are any. If so,
// reclaim is going to free its record.
func (all *Snapshots) retire(d Doc) (needed bool) {
	var key string
	all.having(d.ID(), func(p *past) {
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
	all.having(d.ID(), func(p *past) {
		needed = true
		if _, known := p.expiries[d.ID()]; known {
			return
		}
		if p.expiries == nil {
			p.expiries = map[uint64]int64{}
		}
		p.expiries[d.ID()] = d.metadata().Expiry
		p.bytes += pastEntryBytes
	})
	return needed
}

// postponeFree keeps a block of the heap while a snapshot may have a view of it. Nobody has one of a hash table.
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

// reclaim frees a slice of that.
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
