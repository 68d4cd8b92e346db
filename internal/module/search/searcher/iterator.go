package searcher

import (
	"math"
	"math/bits"
	"slices"

	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/budget"
)

const end = postings.End

// About how many bytes a query takes for its parts.
const (
	idBytes   = 8
	nodeBytes = 384 // with its places in the lists of its parent
	hitBytes  = 128 // a vector, from candidate to result
)

// set is a set of ids. It may contain those of deleted documents. Both methods may go backwards.
// After the time is over, their results mean nothing.
type set interface {
	// seek returns the first member from id on, or end.
	seek(id uint64) uint64
	// has reports whether id is a member. It looks no further than it must.
	has(id uint64) bool
}

// node is a part of a running query. After it has found a document, it describes that match.
type node struct {
	set    set
	source *query.Node
	size   int // at least the number of members
	weight float64
	kids   []*node
	active []*node // the kids that take part in the match
	term   *term   // unless nil, the same as set

	from, id uint64 // the first member from from on is id
	visits   int
}

func (n *node) seek(id uint64) uint64 {
	if id < n.from || id > n.id {
		n.from, n.id = id, n.set.seek(id)
		if n.id != end {
			n.visits++
		}
	}
	return n.id
}

func (n *node) has(id uint64) bool {
	if id < n.from || id > n.id {
		n.from, n.id = 0, 0
		if n.set.has(id) {
			n.from, n.id = id, id
			n.visits++
		}
	}
	return n.id == id
}

// term is the documents in one posting list.
type term struct {
	cursor      postings.Iterator
	target      uint64
	text        []byte
	mask        schema.Mask
	masked, tag bool
	time        *budget.Budget
	idf         float64 // for the scorer in use
	documents   int     // that have it, in all shards
}

func (t *term) occurrence() index.Occurrence { return t.cursor.Payload() }

func (t *term) move(id uint64) uint64 {
	if id < t.target {
		t.cursor.Rewind()
	}
	t.target = id
	return t.cursor.Seek(id)
}

func (t *term) inFields() bool {
	fields, _ := t.occurrence().Fields()
	return fields.Intersects(t.mask)
}

func (t *term) seek(id uint64) uint64 {
	for id = t.move(id); t.masked && id != end && !t.inFields() && t.time.Work(1); {
		id = t.move(id + 1)
	}
	return id
}

func (t *term) has(id uint64) bool { return t.move(id) == id && (!t.masked || t.inFields()) }

// listed is a sorted list of ids.
type listed struct {
	ids []uint64
	at  int
}

func newListed(ids []uint64) *listed {
	if len(ids) > 16 {
		if lo, hi := slices.Min(ids), slices.Max(ids); (hi-lo)/64 < 4*uint64(len(ids)) {
			return &listed{ids: sortDense(ids, lo, hi)}
		}
	}
	slices.Sort(ids)
	return &listed{ids: slices.Compact(ids)}
}

// sortDense sorts ids from [lo, hi] in place by way of a bitmap, and drops repetitions.
func sortDense(ids []uint64, lo, hi uint64) []uint64 {
	bitmap := append(make([]uint64, 0, 512), make([]uint64, (hi-lo)/64+1)...)
	for _, id := range ids {
		bitmap[(id-lo)/64] |= 1 << ((id - lo) % 64)
	}
	ids = ids[:0]
	for i, word := range bitmap {
		for ; word != 0; word &= word - 1 {
			ids = append(ids, lo+uint64(64*i+bits.TrailingZeros64(word)))
		}
	}
	return ids
}

func (l *listed) seek(id uint64) uint64 {
	if l.at < len(l.ids) && l.ids[l.at]+1 == id {
		l.at++
	} else {
		l.at, _ = slices.BinarySearch(l.ids, id)
	}
	if l.at == len(l.ids) {
		return end
	}
	return l.ids[l.at]
}

func (l *listed) has(id uint64) bool { return l.seek(id) == id }

// tested is the documents that pass a test. If few can pass, spans holds them. They are listed
// only if somebody seeks, so a range costs next to nothing beside a more selective clause.
type tested struct {
	*Options
	test  func(id uint64) bool
	spans []index.Span
	exact bool // all in spans pass
	list  *listed
}

func (t *tested) has(id uint64) bool { return t.test(id) }

func (t *tested) seek(id uint64) uint64 {
	if t.spans != nil {
		t.collect()
	}
	if t.list != nil {
		return t.list.seek(id)
	}
	for id = t.Index.Next(id); id != end && !t.test(id) && t.Time.Work(1); {
		id = t.Index.Next(id + 1)
	}
	return id
}

func (t *tested) collect() {
	var ids []uint64
	for _, span := range t.spans {
		if !t.Memory.Take(2 * span.Len * idBytes) {
			break
		}
		ids = slices.Grow(ids, span.Len)
		for d := range span.Docs {
			if !t.Time.Work(1) {
				break
			}
			if t.exact || t.test(d.ID()) {
				ids = append(ids, d.ID())
			}
		}
	}
	t.spans, t.list = nil, newListed(ids)
}

// intersection goes through its smallest part and asks the others.
type intersection struct {
	time    *budget.Budget
	bySize  []*node
	written []*node // in the order of the query
	slop    int     // -1 if positions do not matter
	inOrder bool
	places  *places
}

func (x *intersection) seek(id uint64) uint64 {
	for id = x.bySize[0].seek(id); id != end && !x.has(id) && x.time.Work(1); {
		id = x.bySize[0].seek(id + 1)
	}
	return id
}

