package list

import (
	"sigrun/internal/datatype/list/quicklist"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// room returns the listpack's block, after growing it if fewer than extra bytes are free.
func (l *List) room(extra int) []byte {
	block := l.pack()
	total := listpack.Bytes(block)
	need := total + extra
	if need <= len(block) {
		return block
	}
	if total > spareFrom {
		need += total / spareShare // leave spare capacity for further growth
	}
	old := offheap.Ref(l.Word)
	l.Word = uint64(l.Heap.Alloc(need, offheap.Values))
	bigger := l.pack()
	copy(bigger, block[:total])
	l.Heap.Free(old, offheap.Values)
	return bigger
}

// When a listpack of more than spareFrom bytes grows, it gets 1/spareShare of its size as spare capacity.
const (
	spareFrom  = 128
	spareShare = 8
)

// slim shrinks the block that holds the listpack lp if much of it is unused.
func (l *List) slim(lp []byte) {
	if size := l.Heap.Size(offheap.Ref(l.Word)); size-len(lp) > max(size/3, spareFrom/4) {
		l.Word = value.PutPack(l.Heap, l.Word, lp)
	}
}

// Grow readies l for elements to come: it becomes a quicklist if a listpack would get
// too large with them.
func (l *List) Grow(lim *value.Limits, elements ...[]byte) {
	if !l.packed() {
		return
	}
	size := 0
	for _, b := range elements {
		size += len(b)
	}
	lp := l.pack()
	if !quicklist.Exceeds(lim.ListSize, listpack.Bytes(lp)+size, listpack.Len(lp)+len(elements)) {
		return
	}
	l.toQuicklist(lim)
}

// toQuicklist converts l from a listpack to a quicklist.
func (l *List) toQuicklist(lim *value.Limits) {
	q := quicklist.FromPack(l.Heap, offheap.Ref(l.Word), lim.ListSize, lim.ListCompress)
	l.Kind, l.Word = value.KindList, uint64(q.Ref())
}

// Shrink readies l, from which something was removed, to be stored: a quicklist that
// is well below the limits of a listpack becomes one.
func (l *List) Shrink(lim *value.Limits) { l.toListpackIfSmall(lim, 2) }

// toListpackIfSmall converts a single-node quicklist to a listpack if it is within 1/part of the listpack limits.
func (l *List) toListpackIfSmall(lim *value.Limits, part int) {
	if l.packed() {
		return
	}
	q := l.quick()
	bytes, ok := q.OnePack()
	if !ok {
		return
	}
	if maxBytes, maxCount := quicklist.Limits(lim.ListSize); bytes <= maxBytes/part && q.Len() <= maxCount/part {
		l.Kind, l.Word = value.KindListPack, uint64(q.Unwrap())
	}
}

// effort returns about how many blocks must be freed to delete the list o.
func effort(o value.Object) int {
	if o.Rec.Kind() == value.KindListPack {
		return 1
	}
	l := Of(o)
	return 2 * l.quick().Nodes()
}

func freeSome(h *offheap.Heap, kind dict.Kind, word uint64, n int) (rest uint64, done bool) {
	if kind == value.KindListPack {
		value.FreePack(h, word)
		return 0, true
	}
	return word, quicklist.At(h, offheap.Ref(word)).FreeSome(n)
}

func outside(o value.Object) int {
	if o.Rec.Kind() == value.KindListPack {
		return o.Heap.Size(offheap.Ref(o.Rec.Word()))
	}
	l := Of(o)
	return l.quick().Size()
}

func copyList(h *offheap.Heap, dst []byte, o value.Object) {
	l := Of(o)
	if l.packed() {
		lp := l.pack()
		dict.PutWord(dst, value.PutPack(h, 0, lp[:listpack.Bytes(lp)]))
		return
	}
	dict.PutWord(dst, uint64(l.quick().Clone(h).Ref()))
}
