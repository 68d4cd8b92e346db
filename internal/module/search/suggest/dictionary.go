// Package suggest is the data type of FT.SUGADD: a dictionary of texts with scores, of which it finds the best for a
// prefix (complete.go). It lives off the Go heap. value.go registers the type and has its RDB format, and freeze.go
// saves a large dictionary while it changes.
//
// It is a treap (Seidel and Aragon, 1996) in the order of the lower-case texts, with one
// block for each entry:
//
//	+------+------------+---------------------+---------+
//	| node | lower case | text, if it differs | payload |
//	+------+------------+---------------------+---------+
//
// Invariants: (1) no node has a higher priority than its parent; (2) each node knows the
// highest score and the shortest text of its subtree, which lets a search skip most of the
// entries with a prefix. Priorities are secret hashes, so changes cost O(log n) for any
// input. A dictionary is not safe for concurrent use.
package suggest

import (
	"bytes"
	"cmp"
	"unicode/utf8"
	"unsafe"

	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// Entry is a text with its score, which is not NaN. Those that a dictionary returns are
// views, valid until it changes.
type Entry struct {
	Text, Payload []byte
	Score         float32
}

// Fits reports whether a dictionary can hold a text.
func Fits(text []byte) bool {
	const maxBytes, maxRunes = 512, 255
	return len(text) > 0 && len(text) <= maxBytes && utf8.RuneCount(text) <= maxRunes
}

// node is the head of an entry's block. best and shortestRunes describe its whole subtree (invariant 2). textLen is 0
// if the text is its own lower case.
type node struct {
	child                [2]offheap.Ref
	payloadLen           int
	priority             uint32
	score, best          float32
	lowerLen, textLen    uint16
	runes, shortestRunes uint8
}

const nodeSize = int(unsafe.Sizeof(node{}))

// tail is the rest of the block: the lower case, the text and the payload.
func (n *node) tail() []byte {
	return unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(n), nodeSize)), int(n.lowerLen+n.textLen)+n.payloadLen)
}

// key is what orders the entries.
type key struct{ lower, text []byte }

func keyOf(text []byte) key { return key{bytes.ToLower(text), text} }

func (k key) compare(o key) int {
	return cmp.Or(bytes.Compare(k.lower, o.lower), bytes.Compare(k.text, o.text))
}

// Compare orders two texts as a dictionary does.
func Compare(a, b []byte) int { return keyOf(a).compare(keyOf(b)) }

func (n *node) key() key {
	lower := n.tail()[:n.lowerLen]
	if n.textLen == 0 {
		return key{lower, lower}
	}
	return key{lower, n.tail()[n.lowerLen:][:n.textLen]}
}

func (n *node) entry() Entry { return Entry{n.key().text, n.tail()[n.lowerLen+n.textLen:], n.score} }

type header struct {
	top          offheap.Ref
	count, bytes int
	frozen       bool
}

// Dictionary is a view of a dictionary.
type Dictionary struct {
	Heap *offheap.Heap
	Ref  offheap.Ref
}

// New returns an empty dictionary in h.
func New(h *offheap.Heap) Dictionary {
	d := Dictionary{h, h.Alloc(int(unsafe.Sizeof(header{})), offheap.Values)}
	*d.head() = header{bytes: h.Size(d.Ref)}
	return d
}

func (d Dictionary) head() *header          { return (*header)(d.Heap.Ptr(d.Ref)) }
func (d Dictionary) at(r offheap.Ref) *node { return (*node)(d.Heap.Ptr(r)) }

// Len is the number of entries.
func (d Dictionary) Len() int { return d.head().count }

// Bytes is the size of all blocks.
func (d Dictionary) Bytes() int { return d.head().bytes }

// setFrozen says whether a snapshot is saving d, and has to be told of changes.
func (d Dictionary) setFrozen(frozen bool) { d.head().frozen = frozen }

// seek returns the link to the first node from k on if least is 0, or after k if least is 1. It returns nil if there is
// none. With the link, Defrag can move the node.
func (d Dictionary) seek(k key, least int) (found *offheap.Ref) {
	for link := &d.head().top; *link != 0; {
		if n := d.at(*link); n.key().compare(k) >= least {
			found = link
			link = &n.child[0]
		} else {
			link = &n.child[1]
		}
	}
	return found
}

// Get finds the entry of a text.
func (d Dictionary) Get(text []byte) (e Entry, ok bool) {
	if link := d.seek(keyOf(text), 0); link != nil && bytes.Equal(d.at(*link).key().text, text) {
		return d.at(*link).entry(), true
	}
	return e, false
}

