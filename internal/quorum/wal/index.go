package wal

import (
	"slices"
	"sort"

	"sigrun/internal/base/invariant"
)

// spanBytes is the size at which a span ends. Reading one entry from the disk reads its whole span.
const spanBytes = 64 << 10

// span is a run of consecutive entries in one segment. Records of other kinds may lie between them.
type span struct {
	first, last uint64 // log indexes, inclusive
	start       cursor
	size        int64 // in bytes; may include replaced entries after last
	before      int64 // the size of all earlier spans
}

// termRun says that the entries from first up to the next run have that term.
type termRun struct{ first, term uint64 }

// index finds the entries in (base, last]. It takes memory for each span and each term, but not for each entry.
type index struct {
	base, last  uint64
	terms       []termRun // the terms of the entries in [base, last]
	spans       []span
	truncations uint64 // how often entries were replaced
}

// newIndex returns an index without entries, which continues after the given one.
func newIndex(base, term uint64) index {
	return index{base: base, last: base, terms: []termRun{{base, term}}}
}

// check asserts that each entry lies in exactly one span, which the binary search of spanAt relies on.
func (x *index) check() {
	covered := x.base
	for _, s := range x.spans {
		first := max(s.first, x.base+1) // the base may lie within the first span
		invariant.Assert(first == covered+1 && first <= s.last, "wal: spans overlap, or leave a gap")
		covered = s.last
	}
	invariant.Assert(covered == x.last, "wal: the spans do not end with the last entry")
}

// termAt returns the position in terms for i, which is in [base, last].
func (x *index) termAt(i uint64) int {
	return sort.Search(len(x.terms), func(n int) bool { return x.terms[n].first > i }) - 1
}

// term returns the term of i, which is in [base, last].
func (x *index) term(i uint64) uint64 { return x.terms[x.termAt(i)].term }

// has reports whether the entry i is there with that term, if only as the base.
func (x *index) has(i, term uint64) bool { return x.base <= i && i <= x.last && x.term(i) == term }

// spanAt returns the position of the first span that reaches i, or len(spans).
func (x *index) spanAt(i uint64) int {
	return sort.Search(len(x.spans), func(n int) bool { return x.spans[n].last >= i })
}

// add enters the entry i in (base, last+1], whose record of size bytes lies at the cursor.
func (x *index) add(i, term uint64, at cursor, size int) {
	replaces := i <= x.last
	if replaces {
		x.truncate(i)
	}
	x.last = i
	if x.terms[len(x.terms)-1].term != term {
		x.terms = append(x.terms, termRun{i, term})
	}
	if replaces || !x.lastSpanTakes(at) {
		x.spans = append(x.spans, span{first: i, start: at, before: x.size()})
	}
	s := &x.spans[len(x.spans)-1]
	s.last = i
	s.size = at.offset + int64(size) - s.start.offset
}

func (x *index) lastSpanTakes(at cursor) bool {
	if len(x.spans) == 0 {
		return false
	}
	start := x.spans[len(x.spans)-1].start
	return start.segment == at.segment && at.offset-start.offset < spanBytes
}

// truncate forgets the entries from i on, which is in (base, last].
func (x *index) truncate(i uint64) {
	x.truncations++
	x.terms = x.terms[:x.termAt(i-1)+1]
	n := x.spanAt(i)
	if x.spans[n].first < i {
		x.spans[n].last = i - 1
		n++
	}
	x.spans = x.spans[:n]
}

// compact makes i, which is in [base, last], the base.
func (x *index) compact(i uint64) {
	x.base = i
	x.terms = slices.Delete(x.terms, 0, x.termAt(i))
	x.spans = slices.Delete(x.spans, 0, x.spanAt(i+1))
}

// size returns the cumulative size of all spans in bytes. Like span.before, it may include spans that were compacted
// away.
func (x *index) size() int64 {
	if len(x.spans) == 0 {
		return 0
	}
	s := &x.spans[len(x.spans)-1]
	return s.before + s.size
}

// bytesAfter estimates the size of the records after the entry i, which is in [base, last].
func (x *index) bytesAfter(i uint64) int64 {
	if i == x.last {
		return 0
	}
	s := &x.spans[x.spanAt(i+1)]
	skipped := s.size * int64(i+1-s.first) / int64(s.last+1-s.first)
	return x.size() - s.before - skipped
}
