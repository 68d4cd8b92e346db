package bloom

import (
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// ValkeyVersion is the first byte of an argument of BF.LOAD.
const ValkeyVersion = 1

// valkeyHeader starts an argument of BF.LOAD. Each layer follows as the length of its bitmap,
// the bitmap, its items and its capacity.
type valkeyHeader struct {
	Version           uint8
	Expansion         uint32 // 0 if the filter does not grow
	Error, Tightening float64
	RandomSeed        bool
	Layers            uint64
}

// bitmapHeader precedes the bits of a layer. It is the format of the Rust crate bloomfilter 3.
type bitmapHeader struct {
	Version uint8
	Bytes   uint64
	Hashes  uint32
	Seed    [32]byte
}

const bitmapVersion = 1

// addLayer appends a bitmap to b. The first one creates b, since it has the seed.
func (v *valkeyHeader) addLayer(b *sketch.Bloom, h *offheap.Heap, bitmap []byte) bool {
	var head bitmapHeader
	if !unpack(&bitmap, &head) || head.Version != bitmapVersion || !sketch.IsRate(v.Tightening) {
		return false
	}
	if b.Ref == 0 {
		config := sketch.BloomConfig{Valkey: true, Expansion: v.Expansion, Tightening: v.Tightening, RandomSeed: v.RandomSeed, Seed: head.Seed}
		if v.Expansion == 0 {
			config.Options = sketch.NonScaling
		}
		*b = sketch.NewBloom(h, config)
	}
	l := sketch.Layer{Bytes: head.Bytes, Bits: 8 * head.Bytes, Hashes: head.Hashes, Capacity: 1, Error: b.Config().Tightened(v.Error, b.Arrays())}
	return head.Seed == b.Config().Seed && fill(b.Sketch, bitmap, b.AddLayer(l, quotaFor(bitmap))) == nil
}

func encodeValkeyBloom(e *encoder, s sketch.Sketch) {
	b := sketch.Bloom{Sketch: s}
	c, layers := b.Config(), b.Layers()
	var expansion, random uint64
	if c.Scales() {
		expansion = uint64(c.Expansion)
	}
	if c.RandomSeed {
		random = 1
	}
	e.uints(uint64(len(layers)), expansion)
	e.Double(b.ErrorRate())
	e.Double(c.Tightening)
	e.Uint(random)
	for i, l := range layers {
		e.array(pack(nil, bitmapHeader{bitmapVersion, l.Bytes, l.Hashes, c.Seed}), b.Array(i))
		e.Uint(l.Capacity)
	}
	e.Uint(layers[len(layers)-1].Items)
}

func decodeValkeyBloom(r *rdb.ModuleReader, h *offheap.Heap) (sketch.Sketch, error) {
	head := valkeyHeader{Layers: r.Uint(), Expansion: uint32(r.Uint()), Error: r.Double(), Tightening: r.Double(), RandomSeed: r.Uint() == 1}
	var b sketch.Bloom
	var capacity uint64
	ok := head.Layers > 0
	for n := head.Layers; n > 0 && ok; n-- {
		ok = head.addLayer(&b, h, r.String())
		capacity = r.Uint()
		ok = ok && b.SetLoad(capacity, capacity)
	}
	if !ok || !b.SetLoad(r.Uint(), capacity) {
		return b.Sketch, sketch.ErrInvalid
	}
	return b.Sketch, nil
}

// ParseValkeyBloom decodes an argument of BF.LOAD, which may be hostile.
func ParseValkeyBloom(h *offheap.Heap, src []byte) (_ sketch.Sketch, ok bool) {
	var head valkeyHeader
	var b sketch.Bloom
	ok = unpack(&src, &head) && head.Version == ValkeyVersion && head.Layers > 0
	for n := head.Layers; n > 0 && ok; n-- {
		var size uint64
		var load struct{ Items, Capacity uint64 }
		if ok = unpack(&src, &size) && size <= uint64(len(src)) && head.addLayer(&b, h, src[:size]); ok {
			src = src[size:]
			// RDB files rely on all layers but the last being full.
			ok = unpack(&src, &load) && b.SetLoad(load.Items, load.Capacity) && (n == 1 || load.Items == load.Capacity)
		}
	}
	if !ok && b.Ref != 0 {
		b.Free()
	}
	return b.Sketch, ok
}
