package series

import (
	"bytes"
	"slices"
	"sync"
	"unsafe"

	"sigrun/internal/sys/offheap"
	"sigrun/internal/sys/thread"
)

// loan is the chunks that a detached View shares with its series. They are copied on write: before the series frees
// one, it gives the loan a copy. So a view needs neither the key nor the lock of its series, not even to end.
//
// Unlike a [Snapshot], a loan owns no block, and a series can have any number of them.
type loan struct {
	lender uint32
	space  *offheap.Space
	grant  func(bytes int) bool

	mu     thread.Mutex
	chunks []Chunk // nil once the loan has ended
	// copies holds the chunks that the series has freed, by Chunk.First. An entry is nil if grant refused the memory.
	copies map[int64][]byte
}

// register maps each series to the loans of its detached views, because memory outside the Go heap cannot point to
// them.
//
// The keys (root.lender) need not be unique. If two series come to share one, each finds that the other's loans lack
// its chunks.
var register struct {
	sync.Mutex
	loans map[uint32][]*loan // keyed by root.lender; the slices are copy-on-write
	last  uint32
}

// Detach makes v, a view of s, independent of s. From then on it shows the same samples without any lock, whatever
// happens to s, until its Release. v may be in the middle of a scan. Detach copies v.DetachedSize bytes.
//
// Before a writer frees a chunk that v shares, it copies the chunk, and calls grant for the memory. If grant refuses, v
// loses that chunk's samples.
func (s Series) Detach(v *View, grant func(bytes int) bool) {
	v.tail = slices.Clone(v.tail)
	if len(v.chunks) == 0 {
		v.chunks = nil
		return
	}
	v.chunks = slices.Clone(v.chunks)

	register.Lock()
	defer register.Unlock()
	for s.lender == 0 {
		register.last++
		s.lender = register.last
	}
	if register.loans == nil {
		register.loans = map[uint32][]*loan{}
	}
	v.loan = &loan{lender: s.lender, space: v.space, grant: grant, chunks: v.chunks}
	register.loans[s.lender] = append(slices.Clip(register.loans[s.lender]), v.loan)
}

// DetachedSize is the number of bytes that Detach copies: about 50 KB for a million samples.
func (v *View) DetachedSize() int {
	return len(v.chunks)*int(unsafe.Sizeof(Chunk{})) + len(v.tail)*sampleBytes
}

// Release ends the use of v. It does nothing unless v is detached.
func (v *View) Release() {
	l := v.loan
	if l == nil {
		return
	}
	*v = View{}
	l.mu.Lock()
	l.chunks, l.copies = nil, nil
	l.mu.Unlock()

	register.Lock()
	defer register.Unlock()
	others := slices.DeleteFunc(slices.Clone(register.loans[l.lender]), func(other *loan) bool { return other == l })
	register.loans[l.lender] = others
	if len(others) == 0 {
		delete(register.loans, l.lender)
	}
	if len(register.loans) == 0 {
		register.loans = nil // a map never shrinks
	}
}

// loans returns the chunk sets that detached views share with s. If there are none, it clears s.lender, so that later
// calls skip the lock.
func (s Series) loans() []*loan {
	if s.lender == 0 {
		return nil
	}
	register.Lock()
	defer register.Unlock()
	loans := register.loans[s.lender]
	if loans == nil {
		s.lender = 0
	}
	return loans
}

// copyForViews gives each detached view of s its own copy of the chunks that s is about to free.
func (s Series) copyForViews(chunks []Chunk) {
	for _, l := range s.loans() {
		for _, c := range chunks {
			l.keep(c)
		}
	}
}

// keep copies c, if it is one of the loan's chunks.
func (l *loan) keep(c Chunk) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A later chunk can get the block of a freed one, and have the same times too.
	if _, freed := l.copies[c.First]; freed || !contains(l.chunks, c) {
		return
	}
	if l.copies == nil {
		l.copies = map[int64][]byte{}
	}
	l.copies[c.First] = nil
	if l.grant(c.Size()) {
		l.copies[c.First] = bytes.Clone(c.bytes(l.space))
	}
}

// decode returns the samples of c, which is one of the loan's chunks.
func (l *loan) decode(w *workspace, c Chunk) []Sample {
	l.mu.Lock()
	defer l.mu.Unlock()
	encoded, freed := l.copies[c.First]
	switch {
	case !freed:
		return w.decode(l.space, c, 0)
	case encoded == nil:
		return nil
	}
	w.codec.Decode(w.samples[:c.Len()], encoded)
	return w.samples[:c.Len()]
}
