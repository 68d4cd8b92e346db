// Package dict is the server's hash table. It holds the keys of a partition, the fields of
// a large hash, and the members of a large set or sorted set. It lives entirely off the
// Go heap and holds no pointers.
//
//	Dict       directory             segment: 1 to 32 buckets of 64 bytes
//	 root ───► 2^depth entries ────► ┌──────────┬─────────┬──────┐
//	 count     16 bytes each:        │ 10 × ref │ 10 tags │ meta │ one cache line
//	           ref depth buckets     │  5 bytes │ 1 byte  │ 4 B  │
//	           count, min. expiry    └──────────┴─────────┴──────┘
//
// A ref points to a record (see Rec), which holds the key and the value. The table is
// ordered by hash. The top bits select the directory entry, and the next 16, scaled to
// the segment's size, select the bucket. Segments, buckets and scan cursors thus all
// describe ranges of hash values. A segment shallower than the directory spans several
// entries. Only the first of them, the canonical entry, holds its count and its
// earliest expiry.
//
// A segment grows when it holds about ten records per bucket. It is rebuilt a fifth to
// a half larger, or split in two if that would exceed 32 buckets. Each step takes a few
// microseconds, the table as a whole is never rehashed, and 80 to 100 % of the slots
// stay in use. A full bucket overflows into a chain of small children (4 refs in 32
// bytes), linked from its tenth ref.
//
// Scans are stateless: a cursor is a hash value. Each call visits the bucket whose
// range contains the cursor, and returns the end of that range. A record's hash never
// changes, so a scan visits every record that exists throughout it, even if the table
// grows or shrinks.
//
// Invariants: (1) a record appears once, in the bucket of its hash; (2) tag 0 marks an
// empty slot and no record has tag 1; a chained bucket has no empty slot, nor has any
// child but the first; (3) a canonical entry counts its segment's records, and its
// earliest expiry is no later than that of any record in the segment, or of any element
// of a KindTimed record.
//
// Find, Insert and Delete cost O(1), and a rebuild O(320). A Dict is not safe for concurrent use, except for the
// Prefetch functions.
package dict

import (
	"math/bits"
	"sync/atomic"
	"unsafe"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/offheap"
)

const (
	maxBuckets  = 32 // maximum buckets per segment
	slots       = 10 // slots per bucket
	grownLoad   = 8  // records per bucket after a rebuild
	maxDepth    = 26 // maximum directory depth: 2^26 entries of 16 bytes
	bucketSize  = 64
	entrySize   = 16
	tagsOffset  = 50
	chainOffset = 60 // this byte is 1 if the tenth ref links to an overflow child
	countOffset = 62 // two bytes count the overflow children
	childSlots  = 4
	childSize   = 32
	childTags   = 25
	childNext   = 20
	refMask     = 1<<offheap.RefBits - 1
	never       = 1<<48 - 1 // earliest expiry of a segment in which nothing expires
)

// CursorBits is the number of significant bits in a scan position; the lower bits are always zero. A cursor of a table
// whose hashes are not shifted therefore fits in this many bits.
const CursorBits = maxDepth + 16

// TagBits is how many bits of a 53-bit cursor are spare, so that the caller can put a tag there. Clients may keep a
// cursor in a double, which has no more bits.
const TagBits = 21

// SpareCursorBits is the mask of the TagBits spare bits in a cursor of ScanFrom. They are 0 in all cursors of a table
// with up to about ten million records, and in any table at the end of each segment.
const SpareCursorBits = (1<<53 - 1) &^ ((1<<(53-TagBits) - 1) << (CursorBits + TagBits - 53))

// SpareBits is how many low bits of a hash no Dict looks at, if its shift is at most 8. The
// caller may put something else there.
const SpareBits = 14

// Dict is an off-heap hash table. The zero value is empty. It holds no Go pointer. Every method must be given the same
// Heap, which owns the table's blocks.
type Dict struct {
	dir     directory
	count   uint64
	expires uint64 // records with an expiry
	shift   uint8  // bits of a hash that chose the partition, shifted out
	// epoch is the epoch bit of the records that a snapshot no longer needs to save. It is used only when the table
	// holds a collection's elements; see Freeze.
	epoch  uint8
	frozen bool // a snapshot is saving the table
	// largest is the bit length of the largest size that Root.AddBytes has been given.
	largest uint8
	timed   uint32 // records of KindTimed
}

