package knn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/sys/offheap"
)

// A saved index is a header, and then one tag byte for each ID. The tag of a node is its
// state plus its level, and its block follows.
const (
	formatVersion = 1

	tagFree   = 0
	tagQueued = 1 << 6
	tagLinked = 1 << 7
	tagLevel  = tagQueued - 1
)

type header struct {
	Version, Type, Metric, Words uint8
	Dim, M, Top                  uint32
}

func (x *Index) header(top hnsw.ID) header {
	o, g := &x.options, &x.graph
	return header{formatVersion, uint8(o.Type), uint8(o.Metric), uint8(g.Words), uint32(o.Dim), uint32(g.M), uint32(top)}
}

// absent stands for the document of a node that was added after a snapshot began.
const absent = deleted - 1

// Snapshot is the content of an index at one instant. Its methods need no lock. The builder
// rests while it exists, so only the document numbers of its nodes can change.
type Snapshot struct {
	index *Index
	top   hnsw.ID
	past  map[hnsw.ID]uint64 // the documents that have changed
}

// Freeze takes a snapshot, in constant time. The last one must have been released.
func (x *Index) Freeze() *Snapshot {
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	invariant.Assert(x.builder.snapshot == nil, "a vector index is frozen twice")
	x.builder.snapshot = &Snapshot{index: x, top: x.graph.Top(), past: map[hnsw.ID]uint64{}}
	return x.builder.snapshot
}

// remember keeps the first document that it is told for a node. s may be nil.
func (s *Snapshot) remember(id hnsw.ID, doc uint64) {
	if s != nil && id <= s.top {
		if _, known := s.past[id]; !known {
			s.past[id] = doc
		}
	}
}

// Release ends the snapshot. Further calls do nothing.
func (s *Snapshot) Release() {
	b := &s.index.builder
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.snapshot == s {
		b.snapshot = nil
		s.index.wake(1)
	}
}

// Save writes the snapshot, without a checksum. It fails if w does, or if the index is freed.
func (s *Snapshot) Save(w io.Writer) error {
	err := binary.Write(w, binary.LittleEndian, s.index.header(s.top))
	var buf []byte
	for done := hnsw.ID(0); err == nil && done < s.top; {
		if buf, done, err = s.appendSome(buf[:0], done); err == nil {
			_, err = w.Write(buf)
		}
	}
	return err
}

// appendSome appends some IDs that follow id, and returns the last.
func (s *Snapshot) appendSome(dst []byte, id hnsw.ID) ([]byte, hnsw.ID, error) {
	b := &s.index.builder
	b.step.Lock() // a task from before the snapshot may still run
	defer b.step.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return nil, 0, errors.New("the vector index was dropped")
	}
	for id < s.top && len(dst) < 64<<10 {
		id++
		dst = s.appendNode(dst, id)
	}
	return dst, id, nil
}

func (s *Snapshot) appendNode(dst []byte, id hnsw.ID) []byte {
	g := &s.index.graph
	if !g.Has(id) {
		return append(dst, tagFree)
	}
	doc, changed := s.past[id]
	if !changed {
		doc = s.index.doc(id)
	}
	tag := tagQueued
	if g.Linked(id) {
		tag = tagLinked
	} else if doc >= absent {
		return append(dst, tagFree)
	}
	dst = append(dst, byte(tag+g.Level(id)))
	words := len(dst) + g.Space.CodeSize()
	dst = append(dst, g.Block(id)...)
	binary.LittleEndian.PutUint64(dst[words:], doc)
	return dst
}

// Load reads just what Save wrote, into a new index with the same handles. It fails if the
// options differ or the structure is damaged. It reads small pieces, so r should be buffered.
func Load(h *offheap.Heap, o Options, r io.Reader) (*Index, error) {
	x := New(h, o)
	if err := x.load(r); err != nil {
		x.Free()
		return nil, fmt.Errorf("loading a vector index: %w", err)
	}
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	x.wake(1)
	return x, nil
}

func (x *Index) load(r io.Reader) error {
	var head header
	if err := binary.Read(r, binary.LittleEndian, &head); err != nil {
		return err
	}
	if head != x.header(hnsw.ID(head.Top)) {
		return errors.New("it was saved with other options")
	}
	tag := make([]byte, 1)
	for i := range hnsw.ID(head.Top) {
		_, err := io.ReadFull(r, tag)
		if err == nil && tag[0] != tagFree {
			err = x.loadNode(r, i+1, tag[0])
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(x.checkChains(), x.graph.Check())
}

func (x *Index) loadNode(r io.Reader, id hnsw.ID, tag byte) error {
	if tag&tagLevel > hnsw.MaxLevel {
		return fmt.Errorf("node %d has too many levels", id)
	}
	if _, err := io.ReadFull(r, x.graph.Restore(id, int(tag&tagLevel))); err != nil {
		return err
	}
	if tag&tagLinked == 0 {
		x.enqueue(id)
		return nil
	}
	x.graph.MarkLinked(id)
	if x.doc(id) == deleted {
		x.builder.toUnlink = append(x.builder.toUnlink, id)
	} else {
		x.live++
	}
	return nil
}

// checkChains verifies that each node follows one other at most, of the same document.
func (x *Index) checkChains() error {
	follows := make([]bool, int(x.graph.Top())+1)
	for id := range x.graph.All() {
		if next := x.next(id); next != 0 && x.doc(id) != deleted {
			if !x.graph.Has(next) || follows[next] || x.doc(next) != x.doc(id) {
				return fmt.Errorf("node %d has a bad successor", id)
			}
			follows[next] = true
		}
	}
	return nil
}