// Next finds the first entry after a text, or with nil the first of all.
func (d Dictionary) Next(text []byte) (e Entry, ok bool) {
	if link := d.seek(keyOf(text), 1); link != nil {
		return d.at(*link).entry(), true
	}
	return e, false
}

// adopt sets a child of node r, recomputes r's best and shortestRunes, and returns r.
func (d Dictionary) adopt(r offheap.Ref, side int, child offheap.Ref) offheap.Ref {
	n := d.at(r)
	n.child[side] = child
	n.best = n.score
	n.shortestRunes = n.runes
	for _, c := range n.child {
		if c != 0 {
			n.best = max(n.best, d.at(c).best)
			n.shortestRunes = min(n.shortestRunes, d.at(c).shortestRunes)
		}
	}
	return r
}

// merge joins two trees, of which a has the lesser keys.
func (d Dictionary) merge(a, b offheap.Ref) offheap.Ref {
	switch {
	case a == 0 || b == 0:
		return a | b
	case d.at(a).priority > d.at(b).priority:
		return d.adopt(a, 1, d.merge(d.at(a).child[1], b))
	}
	return d.adopt(b, 0, d.merge(a, d.at(b).child[0]))
}

// split cuts a tree at k.
func (d Dictionary) split(r offheap.Ref, k key) (less, equal, greater offheap.Ref) {
	if r == 0 {
		return 0, 0, 0
	}
	n := d.at(r)
	switch k.compare(n.key()) {
	case -1:
		less, equal, greater = d.split(n.child[0], k)
		return less, equal, d.adopt(r, 0, greater)
	case 1:
		less, equal, greater = d.split(n.child[1], k)
		return d.adopt(r, 1, less), equal, greater
	}
	return n.child[0], r, n.child[1]
}

// replace puts node r, or nothing, in the place of k. It reports whether a node was there.
//
// Every insertion and deletion goes through it: it splits the tree at k and merges the parts again, which restores both
// invariants without rotations.
func (d Dictionary) replace(k key, r offheap.Ref) bool {
	head := d.head()
	if head.frozen {
		d.Heap.Saving(unsafe.Pointer(head)).(*frozen).changing(d, k.text)
	}
	less, old, greater := d.split(head.top, k)
	head.top = d.merge(d.merge(less, r), greater)
	if old != 0 {
		head.count--
		head.bytes -= d.Heap.Size(old)
		d.Heap.Free(old, offheap.Values)
	}
	return old != 0
}

// Put adds or replaces an entry whose text Fits. It copies e, which may be a view.
func (d Dictionary) Put(e Entry) {
	k, text := keyOf(e.Text), e.Text
	if bytes.Equal(k.lower, text) {
		text = nil
	}
	r := d.Heap.Alloc(nodeSize+len(k.lower)+len(text)+len(e.Payload), offheap.Values)
	*d.at(r) = node{
		priority:   uint32(dict.Hash(e.Text)),
		score:      e.Score,
		runes:      uint8(utf8.RuneCount(e.Text)),
		lowerLen:   uint16(len(k.lower)),
		textLen:    uint16(len(text)),
		payloadLen: len(e.Payload),
	}
	tail := d.at(r).tail()
	for _, part := range [][]byte{k.lower, text, e.Payload} {
		tail = tail[copy(tail, part):]
	}
	d.replace(k, d.adopt(r, 0, 0))
	d.head().count++
	d.head().bytes += d.Heap.Size(r)
}

// Delete removes the entry of a text, and reports whether there was one.
func (d Dictionary) Delete(text []byte) bool { return Fits(text) && d.replace(keyOf(text), 0) }

// FreeSome frees about n entries, and reports whether the whole dictionary is gone. After the first call, the
// dictionary may only be freed further.
func (d Dictionary) FreeSome(n int) (done bool) {
	top := &d.head().top
	for ; *top != 0 && n > 0; n-- {
		r, children := *top, &d.at(*top).child
		if left := children[0]; left != 0 { // rotate until the top has one child
			children[0] = d.at(left).child[1]
			d.at(left).child[1] = r
			*top = left
		} else {
			*top = children[1]
			d.Heap.Free(r, offheap.Values)
		}
	}
	done = *top == 0
	if done {
		d.Heap.Free(d.Ref, offheap.Values)
	}
	return done
}

// Defrag lets m relocate the entries after a text, until m's budget is spent. It returns a copy of the last text, or
// nil at the end.
func (d Dictionary) Defrag(m *offheap.Mover, after []byte) []byte {
	for link := d.seek(keyOf(after), 1); link != nil; link = d.seek(d.at(*link).key(), 1) {
		*link = m.Move(*link, offheap.Values)
		if m.Spent() {
			return bytes.Clone(d.at(*link).key().text)
		}
	}
	return nil
}