// New returns a table for records whose hashes agree in the top shift bits.
func New(shift uint8) Dict { return Dict{shift: shift} }

// Len is the number of records.
func (d *Dict) Len() int { return int(d.count) }

// Expires is the number of records that have an expiry.
func (d *Dict) Expires() int { return int(d.expires) }

// bucketNumber maps hash x to one of n buckets, using the 16 bits below the top depth bits. That is enough to fill 32
// buckets evenly, and keeps the bucket boundaries short enough for cursors; see CursorBits.
func bucketNumber(x uint64, depth uint, n uint64) uint64 {
	return (x << depth >> 48) * n >> 16
}

// bucketIn is the bucket of hash x in the segment of e.
func bucketIn(h *offheap.Heap, e *entry, x uint64) unsafe.Pointer {
	return unsafe.Add(h.Ptr(e.ref()), bucketNumber(x, e.depth(), e.seg>>48)*bucketSize)
}

// tagOf returns the one-byte tag of a hash. It is never 0, which marks an empty slot. It is never 1 either, because
// matches could then report an empty slot as a false positive.
func tagOf(x uint64) uint8 {
	t := uint8(x >> (SpareBits + 8))
	if t < 2 {
		t |= 2
	}
	return t
}

func loadRef(p unsafe.Pointer) offheap.Ref { return offheap.Ref(*(*uint64)(p) & refMask) }

func storeRef(p unsafe.Pointer, r offheap.Ref) {
	*(*uint32)(p) = uint32(r)
	*(*uint8)(unsafe.Add(p, 4)) = uint8(r >> 32)
}

func refAt(b unsafe.Pointer, i int) unsafe.Pointer { return unsafe.Add(b, i*5) }

func tagAt(b unsafe.Pointer, i int) *uint8 { return (*uint8)(unsafe.Add(b, tagsOffset+i)) }

func childTagAt(c unsafe.Pointer, i int) *uint8 { return (*uint8)(unsafe.Add(c, childTags+i)) }

func chained(b unsafe.Pointer) *uint8 { return (*uint8)(unsafe.Add(b, chainOffset)) }

func childCount(b unsafe.Pointer) *uint16 { return (*uint16)(unsafe.Add(b, countOffset)) }

const (
	lows  = 0x0101010101010101
	highs = 0x8080808080808080
)

// matches sets the high bit of each byte of w that equals tag. There can be false positives: a byte that differs from
// tag only in its lowest bit matches too if the byte below it has matched.
func matches(w uint64, tag uint8) uint64 {
	x := w ^ uint64(tag)*lows
	return (x - lows) &^ x & highs
}

// slotsWith returns a bit for each slot of bucket b whose tag matches. It has no branch to mispredict.
func slotsWith(b unsafe.Pointer, tag uint8) uint {
	const gather = 0x0002040810204081 // moves the high bit of each byte into the top byte
	low := matches(*(*uint64)(unsafe.Add(b, tagsOffset)), tag) * gather >> 56
	high := matches(*(*uint64)(unsafe.Add(b, tagsOffset+slots-8)), tag) * gather >> 62
	return uint(low | high<<8)
}

// Pos is the position of a record in the table. Any Insert or Delete invalidates it.
type Pos struct {
	at     unsafe.Pointer // the record's ref
	bucket unsafe.Pointer
	child  unsafe.Pointer // overflow child with the slot; nil if it is in the bucket
	index  uint64         // canonical directory entry
	slot   int
}

func (p *Pos) set(at, bucket, child unsafe.Pointer, index uint64, slot int) {
	p.at, p.bucket, p.child, p.index, p.slot = at, bucket, child, index, slot
}

// Ref is the record at p.
func (p *Pos) Ref() offheap.Ref { return loadRef(p.at) }

