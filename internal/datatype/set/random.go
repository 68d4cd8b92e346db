package set

import (
	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/set/intset"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Random returns a uniformly random member. The set must not be empty.
func (s *Set) Random(src *rng.Source) Member {
	switch s.Kind {
	case value.KindSetInts:
		b := s.pack()
		return Int(intset.At(b, int(src.Uint64n(uint64(intset.Len(b))))))
	case value.KindSetPack:
		lp := s.pack()
		return listpack.Get(lp, listpack.Seek(lp, int(src.Uint64n(uint64(listpack.Len(lp))))))
	}
	t := s.table()
	return Text(dict.At(t.Heap, t.Dict().Random(t.Heap, src)).Key())
}

// Sample calls visit for n different members, chosen uniformly at random; n is at most
// the length. Their order is not random. visit must not change the set.
func (s *Set) Sample(src *rng.Source, n int, visit func(m Member)) {
	if s.Kind == value.KindSet && n < s.Len()/3 {
		s.table().sample(src, n, visit)
		return
	}
	left := s.Len()
	if n == 0 {
		return
	}
	s.Each(func(m Member) bool {
		if src.Uint64n(uint64(left)) < uint64(n) {
			visit(m)
			n--
		}
		left--
		return n > 0
	})
}

// sample visits n distinct random members of a much larger table. It draws at random and retries on duplicates.
func (t table) sample(src *rng.Source, n int, visit func(m Member)) {
	seen := make(map[offheap.Ref]struct{}, n)
	for len(seen) < n {
		r := t.Dict().Random(t.Heap, src)
		if _, again := seen[r]; !again {
			seen[r] = struct{}{}
			visit(Text(dict.At(t.Heap, r).Key()))
		}
	}
}

// Draw calls visit for n random members, with repetition, until it returns false. The set must not be empty, and visit
// must not change it.
func (s *Set) Draw(src *rng.Source, n int, visit func(m Member) bool) {
	if s.Kind != value.KindSetPack {
		for i := 0; i < n && visit(s.Random(src)); i++ {
		}
		return
	}
	lp := s.pack()
	all := listpack.AppendPositions(make([]listpack.Pos, 0, 128), lp, 0)
	for i := 0; i < n && visit(listpack.Get(lp, all[src.Uint64n(uint64(len(all)))])); i++ {
	}
}
