package hnsw

import (
	"math"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/vec"
	"sigrun/internal/testkit"
)

// mixture is data in which some vectors are copies of a few.
type mixture struct {
	name      string
	metric    vec.Metric
	share     float64 // fraction of all vectors that are copies
	originals int     // how many vectors are copied; with 0, the copies are zero vectors
	// scale multiplies the originals. A short vector is nearer to most others than they are to each other.
	scale float64
	noise float64 // size of the random differences between copies
}

var mixtures = []mixture{
	{name: "zero", share: 0.5},
	{name: "one vector", share: 0.5, originals: 1, scale: 0.5},
	{name: "inner product", metric: vec.IP, share: 0.5, originals: 1, scale: 1},
	{name: "nearly all", share: 0.97, originals: 1, scale: 0.5},
	{name: "several vectors", share: 0.5, originals: 10, scale: 0.5},
	{name: "many vectors", share: 0.9, originals: 60, scale: 1},
	{name: "near duplicates", share: 0.5, originals: 1, scale: 0.5, noise: 1e-2},
	{name: "within rounding", share: 0.5, originals: 3, scale: 0.5, noise: 1e-6},
	{name: "near by cosine", metric: vec.Cosine, share: 0.5, originals: 3, scale: 1, noise: 1e-4},
	{name: "zero by cosine", metric: vec.Cosine, share: 0.5},
	{name: "zero by inner product", metric: vec.IP, share: 0.5},
}

const mixtureDim = 24

// vector returns a Gaussian vector, or else a copy.
func (m mixture) vector(g *Graph, src *rng.Source, isCopy bool) vec.Code {
	normal := func(src *rng.Source) float64 {
		return math.Sqrt(-2*math.Log(1-src.Float64())) * math.Cos(2*math.Pi*src.Float64())
	}
	original := rng.New(100 + src.Uint64n(uint64(max(m.originals, 1))))
	var v []byte
	for range mixtureDim {
		x := normal(src)
		switch {
		case isCopy && m.originals == 0:
			x = 0
		case isCopy:
			x = m.scale*normal(original) + m.noise*x
		}
		v = vec.Float32.Append(v, x)
	}
	return g.Space.Encode(new(vec.Buffer), v)
}

// recall is the share of the ten results that are as near as the true tenth. Every tenth query is a copy.
func (m mixture) recall(g *Graph, src *rng.Source) float64 {
	const queries, k = 50, 10
	var s Scratch
	hits := 0
	for i := range queries {
		q := Query{Code: m.vector(g, src, i%10 == 0 && m.originals > 0), EF: k}
		tenth := g.Scan(&s, &q)[k-1].Distance()
		q.EF = 50
		found, _ := g.Search(&s, &q)
		for _, match := range found[:min(k, len(found))] {
			if match.Distance() <= tenth+1e-5 {
				hits++
			}
		}
	}
	return float64(hits) / (queries * k)
}

// orders say whether the vector at some fraction of the data is a copy.
var orders = []struct {
	name   string
	isCopy func(at, share float64, src *rng.Source) bool
}{
	{"copies first", func(at, share float64, _ *rng.Source) bool { return at < share }},
	{"copies last", func(at, share float64, _ *rng.Source) bool { return at > 1-share }},
	{"mixed", func(_, share float64, src *rng.Source) bool { return src.Float64() < share }},
}

func TestRecallAmongDuplicates(t *testing.T) {
	for _, m := range mixtures[:testkit.Cases(1, len(mixtures))] {
		for _, order := range orders[:testkit.Cases(1, len(orders))] {
			t.Run(m.name+"/"+order.name, func(t *testing.T) { m.demandRecall(t, order.isCopy) })
		}
	}
}

func (m mixture) demandRecall(t *testing.T, isCopy func(at, share float64, src *rng.Source) bool) {
	const nodes, ef, least = 1200, 64, 0.93
	g, src := newGraph(t, 16), rng.New(1)
	g.Space = vec.Exact(vec.Float32, m.metric, mixtureDim)
	demand := func(stage string) {
		check(t, g)
		if recall := m.recall(g, src); recall < least {
			t.Errorf("%s: recall = %.2f, want at least %v", stage, recall, least)
		}
	}

	var s Scratch
	for i := range nodes {
		g.Link(&s, g.Add(m.vector(g, src, isCopy(float64(i)/nodes, m.share, src))), ef)
	}
	demand("built")
	for id := range ID(nodes / 3) {
		g.Unlink(&s, id+1)
		g.Remove(id + 1)
	}
	demand("without the oldest")
	for range nodes / 3 { // the new nodes reuse the free IDs, from the highest down
		g.Link(&s, g.Add(m.vector(g, src, src.Float64() < m.share)), ef)
	}
	demand("refilled")
}
