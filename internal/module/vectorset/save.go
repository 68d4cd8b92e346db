package vectorset

import (
	"math"

	"sigrun/internal/ds/hnsw"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// encoder writes a set as it was when the encoder was made. It goes through the elements by ascending ID.
//
// A large set is written in parts, and commands change it in between. Before an element that has not been written yet
// changes, the set tells the encoder, which then encodes it ahead of time (copy on write).
type encoder struct {
	// These describe the set as it was.
	root          offheap.Ref
	count         int
	hasAttributes bool
	top           hnsw.ID

	done hnsw.ID // the elements up to this ID are written
	// preserved has the old encoding of the elements that have changed. It has nil for an ID that was free.
	preserved map[hnsw.ID][]byte

	links []hnsw.ID // scratch
	node  []uint64  // scratch
}

func newEncoder(s *vset.Set) *encoder {
	return &encoder{
		root:          s.Ref(),
		count:         s.Len(),
		hasAttributes: s.AttributeCount() > 0,
		top:           s.Graph.Top(),
		preserved:     map[hnsw.ID][]byte{},
	}
}

// appendRDB saves a set at once.
func appendRDB(dst []byte, o value.Object, p *rdb.Compressor) []byte {
	s := setOf(o)
	w := rdb.BeginModule(dst, moduleID, p)
	newEncoder(s).write(&w, s, math.MaxInt)
	return w.End()
}

// freeze starts to save a set in parts. It returns nil for one that is small enough to be saved at once.
func freeze(o value.Object) value.Saving {
	s := setOf(o)
	if s.Size() < value.FreezeFrom {
		return nil
	}
	s.SetFrozen(true)
	return value.SaveInParts(moduleID, newEncoder(s))
}

// partSize bounds the size of an element and its neighbours, whose links change with it.
func partSize(o value.Object) int {
	s := setOf(o)
	return s.LargestElement() * (1 + s.Graph.MaxLinks(0))
}

// Take writes about n more bytes, for value.SaveInParts. After the last part it thaws the set.
func (e *encoder) Take(w *rdb.ModuleWriter, h *offheap.Heap, n int) (done bool) {
	s := setAt(h, e.root)
	e.write(w, s, n)
	done = e.done == e.top
	s.SetFrozen(!done)
	return done
}

// pending reports whether the encoder would still read this ID from the live set.
func (e *encoder) pending(id hnsw.ID) bool {
	_, preserved := e.preserved[id]
	return !preserved && e.done < id && id <= e.top
}

// Changing implements vset.Watcher.
func (e *encoder) Changing(s *vset.Set, id hnsw.ID) {
	if e.pending(id) {
		var w rdb.ModuleWriter
		e.writeElement(&w, s, id)
		e.preserved[id] = w.Buf
	}
}

// Added implements vset.Watcher.
func (e *encoder) Added(id hnsw.ID) {
	if e.pending(id) {
		e.preserved[id] = nil
	}
}

// write writes about n > 0 more bytes. Each ID counts as one more byte, so that a long run of free IDs ends a part too.
func (e *encoder) write(w *rdb.ModuleWriter, s *vset.Set, n int) {
	if e.done == 0 {
		e.writeHeader(w, s)
	}

	start := len(w.Buf)
	for ; e.done < e.top && len(w.Buf)-start < n; n-- {
		e.done++
		if old, preserved := e.preserved[e.done]; preserved {
			w.Buf = append(w.Buf, old...)
			delete(e.preserved, e.done)
		} else if s.Graph.Has(e.done) {
			e.writeElement(w, s, e.done)
		}
	}
}

func (e *encoder) writeHeader(w *rdb.ModuleWriter, s *vset.Set) {
	var flags uint64
	if e.hasAttributes {
		flags |= hasAttributes
	}
	if s.Projects() {
		flags |= hasProjection
	}

	w.Uint(uint64(s.Dim))
	w.Uint(uint64(e.count))
	w.Uint(uint64(s.Quantization) | uint64(s.M)<<mShift)
	w.Uint(flags)
	if s.Projects() {
		w.Uint(uint64(s.InputDim))
		w.String(s.Matrix())
	}
}

func (e *encoder) writeElement(w *rdb.ModuleWriter, s *vset.Set, id hnsw.ID) {
	g := &s.Graph
	w.String(s.Name(id))
	if e.hasAttributes {
		w.String(s.Attributes(id))
	}
	vector, scale := g.Space.Split(g.Code(id))
	w.String(vector)

	e.node = append(e.node[:0], uint64(id), uint64(g.Level(id)))
	for level := range g.Level(id) + 1 {
		e.links = g.Links(e.links[:0], id, level)
		e.node = append(e.node, uint64(len(e.links)), uint64(g.MaxLinks(level)))
		for _, to := range e.links {
			e.node = append(e.node, uint64(to))
		}
	}
	e.node = append(e.node, packScale(scale))

	w.Uint(uint64(len(e.node)))
	for _, n := range e.node {
		w.Uint(n)
	}
}