func (x *intersection) has(id uint64) bool {
	for _, k := range x.bySize {
		if !k.has(id) || !x.time.Work(1) {
			return false
		}
	}
	if x.slop < 0 {
		return true
	}
	lists := x.places.of(x.written, x.time)
	if x.inOrder {
		return len(lists) < 2 || follow(lists, x.slop, x.time)
	}
	return len(lists) < 2 || cluster(lists, x.slop, x.time)
}

// union asks few parts one by one. It keeps many in a binary heap by their next ids.
type union struct {
	*node
	time   *budget.Budget
	heap   []*node
	target uint64
}

const fewParts = 8

func (u *union) has(id uint64) bool {
	if len(u.kids) > fewParts {
		return u.seek(id) == id
	}
	u.active = u.active[:0]
	for _, k := range u.kids {
		if u.time.Work(1) && k.has(id) {
			u.active = append(u.active, k)
		}
	}
	return len(u.active) > 0
}

func (u *union) seek(id uint64) uint64 {
	if len(u.kids) > fewParts {
		return u.seekMany(id)
	}
	first := uint64(end)
	for _, k := range u.kids {
		u.time.Work(1)
		if k.seek(id) < first {
			first, u.active = k.id, append(u.active[:0], k)
		} else if k.id == first && first != end {
			u.active = append(u.active, k)
		}
	}
	return first
}

func (u *union) seekMany(id uint64) uint64 {
	if u.heap == nil || id < u.target {
		u.heap = append(u.heap[:0], u.kids...)
		for i := len(u.heap) - 1; i >= 0 && u.time.Work(1); i-- {
			u.heap[i].seek(id)
			u.sink(i)
		}
	}
	for u.target = id; u.heap[0].id < id && u.time.Work(1); u.sink(0) {
		u.heap[0].seek(id)
	}
	u.active = u.active[:0]
	if u.time.Spent() || u.heap[0].id == end {
		return end
	}
	u.gather(0)
	return u.heap[0].id
}

func (u *union) sink(i int) {
	h := u.heap
	for c := 2*i + 1; c < len(h); i, c = c, 2*c+1 {
		if c+1 < len(h) && h[c+1].id < h[c].id {
			c++
		}
		if h[i].id <= h[c].id {
			return
		}
		h[i], h[c] = h[c], h[i]
	}
}

// gather activates the parts at and below place i that are on the first id.
func (u *union) gather(i int) {
	if i < len(u.heap) && u.heap[i].id == u.heap[0].id {
		u.active = append(u.active, u.heap[i])
		u.gather(2*i + 1)
		u.gather(2*i + 2)
	}
}

// places is room for the positions of words.
type places struct {
	memory  *budget.Budget
	charged int // positions
	all     []int
	lists   [][]int
}

// of returns the sorted positions of each node that has some. They are valid until the next call.
func (p *places) of(nodes []*node, b *budget.Budget) [][]int {
	p.all, p.lists = p.all[:0], p.lists[:0]
	for _, n := range nodes {
		start := len(p.all)
		p.add(n, b)
		if len(p.all) > start {
			slices.Sort(p.all[start:])
			p.lists = append(p.lists, p.all[start:])
		}
	}
	return p.lists
}

func (p *places) add(n *node, b *budget.Budget) {
	if n.term != nil && !n.term.tag {
		o := n.term.occurrence() // it has at least a byte for each position
		if b.Work(1+len(o)) && p.reserve(len(p.all)+len(o)) {
			p.all = o.AppendPositions(p.all)
		}
	}
	for _, k := range n.active {
		p.add(k, b)
	}
}

// reserve reports whether there is memory for n positions. The lists keep outgrown arrays alive.
func (p *places) reserve(n int) bool {
	more := max(n-p.charged, 0)
	p.charged += more
	return p.memory.Take(more * 5 * idBytes)
}

// follow reports whether the lists have positions in their order, with at most slop words between
// them in all. It consumes the lists.
func follow(lists [][]int, slop int, b *budget.Budget) bool {
	for _, first := range lists[0] {
		at := first
		for i := 1; i < len(lists); i++ {
			for len(lists[i]) > 0 && lists[i][0] <= at {
				lists[i] = lists[i][1:]
			}
			if len(lists[i]) == 0 || !b.Work(1) {
				return false
			}
			at = lists[i][0]
		}
		if at-first-(len(lists)-1) <= slop {
			return true
		}
	}
	return false
}

// cluster is follow for any order. It slides a window that has one position of each list.
func cluster(lists [][]int, slop int, b *budget.Budget) bool {
	for !b.Spent() {
		lowest, high := 0, 0
		for i, l := range lists {
			high = max(high, l[0])
			if b.Work(1) && l[0] < lists[lowest][0] {
				lowest = i
			}
		}
		if width := high - lists[lowest][0]; width > 0 && width-(len(lists)-1) <= slop {
			return true
		}
		lists[lowest] = lists[lowest][1:]
		if len(lists[lowest]) == 0 {
			break
		}
	}
	return false
}

// gap is the shortest distance between two sorted lists. It is content with 1.
func gap(a, b []int) int {
	best := math.MaxInt
	for len(a) > 0 && len(b) > 0 && best > 1 {
		if a[0] < b[0] {
			best, a = min(best, b[0]-a[0]), a[1:]
		} else {
			best, b = min(best, a[0]-b[0]), b[1:]
		}
	}
	return best
}