// SetRef makes p hold another record with the same key.
func (p *Pos) SetRef(r offheap.Ref) { storeRef(p.at, r) }

// Find looks for the record of key, whose Hash is hash, and fills p if it exists.
func (d *Dict) Find(h *offheap.Heap, hash uint64, key []byte, p *Pos) bool {
	if d.dir.root == 0 {
		return false
	}
	x := hash << d.shift
	i := d.dir.index(x)
	e := d.dir.entryAt(h, i)
	b := bucketIn(h, e, x)
	tag := tagOf(x)
	for m := slotsWith(b, tag); m != 0; m &= m - 1 {
		s := bits.TrailingZeros(m)
		if at := refAt(b, s); At(h, loadRef(at)).hasKey(key) {
			p.set(at, b, nil, d.dir.canonicalOf(i, e), s)
			return true
		}
	}
	return *chained(b) != 0 && findChained(h, b, tag, key, p, d.dir.canonicalOf(i, e))
}

// findChained searches the overflow children of bucket b for key, and fills p if it is there.
func findChained(h *offheap.Heap, b unsafe.Pointer, tag uint8, key []byte, p *Pos, index uint64) bool {
	for r := loadRef(refAt(b, slots-1)); r != 0; {
		c := h.Ptr(r)
		for m := uint32(matches(uint64(*(*uint32)(unsafe.Add(c, childTags))), tag)); m != 0; m &= m - 1 {
			if s := bits.TrailingZeros32(m) >> 3; At(h, loadRef(refAt(c, s))).hasKey(key) {
				p.set(refAt(c, s), b, c, index, s)
				return true
			}
		}
		r = loadRef(unsafe.Add(c, childNext))
	}
	return false
}

// Insert adds record r, whose key has the given hash and is not in the table. For KindTimed, call NoteDue next.
func (d *Dict) Insert(h *offheap.Heap, hash uint64, r offheap.Ref) {
	if d.dir.root == 0 {
		d.dir.create(h)
	}
	x := hash << d.shift
	i, e := d.dir.canonical(h, d.dir.index(x))
	if e.count() >= growAt(i, e.buckets()) {
		d.grow(h, i, e)
		_, e = d.dir.canonical(h, d.dir.index(x))
	}
	if d.epoch != 0 {
		At(h, r).SetEpoch(d.epoch)
	}
	place(h, bucketIn(h, e, x), tagOf(x), r)
	e.info++
	d.count++
	rec := At(h, r)
	if rec.HasExpiry() {
		d.expires++
		e.noteExpiry(rec.Expiry())
	}
	if rec.Kind() == KindTimed {
		d.timed++
	}
}

// growAt is how many records make the segment of entry i grow: nine to eleven per
// bucket. It varies because segments fill evenly: if all grew at once, the blocks
// of the old size would lie half empty until the last one has grown.
func growAt(i uint64, buckets int) int {
	return buckets * (18 + int(i*0x9e3779b97f4a7c15>>32%5)) / 2
}

// place stores r in a free slot of bucket b, adding an overflow child if necessary.
func place(h *offheap.Heap, b unsafe.Pointer, tag uint8, r offheap.Ref) {
	if s := bits.TrailingZeros(slotsWith(b, 0)); s < slots-int(*chained(b)) {
		*tagAt(b, s) = tag
		storeRef(refAt(b, s), r)
		return
	}
	tenth := refAt(b, slots-1)
	if *chained(b) != 0 {
		c := h.Ptr(loadRef(tenth))
		for s := range childSlots {
			if *childTagAt(c, s) == 0 {
				*childTagAt(c, s) = tag
				storeRef(refAt(c, s), r)
				return
			}
		}
	}
	cr := h.Alloc(childSize, offheap.Tables)
	c := h.Ptr(cr)
	clear(unsafe.Slice((*byte)(c), childSize))
	*childTagAt(c, 0) = tag
	storeRef(refAt(c, 0), r)
	if *chained(b) != 0 {
		storeRef(unsafe.Add(c, childNext), loadRef(tenth))
	} else {
		*childTagAt(c, 1) = *tagAt(b, slots-1)
		storeRef(refAt(c, 1), loadRef(tenth))
		*tagAt(b, slots-1) = 0
		*chained(b) = 1
	}
	storeRef(tenth, cr)
	*childCount(b)++
}

