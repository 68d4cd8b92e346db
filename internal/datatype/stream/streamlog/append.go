package streamlog

import (
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
)

// MaxEntry is the largest sum of the lengths of an entry's fields and values, in
// bytes.
const MaxEntry = 1 << 30

// Limits are the sizes at which a new block is started. A value of 0 or less means no limit other than MaxEntry.
type Limits struct {
	Bytes   int
	Entries int
}

// Append adds an entry. id must be above LastID. pairs holds alternating fields and values, at most MaxEntry bytes in
// all, and is copied.
func (s Stream) Append(id ID, pairs [][]byte, l Limits) {
	payload := 0
	for _, b := range pairs {
		payload += len(b)
	}
	edit := s.blocks().openTail()
	tail := s.r.tailKey
	if s.blocks().tailTakes(payload, l) {
		s.blocks().appendTail(id, pairs)
	} else {
		s.blocks().appendNode(id, pairs)
	}
	s.r.added++
	s.r.length++
	s.r.last = id
	if s.r.length == 1 {
		s.r.first = id
	}
	if edit.NeedsEnd() {
		edit.End(s.blocks().mem.h, s.Chain(), positionOf(tail))
	}
}

// openTail makes root.tail refer to the last block, if there is one, and makes that block plain.
func (bs blocks) openTail() (edit nodecodec.Edit) {
	r := bs.r
	if r.tail != 0 || r.nodes.count == 0 {
		return edit
	}
	last := r.nodes.seekBack(bs.mem, MaxID)
	s := slotIn(last.words())
	if s.compressed() {
		edit = nodecodec.BeginEdit(bs.mem.h, s.ref(), &r.compression)
	}
	bs.makeWritable(s)
	r.tailKey, r.tail = last.id(), s.ref()
	return edit
}

// tailTakes reports whether the last block can take payload bytes more; if not a
// new one is to be begun.
func (bs blocks) tailTakes(payload int, l Limits) bool {
	r := bs.r
	if r.nodes.count == 0 {
		return false
	}
	if l.Bytes <= 0 || l.Bytes > MaxEntry {
		l.Bytes = MaxEntry
	}
	lp := bs.mem.list(r.tail)
	if len(lp)+payload >= l.Bytes {
		return false
	}
	if l.Entries > 0 {
		if n, d := counts(lp); n+d >= int64(l.Entries) {
			return false
		}
	}
	return true
}

// appendTail adds an entry to the last block.
func (bs blocks) appendTail(id ID, pairs [][]byte) {
	bs.shieldNode(bs.r.tailKey, slot(bs.r.tail))
	lp := bs.mem.block(bs.r.tail)
	same := hasFields(lp, pairs)
	if need := listpack.Bytes(lp) + growth + entryBound(pairs); need > len(lp) {
		lp = bs.resize(bs.find(bs.r.tailKey), need+need/4)
	}
	lp = addCounts(lp, 1, 0)
	writeEntry(lp, id, bs.r.tailKey, pairs, same)
}

// growth is how many bytes the counts at the head of a block may grow by when an
// entry is added or deleted.
const growth = 2

// entryBound is how many bytes an entry may take, its fields included.
func entryBound(pairs [][]byte) int {
	n := (extraOther + 1) * listpack.IntBound
	for _, b := range pairs {
		n += listpack.Bound(len(b))
	}
	return n
}

// appendNode begins a new block with an entry.
func (bs blocks) appendNode(id ID, pairs [][]byte) {
	bs.seal()
	bs.noteNewNode(id)
	n := len(pairs) / 2
	size := listpack.EmptySize + masterInts*listpack.IntSize(0) + 2*listpack.IntSize(int64(n)+extraSame)
	for _, b := range pairs {
		size += listpack.Size(b)
	}
	r := bs.mem.alloc(size)
	w := listpack.Write(listpack.AppendEmpty(bs.mem.block(r)[:0]))
	w.Int(1)
	w.Int(0)
	w.Int(int64(n))
	for i := 0; i < len(pairs); i += 2 {
		w.Text(pairs[i])
	}
	w.Int(0)
	writeEntry(w.Close(), id, id, pairs, true)
	bs.addBlock(id, slot(r))
	bs.r.tailKey, bs.r.tail = id, r
}

// masterInts is the number of small integers in a block with one entry, not counting the field and element counts:
// three in the header and three in the entry.
const masterInts = 6

// seal shrinks the last block to fit its contents.
func (bs blocks) seal() {
	if bs.r.tail == 0 {
		return
	}
	n := len(bs.mem.list(bs.r.tail)) + growth
	if offheap.RoundUp(n) < bs.mem.h.Size(bs.r.tail) {
		bs.resize(bs.find(bs.r.tailKey), n)
	}
}

// hasFields reports whether pairs has the same fields as the master (first) entry of the block lp.
func hasFields(lp []byte, pairs [][]byte) bool {
	n, p := listpack.GetInt(lp, listpack.Skip(lp, listpack.First(lp), 2))
	if n != int64(len(pairs)/2) {
		return false
	}
	for i := 0; i < len(pairs); i += 2 {
		if b, next, ok := listpack.Short(lp, p); ok {
			if string(b) != string(pairs[i]) {
				return false
			}
			p = next
			continue
		}
		e, next := listpack.GetNext(lp, p)
		if !listpack.Equal(e, pairs[i]) {
			return false
		}
		p = next
	}
	return true
}

// writeEntry writes an entry behind the others of lp, whose capacity suffices.
func writeEntry(lp []byte, id, key ID, pairs [][]byte, same bool) {
	w := listpack.Write(lp)
	ms, seq := id.minus(key)
	n := len(pairs) / 2
	flags, step, elements := int64(entrySame), 2, extraSame+n
	if !same {
		flags, step, elements = 0, 1, extraOther+2*n
	}
	w.Int(flags)
	w.Int(ms)
	w.Int(seq)
	if !same {
		w.Int(int64(n))
	}
	for i := step - 1; i < len(pairs); i += step {
		w.Text(pairs[i])
	}
	w.Int(int64(elements))
	w.Close()
}
