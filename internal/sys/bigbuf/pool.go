// Package bigbuf keeps large buffers outside the Go heap, where they cause no garbage
// collection and take no memory before they are written. Where the system maps none (anywhere
// but on Linux, or at a limit) the Go heap stands in.
//
//   - [Alloc] and [Free]: a buffer with one owner.
//   - [Array] and [FreeArray]: the same for other elements than bytes.
//   - [Arena]: room to append to that never has to move.
//   - [Shared]: bytes that several owners read.
//
// Fresh pages cost several times as much as the copy that fills them, so freed buffers wait in
// a bounded pool until [Trim] finds them idle. No view may outlive its buffer. Builds with
// -tags invariants overwrite what is freed, so that such a view shows.
package bigbuf

import (
	"math/bits"
	"os"
	"slices"
	"sync"
	"unsafe"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// Min is the smallest capacity of a buffer, in bytes.
const Min = 64 << 10

// The pool keeps mappings that hold up to keptEach bytes of memory, and keptAll bytes in all.
const (
	keptEach = 32 << 20
	keptAll  = 64 << 20
)

// Discard gives back the whole pages within b, whose contents are undefined afterwards.
func Discard(b []byte) {
	page := os.Getpagesize()
	skip := int(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) % uintptr(page))
	if size := (len(b) - skip) / page * page; size > 0 {
		dropPages(b[skip:][:size])
	}
}

// Drop ends the use of b, a buffer on the Go heap. The pages of a long one go back at once, since there may be no room
// for it beside its successor until a garbage collection.
func Drop(b []byte) {
	if cap(b) > offheap.PieceUnit {
		Discard(b[:cap(b)])
	}
}

// Emptied returns b, a buffer on the Go heap, for its next use. It drops a long one.
func Emptied(b []byte) []byte {
	if cap(b) <= offheap.PieceUnit {
		return b[:0]
	}
	Drop(b)
	return nil
}

// mapping is a range of addresses in the pool.
type mapping struct {
	b       []byte
	used    int  // length of the prefix that may be resident, in bytes
	written int  // length of the prefix that its last owner has filled, in bytes
	stale   bool // already idle at the last Trim
}

// pool knows all mappings of the process.
type pool struct {
	mu    sync.Mutex
	taken map[*byte]int // start address → size, for the mappings in use
	idle  []mapping     // in the order in which they were freed
	kept  int           // sum of mapping.used over idle
}

var mappings = pool{taken: map[*byte]int{}}

// take returns a mapping of size bytes: the one that was freed last, as it may still be in the
// CPU's cache, or else one that create returns. b is nil if there is none.
func (p *pool) take(size int, create func(size int) []byte) (m mapping) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m = p.popIdle(func(m mapping) bool { return len(m.b) == size })
	if m.b == nil {
		m.b = create(size)
	}
	if m.b != nil {
		p.taken[&m.b[0]] = size
	}
	return m
}

// takeWritten is like take, but wants an idle mapping whose first n bytes are in memory already. It creates none.
func (p *pool) takeWritten(size, n int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.popIdle(func(m mapping) bool { return len(m.b) == size && m.written >= n })
	if m.b != nil {
		p.taken[&m.b[0]] = size
	}
	return m.b
}

// popIdle removes the suitable idle mapping that was freed last, if there is one. p is locked.
func (p *pool) popIdle(suits func(mapping) bool) mapping {
	for i, m := range slices.Backward(p.idle) {
		if suits(m) {
			p.idle, p.kept = slices.Delete(p.idle, i, i+1), p.kept-m.used
			return m
		}
	}
	return mapping{}
}