// Delete removes the record at p from the table. It does not free the record.
func (d *Dict) Delete(h *offheap.Heap, p *Pos) {
	if d.frozen {
		d.BeforeChange(h, p.Ref())
	}
	d.forget(At(h, p.Ref()))
	d.count--
	e := d.dir.entryAt(h, p.index)
	e.info--
	p.vacate(h)
	switch n := e.count(); {
	case d.count == 0:
		d.Clear(h)
	case n*4 < e.buckets()*slots:
		d.shrink(h, p.index, e)
	}
}

// vacate empties the slot of p and fills it from the first child, if there is one.
func (p *Pos) vacate(h *offheap.Heap) {
	tag := tagAt(p.bucket, p.slot)
	if p.child != nil {
		tag = childTagAt(p.child, p.slot)
	}
	if *chained(p.bucket) == 0 {
		*tag = 0
		storeRef(p.at, 0)
		return
	}
	tenth := refAt(p.bucket, slots-1)
	cr := loadRef(tenth)
	c := h.Ptr(cr)
	last := childSlots - 1
	for *childTagAt(c, last) == 0 {
		last--
	}
	*tag = *childTagAt(c, last)
	storeRef(p.at, loadRef(refAt(c, last)))
	*childTagAt(c, last) = 0
	storeRef(refAt(c, last), 0)
	if last > 0 {
		return
	}
	next := loadRef(unsafe.Add(c, childNext))
	storeRef(tenth, next)
	*childCount(p.bucket)--
	if next == 0 {
		*chained(p.bucket) = 0
	}
	h.Free(cr, offheap.Tables)
}

// Clear frees the table's own blocks and leaves it empty. Records are not freed.
func (d *Dict) Clear(h *offheap.Heap) {
	if d.dir.root == 0 {
		return
	}
	for i := uint64(0); i < 1<<d.dir.depth(); {
		e := d.dir.entryAt(h, i)
		i += 1 << (d.dir.depth() - e.depth())
		freeSegment(h, e)
	}
	dir := offheap.Ref(d.dir.root & refMask)
	atomic.StoreUint64(&d.dir.root, 0)
	h.Free(dir, offheap.Tables)
	d.count, d.expires, d.timed = 0, 0, 0
}

// forget updates the expires and timed counts for a record that leaves the table.
func (d *Dict) forget(r Rec) {
	if r.HasExpiry() {
		d.expires--
	}
	if r.Kind() == KindTimed {
		d.timed--
	}
}

// SetExpiry tells the table that the record at p got, changed or lost (ms < 0)
// its expiry; had says whether it had one.
func (d *Dict) SetExpiry(h *offheap.Heap, p *Pos, had bool, ms clock.UnixMilli) {
	if had {
		d.expires--
	}
	if ms >= 0 {
		d.expires++
		d.dir.entryAt(h, p.index).noteExpiry(ms)
	}
}

// Prefetch finds the bucket that hash belongs to and starts loading it; some time
// later PrefetchRecord starts loading the record. Both may be called while another
// goroutine changes or frees the table: what they find may be stale, and is used for
// nothing else. The bucket is nil if there is nothing to load.
func (d *Dict) Prefetch(h *offheap.Heap, hash uint64) (bucket unsafe.Pointer, tag uint8) {
	x := hash << d.shift
	e := d.staleEntry(h, x)
	if e == nil {
		return nil, 0
	}
	seg := e.seg
	r := offheap.Ref(seg & refMask)
	if !h.Space().Readable(r) {
		return nil, 0
	}
	bucket = unsafe.Add(h.Ptr(r), bucketNumber(x, uint(seg>>40)&0xff, min(seg>>48, maxBuckets))*bucketSize)
	offheap.Prefetch(bucket)
	return bucket, tagOf(x)
}

