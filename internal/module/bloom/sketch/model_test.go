package sketch

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"testing"
	"unsafe"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// model makes a sketch. Its step applies one operation and compares the result with exact counts.
type model func(t *testing.T, h *offheap.Heap, shape uint64) (s Sketch, step func(op byte, item []byte))

func joined(s Sketch) (all []byte) {
	for i := range s.Arrays() {
		all = append(all, s.Array(i)...)
	}
	return all
}

// fuzzModel also keeps taking snapshots, which must not see the operations.
func fuzzModel(f *testing.F, start model) {
	for seed := range uint64(24) {
		ops, r := make([]byte, 1500), rng.New(seed)
		for i := range ops {
			ops[i] = byte(r.Uint64())
		}
		f.Add(byte(seed), ops)
	}
	f.Fuzz(func(t *testing.T, shape byte, ops []byte) {
		h := heaptest.New(t)
		s, step := start(t, h, uint64(shape))
		for ops = ops[:min(len(ops), 4000)]; len(ops) >= 2; {
			twin, snapshot := At(h, s.Copy(h)), s.Freeze()
			h.Saving = func(unsafe.Pointer) any { return snapshot }
			var saved []byte
			for !snapshot.Done() {
				for n := 0; n < 20 && len(ops) >= 2; n, ops = n+1, ops[2:] {
					step(ops[0], strconv.AppendInt(nil, int64(ops[1]), 3))
				}
				saved, _ = snapshot.Next(saved, h, 1)
			}
			if !bytes.Equal(saved, joined(twin)) {
				t.Fatal("the snapshot has changed")
			}
			twin.Free()
			if int64(s.Size()) != h.Used() {
				t.Fatalf("Size is %d, but %d bytes are used", s.Size(), h.Used())
			}
		}
		s.Free()
	})
}

func newBloom(t *testing.T, h *offheap.Heap, c BloomConfig, capacity uint64) Bloom {
	first, err := c.First(capacity, 0.01)
	testkit.NoError(t, err)
	b := NewBloom(h, c)
	testkit.NoError(t, b.AddLayer(first, &Quota{Bytes: MaxQuota}))
	return b
}

var bloomConfigs = []BloomConfig{
	{Options: ExactSize | Hash64, Expansion: 2},
	{Expansion: 3},
	{Valkey: true, Tightening: 0.5, Expansion: 2, Seed: [32]byte{1}},
}

func FuzzBloom(f *testing.F) {
	fuzzModel(f, func(t *testing.T, h *offheap.Heap, shape uint64) (Sketch, func(byte, []byte)) {
		b, has := newBloom(t, h, bloomConfigs[shape%3], 1<<(shape%14)), map[string]bool{}
		return b.Sketch, func(op byte, item []byte) {
			had := b.Has(item, nil)
			added, err := b.Add(item, &Quota{Bytes: uint64(op)})
			if has[string(item)] && !had || added != (!had && err == nil) || b.Has(item, nil) != (err == nil) {
				t.Fatalf("%s: Has = %v, then Add = %v, %v; want no false negative, and added only if new",
					item, had, added, err)
			}
			has[string(item)] = err == nil
		}
	})
}

func TestBloomErrorRateIsAsExpected(t *testing.T) {
	const n = 50_000
	for _, c := range bloomConfigs {
		b, wrong := newBloom(t, heaptest.New(t), c, 5000), 0.0
		for i := range 2 * n {
			item := []byte(strconv.Itoa(i))
			if i < n {
				_, err := b.Add(item, &Quota{Bytes: MaxQuota})
				testkit.NoError(t, err)
			} else if b.Has(item, nil) {
				wrong++
			}
		}
		if want := b.ExpectedError(); want > 0.02 || math.Abs(wrong/n-want) > want/5 {
			t.Errorf("%+v: the error rate is %v, expected %v", c, wrong/n, want)
		}
		b.Free()
	}
}

func FuzzCuckoo(f *testing.F) {
	fuzzModel(f, func(t *testing.T, h *offheap.Heap, shape uint64) (Sketch, func(byte, []byte)) {
		c, err := NewCuckoo(h, PlanCuckoo(8<<(shape%11), 1+shape%4, 1+shape, shape%3), 1, &Quota{Bytes: MaxQuota})
		testkit.NoError(t, err)
		// The model uses one item for each fingerprint, so its counts are exact.
		items, counts := map[byte][]byte{}, map[byte]int{}
		return c.Sketch, func(op byte, item []byte) {
			id, before := candidateOf(item).fingerprint, joined(c.Sketch)
			if items[id] == nil {
				items[id] = item
			}
			item = items[id]
			switch {
			case op < 5:
				c.Compact(true)
			case op < 140:
				if c.Delete(item) {
					counts[id]--
				}
			case c.Add(item, &Quota{Bytes: 1 << 14}) == nil:
				counts[id]++
			case !bytes.Equal(before, joined(c.Sketch)):
				t.Fatal("a failed Add has changed the filter")
			}
			all := joined(c.Sketch)
			stored := bytes.Count(all, []byte{id})
			used := len(all) - bytes.Count(all, []byte{freeSlot})
			if c.Count(item) < counts[id] || stored != counts[id] || used != int(c.State().Items) {
				t.Fatalf("%s: count %d, want %d; %+v", item, c.Count(item), counts[id], c.State())
			}
		}
	})
}

