package jsondoc

import (
	"bytes"

	"sigrun/internal/sys/offheap"
)

// A tree holds a long run in nodes, each in a block that just fits it:
//
//	level:1 size:2 run
//
// A leaf has level 0. The run of any other node is links to nodes of the level below, and
// each link counts the items in its leaves. No node is empty.
const (
	nodeHead  = 3
	splitSize = 2048              // bytes of a run above which its node is split
	mergeSize = splitSize * 3 / 4 // bytes up to which two neighbours become one
)

func (l link) level(s *offheap.Space) byte { return s.Bytes(l.ref(), 1)[0] }

// run is the run in the block that l refers to. A blob has none.
func (l link) run(s *offheap.Space) []byte {
	if l[0] == tagBlob {
		return nil
	}
	size := le.Uint16(s.Bytes(l.ref(), nodeHead)[1:])
	return s.Bytes(l.ref(), nodeHead+int(size))[nodeHead:]
}

// from returns the items of a tree from number i to the end of its leaf.
func (l link) from(s *offheap.Space, i int) []byte {
	for l.level(s) > 0 {
		for l = l.run(s); i >= l.count(); l = l[linkSize:] {
			i -= l.count()
		}
	}
	run := l.run(s)
	return run[offsetOf(run, i):]
}

// change replaces the items from..to-1 of a run by count others. It frees nothing that the
// old ones link to.
type change struct {
	from, to int
	run      []byte
	count    int
}

func (c change) growth() int { return c.count - (c.to - c.from) }

// spliceRun returns a changed copy of a run of count items.
func (e *Editor) spliceRun(run []byte, count int, c change) []byte {
	if c.from == count {
		return e.concat(run, c.run)
	}
	start := offsetOf(run, c.from)
	return e.concat(run[:start], c.run, run[start+offsetOf(run[start:], c.to-c.from):])
}

// newTree stores a run of count > 0 items.
func (e *Editor) newTree(run []byte, count int) link {
	return e.rootOf(e.storeNodes(0, 0, run, count), count)
}

// spliceTree changes a tree, which must not become empty.
func (e *Editor) spliceTree(root link, c change) link {
	return e.rootOf(e.spliceNode(root, c), root.count()+c.growth())
}

// rootOf makes one tree of nodes of the same level that hold count items.
func (e *Editor) rootOf(nodes link, count int) link {
	for len(nodes) > linkSize {
		nodes = e.storeNodes(0, nodes.level(e.space)+1, nodes, count)
	}
	for nodes.level(e.space) > 0 && len(nodes.run(e.space)) == linkSize {
		only := e.concat(nodes.run(e.space))
		e.free(nodes.ref())
		nodes = only
	}
	return nodes
}

// spliceNode returns the links to the nodes, if any, that replace the changed one.
func (e *Editor) spliceNode(node link, c change) link {
	level, run, count := node.level(e.space), node.run(e.space), node.count()+c.growth()
	if level == 0 {
		return e.storeNodes(node.ref(), 0, e.spliceRun(run, node.count(), c), count)
	}
	rest := link(run)
	for ; len(rest) > linkSize && c.from >= rest.count(); rest = rest[linkSize:] {
		c.from, c.to = c.from-rest.count(), c.to-rest.count()
	}
	start := len(run) - len(rest)
	var changed []byte
	for more := true; more; rest = rest[linkSize:] {
		beyond := c.to - rest.count()
		c.to = min(c.to, rest.count())
		changed = e.concat(changed, e.spliceNode(rest, c))
		c, more = change{to: beyond}, beyond > 0
	}
	if bytes.Equal(changed, run[start:len(run)-len(rest)]) {
		return node[:linkSize]
	}
	run = e.concat(run[:start], changed, rest)
	if count < node.count() {
		run = e.mergeAt(e.mergeAt(run, start+len(changed)), start)
	}
	return e.storeNodes(node.ref(), level, run, count)
}

// mergeAt joins the nodes before and after an offset in a run of links, if they are small.
func (e *Editor) mergeAt(run link, at int) link {
	if at == 0 || at >= len(run) {
		return run
	}
	a, b := run[at-linkSize:], run[at:]
	left, right := a.run(e.space), b.run(e.space)
	if len(left)+len(right) > mergeSize {
		return run
	}
	both := e.storeNodes(a.ref(), a.level(e.space), e.concat(left, right), a.count()+b.count())
	e.free(b.ref())
	return e.concat(run[:at-linkSize], both, b[linkSize:])
}

// storeNodes spreads a run, which stands for count items, evenly over as many nodes as it
// needs, and returns their links. It reuses or frees the block old, unless that is 0.
func (e *Editor) storeNodes(old offheap.Ref, level byte, run []byte, count int) link {
	if old != 0 && (len(run) == 0 || len(run) > splitSize || !e.reusable(old, nodeHead+len(run))) {
		e.free(old)
		old = 0
	}
	start := len(e.scratch)
	for len(run) > 0 {
		size, n := len(run), count
		if size > splitSize {
			size, n = prefixOf(run, level, size/(size/splitSize+1))
		}
		r := old
		if r == 0 {
			r = e.alloc(nodeHead + size)
		}
		block := e.space.Bytes(r, nodeHead+size)
		block[0] = level
		le.PutUint16(block[1:], uint16(size))
		copy(block[nodeHead:], run)
		e.scratch = appendLink(e.scratch, tagTree, r, n)
		run, count = run[size:], count-n
	}
	return e.scratch[start:]
}

// prefixOf measures the longest start of a run that has at most limit ≥ maxInline bytes.
func prefixOf(run []byte, level byte, limit int) (size, count int) {
	for n := sizeOf(run); size+n <= limit; n = sizeOf(run[size:]) {
		if level == 0 {
			count++
		} else {
			count += link(run[size:]).count()
		}
		size += n
	}
	return size, count
}
