package vectorset

import (
	"cmp"
	"math"

	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// DefaultM is the M of a set that was given none.
const DefaultM = 16

// maxGrowth is the memory in bytes that each byte or number of a set's RDB form explains.
// Only a set with a large M and few links takes more.
const maxGrowth = 256

// loader trusts no link. It joins two nodes when it reads the later one, so the graph keeps
// its invariants whatever the input says.
type loader struct {
	r                *rdb.ModuleReader
	set              vset.Set
	ids              map[uint64]hnsw.ID
	explained, spare int64 // bytes

	name, attributes, raw []byte
	numbers               []uint64
	code                  vec.Buffer
}

func load(r *rdb.ModuleReader, b value.Builder) {
	dim, count, kind, flags := r.Uint(), r.Uint(), r.Uint(), r.Uint()
	o := vset.Options{Dim: int(dim), Quantization: vec.Quantization(kind), M: cmp.Or(int(kind>>8), DefaultM)}
	var matrix []byte
	if flags&hasProjection != 0 {
		o.InputDim, matrix = int(min(r.Uint(), vset.MaxMatrix)), r.String()
	}
	if dim == 0 || dim > vec.MaxUnitDim || count == 0 || o.Quantization > vec.Binary || o.M < 2 || o.M > hnsw.MaxM ||
		len(matrix) != 4*o.Dim*o.InputDim {
		r.Corruptf("Invalid header of a vector set")
	}
	if r.Err() != nil {
		return
	}
	l := loader{r: r, ids: map[uint64]hnsw.ID{}, spare: value.Spare(b)}
	l.set.Create(b.Heap(), o)
	copy(l.set.Matrix(), matrix)
	for ; count > 0 && r.Err() == nil; count-- {
		l.read(flags)
		if r.Err() == nil && !l.add() {
			r.Corruptf("Invalid element of a vector set")
		}
		if l.set.Graph.Bytes()-l.explained > l.spare {
			r.Corruptf("Vector set takes far more memory than its payload (proto-max-bulk-len)")
		}
	}
	if r.End() != nil {
		value.Discard(b.Heap(), value.KindVectorSet, uint64(l.set.Ref()))
		return
	}
	var scratch hnsw.Scratch
	for id := range l.set.Graph.All() {
		l.set.Graph.Rescue(&scratch, id) // Redis lets a node have more links than we keep
	}
	b.Value(value.KindVectorSet, uint64(l.set.Ref()))
}

// read reads an element.
func (l *loader) read(flags uint64) {
	l.name = append(l.name[:0], l.r.String()...)
	if flags&hasAttributes != 0 {
		l.attributes = append(l.attributes[:0], l.r.String()...)
	}
	l.raw, l.numbers = append(l.raw[:0], l.r.String()...), l.numbers[:0]
	for n := l.r.Uint(); n > 0 && l.r.Err() == nil; n-- {
		l.numbers = append(l.numbers, l.r.Uint())
	}
	l.explained += maxGrowth * int64(len(l.raw)+len(l.numbers))
}

// add adds the element that was read, and reports whether it is valid.
func (l *loader) add() bool {
	g, n := &l.set.Graph, l.numbers
	if len(n) < 3 || len(l.raw) != g.Space.RawSize() || l.set.Find(l.name) != 0 {
		return false
	}
	top, version, last := int(uint8(n[1])), int(n[1]>>24), n[len(n)-1]
	if top > hnsw.MaxLevel || version > 1 || l.ids[n[0]] != 0 {
		return false
	}
	scale := vec.Scale{Length: math.Float32frombits(uint32(last)), Range: math.Float32frombits(uint32(last >> 32))}
	id := g.AddAt(g.Space.Join(&l.code, l.raw, scale), top)
	l.ids[n[0]], n = id, n[2:len(n)-1]
	l.set.Enrol(id, l.name)
	l.set.SetAttributes(id, l.attributes)
	g.Adopt(id)
	for level := range top + 1 {
		if len(n) < 2+version || n[0] > uint64(len(n)-2-version) {
			return false
		}
		for _, link := range n[2:][:n[0]] {
			if to := l.ids[link]; to != 0 && g.Level(to) >= level {
				g.Join(id, to, level)
			}
		}
		n = n[2+int(n[0])+version:]
	}
	return len(n) == 0
}
