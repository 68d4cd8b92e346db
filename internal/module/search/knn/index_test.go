package knn

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"math"
	"slices"
	"sync"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/vec"
	"sigrun/internal/testkit/heaptest"
)

// model is the vectors of each document.
type model map[uint64][]byte

func (m model) search(x *Index, q *Query) (hits []Hit) {
	var a, b vec.Buffer
	code := x.exact.Encode(&a, q.Vector)
	for doc, vectors := range m {
		var all []float64
		for v := range slices.Chunk(vectors, x.options.vectorSize()) {
			all = append(all, x.exact.Distance(code, x.exact.Encode(&b, v)))
		}
		if d := slices.MinFunc(all, byDistance); q.accepts(doc) && (!q.Range || d <= q.Radius) {
			hits = append(hits, Hit{doc, d})
		}
	}
	slices.SortFunc(hits, func(a, b Hit) int {
		return cmp.Or(byDistance(a.Distance, b.Distance), cmp.Compare(a.Doc, b.Doc))
	})
	if q.Range {
		return hits
	}
	return hits[:min(q.K, len(hits))]
}

func (m model) compare(t *testing.T, x *Index, q Query) {
	t.Helper()
	q.Original = func(doc uint64) []byte { return m[doc] }
	same := func(a, b Hit) bool { return a.Doc == b.Doc && byDistance(a.Distance, b.Distance) == 0 }
	if got, want := x.Search(nil, &q), m.search(x, &q); !slices.EqualFunc(got, want, same) {
		t.Fatalf("%+v:\n got %v\nwant %v", x.options, got, want)
	}
}

// vectorsOf makes n vectors. Seed 0 gives zeros, and seed 1 NaN where the type has it.
func vectorsOf(o Options, seed uint64, n int) (v []byte) {
	src := rng.New(seed)
	for range n * o.Dim {
		v = o.Type.Append(v, []float64{0, math.NaN(), 9 * src.Float64()}[min(seed, 2)])
	}
	return v
}

