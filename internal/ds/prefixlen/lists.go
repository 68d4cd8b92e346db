package prefixlen

import (
	"iter"
	"slices"
)

// Member is an element of Lists.
type Member interface {
	// Gone reports whether the member has been removed.
	Gone() bool
}

// Lists has a list of members for each prefix, in the order of their arrival. The zero value is empty.
//
// A list that has been handed out never changes, so its reader needs no lock. A removal therefore needs a copy. To
// share that cost, the members that are gone stay until they are half of their list. Readers have to skip them.
type Lists[M Member] struct {
	byPrefix map[string]*list[M]
	lengths  Set
}

type list[M Member] struct {
	members []M
	gone    int
}

// Len is the number of prefixes that have members.
func (ls *Lists[M]) Len() int { return len(ls.byPrefix) }

// Add appends m to the list of prefix.
func (ls *Lists[M]) Add(prefix string, m M) {
	l := ls.byPrefix[prefix]
	if l == nil {
		if ls.byPrefix == nil {
			ls.byPrefix = map[string]*list[M]{}
		}
		l = new(list[M])
		ls.byPrefix[prefix] = l
		ls.lengths.Add(prefix)
	}
	l.members = append(l.members, m)
}

// NoteGone is called once for each member of prefix, right after it has begun to report Gone.
func (ls *Lists[M]) NoteGone(prefix string) {
	l := ls.byPrefix[prefix]
	l.gone++
	switch {
	case l.gone == len(l.members):
		delete(ls.byPrefix, prefix)
		ls.lengths.Remove(prefix)
	case 2*l.gone >= len(l.members):
		l.members, l.gone = slices.DeleteFunc(slices.Clone(l.members), M.Gone), 0
	}
}

// Of returns the list of prefix. The caller must not change it.
func (ls *Lists[M]) Of(prefix string) []M {
	if l := ls.byPrefix[prefix]; l != nil {
		return l.members
	}
	return nil
}

// Covering yields each prefix of key that has members, shortest first, with its list.
func (ls *Lists[M]) Covering(key []byte) iter.Seq2[[]byte, []M] {
	return func(yield func([]byte, []M) bool) {
		for _, n := range ls.lengths.Lengths() {
			if n > len(key) {
				return
			}
			if l := ls.byPrefix[string(key[:n])]; l != nil && !yield(key[:n], l.members) {
				return
			}
		}
	}
}
