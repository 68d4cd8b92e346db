package knn

import (
	"math"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// clustered returns a source of Float32 vectors in Gaussian clusters.
func clustered(dim, clusters int) func() []byte {
	src := rng.New(1)
	normal := func() float64 { return math.Sqrt(-2*math.Log(1-src.Float64())) * math.Cos(2*math.Pi*src.Float64()) }
	centres := make([]float64, dim*clusters)
	for i := range centres {
		centres[i] = normal()
	}
	return func() (v []byte) {
		for _, x := range centres[int(src.Uint64n(uint64(clusters)))*dim:][:dim] {
			v = vec.Float32.Append(v, x+0.6*normal())
		}
		return v
	}
}

// manual returns an index whose builder runs only when the test calls work.
func manual(t testing.TB, o Options) *Index {
	x := New(heaptest.New(t), o)
	x.builder.running = true
	t.Cleanup(x.Free)
	return x
}

func work(x *Index, tasks int) {
	var s hnsw.Scratch
	for ; tasks > 0 && x.build(&s); tasks-- {
	}
	x.builder.running = true
}

// recall is the share of the ten nearest that Search finds, and that the graph finds by
// itself, without the scans that Search falls back on.
func recall(x, flat *Index, next func() []byte, q Query) (searched, walked float64) {
	const queries = 30
	var s searchState
	for range queries {
		q.Vector, q.K = next(), 10
		got := x.Search(nil, &q)
		found, _ := x.graph.Search(&s.scratch, &hnsw.Query{Code: x.graph.Space.Encode(&s.query, q.Vector), EF: q.EF,
			Accept: func(id hnsw.ID) bool { return q.accepts(x.doc(id)) }})
		for _, want := range flat.Search(nil, &q) {
			if slices.Contains(got, want) {
				searched++
			}
			if slices.ContainsFunc(found, func(m hnsw.Match) bool { return x.doc(m.ID()) == want.Doc }) {
				walked++
			}
		}
	}
	return searched / (10 * queries), walked / (10 * queries)
}

func TestRecall(t *testing.T) {
	testkit.SkipUnderRace(t, "it measures recall")
	metrics := []vec.Metric{vec.L2}
	if testkit.All() {
		metrics = append(metrics, vec.IP, vec.Cosine)
	}
	for _, metric := range metrics {
		x := manual(t, Options{Metric: metric, Dim: 64, M: 16, EFConstruction: 100})
		flat, next := manual(t, Options{Metric: metric, Dim: 64}), clustered(64, 40)
		vectors, handles := make([][]byte, 6000), map[*Index][]Handle{}
		for doc := range vectors {
			vectors[doc] = next()
			for _, x := range []*Index{x, flat} {
				handles[x] = append(handles[x], x.Add(uint64(doc), vectors[doc]))
			}
		}
		q := Query{EF: 100, Original: func(doc uint64) []byte { return vectors[doc] }}
		demand := func(stage string) {
			work(x, math.MaxInt)
			for _, oneIn := range []uint64{1, 2, 20, 200} {
				q := q
				q.Accept = func(doc uint64) bool { return doc%oneIn == 0 }
				if searched, walked := recall(x, flat, next, q); min(searched, walked) < 0.99 {
					t.Errorf("%v, %s, 1 in %d passes: recall %v, graph alone %v, want >= 0.99",
						metric, stage, oneIn, searched, walked)
				}
			}
			for _, n := range []int{5, 100} {
				q := q
				q.Vector, q.K = next(), n
				want := flat.Search(nil, &q)
				q.Range, q.EF, q.Radius, q.Epsilon = true, 0, want[n-1].Distance, 0.01
				if got := x.Search(nil, &q); !slices.Equal(got, want) {
					t.Errorf("%v, %s: range search found %d hits, want exactly the %d nearest",
						metric, stage, len(got), n)
				}
			}
		}
		demand("full")
		if searched, _ := recall(x, flat, next, Query{EF: 10, Original: q.Original}); searched >= 0.99 {
			t.Errorf("%v: the control with EF 10 has recall %v, so the data is too easy", metric, searched)
		}
		for x, all := range handles {
			for _, h := range all[:len(all)/2] {
				x.Delete(h)
			}
		}
		demand("half deleted")
	}
}

func BenchmarkIndex(b *testing.B) {
	x, next := manual(b, Options{Dim: 128, M: 16, EFConstruction: 200}), clustered(128, 200)
	vectors := make([][]byte, 21000)
	for i := range vectors {
		vectors[i] = next()
		if i >= 1000 {
			x.Add(uint64(i), vectors[i])
		}
	}
	work(x, math.MaxInt)
	var hits []Hit
	q := Query{K: 10, EF: 50, Original: func(doc uint64) []byte { return vectors[doc] }}
	for i := 0; b.Loop(); i++ {
		q.Vector = vectors[i%1000]
		hits = x.Search(hits[:0], &q)
	}
}
