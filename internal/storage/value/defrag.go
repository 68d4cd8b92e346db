package value

import (
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// Defrag lets m relocate the blocks of o that are outside its record, until m's budget is used up. Pass a nil cursor at
// first, and then the previous result; a nil result means done. The value may change or be replaced between two calls,
// but must not be frozen.
func (o Object) Defrag(m *offheap.Mover, cursor any) (next any) {
	switch kind := o.Rec.Kind(); {
	case o.Cold():
	case o.Compressed():
		c := o.compressed()
		c.setBlock(m.Move(c.block(), offheap.Values))
	case kind == dict.KindBlob:
		moveBlob(m, o)
	case kind >= dict.KindOther:
		o.Rec.SetWord(kind, uint64(m.Move(offheap.Ref(o.Rec.Word()), offheap.Values)))
		return o.Class().Defrag(m, o, cursor)
	}
	return nil
}

func moveBlob(m *offheap.Mover, o Object) {
	r, n := o.Blob()
	PutBlob(o.Rec.Value(), m.Move(r, offheap.Values), n)
}

// DefragTable implements Class.Defrag for types whose elements are referenced only by their hash table.
func DefragTable(m *offheap.Mover, o Object, cursor any) (next any) {
	table := o.Table()
	if table == nil {
		return nil
	}
	pos, _ := cursor.(uint64)
	pos = DefragRecords(m, table, pos)
	if pos == 0 {
		return nil
	}
	return pos
}

// DefragRecords lets m relocate a table and its records, starting at pos. It returns the next position, or 0 at the
// end.
func DefragRecords(m *offheap.Mover, table *dict.Dict, pos uint64) (next uint64) {
	return table.Defrag(m, pos, func(r offheap.Ref) offheap.Ref {
		r = m.Move(r, offheap.Values)
		if rec := dict.At(m.Heap, r); rec.Kind() == dict.KindBlob {
			moveBlob(m, Object{m.Heap, rec})
		}
		return r
	})
}
