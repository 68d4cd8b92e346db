package search

import "sigrun/internal/module/search/searcher"

// Lookahead goes through the ids of matches a batch ahead of its caller, and prefetches their documents. If the caller
// has read the keys of the last batch, it prefetches the keys too. Otherwise a query would spend most of its time
// waiting for one cache miss after another.
//
// Because the underlying Matches run ahead, the caller cannot ask them for the current document's score or distances.
type Lookahead struct {
	view    *View
	matches *searcher.Matches

	ids      [PrefetchBatch]uint64
	next, n  int  // ids[next:n] are still to come
	read     int  // total ids read from matches
	keysRead int  // the reader's keysRead when the batch began
	ended    bool // matches is exhausted
}

// NewLookahead returns a Lookahead over m, which must come from v.
func NewLookahead(m *searcher.Matches, v *View) Lookahead { return Lookahead{view: v, matches: m} }

// Next returns the id of the next match. ok is false after the last, and when the time is over.
func (l *Lookahead) Next() (id uint64, ok bool) {
	if l.next == l.n && (l.ended || !l.fill()) {
		return 0, false
	}
	l.next++
	return l.ids[l.next-1], true
}

// SkipTo skips all matches with an id below id.
func (l *Lookahead) SkipTo(id uint64) {
	for l.next < l.n && l.ids[l.next] < id {
		l.next++
	}
	if l.next == l.n {
		l.matches.SkipTo(id)
	}
}

// fill reads the next batch, and reports whether it has any id. The first few matches are read one at a time, in case
// the query stops early. So are all matches under FT.PROFILE, which should count only what the query consumed.
func (l *Lookahead) fill() bool {
	const few = 2 * PrefetchBatch
	v := l.view
	size := len(l.ids)
	if l.read < few || v.request.Profiler != nil {
		size = 1
	}
	readsKeys := 2*(v.reader.keysRead-l.keysRead) > l.n
	l.keysRead = v.reader.keysRead

	for l.next, l.n = 0, 0; l.n < size && l.matches.Next(); l.n++ {
		l.ids[l.n] = l.matches.ID()
	}
	l.read += l.n
	l.ended = l.n < size
	switch {
	case l.n <= 1:
	case readsKeys:
		v.Prefetch(l.ids[:l.n])
	default:
		for _, id := range l.ids[:l.n] {
			v.Index().Docs.Prefetch(id)
		}
	}
	return l.n > 0
}
