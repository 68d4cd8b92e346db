package keyspace

import (
	"bytes"
	"encoding/binary"
	"sync"

	"sigrun/internal/storage/tier"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// Writers hand the old records that a snapshot still needs to its walker. They must not wait for the disk, so the
// records queue up whenever the walker falls behind. Three things keep that queue small:
//
//   - The queue lies outside the Go heap, where the garbage collector would let it take twice its size.
//   - A compressed value stays compressed until the walker saves it, and a cold one stays on the disk.
//   - The walker empties the queue before it scans more records itself.

// handoff is a queue of records from any number of writers to the walker.
type handoff struct {
	mu     sync.Mutex
	blocks []handoffBlock
	db     int    // database of the last record pushed
	spare  []byte // an empty block, so that a walker that keeps up needs no new ones
}

// handoffBlock holds whole records in a buffer from package bigbuf.
type handoffBlock struct {
	bytes   []byte
	records int64
}

// handoffBlockSize is the capacity of a block in bytes, unless it was made for a record that needs more.
const handoffBlockSize = 256 << 10

// push adds b, a record of database db, and returns how many bytes it has added. The first selectLen bytes of b select
// that database. They are left out if the block has selected it already.
func (q *handoff) push(b []byte, db, selectLen int) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.room() < len(b) {
		q.blocks = append(q.blocks, handoffBlock{bytes: bigbuf.Grow(q.spare, max(len(b), handoffBlockSize))})
		q.spare = nil
	} else if q.db == db {
		b = b[selectLen:]
	}
	last := &q.blocks[len(q.blocks)-1]
	last.bytes = append(last.bytes, b...)
	last.records++
	q.db = db
	return len(b)
}

func (q *handoff) room() int {
	if len(q.blocks) == 0 {
		return 0
	}
	last := q.blocks[len(q.blocks)-1].bytes
	return cap(last) - len(last)
}

// take empties q. The caller must recycle the blocks.
func (q *handoff) take() (blocks []handoffBlock) {
	q.mu.Lock()
	defer q.mu.Unlock()
	blocks, q.blocks = q.blocks, nil
	return blocks
}

// recycle makes b the spare block, and frees the former one. b may be nil.
func (q *handoff) recycle(b []byte) {
	q.mu.Lock()
	former := q.spare
	q.spare = b[:0]
	q.mu.Unlock()
	bigbuf.Free(former)
}

// SnapshotBytes is the size of the old records and elements that writers have handed to the running snapshot, and that
// it has yet to save. They are no part of Used. Any goroutine may call it.
func (ks *Keyspace) SnapshotBytes() int64 {
	return max(ks.handedOff.Load(), 0) // the walker may subtract a record before its writer has added it
}

// recordBuffers let writers encode a record before they lock a handoff.
var recordBuffers = sync.Pool{New: func() any { return new([]byte) }}

// handOff gives the walker a copy of o, a record of database db. The caller has locked the partition of o.
func (c *Snapshot) handOff(db int, o value.Object) {
	buf := recordBuffers.Get().(*[]byte)
	defer recordBuffers.Put(buf)
	var size int
	switch {
	case o.Cold():
		o.RetainCold()
		*buf = append(binary.AppendUvarint((*buf)[:0], uint64(db)), o.Rec.Bytes()...)
		size = c.cold.push(*buf, db, 0)
		c.coldQueued.Add(int64(size) + tier.ScanMemory)
	case o.Compressed():
		*buf = o.AppendCompressed(binary.AppendUvarint((*buf)[:0], uint64(db)))
		size = c.compressed.push(*buf, db, 0)
	default:
		selection := c.writers.Select((*buf)[:0], db)
		*buf = c.writers.Record(selection, db, o)
		size = c.encoded.push(*buf, db, len(selection))
	}
	c.ks.handedOff.Add(int64(size))
}

// saveHandedOff emits the records that writers have handed off so far, and reports whether there were any. If the
// walker's Saver is Contiguous, it must not be called in the middle of a value.
func (c *Snapshot) saveHandedOff(put func([]byte)) (found bool) {
	drain := func(q *handoff, save func([]byte)) {
		for _, block := range q.take() {
			c.saved.Add(block.records)
			save(block.bytes)
			c.ks.handedOff.Add(-int64(len(block.bytes)))
			q.recycle(block.bytes)
			found = true
		}
	}
	drain(&c.encoded, put)
	drain(&c.compressed, func(block []byte) { c.saveCompressed(block, put) })
	return found
}

// saveCompressed decodes and emits the records in a block of c.compressed, a slice at a time. It goes through them
// even after Abort, because each keeps a dictionary alive.
func (c *Snapshot) saveCompressed(block []byte, put func([]byte)) {
	heap := offheap.NewPrivateHeap(c.ks.space)
	defer heap.Trim()
	own := recordBuffers.Get().(*[]byte)
	defer recordBuffers.Put(own)
	var db uint64
	save := func(o value.Object) {
		if !c.aborted.Load() {
			*own = c.walker.Record(*own, int(db), o)
		}
	}
	c.Pacer.Run(func() bool {
		var size int
		db, size = binary.Uvarint(block)
		sameDB := block[:size]
		*own = c.walker.Select((*own)[:0], int(db))
		for bytes.HasPrefix(block, sameDB) && len(*own) < walkBytes {
			block = value.ConsumeCompressed(heap, block[size:], save)
		}
		c.walker.Finish(*own, put)
		return len(block) > 0
	})
}
