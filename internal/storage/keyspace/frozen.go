package keyspace

import (
	"bytes"
	"sync/atomic"
	"unsafe"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// freezeFrom is the number of elements from which on a table is not saved as a
// whole, by whoever is about to change it or by the walker, but a little at a
// time. For values whose parts have an order it is value.FreezeFrom.
const freezeFrom = 256

// frozen is a large value that a cut saves a little at a time. It is one of three
// sorts.
//
// A table keeps apart which elements are still to be saved (see dict.Freeze). Who
// changes one of these has it saved into buf first; the walker does the others, and
// puts it all together, in whatever order.
//
// A row, such as a list, keeps what it was by itself, in order, while it changes
// (see value.Saving); the walker alone saves it.
//
// A long string is pinned (see offheap.Pin), and the walker saves it without its shard.
//
// A table or row that is deleted meanwhile becomes the walker's, who frees it when it is
// saved.
//
// In an RDB file nothing may come between the bytes of a value. So what is handed
// over elsewhere while one is saved is kept until that one has been emitted, and so
// are the elements of a table that change before its turn comes: at most what the
// records and elements that change meanwhile took at the cut, which no other bound
// could do than to have writers wait for the disk. Commands can be interrupted.
type frozen struct {
	class      *value.Class
	db         int
	kind       dict.Kind
	word       uint64
	structure  unsafe.Pointer
	home       atomic.Pointer[shard] // where it lives; a rename changes it
	key        []byte
	head, tail []byte // what comes before and behind the elements or parts
	typ        byte   // for Saver.Elements
	deserted   bool   // no record holds it any more; belongs to who is in home

	row   value.Saving // nil for a table
	table *dict.Dict   // nil for a row
	buf   []byte       // elements that writers saved; as deserted

	text []byte // nil unless it is a string
	pin  offheap.Pin
}

// freeze makes o, which the cut needs, a value that is saved a little at a time,
// if it is large enough. The caller has locked sh and set o's epoch bit.
func (c *Cut) freeze(sh *shard, db int, o value.Object) bool {
	if o.Rec.Kind() == dict.KindBlob {
		return c.freezeText(db, o)
	}
	row, table, n := begin(o)
	if n == 0 {
		return false
	}
	f := &frozen{class: o.Class(), db: db, kind: o.Rec.Kind(), row: row, table: table}
	f.key = bytes.Clone(o.Rec.Key())
	f.head, f.tail, f.typ = c.writers.Ends(o, n)
	f.word, f.structure = o.Rec.Word(), structureOf(o)
	sh.take(f)
	c.enqueue(f)
	return true
}

// pinFrom is the length in bytes from which a string is pinned rather than copied.
const pinFrom = 256 << 10

// freezeText is freeze for a string.
func (c *Cut) freezeText(db int, o value.Object) bool {
	text := o.Bytes()
	if len(text) < pinFrom {
		return false
	}
	pin, ok := c.ks.space.Pin(text)
	if ok {
		f := &frozen{db: db, key: bytes.Clone(o.Rec.Key()), text: text, pin: pin}
		f.head, f.tail, _ = c.writers.Ends(o, -1)
		c.enqueue(f)
	}
	return ok
}

func (c *Cut) enqueue(f *frozen) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.frozen = append(c.frozen, f)
}

// begin begins the saving of o and returns what is saved and the number of its
// elements, a negative one for a row, or 0 if o is better saved as a whole.
func begin(o value.Object) (row value.Saving, table *dict.Dict, n int) {
	if class := o.Class(); class.Freeze != nil {
		row = class.Freeze(o)
		if row != nil {
			n = -1
		}
		return row, nil, n
	}
	table = o.Table()
	if table == nil || table.Len() < freezeFrom {
		return nil, nil, 0
	}
	table.Freeze()
	return nil, table, table.Len()
}

// structureOf is what o is known by while it is saved a little at a time: its table
// or its first block; nil if it never is.
func structureOf(o value.Object) unsafe.Pointer {
	switch {
	case o.Rec.Kind() <= dict.KindBlob:
		return nil
	case o.Class().Freeze != nil:
		return o.Heap.Ptr(offheap.Ref(o.Rec.Word()))
	}
	return unsafe.Pointer(o.Table())
}

// take makes sh the home of f.
func (sh *shard) take(f *frozen) {
	if sh.frozen == nil {
		sh.frozen = map[unsafe.Pointer]*frozen{}
	}
	sh.frozen[f.structure] = f
	f.home.Store(sh)
}

// saving implements offheap.Heap.Saving.
func (sh *shard) saving(structure unsafe.Pointer) any { return sh.frozen[structure].row.State() }

// guard implements offheap.Heap.Guard: it saves an element that is about to
// change.
func (c *Cut) guard(sh *shard) func(structure unsafe.Pointer, r offheap.Ref) {
	one := make([]offheap.Ref, 1)
	return func(structure unsafe.Pointer, r offheap.Ref) {
		f := sh.frozen[structure]
		if !c.broken.Load() {
			one[0] = r
			f.buf = c.writers.Elements(f.buf, f.key, f.class.Elements, sh.heap, one, f.typ)
		}
	}
}

// frozenAt is the frozen value that o is, or nil. The caller has locked sh.
func (sh *shard) frozenAt(o value.Object) *frozen {
	if len(sh.frozen) == 0 {
		return nil
	}
	return sh.frozen[structureOf(o)]
}

// rehome follows a value that moves from one shard to another; both are locked.
func rehome(from, to *shard, o value.Object) {
	if f := from.frozenAt(o); f != nil && from != to {
		delete(from.frozen, f.structure)
		to.take(f)
	}
}

// discard frees the value of a record that is about to vanish, or leaves it to
// the walker who is saving it. The caller has locked sh.
func (sh *shard) discard(o value.Object) {
	if f := sh.frozenAt(o); f != nil {
		f.deserted = true
		return
	}
	o.Class().Free(o)
}
