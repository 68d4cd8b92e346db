package value

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// Structure is a view of a value that consists of blocks in a heap. The value's record points to the first block, the
// root. Cursor is the type of the positions at which Defrag pauses.
type Structure[Cursor any] interface {
	// Size is the number of bytes in all blocks.
	Size() int
	// Effort estimates how many blocks there are to free.
	Effort() int
	// FreeSome frees about n blocks and reports whether none is left. From its first call on, nothing else may use the
	// value.
	FreeSome(n int) (done bool)
	// Copy makes a deep copy in h and returns its root.
	Copy(h *offheap.Heap) offheap.Ref
	// Defrag lets m relocate all blocks but the root, until m's budget is used up. The zero Cursor is the start. A
	// cursor must hold no Ref, and may come from another value of the type.
	Defrag(m *offheap.Mover, from Cursor) (next Cursor, done bool)
}

// Root is the first block of a value that is a [Structure].
func (o Object) Root() offheap.Ref {
	invariant.Assert(!o.Rec.HasStub(), "a compressed or cold value has no structure")
	return offheap.Ref(o.Rec.Word())
}

// RegisterStructure registers a module type whose values are a [Structure], by calling [ManageStructure] and
// [RegisterModule]. The function at returns the view of the value with a given root.
func RegisterStructure[S Structure[Cursor], Cursor any](
	c *Class, kind dict.Kind, at func(h *offheap.Heap, root offheap.Ref) S,
) {
	ManageStructure(c, at)
	RegisterModule(c, kind)
}

// ManageStructure fills in the operations of c that manage memory: Outside, Effort, FreeSome, Copy and Defrag.
func ManageStructure[S Structure[Cursor], Cursor any](c *Class, at func(h *offheap.Heap, root offheap.Ref) S) {
	c.Outside = func(o Object) int { return at(o.Heap, o.Root()).Size() }
	c.Effort = func(o Object) int { return at(o.Heap, o.Root()).Effort() }
	c.FreeSome = func(h *offheap.Heap, _ dict.Kind, word uint64, n int) (rest uint64, done bool) {
		return word, at(h, offheap.Ref(word)).FreeSome(n)
	}
	c.Copy = func(h *offheap.Heap, dst []byte, o Object) {
		root := at(o.Heap, o.Root()).Copy(h)
		dict.PutWord(dst, uint64(root))
	}
	c.Defrag = func(m *offheap.Mover, o Object, cursor any) any {
		from, _ := cursor.(cursorOf[S, Cursor])
		next, done := at(o.Heap, o.Root()).Defrag(m, from.position)
		if done {
			return nil
		}
		return cursorOf[S, Cursor]{next}
	}
}

// cursorOf tags a cursor with the type S that returned it. If the key holds another type when defragmentation resumes,
// the cursor does not match, and the new value is processed from the beginning.
type cursorOf[S, Cursor any] struct{ position Cursor }

// FinishLoad ends a [ModuleLoader]. If r has read the whole value without an error, it hands the structure at root to
// b. Otherwise it frees the structure. After an error, root may be 0.
func FinishLoad(r *rdb.ModuleReader, b Builder, kind dict.Kind, root offheap.Ref) {
	if r.End() == nil {
		b.Value(kind, uint64(root))
	} else if root != 0 {
		Discard(b.Heap(), kind, uint64(root))
	}
}
