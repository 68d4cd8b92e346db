package set

import (
	"sigrun/internal/base/rng"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
)

// This file handles many members at once. One by one, each would cost a pass over a listpack.

func (s *Set) worthIndexing(searches int) bool {
	return s.Kind == value.KindSetPack && listpack.WorthIndexing(s.Len(), searches)
}

// AddTexts puts the members into the set, and returns how many were new.
func (s *Set) AddTexts(l *value.Limits, members [][]byte) (added int) {
	before, n := s.Len(), len(members)
	if s.Kind == value.KindSet && before == 0 {
		s.Reserve(n)
		defer s.table().Dict().Fit(s.Heap, n)
	}
	if s.Kind == value.KindSet || !listpack.WorthIndexing(before+n, n) {
		for _, b := range members {
			s.Add(l, Text(b))
		}
		return s.Len() - before
	}
	var room listpack.IndexRoom
	var index listpack.Index
	for _, b := range members {
		index = s.addIndexed(l, Text(b), n, index, &room)
	}
	return s.Len() - before
}

// addIndexed adds m, which is one of n members. It takes and returns the index of the listpack, and makes one when it
// first meets that encoding: on the way, an intset may become a listpack, and that a table.
func (s *Set) addIndexed(l *value.Limits, m Member, n int, x listpack.Index, room *listpack.IndexRoom) listpack.Index {
	if s.Kind != value.KindSetPack {
		s.Add(l, m)
		return x
	}
	lp := s.pack()
	if x.IsZero() {
		x, _ = listpack.NewIndex(room, lp, 0, min(n, max(l.SetEntries-s.Len(), 0)+1))
	}
	if x.FindOrAdd(lp, m) == listpack.End {
		s.addSmall(l, m)
	}
	return x
}

// HasEach calls visit with whether the set has each of the members.
func (s *Set) HasEach(members [][]byte, visit func(has bool)) {
	if !s.worthIndexing(len(members)) {
		for _, b := range members {
			visit(s.Has(Text(b)))
		}
		return
	}
	var room listpack.IndexRoom
	lp := s.pack()
	index, _ := listpack.NewIndex(&room, lp, 0, 0)
	for _, b := range members {
		visit(index.Find(lp, Text(b)) != listpack.End)
	}
}

// RemoveTexts takes the members out, and returns how many were there. The set may be empty then.
func (s *Set) RemoveTexts(members [][]byte) (removed int) {
	if s.worthIndexing(len(members)) {
		lp := listpack.DeleteEach(s.pack(), 0, members, func([]byte) { removed++ })
		if removed > 0 { // or the caller would not expect the block to move
			s.Word = value.PutPack(s.Heap, s.Word, lp)
		}
		return removed
	}
	for _, b := range members {
		if s.Remove(Text(b)) {
			removed++
		}
	}
	return removed
}

// PopPacked removes n uniformly random members from a listpack that has at least n. First it calls accept with each of
// them. If that returns false, it changes nothing and returns false. Otherwise it calls removed with each.
func (s *Set) PopPacked(src *rng.Source, n int, accept func(m Member) bool, removed func(m Member)) bool {
	lp := s.pack()
	chosen := make([]listpack.Pos, 0, 128)
	for p, left := listpack.First(lp), s.Len(); len(chosen) < n; p, left = listpack.Skip(lp, p, 1), left-1 {
		if src.Uint64n(uint64(left)) < uint64(n-len(chosen)) {
			chosen = append(chosen, p)
		}
	}
	order := append(make([]listpack.Pos, 0, 128), chosen...)
	for i := range order { // shuffles, as popping one by one would
		j := i + int(src.Uint64n(uint64(n-i)))
		order[i], order[j] = order[j], order[i]
		if !accept(listpack.Get(lp, order[i])) {
			return false
		}
	}
	for _, p := range order {
		removed(listpack.Get(lp, p))
	}
	s.Word = value.PutPack(s.Heap, s.Word, listpack.DeleteAt(lp, chosen, 1))
	return true
}
