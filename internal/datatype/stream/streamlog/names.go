package streamlog

import (
	"bytes"
	"slices"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// names is an off-heap array of refs to named blocks (groups or consumers), sorted by name. Each named block begins
// with a label. The struct is embedded in its owner's block.
type names struct {
	list    offheap.Ref
	n, room uint32
}

// label is the beginning of a block with a name.
type label struct {
	off, len uint32 // the name's byte range in the block
}

func (a arena) nameOf(r offheap.Ref) []byte {
	p := a.h.Ptr(r)
	l := (*label)(p)
	return unsafe.Slice((*byte)(unsafe.Add(p, l.off)), l.len)
}

// newNamed allocates a block for a struct of size bytes that begins with a label, and stores name after the struct.
func (a arena) newNamed(size int, name []byte) offheap.Ref {
	r := a.alloc(size + len(name))
	*(*label)(a.h.Ptr(r)) = label{uint32(size), uint32(len(name))}
	copy(a.nameOf(r), name)
	return r
}

// refs is a view of the list.
func (l *names) refs(a arena) []offheap.Ref {
	if l.n == 0 {
		return nil
	}
	return unsafe.Slice((*offheap.Ref)(a.h.Ptr(l.list)), l.room)[:l.n]
}

// find is the place of a name in the list, or where it belongs.
func (l *names) find(a arena, name []byte) (i int, ok bool) {
	return slices.BinarySearchFunc(l.refs(a), name, func(r offheap.Ref, name []byte) int {
		return bytes.Compare(a.nameOf(r), name)
	})
}

// insert puts r in front of the i-th block.
func (l *names) insert(a arena, i int, r offheap.Ref) {
	if l.n == l.room {
		room := max(1, l.room+l.room/2, l.room+1)
		list := a.alloc(int(room) * wordSize)
		copy(unsafe.Slice((*offheap.Ref)(a.h.Ptr(list)), room), l.refs(a))
		if l.room > 0 {
			a.free(l.list)
		}
		l.list, l.room = list, room
	}
	l.n++
	refs := l.refs(a)
	copy(refs[i+1:], refs[i:])
	refs[i] = r
}

// remove takes the i-th block out of the list.
func (l *names) remove(a arena, i int) {
	refs := l.refs(a)
	copy(refs[i:], refs[i+1:])
	l.n--
	if l.n == 0 {
		a.free(l.list)
		*l = names{}
	}
}

// Order is what sorting found.
type Order uint8

// The results of sorting.
const (
	Ordered   Order = iota
	Unordered       // the names were out of order, and are now sorted
	Duplicate       // a name occurs twice, so the stream must be freed
)

// sort puts the list into the order of its names.
func (l *names) sort(a arena) (was Order) {
	refs := l.refs(a)
	byName := func(x, y offheap.Ref) int { return bytes.Compare(a.nameOf(x), a.nameOf(y)) }
	if !slices.IsSortedFunc(refs, byName) {
		slices.SortFunc(refs, byName)
		was = Unordered
	}
	for i := 1; i < len(refs); i++ {
		if byName(refs[i-1], refs[i]) == 0 {
			return Duplicate
		}
	}
	return was
}
