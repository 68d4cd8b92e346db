package zset

import (
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
)

// PutOptions holds the ZADD options for Put.
type PutOptions struct {
	NX, XX bool // only add new members; only update existing members
	GT, LT bool // update a member only if its score increases; decreases
	Incr   bool // add to the current score
}

// Outcome is what Put has done.
type Outcome uint8

// Outcomes of Put.
const (
	Refused Outcome = iota // NX, XX, GT or LT prevented the change
	Same                   // the member already had that score
	Added
	Updated
	NaN // no change, because the sum would be NaN
)

// Put adds or updates a member and returns its resulting score. score must not be NaN. It converts the set to the large
// encoding if needed.
func (s *Set) Put(l *value.Limits, member []byte, score float64, how PutOptions) (float64, Outcome) {
	if s.Small() {
		if now, o, done := s.putPacked(l, member, score, how); done {
			return now, o
		}
		s.enlarge()
	}
	t := s.table()
	r, found := t.find(member)
	if !found {
		if how.XX {
			return score, Refused
		}
		t.add(member, score)
		return score, Added
	}
	old := scoreAt(s.Heap, r)
	score, o := how.decide(old, score)
	if o == Updated {
		t.move(r, score)
	}
	return score, o
}

// decide applies the options to an existing member with the score old, and returns the resulting score.
func (how PutOptions) decide(old, score float64) (float64, Outcome) {
	if how.NX {
		return old, Refused
	}
	if how.Incr {
		score += old
		if score != score {
			return 0, NaN
		}
	}
	switch {
	case how.LT && score >= old || how.GT && score <= old:
		return old, Refused
	case score == old:
		return score, Same
	}
	return score, Updated
}

// putPacked adds or updates a member of a listpack. done is false if the set must be converted to the large encoding
// first.
func (s *Set) putPacked(
	l *value.Limits, member []byte, score float64, how PutOptions,
) (now float64, o Outcome, done bool) {
	lp := s.pack()
	p := findPacked(lp, member)
	if p == listpack.End {
		switch {
		case how.XX:
			return score, Refused, true
		case listpack.Len(lp)/2+1 > l.ZSetEntries || len(member) > l.ZSetValue || !listpack.SafeToAdd(lp, len(member)):
			return score, Added, false
		}
		s.insertPacked(&Element{member, score})
		return score, Added, true
	}
	score, o = how.decide(packedScore(lp, listpack.Next(lp, p)), score)
	if o == Updated {
		s.updatePacked(p, &Element{member, score})
	}
	return score, o, true
}

// Prepare converts the set to the large encoding if it needs that for n more members of
// at most size bytes. Some of them may already be in the set.
func (s *Set) Prepare(l *value.Limits, n, size int) {
	if s.Small() && (n > l.ZSetEntries || size > l.ZSetValue) {
		s.enlarge()
	}
}

// ReserveBytes lets a listpack grow by n bytes without moving. Fit frees what it has not needed.
func (s *Set) ReserveBytes(n int) {
	if s.Small() && listpack.SafeToAdd(s.pack(), n) {
		s.roomFor(n)
	}
}

// Fit shrinks the block of a listpack to its contents.
func (s *Set) Fit() {
	if s.Small() {
		lp := s.pack()
		s.Word = value.PutPack(s.Heap, s.Word, lp[:listpack.Bytes(lp)])
	}
}

// enlarge turns a listpack into a table and a tree.
func (s *Set) enlarge() {
	large := NewLarge(s.Heap)
	large.Fill(s.Len(), false, s.each())
	value.FreePack(s.Heap, s.Word)
	*s = large
}

// Delete takes member out and reports whether it was there. The set may be empty
// then.
func (s *Set) Delete(member []byte) bool {
	if !s.Small() {
		return s.table().remove(member)
	}
	p := findPacked(s.pack(), member)
	if p == listpack.End {
		return false
	}
	s.deletePacked(p, 1)
	return true
}

// DeleteAll takes the members out, and returns how many were there. The set may be empty then.
func (s *Set) DeleteAll(members [][]byte) (n int) {
	left := s.Len()
	if s.Small() && listpack.WorthIndexing(left, len(members)) {
		lp := listpack.DeleteEach(s.pack(), 1, members, func([]byte) { n++ })
		if n > 0 { // or the caller would not expect the block to move
			s.Word = value.PutPack(s.Heap, s.Word, lp)
		}
		return n
	}
	for i := 0; i < len(members) && n < left; i++ {
		if s.Delete(members[i]) {
			n++
		}
	}
	return n
}

// DeleteRange removes the members with ranks [from, to), which must exist. It may leave
// the set empty.
func (s *Set) DeleteRange(from, to int) {
	switch {
	case from >= to:
	case s.Small():
		s.deletePacked(listpack.Seek(s.pack(), 2*from), to-from)
	default:
		s.table().removeRange(from, to-from)
	}
}