func FuzzCountMin(f *testing.F) {
	fuzzModel(f, func(t *testing.T, h *offheap.Heap, shape uint64) (Sketch, func(byte, []byte)) {
		c, err := NewCountMin(h, CountMinState{Grid: Grid{1 + 50*shape, 1 + shape%4}}, &Quota{Bytes: MaxQuota})
		testkit.NoError(t, err)
		cells := map[int]uint64{}
		return c.Sketch, func(op byte, item []byte) {
			if op < 4 && c.Merge([]CountMin{c, c}, []int64{3, -1}) == nil {
				for at := range cells {
					cells[at] *= 2
				}
			}
			n, want := uint64(op)<<(shape%26), uint64(MaxCount)
			for row := range c.State().Depth {
				at := c.State().cell(item, row)
				cells[at] += n
				want = min(want, cells[at])
			}
			if got := c.Add(item, n); uint64(got) != want || c.Count(item) != got {
				t.Fatalf("%s: count %d, want %d", item, got, want)
			}
		}
	})
}

func FuzzTopK(f *testing.F) {
	fuzzModel(f, func(t *testing.T, h *offheap.Heap, shape uint64) (Sketch, func(byte, []byte)) {
		state := TopKState{K: 1 + shape%9, Grid: Grid{1 + shape*shape%999, 3}, Decay: 0.9}
		top, err := NewTopK(h, state, &Quota{Bytes: MaxQuota})
		testkit.NoError(t, err)
		counts, leaders := map[string]uint32{}, map[string]bool{}
		return top.Sketch, func(op byte, item []byte) {
			counts[string(item)] += uint32(op % 8)
			top.Add(item, uint32(op%8), func(name []byte) { delete(leaders, string(name)) })
			if top.Has(item) {
				leaders[string(item)] = true
			}
			for _, l := range top.Ranking() {
				name := string(top.Name(l))
				tooHigh := max(l.Count, top.Count(top.Name(l))) > counts[name]
				if !leaders[name] || tooHigh || len(leaders) > len(top.HeapEntries()) {
					t.Fatalf("%s has count %d, want at most %d and a place among the at most k items %v",
						name, l.Count, counts[name], leaders)
				}
			}
		}
	})
}

func TestTopKFindsHeavyItemsThatComeLate(t *testing.T) {
	top, err := NewTopK(heaptest.New(t), TopKState{K: 5, Grid: Grid{50, 4}, Decay: 0.9}, &Quota{Bytes: MaxQuota})
	testkit.NoError(t, err)
	defer top.Free()
	for i := range 20_000 {
		top.Add([]byte(strconv.Itoa(i)), 3, func([]byte) {})
		if i > 10_000 {
			top.Add([]byte{byte(i % 5)}, 1, func([]byte) {})
		}
	}
	for i := range byte(5) {
		if !top.Has([]byte{i}) || top.Count([]byte{i}) < 1900 {
			t.Errorf("item %d has count %d, want at least 1900 and a place in the top k", i, top.Count([]byte{i}))
		}
	}
}

// FuzzTDigest compares a digest with the sorted values, and with a twin that is read and reloaded.
func FuzzTDigest(f *testing.F) {
	for seed := range uint64(12) {
		f.Add(seed, uint16(seed*seed*50))
	}
	f.Fuzz(func(t *testing.T, seed uint64, n uint16) {
		h, r := heaptest.New(t), rng.New(seed)
		quiet, busy := NewTDigest(h, 200), NewTDigest(h, 200)
		var values []float64
		for i := range int(n) + 1 {
			u := r.Float64()
			x := [...]float64{u, math.Floor(50 * u), float64(-i), (2*u - 1) * math.MaxFloat64}[seed%4]
			values = append(values, x)
			quiet.Add(Centroid{x, 1})
			busy.Add(Centroid{x, 1})
			if r.Uint64n(200) == 0 {
				busy.Summary()
				loaded, err := RestoreTDigest(h, *busy.State(), busy.Centroids())
				testkit.NoError(t, err)
				busy.Free()
				busy = loaded
			}
		}
		if !slices.Equal(quiet.Centroids(), busy.Centroids()) {
			t.Fatal("reads have changed the digest")
		}
		slices.Sort(values)
		tolerance := 0.05 + 2/float64(len(values))
		exact := func(q float64) float64 { return values[max(0, min(int(q*float64(len(values))), int(n)))] }
		for q := 0.0; q <= 1; q += 1.0 / 64 {
			x := quiet.Summary().Quantile(q)
			share := quiet.Summary().CDF(x)
			accurate := x >= exact(q-tolerance) && x <= exact(q+tolerance) && math.Abs(share-q) <= 2*tolerance
			if !accurate {
				t.Fatalf("quantile %v is %v with the CDF %v, want about %v", q, x, share, exact(q))
			}
		}
		quiet.Free()
		busy.Free()
	})
}
