package keyspace

import (
	"bytes"
	"sync/atomic"
	"unsafe"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Saving a value of millions of elements in one step would hold its partition for seconds, and would copy all of it
// because one element changes. So a snapshot (snapshot.go) only freezes a large value, and the walker saves it in
// slices while commands go on using it. There are three ways to do that.
//
// A table marks the elements that are still unsaved (see dict.Freeze). A writer saves such an
// element into buf before changing it. The walker saves the others and emits both, in any order.
//
// An ordered value, such as a list, preserves its own old content, in order, while it changes (see value.Saving). Only
// the walker saves it.
//
// A long string is pinned (see offheap.Pin), and the walker saves it without locking its partition.
//
// If a table or an ordered value is deleted while frozen, the walker takes it over and frees it once it is saved.
//
// In an RDB file the bytes of a value must be contiguous. So while one value is being saved, the records that writers
// hand over stay in memory. So do the changed elements of frozen tables that are still queued. This takes at most the
// memory that the changed records and elements took at the start of the snapshot; a tighter bound would make writers
// wait for the disk. A value that is saved as commands need not be contiguous.

// freezeFrom is the number of elements from which a table is saved in slices instead of at once. So is one
// that takes pinFrom bytes. For values with ordered parts the threshold is value.FreezeFrom.
const freezeFrom = 256

// frozen is a large value that a snapshot saves in slices.
type frozen struct {
	class      *value.Class
	db         int
	account    *Account // MOVE may change it; guarded by the lock of part
	kind       dict.Kind
	word       uint64
	structure  unsafe.Pointer
	part       atomic.Pointer[partition] // the partition that holds the value; RENAME may change it
	key        []byte
	head, tail []byte // the bytes before and after the elements or parts
	typ        byte   // RDB type, passed to Saver.Elements
	orphaned   bool   // no record refers to the value any more; guarded by the lock of part

	ordered value.Saving // set only for an ordered value, such as a list
	table   *dict.Dict   // set only for a hash table
	buf     []byte       // elements that writers have saved; guarded by the lock of part

	text []byte // set only for a string
	pin  offheap.Pin
}

// freeze queues o to be saved in slices if it is large enough, and reports whether it did. The caller has locked part
// and set o's epoch bit.
func (c *Snapshot) freeze(part *partition, db int, o value.Object) bool {
	if o.Rec.Kind() == dict.KindBlob && !o.Rec.HasStub() {
		return c.freezeText(db, o)
	}
	var f *frozen
	n := -1 // number of elements, which only a table has
	if class := o.Class(); class.Freeze != nil {
		if ordered := class.Freeze(o); ordered != nil {
			f = &frozen{ordered: ordered}
		}
	} else if table := o.Table(); table != nil && (table.Len() >= freezeFrom || class.Outside(o) >= pinFrom) {
		table.Freeze()
		f, n = &frozen{table: table}, table.Len()
	}
	if f == nil {
		return false
	}
	f.class, f.db, f.kind = o.Class(), db, o.Rec.Kind()
	f.key, f.account = bytes.Clone(o.Rec.Key()), accountOf(part.heap)
	f.head, f.tail, f.typ = c.writers.Ends(db, o, n)
	f.word, f.structure = o.Rec.Word(), structureOf(o)
	part.take(f)
	c.enqueue(f)
	return true
}

// pinFrom is the length in bytes from which a string is pinned rather than copied.
const pinFrom = 256 << 10

// freezeText pins the string o and queues it to be saved in slices, if it is long enough. It reports whether it did.
func (c *Snapshot) freezeText(db int, o value.Object) bool {
	text := o.Bytes()
	if len(text) < pinFrom {
		return false
	}
	pin, ok := c.ks.space.Pin(text)
	if ok {
		c.ks.frozenTexts.Add(1)
		f := &frozen{db: db, key: bytes.Clone(o.Rec.Key()), text: text, pin: pin}
		f.head, f.tail, _ = c.writers.Ends(db, o, -1)
		c.enqueue(f)
	}
	return ok
}

func (c *Snapshot) enqueue(f *frozen) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.frozen = append(c.frozen, f)
}

// structureOf returns the address that identifies o while it is frozen: its table or its first
// block. It is nil for a value that has neither.
func structureOf(o value.Object) unsafe.Pointer {
	switch {
	case o.IsString():
		return nil
	case o.Class().Freeze != nil:
		return o.Heap.Ptr(offheap.Ref(o.Rec.Word()))
	}
	return unsafe.Pointer(o.Table())
}

// take registers f as a frozen value of this partition.
func (part *partition) take(f *frozen) {
	if part.frozen == nil {
		part.frozen = map[unsafe.Pointer]*frozen{}
	}
	invariant.Assert(part.frozen[f.structure] == nil, "a value is frozen twice")
	part.frozen[f.structure] = f
	f.part.Store(part)
}

// saving implements offheap.Heap.Saving.
func (part *partition) saving(structure unsafe.Pointer) any {
	return part.frozen[structure].ordered.State()
}

// guard implements offheap.Heap.Guard: it saves an element that is about to
// change.
func (c *Snapshot) guard(part *partition) func(structure unsafe.Pointer, r offheap.Ref) {
	one := make([]offheap.Ref, 1)
	return func(structure unsafe.Pointer, r offheap.Ref) {
		f := part.frozen[structure]
		if !c.aborted.Load() {
			one[0] = r
			before := len(f.buf)
			f.buf = c.writers.Elements(f.buf, f.key, f.class.Elements, part.heap, one, f.typ)
			c.ks.handedOff.Add(int64(len(f.buf) - before))
		}
	}
}

// frozenAt returns the snapshot's state for o if o is frozen, or else nil. The caller has locked part.
func (part *partition) frozenAt(o value.Object) *frozen {
	if len(part.frozen) == 0 {
		return nil
	}
	return part.frozen[structureOf(o)]
}

// moveFrozen moves the registration of o, if it is frozen, from one partition to another. Both must be locked.
func moveFrozen(from, to *partition, o value.Object) {
	if f := from.frozenAt(o); f != nil && from != to {
		delete(from.frozen, f.structure)
		to.take(f)
	}
}

// discard frees the value of a record that is being deleted or overwritten. If a snapshot's walker is still saving the
// value, the walker frees it later. The caller has locked part.
func (part *partition) discard(o value.Object) {
	if f := part.frozenAt(o); f != nil {
		f.orphaned = true
		return
	}
	o.Class().Free(o)
}
