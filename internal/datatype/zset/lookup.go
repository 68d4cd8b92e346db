package zset

import "sigrun/internal/ds/listpack"

// Lookup finds the members of a set that does not change meanwhile. For many searches in a listpack it has an index.
type Lookup struct {
	set   Set
	index listpack.Index
}

// Lookup prepares for about that many searches.
func (s *Set) Lookup(searches int) Lookup {
	l := Lookup{set: *s}
	if s.Small() && listpack.WorthIndexing(s.Len(), searches) {
		l.index, _ = listpack.NewIndex(nil, s.pack(), 1, 0)
	}
	return l
}

// Has is like Set.Has.
func (l *Lookup) Has(member []byte) bool {
	if l.index.IsZero() {
		return l.set.Has(member)
	}
	return l.index.Find(l.set.pack(), listpack.TextEntry(member)) != listpack.End
}

// Score is like Set.Score.
func (l *Lookup) Score(member []byte) (score float64, ok bool) {
	if l.index.IsZero() {
		return l.set.Score(member)
	}
	lp := l.set.pack()
	return scoreBehind(lp, l.index.Find(lp, listpack.TextEntry(member)))
}
