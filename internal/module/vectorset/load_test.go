package vectorset

import (
	"slices"
	"testing"

	"sigrun/internal/ds/dict"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// The tests of vsetcmd exchange dumps with Redis, and save sets while they change.

// setBuilder keeps the set that it gets until the test ends.
type setBuilder struct {
	value.Builder
	t    *testing.T
	heap *offheap.Heap
	set  *vset.Set
}

func (b *setBuilder) Heap() *offheap.Heap { return b.heap }

func (b *setBuilder) Value(kind dict.Kind, word uint64) {
	b.set = setAt(b.heap, offheap.Ref(word))
	b.t.Cleanup(func() { value.Discard(b.heap, kind, word) })
}

// decode returns nil for a set that is refused.
func decode(t *testing.T, h *offheap.Heap, body []byte) *vset.Set {
	b := setBuilder{t: t, heap: h}
	if _, err := value.Load(rdb.TypeModule2, rdb.NewBytesReader(body), &b); (err == nil) != (b.set != nil) {
		t.Fatalf("got both or neither of a set and an error: %v", err)
	}
	return b.set
}

// input is a set in the terms of format.go. Its elements have one component of Q8.
type input struct {
	dim, config uint64
	names       string // a letter for each element
	nodes       [][]uint64
}

const (
	q8WithM4  = 1 | 4<<8
	unitScale = 0x3f800000_3f800000 // a range and a length of 1
)

func (in input) encode() []byte {
	w := rdb.BeginModule(nil, moduleID, nil)
	for _, n := range []uint64{in.dim, uint64(len(in.nodes)), in.config, hasAttributes} {
		w.Uint(n)
	}
	for i, node := range in.nodes {
		w.String([]byte{in.names[i]})
		w.String([]byte(`{"n":1}`))
		w.String([]byte{127})
		w.Uint(uint64(len(node)))
		for _, n := range node {
			w.Uint(n)
		}
	}
	return w.End()
}

// pair is two elements that link to each other, as Sigrun writes them.
var pair = input{1, q8WithM4, "ab", [][]uint64{
	{1, 0, 1, 8, 2, unitScale},
	{2, 0, 1, 8, 1, unitScale},
}}

func TestLoadingRepairsLinks(t *testing.T) {
	h := heaptest.New(t)
	for name, nodes := range map[string][][]uint64{
		"none to repair":  pair.nodes,
		"other IDs":       {{70, 0, 1, 8, 5, unitScale}, {5, 0, 1, 8, 70, unitScale}},
		"version 1":       {{1, 1 << 24, 1, 8, 2, 99, unitScale}, {2, 1 << 24, 1, 8, 1, 99, unitScale}},
		"one direction":   {{1, 0, 0, 8, unitScale}, {2, 0, 1, 8, 1, unitScale}},
		"no links":        {{1, 0, 0, 8, unitScale}, {2, 0, 0, 8, unitScale}},
		"senseless links": {{1, 0, 1, 8, 9, unitScale}, {2, 0, 4, 8, 2, 1, 1, 9, unitScale}},
	} {
		s := decode(t, h, input{1, q8WithM4, "ab", nodes}.encode())
		if s == nil {
			t.Fatalf("%s: the set was refused, want it repaired", name)
		}
		testkit.NoError(t, s.Graph.Check())

		w := rdb.BeginModule(nil, moduleID, nil)
		for e, done := newEncoder(s), false; !done; {
			done = e.Take(&w, h, 1)
		}
		if got, want := w.End(), pair.encode(); !slices.Equal(got, want) {
			t.Errorf("%s: saved as %q, want %q", name, got, want)
		}
	}
}

func TestLoadingRefusesMalformedSets(t *testing.T) {
	h := heaptest.New(t)
	one := func(node ...uint64) input { return input{1, q8WithM4, "a", [][]uint64{node}} }
	for name, in := range map[string]input{
		"no dimension":       {0, q8WithM4, "ab", pair.nodes},
		"another dimension":  {2, q8WithM4, "ab", pair.nodes},
		"no quantization":    {1, 3 | 4<<8, "ab", pair.nodes},
		"an M of 1":          {1, 1 | 1<<8, "ab", pair.nodes},
		"no elements":        {1, q8WithM4, "", nil},
		"a name twice":       {1, q8WithM4, "aa", pair.nodes},
		"an ID twice":        {1, q8WithM4, "ab", [][]uint64{pair.nodes[0], pair.nodes[0]}},
		"a short node":       one(1, 0),
		"a level too high":   one(1, 17, 0, 8, unitScale),
		"an unknown version": one(1, 2<<24, 0, 8, 0, 0, unitScale),
		"a missing level":    one(1, 1, 0, 8, unitScale),
		"a missing link":     one(1, 0, 1, 8, unitScale),
		"a surplus integer":  one(1, 0, 0, 8, 5, unitScale),
	} {
		if decode(t, h, in.encode()) != nil {
			t.Errorf("a set with %s loads", name)
		}
	}
}
