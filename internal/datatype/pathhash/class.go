package pathhash

import (
	"bytes"

	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

func init() {
	class := &value.Class{
		Name:           "pathhash",
		Encoding:       func(value.Object) string { return "pathhash" },
		Len:            func(o value.Object) int { return Of(o).Count(nil) },
		AppendRDB:      appendRDB,
		AppendCommands: appendCommands,
		Digest:         digest,
		Freeze:         freeze,
		PartSize:       func(o value.Object) int { return Of(o).largest() },
		OutsideError:   func(o value.Object) int { return Of(o).sizeError() },
	}
	value.ManageStructure(class, at)
	value.RegisterWrapped(class, value.KindPathHash, rdb.PathHash, load)
}

// Size implements value.Structure.
func (p PathHash) Size() int { return rootSize + p.tree().Bytes() + p.hashBytes() }

// sizeError returns by how much Size is too low.
func (p PathHash) sizeError() int {
	exact := p.heap.Size(p.root) + p.tree().Bytes()
	for _, h := range p.Paths(nil, nil) {
		exact += h.Bytes()
	}
	return exact - p.Size()
}

// Effort implements value.Structure. A single path may have any number of fields, so it goes by the size.
func (p PathHash) Effort() int {
	const usualBlock = 64 // bytes
	return p.Size() / usualBlock
}

// FreeSome implements value.Structure.
func (p PathHash) FreeSome(n int) (done bool) {
	p.setLargest(0)
	spent := false
	done = p.tree().Drop(p.heap, n, func(v uint64) (done bool) {
		if spent {
			return false
		}
		h := p.unpack(v)
		_, done = value.FreeSome(p.heap, h.Kind, h.Word, n)
		spent = h.Kind != value.KindHashPack // freeing a table may have used up the budget n
		return done
	})
	if done {
		p.heap.Free(p.root, offheap.Values)
	}
	return done
}

// Copy implements value.Structure.
func (p PathHash) Copy(h *offheap.Heap) offheap.Ref {
	to := New(h)
	p.tree().CopyTo(h, to.tree(), func(v uint64) uint64 {
		original := p.unpack(v)
		fields := original.Copy(h)
		to.resize(0, hashSize(fields))
		return pack(fields)
	})
	return to.root
}

// Position is where an incremental defragmentation resumes.
type Position struct {
	path   []byte
	inHash uint64
}

// Defrag implements value.Structure. It finishes at least one path, or a part of a large one.
func (p PathHash) Defrag(m *offheap.Mover, from Position) (next Position, done bool) {
	done = p.tree().Defrag(m, from.path, func(path []byte, v *uint64) (more bool) {
		h := p.unpack(*v)
		inHash := h.Defrag(m, from.inHash)
		*v, from.inHash = pack(h), 0
		switch {
		case inHash != 0:
			next = Position{bytes.Clone(path), inHash}
		case m.Spent():
			next = Position{path: Successor(path)}
		default:
			return true
		}
		return false
	})
	return next, done
}

func digest(d value.Digester, o value.Object) {
	var rooms [2]listpack.TextBuffer
	for path, h := range Of(o).Paths(nil, nil) {
		for field, v := range h.Each {
			d.Unordered(path, rooms[0].Text(field), rooms[1].Text(v))
		}
	}
}