// put takes back the mapping that begins where b does, if there is one.
func (p *pool) put(b []byte, used int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := unsafe.SliceData(b)
	size, ok := p.taken[at]
	if !ok {
		twice := slices.ContainsFunc(p.idle, func(m mapping) bool { return &m.b[0] == at })
		invariant.Assert(!twice, "bigbuf: a buffer freed twice")
		return
	}
	invariant.Assert(cap(b) == size, "bigbuf: a part of a buffer freed")
	delete(p.taken, at)
	m := mapping{b: b[:size], used: max(used, Min), written: len(b)}
	if m.used > keptEach {
		go unmapPages(m.b, m.used) // half a gigabyte takes some 40 ms
		return
	}
	if invariant.Enabled {
		for i := range b {
			b[i] = 0xdb
		}
	}
	p.idle, p.kept = append(p.idle, m), p.kept+m.used
	p.dropWhile(func(mapping) bool { return p.kept > keptAll })
}

// dropWhile unmaps the oldest idle mappings as long as f says so. p is locked.
func (p *pool) dropWhile(f func(m mapping) bool) {
	n := 0
	for ; n < len(p.idle) && f(p.idle[n]); n++ {
		p.kept -= p.idle[n].used
		go unmapPages(p.idle[n].b, p.idle[n].used)
	}
	p.idle = slices.Delete(p.idle, 0, n)
}

// Trim gives back to the system what has been idle since the last call. Call it about once a
// second.
func Trim() {
	p := &mappings
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dropWhile(func(m mapping) bool { return m.stale })
	for i := range p.idle {
		p.idle[i].stale = true
	}
}

// Purge gives back all idle buffers, and returns when the system has their memory.
func Purge() {
	p := &mappings
	p.mu.Lock()
	idle := p.idle
	p.idle, p.kept = nil, 0
	p.mu.Unlock()
	for _, m := range idle {
		unmapPages(m.b, m.used)
	}
}

// InUse is the number of mapped buffers and arenas that have not been freed.
func InUse() int {
	mappings.mu.Lock()
	defer mappings.mu.Unlock()
	return len(mappings.taken)
}

// capacity rounds n up, to a power of two if the pool keeps such buffers.
func capacity(n int) int {
	if n > keptEach {
		return roundUp(n)
	}
	return 1 << bits.Len(uint(max(n, Min)-1))
}

// roundUp rounds n up to a multiple of Min, and so of every page size.
func roundUp(n int) int { return (n + Min - 1) &^ (Min - 1) }

// Alloc returns an empty buffer for at least n bytes. Its owner must Free it, and must not
// append beyond its capacity.
func Alloc(n int) []byte {
	if m := mappings.take(capacity(n), mapPages); m.b != nil {
		return m.b[:0]
	}
	return make([]byte, 0, max(n, Min))
}

// Free gives back a buffer of Alloc or Grow, whatever its length. That length tells Grow how many of its
// bytes are in memory. Free ignores slices of the Go heap.
func Free(b []byte) {
	if cap(b) >= Min {
		mappings.put(b, cap(b))
	}
}

// Grow returns a buffer with the bytes of b and room for at least n bytes in all. It takes over
// b as Free does.
//
// A copy into fresh pages would need the memory of b twice, which can be more than a container has left. So Grow
// copies b into pages that the pool holds anyway, or else enlarges the mapping of b, if the system allows that.
func Grow(b []byte, n int) []byte {
	if n <= cap(b) {
		return b
	}
	size := capacity(n)
	grown := mappings.takeWritten(size, len(b))
	if grown == nil {
		if enlarged := mappings.remap(b, size); enlarged != nil {
			return enlarged[:len(b)]
		}
		grown = Alloc(n)
	}
	grown = append(grown[:0], b...)
	Free(b)
	return grown
}

// remap moves the pages of b to a mapping of size bytes; nil if that cannot be done.
func (p *pool) remap(b []byte, size int) (grown []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := unsafe.SliceData(b)
	if old, ok := p.taken[at]; ok {
		grown = remapPages(b[:old], size)
	}
	if grown != nil {
		delete(p.taken, at)
		p.taken[&grown[0]] = size
	}
	return grown
}
