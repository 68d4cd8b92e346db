package index

import (
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/module/search/postings"
)

// Bookmark is the place of a reader that goes through the documents by their ids, over many locks.
// Each document that was there at the start is ahead of it until it has passed that once.
//
// A changed document gets a new id, beyond those of the start. So the bookmark hears of each change,
// and keeps one bit for the new id if the old one was ahead. Without changes it takes no memory.
//
// Only one goroutine at a time uses a bookmark, and it holds at least the index's read lock.
type Bookmark struct {
	index  *Index
	passed uint64 // no id up to this one is ahead
	last   uint64 // the highest id at the start
	moved  idMap  // the new ids that are ahead, 64 in each word
	closed atomic.Bool
}

// bookmarks are those of an index. The index's write lock, or its read lock and mu, guard them.
type bookmarks struct {
	mu  sync.Mutex
	all []*Bookmark
}

// NewBookmark returns a bookmark before all documents of x. The caller holds the read lock, and has to
// close the bookmark.
func NewBookmark(x *Index) *Bookmark {
	b, marks := &Bookmark{index: x, last: x.Stats.LastID}, &x.bookmarks
	marks.mu.Lock()
	defer marks.mu.Unlock()
	// Only a writer may free bits, but there may be none for a long time.
	marks.all = slices.DeleteFunc(marks.all, func(old *Bookmark) bool {
		return old.Closed() && old.nextMoved(0) == postings.End
	})
	marks.all = append(marks.all, b)
	return b
}

// Close ends the use of b. It needs no lock.
func (b *Bookmark) Close() { b.closed.Store(true) }

// Closed reports whether b was closed, or has lost its meaning because the index was emptied. It
// needs no lock.
func (b *Bookmark) Closed() bool { return b.closed.Load() }

// Ahead reports whether the reader has yet to see the document with that id.
func (b *Bookmark) Ahead(id uint64) bool {
	return id > b.passed && (id <= b.last || b.moved.Get(b.index.Heap, id/64)>>(id%64)&1 != 0)
}

// Pass moves b behind id.
func (b *Bookmark) Pass(id uint64) { b.passed = id }

// Next returns the first id that is ahead, or postings.End.
func (b *Bookmark) Next() uint64 {
	if b.passed < b.last {
		return b.passed + 1
	}
	return b.nextMoved(b.passed + 1)
}

func (b *Bookmark) nextMoved(from uint64) uint64 {
	h := b.index.Heap
	if rest := b.moved.Get(h, from/64) >> (from % 64); rest != 0 {
		return from + uint64(bits.TrailingZeros64(rest))
	}
	if i, word := b.moved.Next(h, from/64+1); word != 0 {
		return 64*i + uint64(bits.TrailingZeros64(word))
	}
	return postings.End
}

// flip sets or clears the bit of an id.
func (b *Bookmark) flip(id uint64) {
	h := b.index.Heap
	b.moved.Set(h, id/64, b.moved.Get(h, id/64)^1<<(id%64))
}

// renumber tells the bookmarks that a document has got a new id.
func (marks *bookmarks) renumber(old, id uint64) {
	marks.prune()
	for _, b := range marks.all {
		if !b.Ahead(old) {
			continue
		}
		b.flip(id)
		if old > b.last {
			b.flip(old)
		}
	}
}

// prune frees the closed bookmarks.
func (marks *bookmarks) prune() {
	marks.all = slices.DeleteFunc(marks.all, func(b *Bookmark) bool {
		if !b.Closed() {
			return false
		}
		for id := b.nextMoved(0); id != postings.End; id = b.nextMoved(id) {
			b.moved.Set(b.index.Heap, id/64, 0)
		}
		return true
	})
}

// clear closes and frees all bookmarks.
func (marks *bookmarks) clear() {
	for _, b := range marks.all {
		b.Close()
	}
	marks.prune()
}
