package hnsw

import (
	"math"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/vec"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// distribution distorts a vector from one of some Gaussian clusters. x is a component, centre is that of its cluster,
// and age goes from 0 to 1 while the graph is built.
type distribution struct {
	name      string
	component func(i int, x, centre, age float64) float64
	tooCoarse bool // coarse codes are too inexact for most queries
}

var distributions = []distribution{
	{"plain", func(_ int, x, _, _ float64) float64 { return x }, false},
	{"lengths of all sizes", func(_ int, x, _, age float64) float64 { return x * math.Pow(10, 6*age-3) }, false},
	{"shared offset", func(_ int, x, _, _ float64) float64 { return x + 200 }, true},
	{"near duplicates", func(_ int, x, centre, _ float64) float64 { return centre + (x-centre)/100 }, true},
	{"one huge component", func(i int, x, _, _ float64) float64 { return x + 400*float64(max(1-i, 0)) }, true},
	{"drift to an offset", func(_ int, x, _, age float64) float64 { return x + 200*math.Ceil(age-0.25) }, true},
}

// source returns a function that draws n vectors of Float32.
func (d distribution) source(dim, clusters int) func(n int) [][]byte {
	src := rng.New(1)
	normal := func() float64 { return math.Sqrt(-2*math.Log(1-src.Float64())) * math.Cos(2*math.Pi*src.Float64()) }
	centres := make([]float64, dim*clusters)
	for i := range centres {
		centres[i] = normal()
	}
	return func(n int) [][]byte {
		vectors := make([][]byte, n)
		for j := range vectors {
			age := float64(j) / float64(n)
			for i, centre := range centres[int(src.Uint64n(uint64(clusters)))*dim:][:dim] {
				vectors[j] = vec.Float32.Append(vectors[j], d.component(i, centre+0.6*normal(), centre, age))
			}
		}
		return vectors
	}
}

func buildGraph(t *testing.T, space vec.Space, vectors [][]byte) *Graph {
	g := &Graph{Header: new(Header), Heap: heaptest.New(t), Space: space, M: 8}
	t.Cleanup(func() { g.FreeSome(math.MaxInt) })
	var s Scratch
	var b vec.Buffer
	for _, v := range vectors {
		g.Link(&s, g.Add(space.Encode(&b, v)), 40)
	}
	return g
}

// shareFound is how many of the wanted nodes are among the found ones, from 0 to 1.
func shareFound(wanted, found []Match) float64 {
	n := 0
	for _, w := range wanted {
		if slices.ContainsFunc(found, func(m Match) bool { return m.ID() == w.ID() }) {
			n++
		}
	}
	return float64(n) / float64(len(wanted))
}

// trial holds the mean results of several queries for the 10 nearest neighbours.
type trial struct {
	recall        float64
	byWholeCodes  float64 // the recall of a search without coarse codes
	byCoarseCodes float64 // the recall of a full scan by coarse codes alone
	restarts      float64
}

func try(g *Graph, queries [][]byte) (mean trial) {
	const k = 10
	var s, exact Scratch
	weight := 1 / float64(len(queries))
	for _, v := range queries {
		q := Query{Code: g.Space.Encode(new(vec.Buffer), v), EF: k, K: k}
		wanted := g.Scan(&exact, &q)
		found, _ := g.Search(&s, &q)
		mean.recall += weight * shareFound(wanted, found)
		s.searchLevels(g, &q, g.Entry(), 0)
		mean.byWholeCodes += weight * shareFound(wanted, s.best)
		if g.Space.Coarse() == nil {
			continue
		}

		q.coarse = true
		mean.byCoarseCodes += weight * shareFound(wanted, g.Scan(&s, &q))
		q.EF = q.coarseEF()
		if s.searchLevels(g, &q, g.Entry(), 0) == tooCoarse {
			mean.restarts += weight
		}
	}
	return mean
}

// Whatever the data, coarse codes make neither a search nor the graph worse. The control is a ranking by them alone,
// which must fail on the data that is said to be too hard for them.
func TestCoarseCodesKeepTheRecall(t *testing.T) {
	const dim, tolerance = 96, 0.03
	nodes := testkit.Cases(600, 2000)
	for _, d := range distributions {
		draw := d.source(dim, nodes/100)
		vectors, queries := draw(nodes), draw(150)
		for _, metric := range []vec.Metric{vec.L2, vec.Cosine, vec.IP}[:testkit.Cases(1, 3)] {
			g := buildGraph(t, vec.TwoLevel(metric, dim), vectors)
			check(t, g)
			got := try(g, queries)
			t.Logf("%s, %v: %+v", d.name, metric, got)
			if got.recall < got.byWholeCodes-tolerance {
				t.Errorf("%s, %v: recall = %.3f, want about %.3f as with whole codes",
					d.name, metric, got.recall, got.byWholeCodes)
			}
			if metric == vec.IP {
				continue // with an offset, all queries have the same few answers, and a graph finds them by luck
			}

			other := try(buildGraph(t, vec.Compact(metric, dim), vectors), queries)
			if got.recall < other.recall-tolerance {
				t.Errorf("%s, %v: recall = %.3f, want about %.3f as in a graph without coarse codes",
					d.name, metric, got.recall, other.recall)
			}
			if d.tooCoarse != (got.byCoarseCodes < 0.8) || d.tooCoarse != (got.restarts > 0.5) {
				t.Errorf("%s, %v: want too coarse = %v", d.name, metric, d.tooCoarse)
			}
		}
	}
}
