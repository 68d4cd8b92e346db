package hnsw

import (
	"math"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/vec"
	"sigrun/internal/testkit/heaptest"
)

func newGraph(t testing.TB, m int) *Graph {
	g := &Graph{Header: new(Header), Heap: heaptest.New(t), Space: vec.Exact(vec.Uint8, vec.L2, 16), M: m, Words: 1}
	t.Cleanup(func() {
		for !g.FreeSome(7) {
		}
	})
	return g
}

// point returns a pseudo-random vector determined by seed.
func point(g *Graph, seed uint64) vec.Code {
	v := make([]byte, g.Space.Dim())
	for i := range v {
		v[i] = byte(mix(seed<<8 + uint64(i)))
	}
	return g.Space.Encode(new(vec.Buffer), v)
}

func check(t *testing.T, g *Graph) {
	t.Helper()
	if err := g.Check(); err != nil {
		t.Fatal(err)
	}
}

func FuzzInvariants(f *testing.F) {
	for seed := range 12 {
		ops, src := make([]byte, 300), rng.New(uint64(seed))
		for i := range ops {
			ops[i] = byte(src.Uint64n(256 >> (seed % 5)))
		}
		f.Add(byte(seed), ops)
	}
	f.Fuzz(func(t *testing.T, m byte, ops []byte) {
		g := newGraph(t, 2+int(m%4))
		var s Scratch
		for _, op := range ops {
			if ids := slices.Collect(g.All()); op%3 == 0 && len(ids) > 0 {
				id := append(ids, g.Entry())[int(op/3)%(len(ids)+1)]
				g.Unlink(&s, id)
				g.Remove(id)
			} else {
				g.Link(&s, g.Add(point(g, uint64(op))), int(op%20))
			}
			check(t, g)
		}
		twin := newGraph(t, g.M)
		g.CopyTo(twin)
		check(t, twin)
	})
}

func TestChurnKeepsAllNodesInReach(t *testing.T) {
	for _, distinct := range []uint64{1, 7, math.MaxUint32} {
		g, src := newGraph(t, 8), rng.New(1)
		var s Scratch
		for range 3000 {
			if id := ID(src.Uint64n(600)); g.Has(id) {
				g.Unlink(&s, id)
				g.Remove(id)
			}
			g.Link(&s, g.Add(point(g, src.Uint64n(distinct))), 20)
		}
		q := Query{Code: point(g, 0), EF: g.Len()}
		if found, _ := g.Search(&s, &q); !slices.Equal(found, g.Scan(new(Scratch), &q)) {
			t.Errorf("%d distinct vectors: a search reaches %d of %d nodes", distinct, len(found), g.Len())
		}
		if n := testing.AllocsPerRun(5, func() { g.Search(&s, &q) }); n != 0 {
			t.Errorf("a search allocates %v times, want 0", n)
		}
	}
}

func TestCheckFindsOneWayLink(t *testing.T) {
	g := newGraph(t, 4)
	for i := range uint64(2) {
		g.Link(new(Scratch), g.Add(point(g, i)), 10)
	}
	editor{g: g}.removeLink(1, 2)
	if g.Check() == nil {
		t.Error("Check accepted a one-way link")
	}
}
