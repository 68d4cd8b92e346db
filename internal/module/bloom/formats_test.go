package bloom

import (
	"bytes"
	"encoding/hex"
	"testing"

	"sigrun/internal/ds/dict"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func encoded(s sketch.Sketch) []byte { return new(encoder).encode(nil, s, nil) }

const seed = "ABCDEFGHIJKLMNOPQRSTUVWXYZ[\\]^_`"

// valkeyDump is an argument of BF.LOAD. The crate bloomfilter 3.0.2 made its two bitmaps from
// the items of newBloom.
func valkeyDump() []byte {
	dump := pack(nil, valkeyHeader{1, 2, 0.01, 0.5, false, 2})
	for i, layer := range [][2]string{
		{"010c0000000000000007000000", "73019faac7f5029d7d19b50c"},
		{"011c0000000000000008000000", "4a280b4f8c065f00248215880c64df100084e1203202802101009020"},
	} {
		bitmap := must(hex.DecodeString(layer[0] + hex.EncodeToString([]byte(seed)) + layer[1]))
		dump = pack(append(pack(dump, uint64(len(bitmap))), bitmap...), []uint64{10, 10 << i})
	}
	return dump
}

func newBloom(h *offheap.Heap, valkey bool) sketch.Bloom {
	c := sketch.BloomConfig{Options: sketch.ExactSize, Valkey: valkey, Expansion: 2, Tightening: 0.5}
	copy(c.Seed[:], seed)
	b := sketch.NewBloom(h, c)
	must(0, b.AddLayer(must(c.First(10, 0.01)), &sketch.Quota{Bytes: sketch.MaxQuota}))
	for i := range 20 {
		must(b.Add(bytes.Repeat([]byte("xxx"), i), &sketch.Quota{Bytes: sketch.MaxQuota}))
	}
	return b
}

func TestValkeyFiltersHashAndGrowAsTheOriginal(t *testing.T) {
	h := heaptest.New(t)
	built := newBloom(h, true)
	loaded, ok := ParseValkeyBloom(h, valkeyDump())
	if !ok || !bytes.Equal(encoded(loaded), encoded(built.Sketch)) {
		t.Fatalf("ParseValkeyBloom: ok = %v, want true and a filter that encodes as %x", ok, encoded(built.Sketch))
	}
	built.Free()
	loaded.Free()
}

type builder struct {
	value.Builder
	s sketch.Sketch
}

func (b *builder) Heap() *offheap.Heap { return b.s.Heap }

func (b *builder) Value(_ dict.Kind, word uint64) { b.s.Ref = offheap.Ref(word) }

func decoded(h *offheap.Heap, body []byte) (sketch.Sketch, error) {
	b := builder{s: sketch.Sketch{Heap: h}}
	_, err := value.Load(rdb.TypeModule2, rdb.NewBytesReader(body), &b)
	return b.s, err
}

func exercise(s sketch.Sketch) {
	for i := range byte(12) {
		item, quota := []byte{i}, &sketch.Quota{Bytes: 1000}
		switch s.Type() {
		case sketch.TypeCuckoo:
			_ = sketch.Cuckoo{Sketch: s}.Add(item, quota)
			sketch.Cuckoo{Sketch: s}.Delete([]byte{i / 3})
		case sketch.TypeCountMin:
			sketch.CountMin{Sketch: s}.Add(item, 1)
		case sketch.TypeTopK:
			sketch.TopK{Sketch: s}.Add(item, 2, func([]byte) {})
		case sketch.TypeTDigest:
			d := sketch.TDigest{Sketch: s}
			d.Summary().CDF(d.Summary().Quantile(0.5))
			d.Add(sketch.Centroid{Mean: float64(i), Weight: 1})
		default:
			_, _ = sketch.Bloom{Sketch: s}.Add(item, quota)
		}
	}
}

// tryAll gives input to each decoder. What one accepts must be usable and survive a reload.
func tryAll(t *testing.T, h *offheap.Heap, input []byte) (accepted int) {
	check := func(s sketch.Sketch, err error) {
		if err != nil {
			return
		}
		accepted++
		exercise(s)
		again, err := decoded(h, encoded(s))
		testkit.NoError(t, err)
		if !bytes.Equal(encoded(s), encoded(again)) {
			t.Fatalf("%x changes in a reload", input)
		}
		s.Free()
		again.Free()
	}
	check(decoded(h, input))
	check(BloomFromHeader(h, input, &sketch.Quota{Bytes: 1 << 12}))
	check(CuckooFromHeader(h, input, &sketch.Quota{Bytes: 1 << 12}))
	if s, ok := ParseValkeyBloom(h, input); ok {
		check(s, nil)
	}
	return accepted
}

func samples(h *offheap.Heap) [][]byte {
	quota, grid := &sketch.Quota{Bytes: sketch.MaxQuota}, sketch.Grid{Width: 2, Depth: 2}
	b, c := newBloom(h, false), must(sketch.NewCuckoo(h, sketch.PlanCuckoo(4, 2, 5, 2), 2, quota))
	all := [][]byte{valkeyDump(), BloomHeader(b), CuckooHeader(c)}
	for _, s := range []sketch.Sketch{
		b.Sketch, c.Sketch, newBloom(h, true).Sketch, sketch.NewTDigest(h, 1).Sketch,
		must(sketch.NewCountMin(h, sketch.CountMinState{Grid: grid}, quota)).Sketch,
		must(sketch.NewTopK(h, sketch.TopKState{K: 2, Grid: grid, Decay: 0.9}, quota)).Sketch,
	} {
		exercise(s)
		all = append(all, encoded(s))
		s.Free()
	}
	return all
}

func TestDamageIsRefusedOrHarmless(t *testing.T) {
	h := heaptest.New(t)
	for _, whole := range samples(h) {
		if tryAll(t, h, whole) != 1 {
			t.Errorf("%x does not have exactly one decoder", whole)
		}
		for at := range whole {
			if tryAll(t, h, whole[:at]) != 0 {
				t.Errorf("accepted the first %d bytes of %x", at, whole)
			}
			for bit := range 8 {
				whole[at] ^= 1 << bit
				tryAll(t, h, whole)
				whole[at] ^= 1 << bit
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, sample := range samples(heaptest.New(f)) {
		f.Add(sample)
	}
	f.Fuzz(func(t *testing.T, input []byte) { tryAll(t, heaptest.New(t), input) })
}
