package bloom

import (
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// cuckooWithOptions is the first version that saves the configuration of a cuckoo filter.
const cuckooWithOptions = 4

func encodeCuckoo(e *encoder, s sketch.Sketch) {
	state := sketch.Cuckoo{Sketch: s}.State()
	e.uints(uint64(s.Arrays()), state.Buckets, state.Items)
	e.uints(state.Deletes, state.BucketSize, state.MaxIterations, state.Expansion)
	for i := range s.Arrays() {
		buckets := uint64(len(s.Array(i))) / state.BucketSize
		e.Uint(buckets)
		e.array(nil, s.Array(i))
	}
}

func decodeCuckoo(r *rdb.ModuleReader, h *offheap.Heap) (sketch.Sketch, error) {
	hasOptions := r.ID.Version() >= cuckooWithOptions
	tables := r.Uint()
	state := sketch.CuckooState{Buckets: r.Uint(), Items: r.Uint(), BucketSize: 2, MaxIterations: 20, Expansion: 1}
	if hasOptions {
		state.Deletes = r.Uint()
		state.BucketSize = r.Uint()
		state.MaxIterations = r.Uint()
		state.Expansion = r.Uint()
	}
	if tables == 0 {
		return sketch.Sketch{}, sketch.ErrInvalid
	}
	c, err := sketch.NewCuckoo(h, state, 0, quotaFor(nil))
	if err != nil {
		return sketch.Sketch{}, err
	}

	for range tables {
		if hasOptions {
			r.Uint() // the number of buckets follows from the state
		}
		slots := r.String()
		if err := c.Grow(quotaFor(slots)); err != nil {
			return c.Sketch, err
		}
		if err := fillLast(r, c.Sketch, slots); err != nil {
			return c.Sketch, err
		}
	}
	return c.Sketch, nil
}

// cuckooHeader is the first chunk of CF.SCANDUMP.
type cuckooHeader struct {
	Items, Buckets, Deletes, Tables      uint64
	BucketSize, MaxIterations, Expansion uint16
}

// CuckooHeaderSize is the length of a CuckooHeader, in bytes.
const CuckooHeaderSize = 38

// CuckooHeader is the first chunk of CF.SCANDUMP.
func CuckooHeader(c sketch.Cuckoo) []byte {
	state := c.State()
	return pack(nil, cuckooHeader{
		Items:         state.Items,
		Buckets:       state.Buckets,
		Deletes:       state.Deletes,
		Tables:        uint64(c.Arrays()),
		BucketSize:    uint16(state.BucketSize),
		MaxIterations: uint16(state.MaxIterations),
		Expansion:     uint16(state.Expansion),
	})
}

// CuckooFromHeader returns a filter with empty tables, as described by the first chunk of CF.SCANDUMP. The chunk may be
// hostile.
func CuckooFromHeader(h *offheap.Heap, chunk []byte, quota *sketch.Quota) (sketch.Sketch, error) {
	var head cuckooHeader
	if !unpack(&chunk, &head) || head.Tables == 0 {
		return sketch.Sketch{}, sketch.ErrInvalid
	}
	state := sketch.CuckooState{
		Items:         head.Items,
		Buckets:       head.Buckets,
		Deletes:       head.Deletes,
		BucketSize:    uint64(head.BucketSize),
		MaxIterations: uint64(head.MaxIterations),
		Expansion:     uint64(head.Expansion),
	}
	c, err := sketch.NewCuckoo(h, state, head.Tables, quota)
	return c.Sketch, err
}
