package bloom

import (
	"encoding/binary"
	"math"

	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// pack appends the fields of a struct in little-endian order, without padding.
func pack(dst []byte, fields any) []byte {
	dst, err := binary.Append(dst, le, fields)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return dst
}

// unpack is the reverse of pack. It consumes the start of src.
func unpack(src *[]byte, fields any) bool {
	n, err := binary.Decode(*src, le, fields)
	*src = (*src)[n:]
	return err == nil
}

func encodeBloom(e *encoder, s sketch.Sketch) {
	b := sketch.Bloom{Sketch: s}
	items, _ := b.Totals()
	e.uints(items, uint64(b.Arrays()), uint64(b.Config().Options), uint64(b.Config().Expansion))
	for i, l := range b.Layers() {
		e.Uint(l.Capacity)
		e.Double(l.Error)
		e.Uint(uint64(l.Hashes))
		e.Double(l.BitsPerItem)
		e.uints(l.Bits, uint64(l.Log2))
		e.array(nil, b.Array(i))
		e.Uint(l.Items)
	}
}

func decodeBloom(r *rdb.ModuleReader, h *offheap.Heap) (sketch.Sketch, error) {
	items, layers, config := r.Uint(), r.Uint(), sketch.BloomConfig{Expansion: 2}
	if r.ID.Version() >= 2 {
		config.Options = uint32(r.Uint())
	}
	if r.ID.Version() >= 4 {
		config.Expansion = uint32(r.Uint())
	}
	b := sketch.NewBloom(h, config)
	for range layers {
		l := sketch.Layer{Capacity: r.Uint(), Error: r.Double(), Hashes: uint32(min(r.Uint(), math.MaxUint32)), BitsPerItem: r.Double()}
		if r.ID.Version() == 0 {
			l.Bits = uint64(float64(l.Capacity) * l.BitsPerItem)
		} else {
			l.Bits, l.Log2 = r.Uint(), uint8(min(r.Uint(), math.MaxUint8))
		}
		bits := r.String()
		l.Bytes = uint64(len(bits))
		if fill(b.Sketch, bits, b.AddLayer(l, quotaFor(bits))) != nil || !b.SetLoad(r.Uint(), l.Capacity) {
			return b.Sketch, sketch.ErrInvalid
		}
	}
	return b.Sketch, checkBloom(b, items)
}

func checkBloom(b sketch.Bloom, items uint64) error {
	const known = sketch.ExactSize | sketch.Hash64 | sketch.NonScaling
	if sum, _ := b.Totals(); sum != items || b.Arrays() == 0 || b.Config().Options&^known != 0 {
		return sketch.ErrInvalid
	}
	return nil
}

// bloomHeader starts the first chunk of BF.SCANDUMP. The layers follow.
type bloomHeader struct {
	Items                      uint64
	Layers, Options, Expansion uint32
}

// BloomHeader is the first chunk of BF.SCANDUMP for a filter of sketch.TypeBloom.
func BloomHeader(b sketch.Bloom) []byte {
	items, _ := b.Totals()
	return pack(pack(nil, bloomHeader{items, uint32(b.Arrays()), b.Config().Options, b.Config().Expansion}), b.Layers())
}

// BloomFromHeader returns the filter that such a chunk describes, with all bits 0.
func BloomFromHeader(h *offheap.Heap, chunk []byte, quota *sketch.Quota) (_ sketch.Sketch, err error) {
	var head bloomHeader
	var l sketch.Layer
	if !unpack(&chunk, &head) || len(chunk) != int(head.Layers)*binary.Size(l) {
		return sketch.Sketch{}, sketch.ErrInvalid
	}
	b := sketch.NewBloom(h, sketch.BloomConfig{Options: head.Options, Expansion: head.Expansion})
	for err == nil && unpack(&chunk, &l) {
		err = b.AddLayer(l, quota)
	}
	if err == nil {
		err = checkBloom(b, head.Items)
	}
	if err != nil {
		b.Free()
		return sketch.Sketch{}, err
	}
	return b.Sketch, nil
}

func encodeCuckoo(e *encoder, s sketch.Sketch) {
	c := sketch.Cuckoo{Sketch: s}.State()
	e.uints(uint64(s.Arrays()), c.Buckets, c.Items, c.Deletes, c.BucketSize, c.MaxIterations, c.Expansion)
	for i := range s.Arrays() {
		e.Uint(uint64(len(s.Array(i))) / c.BucketSize)
		e.array(nil, s.Array(i))
	}
}

func decodeCuckoo(r *rdb.ModuleReader, h *offheap.Heap) (sketch.Sketch, error) {
	tables, configured := r.Uint(), r.ID.Version() >= 4
	s := sketch.CuckooState{Buckets: r.Uint(), Items: r.Uint(), BucketSize: 2, MaxIterations: 20, Expansion: 1}
	if configured {
		s.Deletes, s.BucketSize, s.MaxIterations, s.Expansion = r.Uint(), r.Uint(), r.Uint(), r.Uint()
	}
	if tables == 0 {
		return sketch.Sketch{}, sketch.ErrInvalid
	}
	c, err := sketch.NewCuckoo(h, s, 0, quotaFor(nil))
	for ; tables > 0 && err == nil; tables-- {
		if configured {
			r.Uint() // the number of buckets follows from the state
		}
		slots := r.String()
		err = fill(c.Sketch, slots, c.Grow(quotaFor(slots)))
	}
	return c.Sketch, err
}

type cuckooHeader struct {
	Items, Buckets, Deletes, Tables      uint64
	BucketSize, MaxIterations, Expansion uint16
}

// CuckooHeaderSize is the length of a CuckooHeader.
const CuckooHeaderSize = 38

// CuckooHeader is the first chunk of CF.SCANDUMP.
func CuckooHeader(c sketch.Cuckoo) []byte {
	s := c.State()
	return pack(nil, cuckooHeader{
		s.Items, s.Buckets, s.Deletes, uint64(c.Arrays()), uint16(s.BucketSize), uint16(s.MaxIterations), uint16(s.Expansion),
	})
}

// CuckooFromHeader returns the filter that such a chunk describes, with empty tables.
func CuckooFromHeader(h *offheap.Heap, chunk []byte, quota *sketch.Quota) (sketch.Sketch, error) {
	var head cuckooHeader
	if !unpack(&chunk, &head) || head.Tables == 0 {
		return sketch.Sketch{}, sketch.ErrInvalid
	}
	c, err := sketch.NewCuckoo(h, sketch.CuckooState{
		Buckets: head.Buckets, Items: head.Items, Deletes: head.Deletes,
		BucketSize: uint64(head.BucketSize), MaxIterations: uint64(head.MaxIterations), Expansion: uint64(head.Expansion),
	}, head.Tables, quota)
	return c.Sketch, err
}
