package bloom

import (
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// This file has the formats of valkey-bloom, Valkey's own module. Its RDB form has only the last layer's number of
// items, because all others are full.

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

// valkeyBuilder builds a filter from its layers.
type valkeyBuilder struct {
	valkeyHeader
	heap   *offheap.Heap
	reader *rdb.ModuleReader // nil for BF.LOAD
	filter sketch.Bloom      // the first layer creates it, because its bitmap has the seed
}

// addBitmap adds a layer, which needs a call of SetLoad afterwards. It reports whether the bitmap is valid.
func (v *valkeyBuilder) addBitmap(bitmap []byte) bool {
	var head bitmapHeader
	if !unpack(&bitmap, &head) || head.Version != bitmapVersion || !sketch.IsRate(v.Tightening) {
		return false
	}
	if !v.filter.Exists() {
		v.filter = sketch.NewBloom(v.heap, v.config(head.Seed))
	}

	config := v.filter.Config()
	l := sketch.Layer{
		Bytes:    head.Bytes,
		Bits:     8 * head.Bytes,
		Hashes:   head.Hashes,
		Capacity: 1, // placeholder until SetLoad
		Error:    config.Tightened(v.Error, v.filter.Arrays()),
	}
	return head.Seed == config.Seed && addLayerWith(v.reader, v.filter, l, bitmap) == nil
}

func (v *valkeyHeader) config(seed [32]byte) sketch.BloomConfig {
	c := sketch.BloomConfig{
		Valkey:     true,
		Expansion:  v.Expansion,
		Tightening: v.Tightening,
		RandomSeed: v.RandomSeed,
		Seed:       seed,
	}
	if v.Expansion == 0 {
		c.Options = sketch.NonScaling
	}
	return c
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
		head := bitmapHeader{Version: bitmapVersion, Bytes: l.Bytes, Hashes: l.Hashes, Seed: c.Seed}
		e.array(pack(nil, head), b.Array(i))
		e.Uint(l.Capacity)
	}
	e.Uint(layers[len(layers)-1].Items)
}

func decodeValkeyBloom(r *rdb.ModuleReader, h *offheap.Heap) (sketch.Sketch, error) {
	v := valkeyBuilder{heap: h, reader: r}
	v.Layers = r.Uint()
	v.Expansion = uint32(r.Uint())
	v.Error = r.Double()
	v.Tightening = r.Double()
	v.RandomSeed = r.Uint() == 1

	var capacity uint64
	for range v.Layers {
		valid := v.addBitmap(r.String())
		capacity = r.Uint()
		if !valid || !v.filter.SetLoad(capacity, capacity) {
			return v.filter.Sketch, sketch.ErrInvalid
		}
	}
	if v.Layers == 0 || !v.filter.SetLoad(r.Uint(), capacity) {
		return v.filter.Sketch, sketch.ErrInvalid
	}
	return v.filter.Sketch, nil
}

// ParseValkeyBloom decodes an argument of BF.LOAD, which may be hostile.
func ParseValkeyBloom(h *offheap.Heap, src []byte) (_ sketch.Sketch, ok bool) {
	v := valkeyBuilder{heap: h}
	if !unpack(&src, &v.valkeyHeader) || v.Version != ValkeyVersion || v.Layers == 0 {
		return sketch.Sketch{}, false
	}
	for left := v.Layers; left > 0; left-- {
		if !v.parseLayer(&src, left == 1) {
			if v.filter.Exists() {
				v.filter.Free()
			}
			return sketch.Sketch{}, false
		}
	}
	return v.filter.Sketch, true
}

// parseLayer consumes one layer of a BF.LOAD argument. All layers but the last must be full, because RDB files rely on
// that.
func (v *valkeyBuilder) parseLayer(src *[]byte, last bool) bool {
	var size uint64
	if !unpack(src, &size) || size > uint64(len(*src)) {
		return false
	}
	bitmap := (*src)[:size]
	*src = (*src)[size:]

	var load struct{ Items, Capacity uint64 }
	if !v.addBitmap(bitmap) || !unpack(src, &load) {
		return false
	}
	full := load.Items == load.Capacity
	return (last || full) && v.filter.SetLoad(load.Items, load.Capacity)
}
