package searcher

import (
	"math/bits"
	"slices"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// end is a sentinel id, greater than the id of any document.
const end = postings.End

// About how many bytes a query takes for its parts.
const (
	idBytes   = 8
	nodeBytes = 384 // per plan node, with its entries in its parent's lists
	hitBytes  = 128 // per vector search hit
)

// iterator is a set of document ids, which may include deleted documents. Both methods may go backwards, but are
// fastest if they go forwards. After the query has timed out, their results are meaningless.
type iterator interface {
	// seek returns the first member from id on, or end.
	seek(id uint64) uint64
	// has reports whether id is a member. It looks no further than it must.
	has(id uint64) bool
}

// node is a clause of a running query. It remembers the last answer of its iterator, and describes that match.
type node struct {
	iter     iterator
	source   *query.Node
	size     int // an upper bound on the number of members
	weight   float64
	children []*node
	active   []*node       // the children that take part in the current match
	term     *termIterator // iter, if the node scores as a term; else nil

	from, id uint64 // cached result: seek(from) == id
	rank     int    // position among the children of a disjunction

	visits, listed int // matches found by seek or has, and by a window; for FT.PROFILE
}

func (n *node) seek(id uint64) uint64 {
	if id < n.from || id > n.id {
		n.from, n.id = id, n.iter.seek(id)
		if n.id != end {
			n.visits++
		}
	}
	return n.id
}

func (n *node) has(id uint64) bool {
	if id < n.from || id > n.id {
		n.from, n.id = 0, 0
		if n.iter.has(id) {
			n.from, n.id = id, id
			n.visits++
		}
	}
	return n.id == id
}

func (n *node) isDisjunction() bool {
	_, ok := n.iter.(*disjunction)
	return ok
}

// forget clears the cached position of n.
func (n *node) forget() {
	if d, ok := n.iter.(*disjunction); ok {
		d.heap = d.heap[:0]
	}
	n.from, n.id = 0, 0
}

// reset clears the cached positions of n and all its descendants. After a timeout they are unreliable.
func (n *node) reset(b *budget.Budget) {
	n.forget()
	for _, child := range n.children {
		b.Work(2)
		child.reset(b)
	}
}

// eachTerm visits the terms that take part in the current match.
func (n *node) eachTerm(visit func(*termIterator)) {
	if n.term != nil {
		visit(n.term)
	}
	for _, child := range n.active {
		child.eachTerm(visit)
	}
}

// termIterator is the documents in one posting list.
type termIterator struct {
	postings  postings.Iterator
	target    uint64 // the id passed to the last move
	text      []byte
	mask      schema.Mask
	masked    bool // only the occurrences in the fields of mask count
	wideMasks bool // masked, and some postings may have their field mask in the payload
	tag       bool // not a term of a text field, so there are no positions
	time      *budget.Budget
	idf       float64 // inverse document frequency, by the current scorer's formula
	documents int     // number of documents with the term, in all cluster shards
}

func (t *termIterator) move(id uint64) uint64 {
	if id < t.target {
		t.postings.Rewind()
	}
	t.target = id
	return t.postings.Seek(id)
}

func (t *termIterator) inFields() bool { return index.FieldsOf(&t.postings).Intersects(t.mask) }

// permits reports whether an occurrence in one of the fields counts.
func (t *termIterator) permits(fields schema.Mask) bool {
	return !t.masked || fields.Intersects(t.mask)
}

// inOtherFields reports whether the current document also has occurrences that do not count.
func (t *termIterator) inOtherFields() bool {
	return t.masked && index.FieldsOf(&t.postings).Or(t.mask) != t.mask
}

func (t *termIterator) seek(id uint64) uint64 {
	id = t.move(id)
	for t.masked && id != end && !t.inFields() && t.time.Work(1) {
		id = t.move(id + 1)
	}
	return id
}

func (t *termIterator) has(id uint64) bool { return t.move(id) == id && (!t.masked || t.inFields()) }

// idList is a sorted list of ids.
type idList struct {
	ids []uint64
	at  int
}

// newIDList sorts ids in place, and drops repetitions.
func newIDList(ids []uint64, b *budget.Budget) *idList {
	const quick = 4096 // ids that can be sorted without releasing the locks
	if len(ids) <= quick {
		return sortIDs(ids)
	}
	var list *idList
	b.Unlocked(func() { list = sortIDs(ids) })
	return list
}

func sortIDs(ids []uint64) *idList {
	const few, maxWordsPerID = 16, 4
	if len(ids) > few {
		lo, hi := slices.Min(ids), slices.Max(ids)
		if (hi-lo)/64 < maxWordsPerID*uint64(len(ids)) {
			return &idList{ids: sortDense(ids, lo, hi)}
		}
	}
	slices.Sort(ids)
	return &idList{ids: slices.Compact(ids)}
}

// sortDense sorts ids from [lo, hi] by way of a bitmap.
func sortDense(ids []uint64, lo, hi uint64) []uint64 {
	const wordsOnStack = 512
	bitmap := append(make([]uint64, 0, wordsOnStack), make([]uint64, (hi-lo)/64+1)...)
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

func (l *idList) seek(id uint64) uint64 {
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

func (l *idList) has(id uint64) bool { return l.seek(id) == id }

// filterIterator is the documents that pass a test. If few can pass, spans has the candidates. They are listed only on
// the first seek, so a range costs next to nothing beside a more selective clause. Lucene's IndexOrDocValuesQuery makes
// the same choice.
type filterIterator struct {
	*Options
	test  func(id uint64) bool
	spans []index.Span
	exact bool // every document in spans passes the test
	list  *idList
}

func (f *filterIterator) has(id uint64) bool { return f.test(id) }

func (f *filterIterator) seek(id uint64) uint64 {
	if f.spans != nil {
		f.listSpans()
	}
	if f.list != nil {
		return f.list.seek(id)
	}
	id = f.Index.Docs.Next(id)
	for id != end && !f.test(id) && f.Time.Work(1) {
		id = f.Index.Docs.Next(id + 1)
	}
	return id
}

func (f *filterIterator) listSpans() {
	var ids []uint64
	for _, span := range f.spans {
		if !f.Memory.Take(2 * span.Len * idBytes) {
			break
		}
		ids = budget.Reserve(f.Memory, ids, span.Len)
		for d := range span.Docs {
			if !f.Time.Work(1) {
				break
			}
			if f.exact || f.test(d.ID()) {
				ids = budget.Append(f.Memory, ids, d.ID())
			}
		}
	}
	for d := range f.Index.Retired {
		if f.Time.Work(8) && f.test(d.ID()) {
			ids = budget.Append(f.Memory, ids, d.ID())
		}
	}
	f.spans = nil
	f.list = newIDList(ids, f.Memory)
}

// conjunction is the intersection of its children. The smallest one leads, and the others are only asked about its
// documents, rarest first (Manning, Raghavan and Schütze, "Introduction to Information Retrieval", section 1.3).
// Positions are read last, for the documents that have all terms.
type conjunction struct {
	time      *budget.Budget
	bySize    []*node
	children  []*node // in the order of the query, if that matters
	slop      int     // query.AnySlop if positions do not matter
	inOrder   bool
	isPhrase  bool // the children are terms with the same mask, and must stand in one field
	positions *positionBuffer
}

func (c *conjunction) seek(id uint64) uint64 {
	lead := c.bySize[0]
	id = lead.seek(id)
	for id != end && !c.has(id) && c.time.Work(1) {
		id = lead.seek(id + 1)
	}
	return id
}

func (c *conjunction) has(id uint64) bool {
	for _, child := range c.bySize {
		if !child.has(id) || !c.time.Work(1) {
			return false
		}
	}
	if c.slop < 0 {
		return true
	}
	if c.isPhrase {
		return c.hasPhrase()
	}

	lists := c.positions.of(c.children, permittedPositions, c.time)
	switch {
	case len(lists) < 2:
		return true
	case c.inOrder:
		_, found := nextInOrder(lists, c.slop, c.time)
		return found
	}
	return nearInAnyOrder(lists, c.slop, c.time)
}

// hasPhrase reports whether the terms follow each other in the current document, within a field that they permit. It
// asks for the field last, because that may take a look at the document's record.
func (c *conjunction) hasPhrase() bool {
	lists := c.positions.of(c.children, allPositions, c.time)
	if len(lists) < 2 {
		return true
	}
	for {
		first, found := nextInOrder(lists, 0, c.time)
		if !found || c.positions.haveOneField(c.children) {
			return found
		}
		t := c.children[0].term
		span := c.positions.spansOf(t.postings.ID, c.time).At(first)
		if last := first + len(lists) - 1; last <= span.Last && t.permits(span.Field) {
			return true
		}
	}
}

// disjunction is the union of the children of its node. It asks a few of them one by one. If there are many, it merges
// them with a binary min-heap by their next ids.
type disjunction struct {
	*node
	time   *budget.Budget
	heap   []*node
	target uint64 // the id passed to the last seekWithHeap
}

// maxLinearChildren is the most children that a disjunction asks one by one.
const maxLinearChildren = 8

func (d *disjunction) has(id uint64) bool {
	if len(d.children) > maxLinearChildren {
		return d.seek(id) == id
	}
	d.active = d.active[:0]
	for _, child := range d.children {
		if d.time.Work(1) && child.has(id) {
			d.active = append(d.active, child)
		}
	}
	return len(d.active) > 0
}

func (d *disjunction) seek(id uint64) uint64 {
	if len(d.children) > maxLinearChildren {
		return d.seekWithHeap(id)
	}
	first := uint64(end)
	for _, child := range d.children {
		d.time.Work(1)
		if child.seek(id) < first {
			first = child.id
			d.active = append(d.active[:0], child)
		} else if child.id == first && first != end {
			d.active = append(d.active, child)
		}
	}
	return first
}

func (d *disjunction) seekWithHeap(id uint64) uint64 {
	const heapSteps = 8 // budget cost of advancing a child and sifting it down
	if len(d.heap) == 0 || id < d.target {
		d.heap = append(d.heap[:0], d.children...)
		for i := len(d.heap) - 1; i >= 0 && d.time.Work(heapSteps); i-- {
			d.heap[i].seek(id)
			d.siftDown(i)
		}
	}
	d.target = id
	for d.heap[0].id < id && d.time.Work(heapSteps) {
		d.heap[0].seek(id)
		d.siftDown(0)
	}

	d.active = d.active[:0]
	if d.time.Spent() || d.heap[0].id == end {
		return end
	}
	d.activate(0)
	if !d.source.Kind.IsPattern() { // the order affects the score, so it must not depend on the history of the heap
		slices.SortFunc(d.active, func(a, b *node) int { return a.rank - b.rank })
	}
	return d.heap[0].id
}

func (d *disjunction) siftDown(i int) {
	h := d.heap
	for child := 2*i + 1; child < len(h); child = 2*i + 1 {
		if child+1 < len(h) && h[child+1].id < h[child].id {
			child++
		}
		if h[i].id <= h[child].id {
			return
		}
		h[i], h[child] = h[child], h[i]
		i = child
	}
}

// activate adds the children at and below heap[i] to the match, if they stand on the lowest id.
func (d *disjunction) activate(i int) {
	if i < len(d.heap) && d.heap[i].id == d.heap[0].id {
		d.active = append(d.active, d.heap[i])
		d.activate(2*i + 1)
		d.activate(2*i + 2)
	}
}
