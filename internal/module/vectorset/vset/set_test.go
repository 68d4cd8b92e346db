package vset

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"
	"unsafe"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// element is what a set should hold under a name.
type element struct{ code, attributes string }

// trial applies the same random changes to a set and to a map.
type trial struct {
	t       *testing.T
	src     *rng.Source
	heap    *offheap.Heap
	set     Set
	scratch hnsw.Scratch
	model   map[string]element
}

func newTrial(t *testing.T, o Options) *trial {
	r := &trial{t: t, src: rng.New(1), heap: heaptest.New(t), model: map[string]element{}}
	r.set.Create(r.heap, o)
	t.Cleanup(func() { free(&r.set) })
	return r
}

func free(s *Set) {
	for done := false; !done; {
		done = s.FreeSome(7)
	}
}

func floats(components ...float64) (v []byte) {
	for _, x := range components {
		v = vec.Float32.Append(v, x)
	}
	return v
}

// change puts, removes or annotates one of so many names. Vectors have few values, so that some puts change nothing.
func (r *trial) change(names uint64) {
	s := &r.set
	name := fmt.Sprint("e", r.src.Uint64n(names))
	old, exists := r.model[name]

	switch choice := r.src.Uint64n(4); {
	case choice < 2 || !exists:
		v := floats(1, float64(r.src.Uint64n(3)), float64(r.src.Uint64n(3)))
		code := s.Graph.Space.Encode(new(vec.Buffer), v)
		now := element{string(s.Graph.Space.Bytes(code)), old.attributes}
		if _, changed := s.Put(&r.scratch, []byte(name), code, 20); changed != (now != old) {
			r.t.Fatalf("Put of %s: changed = %v, want %v", name, changed, !changed)
		}
		r.model[name] = now
	case choice == 2:
		text := []string{"", "1", name}[r.src.Uint64n(3)]
		s.SetAttributes(s.Find([]byte(name)), []byte(text))
		r.model[name] = element{old.code, text}
	default:
		s.Remove(&r.scratch, s.Find([]byte(name)))
		delete(r.model, name)
	}
}

func (r *trial) check(s *Set) {
	r.t.Helper()
	testkit.NoError(r.t, s.Graph.Check())
	sorted := slices.Sorted(maps.Keys(r.model))
	if s.Len() != len(sorted) {
		r.t.Fatalf("the set has %d elements, want %d", s.Len(), len(sorted))
	}

	rank, withAttributes := 0, 0
	for name := range s.Names(0, s.Len()) {
		id := s.Find(name)
		got := element{string(s.CodeBytes(id)), string(s.Attributes(id))}
		if string(s.Name(id)) != sorted[rank] || got != r.model[sorted[rank]] {
			r.t.Fatalf("rank %d holds %s: %q, want %s: %q", rank, name, got, sorted[rank], r.model[sorted[rank]])
		}
		if s.Rank(name, false) != rank || s.Rank(name, true) != rank+1 {
			r.t.Fatalf("%s does not have rank %d", name, rank)
		}
		if got.attributes != "" {
			withAttributes++
		}
		rank++
	}
	if s.AttributeCount() != withAttributes {
		r.t.Fatalf("the set counts %d attributes, want %d", s.AttributeCount(), withAttributes)
	}
}

func TestAgainstAMap(t *testing.T) {
	for _, q := range []vec.Quantization{vec.NoQuant, vec.Q8, vec.Binary} {
		r := newTrial(t, Options{Quantization: q, Dim: 3, InputDim: 5, M: 4})
		for range 10 {
			for range 100 {
				r.change(150)
			}
			r.check(&r.set)
			if int64(r.set.Size()) != r.heap.Used() {
				t.Fatalf("the set counts %d bytes, the heap %d", r.set.Size(), r.heap.Used())
			}
		}

		var clone Set
		clone.Open(r.heap, r.set.Copy(r.heap))
		r.check(&clone)
		if !bytes.Equal(clone.Matrix(), r.set.Matrix()) {
			t.Error("the copy has another matrix")
		}
		free(&clone)
		r.check(&r.set)
	}
}

// recorder is a Watcher that records each element's state before its first change.
type recorder map[hnsw.ID]string

func describe(s *Set, id hnsw.ID) string {
	links := s.Graph.Links(nil, id, 0)
	return fmt.Sprint(s.Name(id), s.CodeBytes(id), s.Attributes(id), links)
}

func (r recorder) Changing(s *Set, id hnsw.ID) {
	if _, known := r[id]; !known {
		r[id] = describe(s, id)
	}
}

func (r recorder) Added(id hnsw.ID) {
	if _, known := r[id]; !known {
		r[id] = ""
	}
}

func TestWatcherHearsOfEveryChangeBeforehand(t *testing.T) {
	r := newTrial(t, Options{Dim: 3, M: 4})
	for range 400 {
		r.change(200)
	}
	s := &r.set
	before := map[hnsw.ID]string{}
	for id := range s.Graph.All() {
		before[id] = describe(s, id)
	}

	watcher := recorder{}
	r.heap.Saving = func(unsafe.Pointer) any { return watcher }
	s.SetFrozen(true)
	for range 30 {
		s.Open(r.heap, s.Ref()) // as each command does
		r.change(200)
	}

	for id := range s.Graph.All() {
		watcher.Changing(s, id) // records the elements that have not changed
	}
	maps.DeleteFunc(watcher, func(_ hnsw.ID, old string) bool { return old == "" })
	if !maps.Equal(before, watcher) {
		t.Error("the watcher cannot restore the set as it was")
	}
}

// The rows of the Hadamard matrix of order 4 start with + + + +, + - + - and + + - -. Each has the length 2.
func TestProjection(t *testing.T) {
	r := newTrial(t, Options{Dim: 3, InputDim: 4, M: 4})
	got := r.set.Project(nil, floats(1, 2, 4, 8))
	if want := floats(7.5, -2.5, -4.5); !bytes.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}
