package searcher

import (
	"math"
	"slices"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// positionBuffer is scratch space for the positions of the terms in the current document.
type positionBuffer struct {
	index   *index.Snapshot
	memory  *budget.Budget
	charged int // number of positions charged to memory
	all     []int
	lists   [][]int

	spans   index.TextSpans
	spansID uint64 // the document that spans belongs to
}

// selection says which positions of a match count.
type selection bool

const (
	allPositions selection = false
	// permittedPositions leaves out what must not decide whether a document matches: optional clauses, and the fields
	// that a term does not ask for.
	permittedPositions selection = true
)

// of returns the sorted positions of each node that has some. They are valid until the next call.
func (p *positionBuffer) of(nodes []*node, which selection, time *budget.Budget) [][]int {
	p.all, p.lists = p.all[:0], p.lists[:0]
	for _, n := range nodes {
		start := len(p.all)
		p.add(n, which, time)
		if list := p.all[start:]; len(list) > 0 {
			if n.term == nil {
				slices.Sort(list)
			}
			p.lists = append(p.lists, list)
		}
	}
	return p.lists
}

func (p *positionBuffer) add(n *node, which selection, time *budget.Budget) {
	if n.term == nil && n.source.Kind == query.Optional && which == permittedPositions {
		return
	}
	if n.term != nil && !n.term.tag {
		p.addTerm(n.term, which, time)
	}
	for _, child := range n.active {
		p.add(child, which, time)
	}
}

func (p *positionBuffer) addTerm(t *termIterator, which selection, time *budget.Budget) {
	start, encoded := len(p.all), index.PositionsOf(&t.postings)
	if !time.Work(1+len(encoded)) || !p.reserve(start+len(encoded)) {
		return
	}
	p.all = encoded.AppendTo(p.all)
	if which == permittedPositions && t.inOtherFields() {
		spans := p.spansOf(t.postings.ID, time)
		isExcluded := func(position int) bool { return !t.permits(spans.At(position).Field) }
		kept := slices.DeleteFunc(p.all[start:], isExcluded)
		p.all = p.all[:start+len(kept)]
	}
}

// spansOf returns the position ranges of a document's text fields. They are valid until the next call.
func (p *positionBuffer) spansOf(id uint64, time *budget.Budget) index.TextSpans {
	if id != p.spansID {
		p.spansID = id
		p.spans = p.index.Docs.ByID(id).AppendTextSpans(p.spans[:0], p.index.Schema())
		time.Work(1 + len(p.spans))
	}
	return p.spans
}

// haveOneField reports whether the postings of the terms show that they all occur in the same field, and in no other.
func (p *positionBuffer) haveOneField(terms []*node) bool {
	var fields schema.Mask
	for _, n := range terms {
		fields = fields.Or(index.FieldsOf(&n.term.postings))
	}
	return fields.Len() == 1 && p.index.Schema().Has(schema.FieldMasks)
}

// reserve reports whether there is memory for n positions.
func (p *positionBuffer) reserve(n int) bool {
	const positionBytes = 5 * idBytes // the lists keep outgrown arrays alive
	if n > p.charged && p.memory.Take((n-p.charged)*positionBytes) {
		p.charged = n
	}
	return n <= p.charged
}

// nextInOrder finds positions in the order of the lists, with at most slop other words between them in all, and returns
// the first. For each position of the first list, it greedily takes the next one of each other list. It consumes the
// lists, so another call finds the next match.
func nextInOrder(lists [][]int, slop int, time *budget.Budget) (first int, found bool) {
	for n, first := range lists[0] {
		last := first
		for i := 1; i < len(lists); i++ {
			list, passed := lists[i], 0
			for passed < len(list) && list[passed] <= last {
				passed++
			}
			if passed == len(list) || !time.Work(1) {
				return 0, false
			}
			lists[i], last = list[passed:], list[passed]
		}
		if last-first-(len(lists)-1) <= slop {
			lists[0] = lists[0][n+1:]
			return first, true
		}
	}
	return 0, false
}

// nearInAnyOrder reports whether one position can be chosen from each list, in any order and not all equal, with at
// most slop other words between them. It slides a window that has one position of each list, by advancing the list with
// the lowest.
func nearInAnyOrder(lists [][]int, slop int, time *budget.Budget) bool {
	for !time.Spent() {
		lowest, high := 0, 0
		for i, list := range lists {
			high = max(high, list[0])
			if time.Work(1) && list[0] < lists[lowest][0] {
				lowest = i
			}
		}
		width := high - lists[lowest][0]
		if width == 0 { // all lists are at the same position, so try the nearest later position
			width = distanceToNext(lists, high)
		}
		if width > 0 && width-(len(lists)-1) <= slop {
			return true
		}
		lists[lowest] = lists[lowest][1:]
		if len(lists[lowest]) == 0 {
			break
		}
	}
	return false
}

// distanceToNext is the distance from a position to the nearest later one in any of the lists, or 0 if there is none.
func distanceToNext(lists [][]int, position int) (distance int) {
	for _, list := range lists {
		i, _ := slices.BinarySearch(list, position+1)
		if i < len(list) && (distance == 0 || list[i]-position < distance) {
			distance = list[i] - position
		}
	}
	return distance
}

// minDistance is the shortest distance between the positions of two sorted lists. It stops looking at 1.
func minDistance(a, b []int) int {
	best := math.MaxInt
	for len(a) > 0 && len(b) > 0 && best > 1 {
		if a[0] < b[0] {
			best = min(best, b[0]-a[0])
			a = a[1:]
		} else {
			best = min(best, a[0]-b[0])
			b = b[1:]
		}
	}
	return best
}
