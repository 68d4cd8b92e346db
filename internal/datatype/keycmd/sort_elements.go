package keycmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/list"
	"sigrun/internal/datatype/set"
	"sigrun/internal/datatype/zset"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// source is the elements that a SORT has to load: n of them, from the index from on.
type source struct {
	value   value.Object // undefined if n is 0
	from, n int
}

// decodedBytes estimates the memory for the elements that come from compressed nodes of a list. Their handles refer to
// decoded copies.
func (src source) decodedBytes() int {
	if src.n == 0 {
		return 0
	}
	nodes := src.value.Nodes()
	if nodes == nil || nodes.Status().Saved == 0 {
		return 0
	}
	return src.n * (offheap.SizeOf[listpack.Entry]() + src.value.PlainSize()/length(src.value))
}

// open looks the key up, and applies LIMIT to its length.
func (s *sorter) open() (source, error) {
	o, ok, err := s.c.Read(s.c.Keys[0], func(o value.Object) bool { return list.Is(o) || set.Is(o) || zset.Is(o) })
	if !ok {
		return source{}, err
	}
	src := source{value: o, n: length(o)}
	s.limit(src.n)
	switch {
	case !s.asIs:
	case !set.Is(o): // the elements keep their order, so only the wanted ones are needed
		src.from, src.n = s.lo, s.hi-s.lo
		s.lo, s.hi = 0, src.n
	case s.store || s.c.Origin == command.FromScript:
		// A set has no order of its own, but this result must be the same on every server.
		s.asIs, s.alpha, s.by = false, true, nil
	}
	return src, nil
}

// length is the number of elements of a list, a set or a sorted set.
func length(o value.Object) int {
	switch {
	case list.Is(o):
		l := list.Of(o)
		return l.Len()
	case set.Is(o):
		t := set.Of(o)
		return t.Len()
	}
	z := zset.Of(o)
	return z.Len()
}

// load fills s.elems.
func (s *sorter) load(src source) {
	if src.n == 0 {
		return
	}
	o, backward := src.value, s.asIs && s.desc
	s.entries.Space = o.Heap.Space()
	s.elems = bigbuf.Array(s.elems, src.n)[:0]
	switch {
	case list.Is(o):
		s.loadList(list.Of(o), src.from, src.n, backward)
	case set.Is(o):
		t := set.Of(o)
		t.Each(func(m set.Member) bool {
			s.add(m)
			return true
		})
	default:
		z := zset.Of(o)
		it := z.Iter(src.from, src.n, backward)
		for it.Next() {
			s.add(it.Entry())
		}
	}
}

func (s *sorter) loadList(l list.List, from, n int, backward bool) {
	if backward {
		from = -1 - from
	}
	r := l.Read(from, backward)
	for range n {
		e, ok := r.NextKept()
		if !ok {
			return
		}
		s.add(e)
	}
}

func (s *sorter) add(e listpack.Entry) { s.elems = append(s.elems, s.entries.Add(e)) }
