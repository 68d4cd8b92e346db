package index

import (
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/module/search/postings"
)

// ResumePoint is the position of a cursor that reads documents in id order and unlocks the index between reads. Each
// document that existed at the start is "ahead" until the cursor has read it once.
//
// A changed document gets a new, higher id. So writers notify the resume point of each change, and it sets a bit for
// the new id if the old id was ahead. Without changes it takes no memory.
//
// Each read of the cursor goes through a snapshot, in which a document keeps its old id. If the cursor passes it there,
// its new id must not be ahead any more.
//
// Only one goroutine at a time uses a resume point, and it holds at least the index's read lock.
type ResumePoint struct {
	index  *Index
	passed uint64 // the last id that the cursor has read
	last   uint64 // the highest id at the start
	moved  idMap  // bitmap of the new ids of unread documents that changed
	// taken has the ids in moved whose documents were already read under their old ids. Readers need it because only a
	// writer may change moved.
	taken  map[uint64]bool
	closed atomic.Bool
}

// resumePoints lists the resume points of an index. Access needs the index's write lock, or its read lock and mu.
type resumePoints struct {
	mu  sync.Mutex
	all []*ResumePoint
}

// NewResumePoint returns a resume point before all documents of s, which has not paused yet. The caller has to close
// it.
func (s *Snapshot) NewResumePoint() *ResumePoint {
	invariant.Assert(s.pauses == 0, "a resume point has missed changes")
	p := &ResumePoint{index: s.index, last: s.Stats.LastID}
	points := &s.index.Snapshots.resumePoints
	points.mu.Lock()
	defer points.mu.Unlock()
	// Drop closed points now, since the next writer may be a long way off. Only a writer may free a non-empty bitmap.
	points.all = slices.DeleteFunc(points.all, func(old *ResumePoint) bool {
		return old.Closed() && old.nextMoved(0) == postings.End
	})
	points.all = append(points.all, p)
	return p
}

// Close ends the use of p. It needs no lock.
func (p *ResumePoint) Close() { p.closed.Store(true) }

// Closed reports whether p was closed, or has lost its meaning because the index was emptied. It
// needs no lock.
func (p *ResumePoint) Closed() bool { return p.closed.Load() }

// ahead reports whether the reader has yet to see the document with that id.
func (p *ResumePoint) ahead(id uint64) bool {
	if id <= p.last {
		return id > p.passed
	}
	return id > p.passed && p.moved.Get(p.index.Heap, id/64)>>(id%64)&1 != 0 && !p.taken[id]
}

// Pass advances p past the document of s with that id, and reports whether the reader had yet to see it.
func (p *ResumePoint) Pass(s *Snapshot, id uint64) (wasAhead bool) {
	wasAhead = p.ahead(id)
	p.passed = id
	if wasAhead && s.IsRetired(id) {
		p.take(p.index.Docs.ByKey(s.Docs.ByID(id).Key()))
	}
	return wasAhead
}

// take notes that the reader has seen an earlier version of d, which may be zero.
func (p *ResumePoint) take(d Doc) {
	if !d.Exists() {
		return
	}
	if p.taken == nil {
		p.taken = map[uint64]bool{}
	}
	p.taken[d.ID()] = true
}

// Next returns the first id that the cursor may still have to read, or postings.End.
func (p *ResumePoint) Next() uint64 {
	if p.passed < p.last {
		return p.passed + 1
	}
	return p.nextMoved(p.passed + 1)
}

func (p *ResumePoint) nextMoved(from uint64) uint64 {
	h := p.index.Heap
	if rest := p.moved.Get(h, from/64) >> (from % 64); rest != 0 {
		return from + uint64(bits.TrailingZeros64(rest))
	}
	if i, word := p.moved.Next(h, from/64+1); word != 0 {
		return 64*i + uint64(bits.TrailingZeros64(word))
	}
	return postings.End
}

// flip sets or clears the bit of an id.
func (p *ResumePoint) flip(id uint64) {
	h := p.index.Heap
	p.moved.Set(h, id/64, p.moved.Get(h, id/64)^1<<(id%64))
}

// renumber tells the resume points that a document has a new id. keepOld means that a paused snapshot may still read it
// under the old id.
func (points *resumePoints) renumber(old, id uint64, keepOld bool) {
	points.prune()
	for _, p := range points.all {
		if !p.ahead(old) {
			continue
		}
		p.flip(id)
		if old > p.last && !keepOld {
			p.flip(old)
		}
	}
}

// prune frees the closed resume points.
func (points *resumePoints) prune() {
	points.all = slices.DeleteFunc(points.all, func(p *ResumePoint) bool {
		if !p.Closed() {
			return false
		}
		for id := p.nextMoved(0); id != postings.End; id = p.nextMoved(id) {
			p.moved.Set(p.index.Heap, id/64, 0)
		}
		return true
	})
}

// clear closes and frees all resume points.
func (points *resumePoints) clear() {
	for _, p := range points.all {
		p.Close()
	}
	points.prune()
}
