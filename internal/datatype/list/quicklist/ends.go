package quicklist

import "sigrun/internal/ds/listpack"

// PushFront makes b the first element. It must not point into l.
func (l List) PushFront(b []byte) {
	t := l.chain.root
	if isLarge(len(b), int(t.fill)) {
		l.chain.insertPlain(0, b)
		l.chain.seeker().moved(-1)
		return
	}
	it := listpack.ItemOf(b)
	n := l.chain.nodeOrNil(t.head)
	if !l.chain.takes(n, len(b)) {
		l.chain.fit(n)
		l.chain.link(0, l.chain.newPack(it))
	} else {
		l.chain.edit(t.head).prepend(it)
	}
	t.count++
	l.chain.seeker().moved(-1)
}

// PushBack makes b the last element. It must not point into l.
func (l List) PushBack(b []byte) {
	t := l.chain.root
	if isLarge(len(b), int(t.fill)) {
		l.chain.insertPlain(t.tail, b)
		return
	}
	it := listpack.ItemOf(b)
	n := l.chain.nodeOrNil(t.tail)
	if !l.chain.takes(n, len(b)) {
		l.chain.fit(n)
		l.chain.link(t.tail, l.chain.newPack(it))
	} else {
		l.chain.edit(t.tail).insert(listpack.End, it)
	}
	t.count++
}

// PushAllBack makes the same nodes as a PushBack for each element, but fills each node at once.
func (l List) PushAllBack(elements [][]byte) {
	t := l.chain.root
	for len(elements) > 0 {
		l.PushBack(elements[0])
		elements = elements[1:]
		if n, size := l.chain.takesHowMany(l.chain.node(t.tail), elements); n > 0 {
			l.chain.edit(t.tail).appendAll(elements[:n], size)
			t.count += uint64(n)
			elements = elements[n:]
		}
	}
}

// First is the first element of a list that is not empty. It is for a caller that is about to remove the element, and
// so expands a compressed node.
func (l List) First() listpack.Entry {
	n := l.chain.node(l.chain.root.head)
	l.chain.makeWritable(l.chain.root.head)
	if n.plain() {
		return listpack.TextEntry(n.element(l.chain.h))
	}
	return listpack.Get(n.pack(l.chain.h), listpack.HeaderSize)
}

// Last is like First, for the last element.
func (l List) Last() listpack.Entry {
	n := l.chain.node(l.chain.root.tail)
	l.chain.makeWritable(l.chain.root.tail)
	if n.plain() {
		return listpack.TextEntry(n.element(l.chain.h))
	}
	lp := n.pack(l.chain.h)
	return listpack.Get(lp, listpack.Last(lp))
}

// DropFront removes the first n elements, or all there are.
func (l List) DropFront(n int) {
	t := l.chain.root
	before := t.count
	defer func() { l.chain.seeker().moved(int(before - t.count)) }()
	for t.head != 0 && n > 0 {
		head := l.chain.node(t.head)
		c := head.count()
		if n >= c {
			n -= c
			l.chain.remove(t.head)
			continue
		}
		l.chain.makeWritable(t.head)
		l.chain.shield(t.head)
		lp := head.pack(l.chain.h)
		rest := listpack.DropFirst(lp, n)
		head.setPack(c-n, head.offset()+len(lp)-len(rest))
		t.count -= uint64(n)
		return
	}
}

// DropBack removes the last n elements, or all there are.
func (l List) DropBack(n int) {
	t := l.chain.root
	defer func() { l.chain.seeker().moved(0) }()
	for t.tail != 0 && n > 0 {
		tail := l.chain.node(t.tail)
		c := tail.count()
		if n >= c {
			n -= c
			l.chain.remove(t.tail)
			continue
		}
		e := l.chain.edit(t.tail)
		e.cut(listpack.Seek(tail.pack(l.chain.h), -n), n)
		t.count -= uint64(n)
		return
	}
}
