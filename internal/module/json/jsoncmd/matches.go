package jsoncmd

import (
	"slices"

	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/offheap"
)

// match is a value that the path of a writer has selected.
type match struct {
	value jsondoc.Value // valid until the first edit
	old   jsondoc.Value // what value was before arithmetic has replaced it by a result
	place jsondoc.Place
	reply []byte // encoded reply for this match; nil unless it is a target
}

// contains reports whether other is m or lies inside it.
func (m *match) contains(other *match) bool {
	return len(m.place) <= len(other.place) && slices.Equal(m.place, other.place[:len(m.place)])
}

// parent is the place of the container that holds m, which must not be the root.
func (m *match) parent() jsondoc.Place { return m.place[:len(m.place)-1] }

// position returns the index of m in its parent container.
func (m *match) position() int { return int(m.place[len(m.place)-1]) }

// matchList holds all matches of a path, in the order of the reply.
type matchList struct {
	all    []match
	places jsondoc.Place // backing array for the place of each match
}

// collect fills l with the matches of p. If there are many, it first counts them, and charges the budget of f before it
// allocates their memory.
func (l *matchList) collect(f *jsonpath.Finder, p *jsonpath.Path, root jsondoc.Value) error {
	const freeMatches = maxKeptValues / 2
	count, depths, err := l.collectUpTo(freeMatches, f, p, root)
	if err != nil || count == len(l.all) {
		return err
	}

	b := f.Budget
	if count > cap(l.all) || depths > cap(l.places) {
		perMatch := offheap.SizeOf[match]() + offheap.SizeOf[*match]() // each may also become a target
		perLevel := offheap.SizeOf[int32]()
		if !b.Take(count*perMatch + depths*perLevel) {
			return b.Err()
		}
		l.all = make([]match, 0, count)
		l.places = make(jsondoc.Place, 0, depths)
	}

	f.Budget = nil // the first pass has paid for the work
	_, _, err = l.collectUpTo(count, f, p, root)
	f.Budget = b
	return err
}

// collectUpTo keeps only the first limit matches. It returns the number of all, and the sum of their depths.
func (l *matchList) collectUpTo(
	limit int, f *jsonpath.Finder, p *jsonpath.Path, root jsondoc.Value,
) (count, depths int, err error) {
	l.all = l.all[:0]
	l.places = l.places[:0]
	err = f.Each(p, root, func(v jsondoc.Value) bool {
		count++
		depths += len(f.Place())
		if count <= limit {
			start := len(l.places)
			l.places = append(l.places, f.Place()...)
			place := slices.Clip(l.places[start:]) // clipped because Editor.Merge appends to the place
			l.all = append(l.all, match{value: v, place: place})
		}
		return true
	})
	return count, depths, pathError(err)
}

// ofKinds returns the matches of the wanted kinds, in the memory of old.
func (l *matchList) ofKinds(wanted kindSet, old targetList) targetList {
	targets := slices.Grow(old[:0], len(l.all))
	for i := range l.all {
		if m := &l.all[i]; wanted.has(m.value) {
			targets = append(targets, m)
		}
	}
	return targets
}

// writeReplies writes an array with the reply of each target, and null for each other match.
func (l *matchList) writeReplies(out *resp.Writer) {
	out.Array(len(l.all))
	for i := range l.all {
		if reply := l.all[i].reply; reply != nil {
			out.RawBytes(reply)
		} else {
			out.Null()
		}
	}
}

// targetList holds the matches that a writer is going to change, in the order in which it changes them.
//
// A path can select a value twice, or select both a container and a value inside it. An edit may then move or remove a
// later target. Each command prevents that by keepOutermost or by sortDeepestFirst.
type targetList []*match

// sortByPlace puts the targets into document order. A container comes before its content.
func (t targetList) sortByPlace() {
	slices.SortStableFunc(t, func(a, b *match) int { return slices.Compare(a.place, b.place) })
}

// sortDeepestFirst orders the targets so that no edit inside one of them moves a later one.
func (t targetList) sortDeepestFirst() {
	slices.SortStableFunc(t, func(a, b *match) int { return len(b.place) - len(a.place) })
}

// keepOutermost drops the targets that repeat another or lie inside it. The rest is in document order.
func (t *targetList) keepOutermost() {
	all := *t
	if len(all) < 2 {
		return
	}
	all.sortByPlace()

	kept := all[:1]
	for _, m := range all[1:] {
		if !kept[len(kept)-1].contains(m) {
			kept = append(kept, m)
		}
	}
	*t = kept
}

// sizeAtEach is the size in bytes that a parsed value counts for at each target. For a single target, a cheap estimate
// will do.
func (t targetList) sizeAtEach(v jsondoc.Value) int {
	if len(t) < 2 {
		return v.Size()
	}
	return v.StoredSize()
}

// kindSet is the kinds of values that a command works on, with a bit for each jsondoc.Kind.
type kindSet uint8

const (
	aString  kindSet = 1 << jsondoc.String
	aBool    kindSet = 1 << jsondoc.Bool
	aNumber  kindSet = 1<<jsondoc.Int | 1<<jsondoc.Float
	anArray  kindSet = 1 << jsondoc.Array
	anObject kindSet = 1 << jsondoc.Object
	anyKind          = ^kindSet(0)
)

// has reports whether the kind of v is in the set.
func (k kindSet) has(v jsondoc.Value) bool { return k&(1<<v.Kind()) != 0 }
