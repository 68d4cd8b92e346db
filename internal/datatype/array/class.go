package array

import (
	"encoding/binary"

	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

func init() {
	class := &value.Class{
		Name:           "array",
		Encoding:       func(value.Object) string { return "sliced-array" }, // Redis's only array encoding
		Len:            func(o value.Object) int { return Of(o).Count() },
		AppendRDB:      appendRDB,
		AppendCommands: appendCommands,
		Digest:         digest,
		Freeze:         freeze,
	}
	value.ManageStructure(class, at)
	value.RegisterWrapped(class, value.KindArray, rdb.Array, load)
}

// Size implements value.Structure.
func (a Array) Size() int { return int(rootSize) + a.tree().Bytes() + int(a.get(bytesField)) }

// Effort implements value.Structure.
func (a Array) Effort() int { return a.tree().Len() }

// FreeSome implements value.Structure.
func (a Array) FreeSome(n int) (done bool) {
	var blocks [32]offheap.Ref
	for tree := a.tree(); tree.Len() > 0; {
		if n <= 0 {
			return false
		}
		taken := tree.DeleteSome(a.heap, 0, blocks[:])
		for _, block := range blocks[:taken] {
			a.heap.Free(block, offheap.Values)
		}
		n -= taken
	}
	a.heap.Free(a.root, offheap.Values)
	return true
}

// Copy implements value.Structure.
func (a Array) Copy(h *offheap.Heap) offheap.Ref {
	to := New(h)
	a.copyTo(to)
	return to.root
}

// copyTo gives an empty array the elements and the cursor of a.
func (a Array) copyTo(to Array) {
	for c := range a.chunks().between(0, MaxIndex) {
		copy(to.chunks().allocate(c.first, len(c.pack)), c.pack)
	}
	for _, f := range []field{countField, lengthField, nextField} {
		to.put(f, a.get(f))
	}
}

// Defrag implements value.Structure. The cursor is the rank of a chunk.
func (a Array) Defrag(m *offheap.Mover, rank int) (next int, done bool) {
	next = a.tree().Defrag(m, rank, func(block offheap.Ref) offheap.Ref { return m.Move(block, offheap.Values) })
	return next, next == 0
}

// maxDigestedGaps is the most unused indexes that an array can have and still get the same digest as in Redis. Redis
// hashes every unused index, which would take forever for a very sparse array.
const maxDigestedGaps = 1 << 20

var emptyPlace = []byte("(null)")

// digest leaves out the cursor, as Redis does.
func digest(d value.Digester, o value.Object) {
	a := Of(o)
	likeRedis := a.Length()-uint64(a.Count()) <= maxDigestedGaps
	var buf []byte
	var next uint64
	for index, v := range a.Range(0, MaxIndex) {
		if likeRedis {
			for range index - next {
				d.Part(emptyPlace)
			}
		} else {
			buf = binary.BigEndian.AppendUint64(buf[:0], index)
			d.Part(buf)
		}
		buf = listpack.AppendText(buf[:0], v)
		d.Part(buf)
		next = index + 1
	}
}
