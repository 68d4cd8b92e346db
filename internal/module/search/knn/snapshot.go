package knn

import (
	"encoding/binary"
	"errors"
	"io"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/hnsw"
)

// A saved index is a header, and then one tag byte for each ID. The tag of a node is its
// state plus its level, and its block follows.
const (
	formatVersion = 2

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
	return header{
		Version: formatVersion,
		Type:    uint8(x.options.Type),
		Metric:  uint8(x.options.Metric),
		Words:   uint8(x.graph.Words),
		Dim:     uint32(x.options.Dim),
		M:       uint32(x.graph.M),
		Top:     uint32(top),
	}
}

// absent stands for the document of a node that was added after a snapshot began.
const absent = deleted - 1

// Snapshot is the content of an index at one instant. Its methods need no lock. The builder
// rests while it exists, so only the document numbers of its nodes can change.
type Snapshot struct {
	index *Index
	top   hnsw.ID
	past  map[hnsw.ID]uint64 // original document of each node that has changed
}

// Freeze takes a snapshot, in constant time. The previous snapshot must have been released.
func (x *Index) Freeze() *Snapshot {
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	invariant.Assert(x.builder.snapshot == nil, "a vector index is frozen twice")
	x.builder.snapshot = &Snapshot{index: x, top: x.graph.Top(), past: map[hnsw.ID]uint64{}}
	return x.builder.snapshot
}

// remember saves the document that a node had before its first change. s may be nil.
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

// saveSliceBytes is about how much is saved under one lock.
const saveSliceBytes = 64 << 10

// appendSome appends about saveSliceBytes of the nodes after id, and returns the last ID that it has written.
func (s *Snapshot) appendSome(dst []byte, id hnsw.ID) ([]byte, hnsw.ID, error) {
	b := &s.index.builder
	b.step.Lock() // a task from before the snapshot may still run
	defer b.step.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return nil, 0, errors.New("the vector index was dropped")
	}
	for id < s.top && len(dst) < saveSliceBytes {
		id++
		dst = s.appendNode(dst, id)
	}
	return dst, id, nil
}

// appendNode appends the tag and the block of a node, with the document that it had when the snapshot began. A node
// that is not linked is left out if it was deleted by then, or added later.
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
	} else if doc >= absent { // absent or deleted
		return append(dst, tagFree)
	}
	dst = append(dst, byte(tag+g.Level(id)))
	words := len(dst) + g.Space.CodeSize()
	dst = append(dst, g.Block(id)...)
	binary.LittleEndian.PutUint64(dst[words:], doc)
	return dst
}
