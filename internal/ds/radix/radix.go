// Package radix is an ordered map from byte strings to words, as a radix tree (a compressed trie) off the Go heap. A
// prefix that keys share is stored once.
//
//	node: | count | value | label length | n | n children | n first bytes of their labels | label |
//
// The labels on the way from the root to a node spell its key. A node has the exact size of its content, so adding or
// removing a child replaces it.
//
// Invariants: (1) only the root's label may be empty; (2) children are sorted by their first bytes, which differ; (3) a
// node has a value or at least two children; (4) count is the number of values in and below the node; (5) Tree.bytes is
// the size of all nodes.
//
// Get, Put, Delete, Count and Prefixes cost O(L) for a key of L bytes.
package radix

import (
	"bytes"
	"iter"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// Tree is the header of a radix tree. The zero value is an empty tree. The header may be stored off-heap. The tree's
// blocks belong to the Heap passed to each method. Values must not be 0, which stands for none.
type Tree struct {
	root     offheap.Ref
	bytes    int64
	dropping bool // root begins a list of the nodes that Drop has yet to free
}

// HeaderSize is the number of bytes of a Tree.
const HeaderSize = int(unsafe.Sizeof(Tree{}))

// Open returns the tree whose header begins block r. The result is valid until the block is freed.
func Open(h *offheap.Heap, r offheap.Ref) *Tree { return (*Tree)(h.Ptr(r)) }

// Bytes is the size of the tree's blocks.
func (t *Tree) Bytes() int { return int(t.bytes) }

// Get returns the value of key, or 0.
func (t *Tree) Get(h *offheap.Heap, key []byte) uint64 {
	if n, exact := t.find(h, key); exact {
		return n.value
	}
	return 0
}

// Count returns the number of keys that begin with prefix.
func (t *Tree) Count(h *offheap.Heap, prefix []byte) int {
	if n, _ := t.find(h, prefix); n != nil {
		return int(n.count)
	}
	return 0
}

// find returns the highest node whose key begins with prefix, or nil. exact reports whether that key equals prefix.
func (t *Tree) find(h *offheap.Heap, prefix []byte) (n *node, exact bool) {
	for slot := &t.root; slot != nil && *slot != 0; slot = n.child(prefix[0]) {
		n = nodeAt(h, *slot)
		label := n.label()
		if bytes.HasPrefix(label, prefix) {
			return n, len(label) == len(prefix)
		}
		if !bytes.HasPrefix(prefix, label) {
			break
		}
		prefix = prefix[len(label):]
	}
	return nil, false
}

// Prefixes yields the lengths and the values of the keys that are prefixes of query, shortest first.
func (t *Tree) Prefixes(h *offheap.Heap, query []byte) iter.Seq2[int, uint64] {
	return func(yield func(int, uint64) bool) {
		length := 0
		for slot := &t.root; slot != nil && *slot != 0; {
			n := nodeAt(h, *slot)
			if !bytes.HasPrefix(query[length:], n.label()) {
				return
			}
			length += len(n.label())
			if n.value != 0 && !yield(length, n.value) || length == len(query) {
				return
			}
			slot = n.child(query[length])
		}
	}
}

// Last returns a copy of the greatest key. The tree is not empty.
func (t *Tree) Last(h *offheap.Heap) (key []byte) {
	for n := nodeAt(h, t.root); ; n = nodeAt(h, n.children()[n.degree-1]) {
		key = append(key, n.label()...)
		if n.degree == 0 {
			return key
		}
	}
}
