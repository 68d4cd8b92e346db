package set

import (
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// table is the form of large sets.
type table struct{ dict.Root }

func newTable(h *offheap.Heap) table { return table{dict.NewRoot(h, 0)} }

func tableAt(h *offheap.Heap, word uint64) table {
	return table{dict.Root{Heap: h, Ref: offheap.Ref(word)}}
}

func (t table) has(b []byte) bool {
	var p dict.Pos
	return t.Dict().Find(t.Heap, dict.Hash(b), b, &p)
}

// add inserts b unless it is there, and reports whether it was not.
func (t table) add(b []byte) bool {
	var p dict.Pos
	hash := dict.Hash(b)
	if t.Dict().Find(t.Heap, hash, b, &p) {
		return false
	}
	t.insert(hash, b)
	return true
}

// insert puts b, which is not there, into the table.
func (t table) insert(hash uint64, b []byte) { t.Dict().Insert(t.Heap, hash, t.record(b)) }

// record makes a record that is not in the table yet, and counts its bytes.
func (t table) record(b []byte) offheap.Ref {
	r, _ := dict.NewRecord(t.Heap, offheap.Values, dict.Shape{Kind: dict.KindKey, Expiry: -1}, b)
	t.AddBytes(t.Heap.Size(r))
	return r
}

// remove takes b out and reports whether it was there.
func (t table) remove(b []byte) bool {
	var p dict.Pos
	if !t.Dict().Find(t.Heap, dict.Hash(b), b, &p) {
		return false
	}
	r := p.Ref()
	t.Dict().Delete(t.Heap, &p)
	t.AddBytes(-t.Heap.Size(r))
	t.Heap.Free(r, offheap.Values)
	return true
}

// each visits the members in hash order. It repeats the loop of Root.Each to save a function call per member.
func (t table) each(visit func(m Member) bool) {
	var room [dict.BatchCap]offheap.Ref
	for pos, more := uint64(0), true; more; more = pos != 0 {
		var refs []offheap.Ref
		refs, pos = t.NextBatch(pos, room[:0])
		for _, r := range refs {
			dict.PrefetchRef(t.Heap, r)
		}
		for _, r := range refs {
			if !visit(Text(dict.At(t.Heap, r).Key())) {
				return
			}
		}
	}
}

// compare visits the members of t with whether o has them, too, until visit
// returns false.
func (t table) compare(o table, visit func(m Member, both bool) bool) {
	t.Compare(o.Dict(), func(r offheap.Ref, found bool) bool { return visit(Text(dict.At(t.Heap, r).Key()), found) })
}

// addAll inserts the members of from.
func (t table) addAll(from table) {
	if d := t.Dict(); d.Len() == 0 {
		d.Clear(t.Heap) // it may have reserved room
		from.CopyTo(t.Root, nil)
		return
	}
	from.compare(t, func(m Member, both bool) bool {
		if !both {
			t.insert(dict.Hash(m.Bytes()), m.Bytes())
		}
		return true
	})
}
