package knn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"sigrun/internal/ds/hnsw"
	"sigrun/internal/sys/offheap"
)

// Load reads just what Save wrote, into a new index with the same handles. It fails if the options differ or the
// structure is damaged. It reads small pieces, so r should be buffered.
func Load(h *offheap.Heap, o Options, r io.Reader) (*Index, error) {
	x := New(h, o)
	if err := (loader{x, r}).load(); err != nil {
		x.Free()
		return nil, fmt.Errorf("loading a vector index: %w", err)
	}
	x.builder.mu.Lock()
	defer x.builder.mu.Unlock()
	x.wake(1)
	return x, nil
}

// loader fills a new index, whose builder does not run yet.
type loader struct {
	index *Index
	r     io.Reader
}

func (l loader) load() error {
	var head header
	if err := binary.Read(l.r, binary.LittleEndian, &head); err != nil {
		return err
	}
	if head != l.index.header(hnsw.ID(head.Top)) {
		return errors.New("it was saved with other options")
	}

	tag := make([]byte, 1)
	for i := range hnsw.ID(head.Top) {
		_, err := io.ReadFull(l.r, tag)
		if err == nil && tag[0] != tagFree {
			err = l.node(i+1, tag[0])
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(l.checkChains(), l.index.graph.Check())
}

// node reads the block of one node, and puts it back into the queue that it was in when the snapshot began. A deleted
// node was saved only if it was still linked, because other nodes may point to it.
func (l loader) node(id hnsw.ID, tag byte) error {
	x := l.index
	level := int(tag & tagLevel)
	if level > hnsw.MaxLevel {
		return fmt.Errorf("node %d has too many levels", id)
	}
	if _, err := io.ReadFull(l.r, x.graph.Restore(id, level)); err != nil {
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

// checkChains verifies the lists that link a document's nodes: each node has at most one predecessor, which belongs to
// the same document.
func (l loader) checkChains() error {
	x := l.index
	follows := make([]bool, int(x.graph.Top())+1)
	for id := range x.graph.All() {
		next := x.next(id)
		if next == 0 || x.doc(id) == deleted {
			continue
		}
		if !x.graph.Has(next) || follows[next] || x.doc(next) != x.doc(id) {
			return fmt.Errorf("node %d has a bad successor", id)
		}
		follows[next] = true
	}
	return nil
}
