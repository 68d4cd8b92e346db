package zset

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/ds/radixsort"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// This file builds sorted sets in bulk.

// Element is a member and its score.
type Element struct {
	Member []byte
	Score  float64
}

// Compare orders elements as a set does.
func (e *Element) Compare(o *Element) int {
	if c := cmp.Compare(btree.Key(e.Score), btree.Key(o.Score)); c != 0 {
		return c
	}
	return bytes.Compare(e.Member, o.Member)
}

// Build returns a set of these elements, which are different members in order. It
// copies them.
func Build(h *offheap.Heap, l *value.Limits, elements []Element) Set {
	total, longest := 0, 0
	for i := range elements {
		n := len(elements[i].Member)
		total += n
		longest = max(longest, n)
	}
	if fits(l, len(elements), total, longest) {
		i := 0
		return buildSmall(h, len(elements), total, func() ([]byte, float64) {
			i++
			return elements[i-1].Member, elements[i-1].Score
		})
	}
	i := 0
	s := NewLarge(h)
	s.Fill(len(elements), false, func() ([]byte, float64) {
		i++
		return elements[i-1].Member, elements[i-1].Score
	})
	return s
}

// Fill puts n different members, which next returns in order or in reverse, into a
// large set without members.
func (s *Set) Fill(n int, reverse bool, next func() (member []byte, score float64)) {
	s.Reserve(n)
	t := s.table()
	if n > manyGathered {
		for range n {
			t.add(next())
		}
		return
	}
	refs := make([]offheap.Ref, n)
	for i := range n {
		at := i
		if reverse {
			at = n - 1 - i
		}
		member, score := next()
		refs[at] = t.record(member, score)
		t.Dict().Insert(s.Heap, dict.Hash(member), refs[at])
	}
	t.buildTree(refs)
}

// buildTree puts records, which are in order, into the empty tree.
func (t table) buildTree(refs []offheap.Ref) {
	t.tree().Build(t.Heap, len(refs), func(i int) (uint64, offheap.Ref) {
		return btree.Key(scoreAt(t.Heap, refs[i])), refs[i]
	})
}

// fits reports whether n members fit into a listpack, given their total and their longest length in bytes.
func fits(l *value.Limits, n, total, longest int) bool {
	return n <= l.ZSetEntries && longest <= l.ZSetValue && listpack.SafeToAdd(emptyPack[:], total)
}

var emptyPack = [listpack.EmptySize]byte(listpack.New())

// fewBytes is the size up to which a listpack is put together on the stack.
const fewBytes = 4 << 10

// buildSmall makes a listpack of n members of total bytes that next returns in
// order.
func buildSmall(h *offheap.Heap, n, total int, next func() (member []byte, score float64)) Set {
	var room [fewBytes]byte
	buf := room[:]
	if most := listpack.EmptySize + total + n*(listpack.Bound(0)+listpack.Bound(num.MaxDoubleLen)); most > len(buf) {
		buf = make([]byte, most)
	}
	w := listpack.Write(listpack.AppendEmpty(buf[:0]))
	for range n {
		member, score := next()
		w.Text(member)
		if i, ok := whole(score); ok {
			w.Int(i)
		} else {
			var text [num.MaxDoubleLen]byte
			w.Text(num.AppendDouble(text[:0], score))
		}
	}
	return Set{h, value.KindZSetPack, value.PutPack(h, 0, w.Close())}
}

// Collect adds a member to a large set, or combines its existing score with score by calling sum. Members are not
// sorted yet, so call Order before any other use of the set.
func (s *Set) Collect(member []byte, score float64, sum func(a, b float64) float64) {
	t := s.table()
	hash := dict.Hash(member)
	var p dict.Pos
	if !t.Dict().Find(s.Heap, hash, member, &p) {
		t.Dict().Insert(s.Heap, hash, t.record(member, score))
		return
	}
	dict.At(s.Heap, p.Ref()).SetWord(memberKind, math.Float64bits(sum(scoreAt(s.Heap, p.Ref()), score)))
}

// Gather adds a new member to a large set without sorting it. Call Order before any other use of the set.
func (s *Set) Gather(member []byte, score float64) {
	t := s.table()
	t.Dict().Insert(s.Heap, dict.Hash(member), t.record(member, score))
}

// gatherNew is Gather for a member that may be there already. It reports whether it was new.
func (s *Set) gatherNew(member []byte, score float64) (isNew bool) {
	isNew = true
	s.Collect(member, score, func(old, _ float64) float64 {
		isNew = false
		return old
	})
	return isNew
}

// BuildDistinct returns a set of n elements that come in any order, and of which the longest member has that many
// bytes. It fails if a member occurs twice, or if there are so many that it would gain nothing.
func BuildDistinct(h *offheap.Heap, l *value.Limits, n, longest int, element func(i int) Element) (s Set, ok bool) {
	switch {
	case n > manyGathered:
		return s, false
	case fits(l, n, n*longest, longest):
		elements := make([]Element, 0, 128)
		for i := range n {
			elements = append(elements, element(i))
		}
		slices.SortFunc(elements, func(a, b Element) int { return a.Compare(&b) })
		s = Build(h, l, elements)
		ok = !listpack.Repeats(s.pack(), 1)
	case n > l.ZSetEntries || longest > l.ZSetValue:
		s, ok = NewLarge(h), true
		s.Reserve(n)
		for i := 0; i < n && ok; i++ {
			e := element(i)
			ok = s.gatherNew(e.Member, e.Score)
		}
		s.Order()
	default:
		return s, false
	}
	if !ok {
		s.Free()
	}
	return s, ok
}

// manyGathered is the member count above which the tree is built by single inserts, because a list for bulk loading
// would take too much memory.
const manyGathered = 1 << 16

// gathered is a member to be put in order.
type gathered = radixsort.Item[offheap.Ref]

// Order builds the tree for the members added by Collect and Gather.
func (s *Set) Order() {
	t := s.table()
	h, tree, n := s.Heap, t.tree(), t.Dict().Len()
	if n > manyGathered {
		t.Each(func(r offheap.Ref) bool {
			tree.Insert(h, btree.Key(scoreAt(h, r)), r)
			return true
		})
		return
	}
	all := make([]gathered, 0, 2*n) // the second half is for sorting
	t.Each(func(r offheap.Ref) bool {
		all = append(all, gathered{Key: btree.Key(scoreAt(h, r)), Value: r})
		return true
	})
	compare := func(a, b gathered) int {
		if a.Key != b.Key {
			return cmp.Compare(a.Key, b.Key)
		}
		return bytes.Compare(dict.At(h, a.Value).Key(), dict.At(h, b.Value).Key())
	}
	if n < radixsort.MinItems {
		slices.SortFunc(all, compare)
	} else {
		radixsort.Sort(all, all[n:2*n])
		radixsort.EachTie(all, func(run []gathered) { slices.SortFunc(run, compare) })
	}
	tree.Build(h, n, func(i int) (uint64, offheap.Ref) { return all[i].Key, all[i].Value })
}

// Shrink converts a large set to a listpack if it is small enough. It is used only on new sets that are not stored
// under a key yet.
func (s *Set) Shrink(l *value.Limits) {
	n := s.Len()
	if s.Small() || n > l.ZSetEntries {
		return
	}
	total, longest := 0, 0
	s.table().Each(func(r offheap.Ref) bool {
		size := len(dict.At(s.Heap, r).Key())
		total += size
		longest = max(longest, size)
		return longest <= l.ZSetValue
	})
	if !fits(l, n, total, longest) {
		return
	}
	small := buildSmall(s.Heap, n, total, s.each())
	s.Free()
	*s = small
}
