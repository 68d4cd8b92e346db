package bloom

import (
	"bytes"

	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// A top-k heap entry is saved as a C struct: fingerprint, length, a meaningless pointer, count and padding. The first
// entry's padding carries TopKState.Clock, which RedisBloom ignores.
const (
	atLength   = 4
	atCount    = 16
	atClock    = 20
	leaderSize = 24
)

func encodeTopK(e *encoder, s sketch.Sketch) {
	t := sketch.TopK{Sketch: s}
	state := t.State()
	e.uints(state.K, state.Width, state.Depth)
	e.Double(state.Decay)
	e.array(nil, t.Array(0))

	heap := make([]byte, leaderSize*state.K)
	le.PutUint32(heap[atClock:], state.Clock)
	for i, l := range t.HeapEntries() {
		saved := heap[i*leaderSize:]
		le.PutUint32(saved, l.Fingerprint)
		le.PutUint32(saved[atLength:], uint32(len(t.Name(l))))
		le.PutUint32(saved[atCount:], l.Count)
	}
	e.String(heap)
	for _, l := range t.HeapEntries() {
		e.CString(t.Name(l))
	}
}

func decodeTopK(r *rdb.ModuleReader, h *offheap.Heap) (sketch.Sketch, error) {
	s := sketch.TopKState{K: r.Uint(), Grid: decodeGrid(r), Decay: r.Double()}
	buckets := bytes.Clone(r.String())
	heap := bytes.Clone(r.String())
	if s.K == 0 || len(heap)%leaderSize != 0 || uint64(len(heap)/leaderSize) != s.K {
		return sketch.Sketch{}, sketch.ErrInvalid
	}
	s.Clock = le.Uint32(heap[atClock:])

	t, err := sketch.NewTopK(h, s, &sketch.Quota{Bytes: uint64(len(buckets) + len(heap))})
	if err != nil {
		return sketch.Sketch{}, err
	}
	if err := fillLast(nil, t.Sketch, buckets); err != nil {
		return t.Sketch, err
	}
	for i := 0; i < int(s.K) && r.Err() == nil; i++ {
		saved := heap[i*leaderSize:]
		name := r.CString()
		t.SetHeapEntry(i, name, le.Uint32(saved), le.Uint32(saved[atCount:]))
	}
	return t.Sketch, nil
}
