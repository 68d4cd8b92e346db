// Package epoch delays the freeing of memory until no reader can be looking at it. This is epoch-based reclamation
// (Fraser, "Practical lock-freedom", 2004), for readers that unlock a structure now and then and keep views into it.
//
// A reader enters before it first unlocks, and leaves when it is done. A writer, which has the structure to itself,
// pushes its garbage into a Queue. The garbage comes out when all readers have left that had entered by then.
package epoch

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Epoch numbers the readers from 1, in the order in which they enter.
type Epoch uint64

// Readers tracks the active readers of one data structure. It is safe for concurrent use. The zero value has no
// readers, and neither does nil.
type Readers struct {
	mu     sync.Mutex
	active []Epoch // ascending

	latest atomic.Uint64 // the Epoch of the last reader to enter
	oldest atomic.Uint64 // active[0], or 0
}

// Enter adds a reader.
func (r *Readers) Enter() Epoch {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := Epoch(r.latest.Add(1))
	r.active = append(r.active, e)
	r.oldest.Store(uint64(r.active[0]))
	return e
}

// Leave removes a reader, unless it has left already.
func (r *Readers) Leave(e Epoch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.active = slices.DeleteFunc(r.active, func(other Epoch) bool { return other == e })
	var oldest Epoch
	if len(r.active) > 0 {
		oldest = r.active[0]
	}
	r.oldest.Store(uint64(oldest))
}

// Any reports whether there is a reader.
func (r *Readers) Any() bool { return r != nil && r.oldest.Load() != 0 }

// haveLeft reports whether all readers up to e have left.
func (r *Readers) haveLeft(e Epoch) bool {
	oldest := Epoch(r.oldest.Load())
	return oldest == 0 || oldest > e
}

// Queue holds garbage until the readers that may use it have left. The zero value is empty. It is not safe for
// concurrent use.
type Queue[T any] struct {
	// The items are in a linked list of chunks, so that growing never copies the whole queue.
	head, tail *chunk[T]
	length     int
}

const chunkLen = 256

type chunk[T any] struct {
	items  []T
	latest Epoch // the newest reader that may still use these items
	next   *chunk[T]
}

// Len is the number of items.
func (q *Queue[T]) Len() int { return q.length }

// Push adds an item that the present readers may still use.
func (q *Queue[T]) Push(r *Readers, item T) {
	latest := Epoch(r.latest.Load())
	switch {
	case q.head == nil:
		q.head = &chunk[T]{latest: latest}
		q.tail = q.head
	case q.tail.latest != latest || len(q.tail.items) == chunkLen:
		q.tail.next = &chunk[T]{latest: latest}
		q.tail = q.tail.next
	}
	q.tail.items = append(q.tail.items, item)
	q.length++
}

// Ready reports whether there is an item that no reader can use any more.
func (q *Queue[T]) Ready(r *Readers) bool { return q.head != nil && r.haveLeft(q.head.latest) }

// Pop removes the oldest item. The queue must be Ready.
func (q *Queue[T]) Pop() T {
	first := q.head
	item := first.items[0]
	first.items = first.items[1:]
	if len(first.items) == 0 {
		q.head = first.next
	}
	q.length--
	return item
}
