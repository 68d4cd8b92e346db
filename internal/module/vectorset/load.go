package vectorset

import (
	"cmp"

	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// DefaultM is the M of a set that was given none.
const DefaultM = 16

// maxGrowth is how many bytes of memory a load may allocate per byte or integer of the RDB form. Only a set with a
// large M and few links takes more.
const maxGrowth = 256

// header is what precedes the elements of a set.
type header struct {
	vset.Options
	count  uint64
	flags  uint64
	matrix []byte // a view into the reader
}

// readHeader reads and validates the header of a set. It records any error in r.
func readHeader(r *rdb.ModuleReader) (h header) {
	dim := r.Uint()
	h.count = r.Uint()
	config := r.Uint()
	h.flags = r.Uint()

	h.Dim = int(dim)
	h.Quantization = vec.Quantization(config)   // the low byte of config
	h.M = cmp.Or(int(config>>mShift), DefaultM) // early versions of Redis did not save M
	if h.flags&hasProjection != 0 {
		h.InputDim = int(min(r.Uint(), vset.MaxMatrix))
		h.matrix = r.String()
	}

	validVectors := 0 < dim && dim <= vec.MaxUnitDim && h.Quantization <= vec.Binary
	validM := 2 <= h.M && h.M <= hnsw.MaxM
	if !validVectors || !validM || h.count == 0 || len(h.matrix) != h.MatrixBytes() {
		r.Corruptf("Invalid header of a vector set")
	}
	return h
}

// loader rebuilds a set from its elements.
//
// It trusts no link. It connects two nodes, in both directions, when it reads the later one. So the graph keeps its
// invariants whatever the input says.
type loader struct {
	r         *rdb.ModuleReader
	set       vset.Set
	ids       map[uint64]hnsw.ID // from the IDs in the input to ours
	justified int64              // bytes of memory that the input so far allows; see maxGrowth

	// These hold the current element.
	name, attributes, vector []byte
	node                     []uint64
	code                     vec.Buffer
}

// load reads a set. Errors are left in r.
func load(r *rdb.ModuleReader, b value.Builder) {
	h := readHeader(r)
	if r.Err() != nil {
		return
	}
	l := loader{r: r, ids: map[uint64]hnsw.ID{}}
	l.set.Create(b.Heap(), h.Options)
	copy(l.set.Matrix(), h.matrix)

	spare := value.Spare(b)
	for n := h.count; n > 0 && r.Err() == nil; n-- {
		l.readElement(h.flags&hasAttributes != 0)
		if r.Err() == nil && !l.addElement() {
			r.Corruptf("Invalid element of a vector set")
		}
		if l.set.Graph.Bytes()-l.justified > spare {
			r.Corruptf("Vector set takes far more memory than its payload (proto-max-bulk-len)")
		}
	}

	if r.End() != nil {
		value.Discard(b.Heap(), value.KindVectorSet, uint64(l.set.Ref()))
		return
	}

	// Redis lets a node have more links than we keep. Dropping the rest can leave its neighbours with too few.
	var scratch hnsw.Scratch
	for id := range l.set.Graph.All() {
		l.set.Graph.Reconnect(&scratch, id)
	}
	b.Value(value.KindVectorSet, uint64(l.set.Ref()))
}

// readElement copies the parts of the next element, because each read may overwrite the previous string.
func (l *loader) readElement(withAttributes bool) {
	l.name = append(l.name[:0], l.r.String()...)
	if withAttributes {
		l.attributes = append(l.attributes[:0], l.r.String()...)
	}
	l.vector = append(l.vector[:0], l.r.String()...)

	l.node = l.node[:0]
	for n := l.r.Uint(); n > 0 && l.r.Err() == nil; n-- {
		l.node = append(l.node, l.r.Uint())
	}
	l.justified += maxGrowth * int64(len(l.vector)+len(l.node))
}

// addElement adds the element that was read, and reports whether it is valid.
func (l *loader) addElement() bool {
	const fixedIntegers = 3 // the ID, the top level and the scale
	g := &l.set.Graph
	if len(l.node) < fixedIntegers || len(l.vector) != g.Space.RawSize() || l.set.Find(l.name) != 0 {
		return false
	}

	last := len(l.node) - 1
	inputID := l.node[0]
	top := int(uint8(l.node[1]))
	version := int(l.node[1] >> nodeVersionShift)
	if top > hnsw.MaxLevel || version > maxNodeVersion || l.ids[inputID] != 0 {
		return false
	}

	code := g.Space.Join(&l.code, l.vector, unpackScale(l.node[last]))
	id := g.AddAt(code, top)
	l.ids[inputID] = id
	l.set.AddName(id, l.name)
	l.set.SetAttributes(id, l.attributes)
	g.MarkLinked(id)
	return l.addLinks(id, l.node[2:last], version)
}

// addLinks connects a node to those of its neighbours that are loaded already. It reports whether the integers of its
// levels are well-formed.
func (l *loader) addLinks(id hnsw.ID, levels []uint64, version int) bool {
	const before = 2 // integers before a level's links: their count and capacity
	after := version // version 1 adds the longest link

	g := &l.set.Graph
	for level := range g.Level(id) + 1 {
		available := len(levels) - before - after
		if available < 0 || levels[0] > uint64(available) {
			return false
		}
		count := int(levels[0])

		for _, inputID := range levels[before : before+count] {
			if to := l.ids[inputID]; to != 0 && g.Level(to) >= level {
				g.Connect(id, to, level)
			}
		}
		levels = levels[before+count+after:]
	}
	return len(levels) == 0
}
