package bloom

import (
	"encoding/binary"
	"math"

	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// The versions of RedisBloom's encoding of a Bloom filter, named after what each has added.
const (
	bloomWithBits      = 1
	bloomWithOptions   = 2
	bloomWithExpansion = 4
)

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
	items, layers := r.Uint(), r.Uint()
	config := sketch.BloomConfig{Expansion: 2}
	if r.ID.Version() >= bloomWithOptions {
		config.Options = uint32(r.Uint())
	}
	if r.ID.Version() >= bloomWithExpansion {
		config.Expansion = uint32(r.Uint())
	}

	b := sketch.NewBloom(h, config)
	for range layers {
		if err := decodeLayer(r, b); err != nil {
			return b.Sketch, err
		}
	}
	return b.Sketch, checkBloom(b, items)
}

// decodeLayer adds a layer to b. It caps numbers that are too large for their fields, which AddLayer then refuses.
func decodeLayer(r *rdb.ModuleReader, b sketch.Bloom) error {
	var l sketch.Layer
	l.Capacity = r.Uint()
	l.Error = r.Double()
	l.Hashes = uint32(min(r.Uint(), math.MaxUint32))
	l.BitsPerItem = r.Double()
	if r.ID.Version() >= bloomWithBits {
		l.Bits = r.Uint()
		l.Log2 = uint8(min(r.Uint(), math.MaxUint8))
	} else {
		l.Bits = uint64(float64(l.Capacity) * l.BitsPerItem)
	}
	bits := r.String()
	l.Bytes = uint64(len(bits))
	if err := addLayerWith(r, b, l, bits); err != nil {
		return err
	}

	if items := r.Uint(); !b.SetLoad(items, l.Capacity) {
		return sketch.ErrInvalid
	}
	return nil
}

// checkBloom checks a filter that has all its layers against the number of items in its header.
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
	chunk := pack(nil, bloomHeader{
		Items:     items,
		Layers:    uint32(b.Arrays()),
		Options:   b.Config().Options,
		Expansion: b.Config().Expansion,
	})
	return pack(chunk, b.Layers())
}

// BloomFromHeader returns an all-zero filter as described by the first chunk of BF.SCANDUMP. The chunk may be hostile.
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
