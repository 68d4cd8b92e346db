package keycmd

import (
	"sigrun/internal/command"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// element returns the element at a position in the sorted order.
func (s *sorter) element(place int) listpack.Entry {
	if s.asIs {
		return s.entries.Get(s.elems[place])
	}
	return s.entries.Get(s.elems[s.keys[place].Value])
}

// outputs returns the number of values in the result.
func (s *sorter) outputs() int { return (s.hi - s.lo) * max(len(s.gets), 1) }

// reply writes the sorted elements, or their GET lookups.
func (s *sorter) reply() {
	w := s.c.W
	w.Array(s.outputs())
	for i := s.lo; i < s.hi; i++ {
		elem := s.element(i)
		if len(s.gets) == 0 {
			replyEntry(w, elem)
		}
		for j := range s.gets {
			if e, ok := s.find(&s.gets[j], elem); ok {
				replyEntry(w, e)
			} else {
				w.Null()
			}
		}
	}
}

func replyEntry(w *resp.Writer, e listpack.Entry) {
	if e.IsInt {
		w.BulkInt(e.Int)
	} else {
		w.Bulk(e.Bytes())
	}
}

// storeOutput stores the result as a list at the destination key and replies with its length. Missing values become
// empty strings. An empty result deletes the key.
func (s *sorter) storeOutput() {
	c, n := s.c, s.outputs()
	dst := c.Keys[len(c.Keys)-1]
	switch {
	case n > 0:
		b := builder{heap: c.Tx.Heap(dst), limits: c.Settings.Limits, pack: listpack.AppendEmpty(s.pack[:0])}
		s.build(&b, s.pusher(dst.B))
		kind, word := b.finish()
		s.pack = b.pack
		var overwrite command.Overwrite
		overwrite.Begin(c, dst)
		if c.Tx.Store(dst, kind, word, keyspace.NoExpiry) {
			c.Event(command.EventNew, "new", dst.B)
		}
		overwrite.Notify(c, dst)
		c.Tx.AddChanges(n - 1)
		c.Event(command.EventList, "sortstore", dst.B)
	case c.Tx.Delete(dst):
		c.Event(command.EventGeneric, "del", dst.B)
	}
	c.W.Int(int64(n))
}

// storedBytes estimates the memory of the stored list and of its effects.
func (s *sorter) storedBytes() int {
	const elementOverhead = 8
	size := s.outputs() * elementOverhead
	for i := s.lo; i < s.hi; i++ {
		elem := s.element(i)
		if len(s.gets) == 0 {
			size += len(elem.Bytes())
		}
		for j := range s.gets {
			size += s.length(&s.gets[j], elem)
		}
	}
	if s.c.Propagating() {
		size *= 2
	}
	return size
}

// build adds the results to b, and to the effects if p is not nil.
func (s *sorter) build(b *builder, p *pusher) {
	add := func(e listpack.Entry) {
		b.add(e)
		if p != nil {
			p.add(e)
		}
	}
	for i := s.lo; i < s.hi; i++ {
		elem := s.element(i)
		if len(s.gets) == 0 {
			add(elem)
		}
		for j := range s.gets {
			e, _ := s.find(&s.gets[j], elem)
			add(e)
		}
	}
	if p != nil {
		p.flush()
	}
}
