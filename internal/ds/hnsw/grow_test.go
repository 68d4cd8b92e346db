package hnsw

import (
	"testing"

	"sigrun/internal/ds/vec"
	"sigrun/internal/testkit/heaptest"
)

func TestTheGraphMayGrowDuringASearch(t *testing.T) {
	g := Graph{Header: new(Header), Heap: heaptest.NewLoose(t), Space: vec.Exact(vec.Float32, vec.L2, 1), M: 4}
	var builder, reader Scratch
	var added, asked vec.Buffer
	grow := func(nodes int) {
		for g.Len() < nodes {
			code := g.Space.Encode(&added, vec.Float32.Append(nil, float64(g.Len())))
			g.Link(&builder, g.Add(code), 16)
		}
	}
	grow(10)

	const nodes = 500
	accept := func(ID) bool {
		grow(nodes)
		return true
	}
	beyondAll := g.Space.Encode(&asked, vec.Float32.Append(nil, nodes))
	if found, _ := g.Search(&reader, &Query{Code: beyondAll, EF: 4, Accept: accept}); found[0].ID() != nodes {
		t.Errorf("nearest node = %d, want %d", found[0].ID(), nodes)
	}
}
