package offheap

import "sync/atomic"

// Total is the sum of Used over several heaps, without the changes that are still pending in a Batch. It is safe for
// concurrent use.
type Total struct {
	_     [64]byte // all cores write bytes, so it has a cache line to itself
	bytes atomic.Int64
	_     [64]byte
}

// Load returns the sum in bytes.
func (t *Total) Load() int64 { return t.bytes.Load() }

// Batch collects one goroutine's changes to a Total, so that most allocations write no shared counter.
type Batch struct {
	Total *Total
	Limit int64 // the most bytes that may be pending, in either direction

	pending int64
}

// Pending returns the bytes allocated minus the bytes freed that the Total does not include yet.
func (b *Batch) Pending() int64 { return b.pending }

// Flush adds the pending bytes to the Total.
func (b *Batch) Flush() {
	if b.pending != 0 {
		b.Total.bytes.Add(b.pending)
		b.pending = 0
	}
}

// CountIn makes h a part of t. Call it before h is used.
func (h *Heap) CountIn(t *Total) { h.total = t }

// report passes a change of Used by n bytes on to the heap's Batch or Total. Only the owner of h may call it.
func (h *Heap) report(n int64) {
	switch b := h.Batch; {
	case b != nil:
		b.pending += n
		if max(b.pending, -b.pending) > b.Limit {
			b.Flush()
		}
	case h.total != nil:
		h.total.bytes.Add(n)
	}
}

// countStray takes n bytes that another heap has freed out of Used. Any goroutine may call it.
func (h *Heap) countStray(p Purpose, n int64) {
	h.strays.bytes[p].Add(n)
	if h.total != nil {
		h.total.bytes.Add(-n)
	}
}
