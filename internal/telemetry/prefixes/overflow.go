package prefixes

import "hash/crc32"

// overflow finds the large prefixes among those that a tree has no room for. It spreads them over buckets, and holds a
// majority vote in each, weighted by size (Boyer and Moore, "MJRTY", 1991).
type overflow [512]candidate

type candidate struct {
	hash uint32
	lead int64  // a lower bound of the prefix's size
	name []byte // the name of a key with this prefix
}

// hashOf identifies the prefix that a label makes beneath a node.
func hashOf(parent *node, label []byte) uint32 {
	return crc32.Update(parent.hash, crc32.IEEETable, label)
}

func (o *overflow) vote(hash uint32, name []byte, size int64) {
	c := &o[hash%uint32(len(o))]
	switch {
	case c.hash == hash:
		c.lead += size
	case c.lead >= size:
		c.lead -= size
	default:
		*c = candidate{hash, size - c.lead, append(c.name[:0], name...)}
	}
}

// A prefix counts as large if it has more than 1/largeShare of all bytes.
const largeShare = 50

// ForRecount returns nil unless t has counted a large prefix as Other. It then returns an empty tree with room for all
// large prefixes, in which to count the keys again. That tree never asks for a third count.
func (t *Tree) ForRecount() *Tree {
	if t.isRecount {
		return nil
	}
	large := t.root.Size() / largeShare
	next := &Tree{separator: t.separator, isRecount: true}
	next.copyLarge(&next.root, &t.root, 0, large)
	needed := false
	for _, c := range &t.overflow {
		if c.lead > large {
			next.count(c.name, Counts{})
			needed = true
		}
	}
	if !needed {
		return nil
	}
	return next
}

// copyLarge adds empty copies of the large nodes beneath from.
func (t *Tree) copyLarge(to, from *node, level int, large int64) {
	for label, child := range from.children {
		if child.Size() > large {
			t.copyLarge(t.addChild(to, level, []byte(label)), child, level+1, large)
		}
	}
}