// PrefetchDirectory starts loading the directory entry that Prefetch will read.
func (d *Dict) PrefetchDirectory(h *offheap.Heap, hash uint64) {
	if e := d.staleEntry(h, hash<<d.shift); e != nil {
		offheap.Prefetch(unsafe.Pointer(e))
	}
}

// staleEntry returns the directory entry of the shifted hash x, or nil. If d has been freed and overwritten, the entry
// is garbage, but can be read.
func (d *Dict) staleEntry(h *offheap.Heap, x uint64) *entry {
	const refsPerEntry = entrySize / 8 // a Ref counts 8 bytes
	dir := directory{atomic.LoadUint64(&d.dir.root)}
	r := offheap.Ref(dir.root&refMask + dir.index(x)*refsPerEntry)
	if dir.root == 0 || !h.Space().Readable(r) {
		return nil
	}
	return (*entry)(h.Ptr(r))
}

// PrefetchRecord starts loading the record in bucket that has the tag, or else the
// bucket's first child, which it returns for PrefetchChild.
func PrefetchRecord(s *offheap.Space, bucket unsafe.Pointer, tag uint8) (child unsafe.Pointer) {
	slot := bits.TrailingZeros(slotsWith(bucket, tag) | 1<<(slots-1))
	r := loadRef(refAt(bucket, slot))
	p := s.Ptr(r)
	if slot == slots-1 && *chained(bucket) != 0 {
		if !s.Readable(r) {
			return nil
		}
		offheap.Prefetch(p)
		return p
	}
	offheap.PrefetchPair(p)
	return nil
}

// PrefetchChild starts loading the record in a child that has the tag.
func PrefetchChild(s *offheap.Space, child unsafe.Pointer, tag uint8) {
	for slot := range childSlots {
		if *childTagAt(child, slot) == tag {
			offheap.PrefetchPair(s.Ptr(loadRef(refAt(child, slot))))
			return
		}
	}
}

func newSegment(h *offheap.Heap, buckets int) offheap.Ref {
	r := h.Alloc(buckets*bucketSize, offheap.Tables)
	clear(h.Space().Bytes(r, buckets*bucketSize))
	return r
}

func freeSegment(h *offheap.Heap, e *entry) {
	base := h.Ptr(e.ref())
	for b := range e.buckets() {
		freeChildren(h, unsafe.Add(base, b*bucketSize))
	}
	h.Free(e.ref(), offheap.Tables)
}

func freeChildren(h *offheap.Heap, bucket unsafe.Pointer) {
	if *chained(bucket) == 0 {
		return
	}
	for r := loadRef(refAt(bucket, slots-1)); r != 0; {
		next := loadRef(unsafe.Add(h.Ptr(r), childNext))
		h.Free(r, offheap.Tables)
		r = next
	}
}

// usedSlots returns a bit for each slot of bucket b that holds a record.
func usedSlots(b unsafe.Pointer) uint { return slotsWith(b, 0) ^ (1<<slots - 1) }

// appendRefs appends the records of bucket b.
func appendRefs(h *offheap.Heap, b unsafe.Pointer, dst []offheap.Ref) []offheap.Ref {
	for m := usedSlots(b); m != 0; m &= m - 1 {
		dst = append(dst, loadRef(refAt(b, bits.TrailingZeros(m))))
	}
	if *chained(b) == 0 {
		return dst
	}
	for r := loadRef(refAt(b, slots-1)); r != 0; {
		c := h.Ptr(r)
		for s := range childSlots {
			if *childTagAt(c, s) != 0 {
				dst = append(dst, loadRef(refAt(c, s)))
			}
		}
		r = loadRef(unsafe.Add(c, childNext))
	}
	return dst
}

// positionAfter returns the first scan position after bucket b, or 0 at the end of the table. The bucket's segment has
// n buckets and the given depth, and begins at position start.
func positionAfter(start uint64, depth uint, b, n int) uint64 {
	if b+1 == n {
		if depth == 0 {
			return 0
		}
		return start + 1<<(64-depth)
	}
	// The first 16-bit x with x*n>>16 == b+1.
	x := ((uint64(b+1) << 16) + uint64(n) - 1) / uint64(n)
	return start + x<<48>>depth
}
