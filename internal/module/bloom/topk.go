package bloom

import (
	"bytes"

	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

func encodeCountMin(e *encoder, s sketch.Sketch) {
	c := sketch.CountMin{Sketch: s}.State()
	e.uints(c.Width, c.Depth, c.Total)
	e.array(nil, s.Array(0))
}

func decodeGrid(r *rdb.ModuleReader) sketch.Grid {
	return sketch.Grid{Width: r.Uint(), Depth: r.Uint()}
}

func decodeCountMin(r *rdb.ModuleReader, h *offheap.Heap) (sketch.Sketch, error) {
	s := sketch.CountMinState{Grid: decodeGrid(r), Total: r.Uint()}
	cells := r.String()
	c, err := sketch.NewCountMin(h, s, quotaFor(cells))
	return c.Sketch, fill(c.Sketch, cells, err)
}

// A saved leader is a C struct: fingerprint, length, a pointer that means nothing, count and
// padding. The padding of the first one carries the clock, which RedisBloom ignores.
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
	for i, l := range t.Leaders() {
		saved := heap[i*leaderSize:]
		le.PutUint32(saved, l.Print)
		le.PutUint32(saved[atLength:], uint32(len(t.Name(l))))
		le.PutUint32(saved[atCount:], l.Count)
	}
	e.String(heap)
	for _, l := range t.Leaders() {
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
	if err := fill(t.Sketch, buckets, err); err != nil {
		return t.Sketch, err
	}
	for i := 0; len(heap) > 0 && r.Err() == nil; i, heap = i+1, heap[leaderSize:] {
		t.Seat(i, r.CString(), le.Uint32(heap), le.Uint32(heap[atCount:]))
	}
	return t.Sketch, nil
}

// encodeTDigest declares all centroids merged, because RedisBloom reads no others.
func encodeTDigest(e *encoder, s sketch.Sketch) {
	t := sketch.TDigest{Sketch: s}
	state, centroids := t.State(), t.Centroids()
	e.Double(float64(state.Compression))
	e.Double(state.Min)
	e.Double(state.Max)
	e.uints(uint64(state.Capacity()), uint64(len(centroids)), 0, uint64(state.Compressions))
	e.Double(state.Weight)
	e.Double(0)
	for _, c := range centroids {
		e.Double(c.Mean)
	}
	for _, c := range centroids {
		e.Double(c.Weight)
	}
}

func decodeTDigest(r *rdb.ModuleReader, h *offheap.Heap) (sketch.Sketch, error) {
	s := sketch.TDigestState{Compression: int64(r.Double()), Min: r.Double(), Max: r.Double()}
	r.Uint() // the capacity follows from the compression
	merged, unmerged := r.Uint(), r.Uint()
	s.Compressions, s.Weight = r.Int(), r.Double()
	s.Weight += r.Double()
	var centroids []sketch.Centroid
	for n := merged; n > 0 && r.Err() == nil; n-- {
		centroids = append(centroids, sketch.Centroid{Mean: r.Double()})
	}
	for i := range centroids {
		centroids[i].Weight = r.Double()
	}
	if merged == 0 && unmerged == 1 { // RedisBloom omits a single value, but it is also the minimum
		centroids = []sketch.Centroid{{Mean: s.Min, Weight: 1}}
	}
	t, err := sketch.RestoreTDigest(h, s, centroids)
	return t.Sketch, err
}
