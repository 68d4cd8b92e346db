package vectorset

import (
	"math"

	"sigrun/internal/ds/hnsw"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// A set in an RDB file, as Redis has it:
//
//	set      dimension, count, quantization + M<<8, flags, [input dimension, matrix], element…
//	element  name, [attributes], vector, the count of the numbers that follow,
//	         ID, top level + version<<24, level…, range<<32 + length (bits of float32)
//	level    count, room, ID…, [in version 1: the longest link]
//
// We write version 0, for which Redis finds the longest links itself.
const (
	hasProjection = 1
	hasAttributes = 2
)

var moduleID = rdb.NewModuleID(typeName, 0)

// encoder writes a set as it was when the encoder was made.
type encoder struct {
	root       offheap.Ref
	count      int
	attributes bool
	done, top  hnsw.ID
	past       map[hnsw.ID][]byte // the elements above done that have changed; nil for new ones
	links      []hnsw.ID
	numbers    []uint64
}

func newEncoder(s *vset.Set) *encoder {
	return &encoder{root: s.Ref(), count: s.Len(), attributes: s.Attributed() > 0, top: s.Graph.Top(), past: map[hnsw.ID][]byte{}}
}

func appendRDB(dst []byte, o value.Object, p *rdb.Packer) []byte {
	w, s := rdb.BeginModule(dst, moduleID, p), of(o)
	newEncoder(s).write(&w, s, math.MaxInt)
	return w.End()
}

func freeze(o value.Object) value.Saving {
	s := of(o)
	if s.Bytes() < value.FreezeFrom {
		return nil
	}
	s.SetFrozen(true)
	return value.SaveInParts(moduleID, newEncoder(s))
}

// Take implements parts.Source.
func (e *encoder) Take(w *rdb.ModuleWriter, h *offheap.Heap, n int) (done bool) {
	s := open(h, e.root)
	e.write(w, s, n)
	s.SetFrozen(e.done < e.top)
	return e.done == e.top
}

func (e *encoder) needs(id hnsw.ID) bool {
	_, kept := e.past[id]
	return !kept && e.done < id && id <= e.top
}

// Changing implements vset.Watcher.
func (e *encoder) Changing(s *vset.Set, id hnsw.ID) {
	if e.needs(id) {
		var w rdb.ModuleWriter
		e.element(&w, s, id)
		e.past[id] = w.Buf
	}
}

// Added implements vset.Watcher.
func (e *encoder) Added(id hnsw.ID) {
	if e.needs(id) {
		e.past[id] = nil
	}
}

// write writes about n more bytes; n is positive.
func (e *encoder) write(w *rdb.ModuleWriter, s *vset.Set, n int) {
	if e.done == 0 {
		e.head(w, s)
	}
	for start := len(w.Buf); e.done < e.top && len(w.Buf)-start < n; n-- {
		e.done++
		if old, kept := e.past[e.done]; kept {
			w.Buf = append(w.Buf, old...)
			delete(e.past, e.done)
		} else if s.Graph.Has(e.done) {
			e.element(w, s, e.done)
		}
	}
}

func (e *encoder) head(w *rdb.ModuleWriter, s *vset.Set) {
	w.Uint(uint64(s.Dim))
	w.Uint(uint64(e.count))
	w.Uint(uint64(s.Quantization) | uint64(s.M)<<8)
	var flags uint64
	if e.attributes {
		flags = hasAttributes
	}
	if s.InputDim == 0 {
		w.Uint(flags)
		return
	}
	w.Uint(flags | hasProjection)
	w.Uint(uint64(s.InputDim))
	w.String(s.Matrix())
}

func (e *encoder) element(w *rdb.ModuleWriter, s *vset.Set, id hnsw.ID) {
	g := &s.Graph
	w.String(s.Name(id))
	if e.attributes {
		w.String(s.Attributes(id))
	}
	raw, scale := g.Space.Split(g.Code(id))
	w.String(raw)
	numbers := append(e.numbers[:0], uint64(id), uint64(g.Level(id)))
	for level := range g.Level(id) + 1 {
		e.links = g.Links(e.links[:0], id, level)
		numbers = append(numbers, uint64(len(e.links)), uint64(g.Room(level)))
		for _, to := range e.links {
			numbers = append(numbers, uint64(to))
		}
	}
	e.numbers = append(numbers, uint64(math.Float32bits(scale.Range))<<32|uint64(math.Float32bits(scale.Length)))
	w.Uint(uint64(len(e.numbers)))
	for _, n := range e.numbers {
		w.Uint(n)
	}
}
