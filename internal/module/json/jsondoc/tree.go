package jsondoc

import (
	"bytes"

	"sigrun/internal/sys/offheap"
)

// A tree holds a long run as a counted B+ tree. It has no keys. Instead, each link says how many items lie below it,
// so item number i is found in logarithmic time.
//
// Each node is a block that just fits it:
//
//	level:1 size:2 run
//
// A leaf has level 0, and its run is a part of the long run. The run of an inner node consists of links to nodes of
// the level below. No node is empty.
const (
	nodeHead  = 3
	splitSize = 2048              // a node with a longer run is split
	mergeSize = splitSize * 3 / 4 // two neighbours are merged if their runs are no longer than this together
)

// level is the level of the node that l refers to.
func (l link) level(s *offheap.Space) byte { return s.Bytes(l.ref(), 1)[0] }

// run returns a view of the run in the node that l refers to. A blob has none.
func (l link) run(s *offheap.Space) []byte {
	if l[0] == tagBlob {
		return nil
	}
	size := le.Uint16(s.Bytes(l.ref(), nodeHead)[1:])
	return s.Bytes(l.ref(), nodeHead+int(size))[nodeHead:]
}

// itemsFrom returns the items of a tree from number i to the end of the leaf that holds it.
func (l link) itemsFrom(s *offheap.Space, i int) []byte {
	for l.level(s) > 0 {
		l = l.run(s)
		for i >= l.count() {
			i -= l.count()
			l = l[linkSize:]
		}
	}
	run := l.run(s)
	return run[offsetOf(run, i):]
}

// change replaces the items from..to-1 of a run by others. It does not free what the old items link to.
type change struct {
	from, to int
	run      []byte // the new items
	count    int    // number of new items
}

// growth is the number of items that c adds. It may be negative.
func (c change) growth() int { return c.count - (c.to - c.from) }

// spliceRun returns a changed copy of a run of count items.
func (e *Editor) spliceRun(run []byte, count int, c change) []byte {
	if c.from == count { // appending needs no scan
		return e.concat(run, c.run)
	}
	start := offsetOf(run, c.from)
	end := start + offsetOf(run[start:], c.to-c.from)
	return e.concat(run[:start], c.run, run[end:])
}

// newTree stores a run of count > 0 items.
func (e *Editor) newTree(run []byte, count int) link {
	leaves := e.storeNodes(0, 0, run, count)
	return e.rootOf(leaves, count)
}

// spliceTree changes a tree, which must not become empty. It returns the link to the new root.
func (e *Editor) spliceTree(root link, c change) link {
	nodes := e.spliceNode(root, c)
	return e.rootOf(nodes, root.count()+c.growth())
}

// rootOf makes one tree from nodes of the same level, which hold count items together.
func (e *Editor) rootOf(nodes link, count int) link {
	// Add levels until there is a single node.
	for len(nodes) > linkSize {
		nodes = e.storeNodes(0, nodes.level(e.space)+1, nodes, count)
	}
	// Remove levels while the root has a single child.
	for nodes.level(e.space) > 0 && len(nodes.run(e.space)) == linkSize {
		child := e.concat(nodes.run(e.space))
		e.free(nodes.ref())
		nodes = child
	}
	return nodes
}

// spliceNode applies c below one node, and returns the links to the nodes that replace it. There are several if it has
// been split, and none if it has become empty.
func (e *Editor) spliceNode(node link, c change) link {
	level := node.level(e.space)
	run := node.run(e.space)
	count := node.count() + c.growth()
	if level == 0 {
		return e.storeNodes(node.ref(), 0, e.spliceRun(run, node.count(), c), count)
	}

	// Skip the children before the change. An append goes to the last child.
	rest := link(run)
	for len(rest) > linkSize && c.from >= rest.count() {
		c.from -= rest.count()
		c.to -= rest.count()
		rest = rest[linkSize:]
	}
	start := len(run) - len(rest)

	// The first affected child gets all new items. The following ones only lose items.
	var changed []byte
	for {
		overhang := c.to - rest.count()
		c.to = min(c.to, rest.count())
		changed = e.concat(changed, e.spliceNode(rest, c))
		rest = rest[linkSize:]
		if overhang <= 0 {
			break
		}
		c = change{to: overhang}
	}
	end := len(run) - len(rest)
	if bytes.Equal(changed, run[start:end]) { // the children were changed in place
		return node[:linkSize]
	}

	run = e.concat(run[:start], changed, rest)
	if count < node.count() {
		run = e.mergeAt(run, start+len(changed))
		run = e.mergeAt(run, start)
	}
	return e.storeNodes(node.ref(), level, run, count)
}

// mergeAt merges the nodes before and after an offset in a run of links, if they are small. It returns the new run.
func (e *Editor) mergeAt(run link, at int) link {
	if at == 0 || at >= len(run) {
		return run
	}
	left, right := run[at-linkSize:], run[at:]
	leftRun, rightRun := left.run(e.space), right.run(e.space)
	if len(leftRun)+len(rightRun) > mergeSize {
		return run
	}

	items := e.concat(leftRun, rightRun)
	merged := e.storeNodes(left.ref(), left.level(e.space), items, left.count()+right.count())
	e.free(right.ref())
	return e.concat(run[:at-linkSize], merged, right[linkSize:])
}

// storeNodes spreads a run evenly over as many nodes as it needs, and returns their links. count is the number of
// items in or below the run. The block old, unless it is 0, is reused or freed.
func (e *Editor) storeNodes(old offheap.Ref, level byte, run []byte, count int) link {
	if old != 0 {
		oneNode := 0 < len(run) && len(run) <= splitSize
		if !oneNode || !e.reusable(old, nodeHead+len(run)) {
			e.free(old)
			old = 0
		}
	}

	start := len(e.scratch)
	for len(run) > 0 {
		size, items := len(run), count
		if size > splitSize {
			nodes := size/splitSize + 1
			size, items = measurePrefix(run, level, size/nodes)
		}

		r := old
		if r == 0 {
			r = e.alloc(nodeHead + size)
		}
		block := e.space.Bytes(r, nodeHead+size)
		block[0] = level
		le.PutUint16(block[1:], uint16(size))
		copy(block[nodeHead:], run)

		e.scratch = appendLink(e.scratch, tagTree, r, items)
		run = run[size:]
		count -= items
	}
	return e.scratch[start:]
}

// measurePrefix finds the longest prefix of a run that has at most limit bytes, for maxInline ≤ limit < len(run). It
// returns its size, and the number of items in or below it.
func measurePrefix(run []byte, level byte, limit int) (size, count int) {
	for {
		next := itemSize(run[size:])
		if size+next > limit {
			return size, count
		}
		if level == 0 {
			count++
		} else {
			count += link(run[size:]).count()
		}
		size += next
	}
}