func saved(t *testing.T, s *Snapshot) []byte {
	t.Helper()
	defer s.Release()
	var file bytes.Buffer
	if err := s.Save(&file); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func FuzzIndex(f *testing.F) {
	for kind := range 144 {
		if isLong := kind >= 72; isLong && vec.Type(kind%6) != vec.Float32 {
			continue // only Float32 is encoded differently for long vectors
		}
		ops, src := make([]byte, 600), rng.New(uint64(kind))
		for i := range ops {
			ops[i] = byte(src.Uint64())
		}
		f.Add(byte(kind), ops)
	}
	f.Fuzz(func(t *testing.T, kind byte, ops []byte) {
		o := Options{
			Type:   vec.Type(kind % 6),
			Metric: vec.Metric(kind / 6 % 3),
			Dim:    []int{33, minTwoLevelDim + 1}[kind/72%2],
			Multi:  kind/18%2 == 1,
			M:      int(kind/36%2) * 3,
		}
		x, m, handles := manual(t, o), model{}, map[uint64]Handle{}
		snapshot, past := x.Freeze(), model{}
		for ; len(ops) >= 3; ops = ops[3:] {
			op, doc, arg := ops[0]%16, uint64(ops[1]%40), int(ops[2]%32)
			q := Query{Vector: vectorsOf(o, uint64(arg), 1), K: int(doc), EF: 100}
			switch {
			case op < 6:
				m[doc] = vectorsOf(o, uint64(arg), 1+arg%3*(x.graph.Words-1))
				handles[doc] = x.Update(handles[doc], doc, m[doc])
			case op < 8:
				x.Delete(handles[doc])
				delete(m, doc)
				delete(handles, doc)
			case op < 11:
				work(x, arg)
			case op == 11 && snapshot == nil:
				snapshot, past = x.Freeze(), maps.Clone(m)
			case op == 11:
				loaded, err := Load(x.graph.Heap, o, bytes.NewReader(saved(t, snapshot)))
				snapshot = nil
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(loaded.Free)
				past.compare(t, loaded, q)
			case op == 12:
				q.Range, q.Radius = true, []float64{450, -650, 0.25}[o.Metric]
				if o.Metric != vec.Cosine {
					q.Radius *= float64(o.Dim) / 33
				}
				m.compare(t, x, q)
			case op == 13:
				q.Candidates = maps.Values(handles)
				m.compare(t, x, q)
			default:
				q.Accept = func(doc uint64) bool { return doc%3 != 0 }
				m.compare(t, x, q)
			}
		}
	})
}

// A scan drops most vectors by their coarse codes. It must stay exact, also where those say little or nothing.
func TestScansStayExact(t *testing.T) {
	for metric := range vec.Cosine + 1 {
		for _, offset := range []float64{0, 30, 3000} {
			o := Options{Metric: metric, Dim: minTwoLevelDim, M: 2}
			x, m, src := manual(t, o), model{}, rng.New(1)
			draw := func() (v []byte) {
				for range o.Dim {
					v = vec.Float32.Append(v, offset+src.Float64()-0.5)
				}
				return v
			}
			for doc := range uint64(400) {
				m[doc] = draw()
				x.Add(doc, m[doc])
			}
			for k := 1; k < 30; k += 4 {
				m.compare(t, x, Query{Vector: draw(), K: k, EF: len(m)})
			}
		}
	}
}

func TestLoadSurvivesDamage(t *testing.T) {
	o := Options{Dim: 2, M: 2, Multi: true}
	x := manual(t, o)
	for doc := range uint64(6) {
		x.Add(doc, vectorsOf(o, doc, 2))
	}
	work(x, 10)
	file := saved(t, x.Freeze())
	for i := range file {
		if _, err := Load(x.graph.Heap, o, bytes.NewReader(file[:i])); err == nil {
			t.Fatalf("Load accepted a file truncated to %d of %d bytes", i, len(file))
		}
		for _, bit := range []byte{1, 0x80} {
			damaged := slices.Clone(file)
			damaged[i] ^= bit
			if y, err := Load(x.graph.Heap, o, bytes.NewReader(damaged)); err == nil {
				y.builder.done.Wait()
				y.Search(nil, &Query{Vector: vectorsOf(o, 3, 1), K: 3})
				y.Free()
			}
		}
	}
	s := x.Freeze()
	x.Free()
	if s.Save(io.Discard) == nil {
		t.Error("an index that was freed is saved")
	}
}

func TestQueuedAndDeletedVectorsBesideAGraph(t *testing.T) {
	o := Options{Dim: 3, M: 8, EFConstruction: 40, Multi: true}
	x, m, handles := manual(t, o), model{}, map[uint64]Handle{}
	for doc := uint64(2); doc < 1000; doc++ {
		m[doc] = vectorsOf(o, doc, 3)
		handles[doc] = x.Add(doc, m[doc])
	}
	work(x, 2000)
	x.Update(handles[5], 5, m[5])
	if len(x.builder.toUnlink) > 0 {
		t.Error("an unchanged vector leaves the graph")
	}
	for doc := uint64(2); doc < 1000; doc += 40 {
		x.Delete(handles[doc])
		delete(m, doc)
		m.compare(t, x, Query{Vector: vectorsOf(o, doc, 1), K: 5, EF: 40})
	}
}

// TestReadersBesideTheBuilder demands only what holds however the goroutines interleave.
func TestReadersBesideTheBuilder(t *testing.T) {
	o := Options{Dim: 32, M: 4, EFConstruction: 10}
	x, handles := New(heaptest.New(t), o), map[uint64]Handle{}
	defer x.Free()
	var mu sync.RWMutex
	var group sync.WaitGroup
	for seed := range uint64(3) {
		group.Go(func() {
			src := rng.New(seed)
			for range 1500 {
				doc, v := src.Uint64n(1000), vectorsOf(o, src.Uint64(), 1)
				mu.Lock()
				handles[doc] = x.Update(handles[doc], doc, v)
				mu.Unlock()
				mu.RLock()
				hits := x.Search(nil, &Query{Vector: v, K: 5})
				unknown := func(h Hit) bool { return handles[h.Doc] == 0 }
				if len(hits) < min(5, len(handles)) || slices.ContainsFunc(hits, unknown) {
					t.Errorf("got hits %v, want %d hits, all of existing documents", hits, min(5, len(handles)))
				}
				mu.RUnlock()
			}
		})
	}
	group.Wait()
	loaded, err := Load(x.graph.Heap, o, bytes.NewReader(saved(t, x.Freeze())))
	if err != nil || loaded.Len() != len(handles) {
		t.Fatalf("Load: error %v, want no error and %d vectors", err, len(handles))
	}
	loaded.Free()
	for _, h := range handles {
		x.Delete(h)
	}
	x.builder.done.Wait()
	x.Reclaim()
	if x.graph.Len() != 0 || x.Reclaimable() || x.Backlog() != 0 {
		t.Errorf("%d nodes are left, want 0 and no pending work", x.graph.Len())
	}
}
