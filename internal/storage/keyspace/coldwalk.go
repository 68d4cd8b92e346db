package keyspace

import (
	"bytes"
	"encoding/binary"
	"iter"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/tier"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// A snapshot never reads a cold value with its partition locked. The walker and the writers add a copy of the stub to a
// backlog, and retain its handle. The walker later reads all values in the backlog in file order, and leaves them cold.
//
// A backlog of all stubs would take as much memory as the keys. But the values of a small random subset lie far apart
// in the file, and each needs a separate read. So the walker makes several passes over the keys, and each pass saves
// the cold values in one region of the file. The first pass also saves the values in memory. The last saves whatever is
// left, such as values that the tier's compaction has moved.

const (
	maxPasses = 16
	// backlogBytesPerValue is the approximate memory that a cold record with a short key takes while it is queued and
	// read.
	backlogBytesPerValue = 40 + tier.ScanMemory
)

// UnreadableError says which key has kept a snapshot or a digest from being complete.
type UnreadableError struct {
	Key []byte // left out of the error message, because it is user data
	ColdError
}

// backlogLimit returns the target size in bytes of a backlog of cold records that are waiting to be read.
func (tr *Tier) backlogLimit() int64 { return tr.store.ReadMemory() }

// passes returns how often a snapshot should go over the keys. tr may be nil.
func (tr *Tier) passes() int {
	if tr == nil {
		return 1
	}
	return int(min(1+tr.store.Stats.Values.Load()*backlogBytesPerValue/tr.backlogLimit(), maxPasses))
}

// LeaveOutCold makes a snapshot that has just begun save only the values in memory. Nobody may change a cold value
// until its end.
func (c *Snapshot) LeaveOutCold() { c.passes, c.withoutCold = 1, true }

// leavesForLater reports whether o is an unsaved cold value in a region of the tier's file that a later pass reads.
func (c *Snapshot) leavesForLater(o value.Object) bool {
	if c.pass == c.passes-1 || !o.Cold() || !c.needs(o.Rec) {
		return false
	}
	return c.ks.Tier.store.Part(o.Handle(), c.passes) > c.pass
}

// backlogIsFull reports whether the backlog of cold records is so large that the walker should save it before the end
// of the pass. This happens when a writer deletes many keys, a region of the file holds many small values, the keys are
// long, or memory has become scarce.
func (c *Snapshot) backlogIsFull() bool {
	return c.ks.Tier != nil && c.coldQueued.Load() > 2*c.ks.Tier.backlogLimit()
}

// coldBacklog holds the cold records that the walker has taken from Snapshot.cold. Each is identified by a tag, which
// has the block's index in the high bits and the record's offset in the low bits.
type coldBacklog struct {
	heap   *offheap.Heap // holds the temporary in-memory copies of the values
	blocks []handoffBlock
}

const tagOffsetBits = 32

// at returns a record with its database, and its size in the block.
func (p *coldBacklog) at(tag uint64) (db int, o value.Object, size int) {
	b := p.blocks[tag>>tagOffsetBits].bytes[tag%(1<<tagOffsetBits):]
	number, head := binary.Uvarint(b)
	o = value.Object{Heap: p.heap, Rec: dict.In(b[head:])}
	return int(number), o, head + o.Rec.Size()
}

func (p *coldBacklog) all() iter.Seq2[uint64, value.Object] {
	return func(yield func(uint64, value.Object) bool) {
		for i, block := range p.blocks {
			for offset := 0; offset < len(block.bytes); {
				tag := uint64(i)<<tagOffsetBits | uint64(offset)
				_, o, size := p.at(tag)
				if !yield(tag, o) {
					return
				}
				offset += size
			}
		}
	}
}

// saveCold reads and emits the values of the records queued in c.cold. It releases their handles even after Abort.
func (c *Snapshot) saveCold(put func([]byte)) {
	p := coldBacklog{blocks: c.cold.take()}
	if len(p.blocks) == 0 {
		return
	}
	p.heap = offheap.NewPrivateHeap(c.ks.space)
	defer p.heap.Trim()
	var records, size int64
	for _, block := range p.blocks {
		records, size = records+block.records, size+int64(len(block.bytes))
	}
	c.coldQueued.Add(-size - records*tier.ScanMemory)
	// The blocks are freed only together. If they still counted, the snapshot would seem not to advance until then.
	c.ks.handedOff.Add(-size)
	if !c.aborted.Load() {
		c.scanBacklog(&p, int(records), put)
	}
	for _, o := range p.all() {
		o.ReleaseCold()
	}
	for _, block := range p.blocks {
		c.cold.recycle(block.bytes)
	}
}

func (c *Snapshot) scanBacklog(p *coldBacklog, records int, put func([]byte)) {
	scan := c.ks.Tier.store.NewScan(records)
	defer scan.Close()
	for tag, o := range p.all() {
		scan.Add(o.Handle(), tag)
	}
	var own []byte
	var selected int
	searching := false // the snapshot has failed, and only looks for further lost values
	save := func(tag uint64, stored []byte, err error) bool {
		db, stub, _ := p.at(tag)
		if err != nil {
			c.fail(c.ks.Tier.unreadable(stub, err))
			searching = tier.IsLoss(err) && c.ks.Tier.lost.add(db, stub)
			return searching
		}
		if searching {
			return true
		}
		if len(own) == 0 || db != selected {
			own, selected = c.walker.Select(own, db), db
		}
		if stub.IsString() && len(stored) > codec.MaxLength { // it is not compressed, and too long to copy
			c.walker.Finish(own, put)
			own = own[:0]
			c.saveColdText(db, stub, stored, put)
		} else {
			withCopy(stub, stored, func(o value.Object) { own = c.walker.Record(own, db, o) })
		}
		c.saved.Add(1)
		return true
	}
	c.Pacer.Run(func() bool {
		own = own[:0]
		more := scan.Next(save)
		if searching {
			return more
		}
		c.walker.Finish(own, put)
		c.saveHandedOff(put)
		return more && !c.aborted.Load()
	})
}

// saveColdText saves the cold string o, whose bytes are text. Its database is selected.
func (c *Snapshot) saveColdText(db int, o value.Object, text []byte, put func([]byte)) {
	head, tail, _ := c.writers.Ends(db, o, -1)
	put(head)
	for more := c.textSaver(o.Rec.Key(), text, put); more(); {
	}
	put(tail)
}

func (tr *Tier) unreadable(o value.Object, err error) *UnreadableError {
	tr.noteUnreadable(o, err)
	return &UnreadableError{bytes.Clone(o.Rec.Key()), ColdError{err}}
}

// withCopy calls use with a temporary in-memory copy of the cold value o, built from the bytes read from the tier.
func withCopy(o value.Object, stored []byte, use func(value.Object)) {
	record := o.Load(stored)
	defer value.FreeRecord(o.Heap, record)
	use(value.ObjectAt(o.Heap, record))
}

// EachCold visits the cold values of the database, also those in hidden hash slots. visit must not change anything.
func (db Database) EachCold(visit func(o value.Object)) {
	for _, part := range db.t.ks.partitions {
		part.each(part.selected(db.t), nil, func(o value.Object) {
			if o.Cold() {
				visit(o)
			}
		})
	}
}

// EachValue is like Each, but reads cold values from the disk and passes visit a copy, which is valid only during the
// call. It waits for the disk, and stops at the first *UnreadableError.
func (db Database) EachValue(visit func(o value.Object)) (err error) {
	tr := db.t.ks.Tier
	var stubs []value.Object
	db.Each(func(o value.Object) {
		switch {
		case err != nil:
		case !o.Cold():
			visit(o)
		case int64(len(stubs))*backlogBytesPerValue < tr.backlogLimit():
			stubs = append(stubs, o)
		default:
			err = tr.visitCopies(append(stubs, o), visit)
			stubs = stubs[:0]
		}
	})
	if err != nil || len(stubs) == 0 {
		return err
	}
	return tr.visitCopies(stubs, visit)
}

func (tr *Tier) visitCopies(stubs []value.Object, visit func(value.Object)) (failure error) {
	scan := tr.store.NewScan(len(stubs))
	defer scan.Close()
	for i, o := range stubs {
		scan.Add(o.Handle(), uint64(i))
	}
	yield := func(i uint64, stored []byte, err error) bool {
		if err != nil {
			failure = tr.unreadable(stubs[i], err)
		} else {
			withCopy(stubs[i], stored, visit)
		}
		return err == nil
	}
	for scan.Next(yield) {
	}
	return failure
}

// EstimateCold estimates the sum of size over the cold values of the database, from a sample of its keys.
func (db Database) EstimateCold(size func(o value.Object) int) (bytes int64) {
	const keysPerPartition = 512
	var refs []offheap.Ref
	for _, part := range db.t.ks.partitions {
		d := &part.selected(db.t).d
		refs = refs[:0]
		for pos, more := uint64(0), true; more; more = pos != 0 && len(refs) < keysPerPartition {
			refs, pos = d.Scan(part.heap, pos, refs) // the order of the hashes is as good as a random one
		}
		sum := 0
		part.visitAll(refs, func(o value.Object) {
			if o.Cold() {
				sum += size(o)
			}
		})
		bytes += int64(float64(sum) * float64(d.Len()) / float64(max(len(refs), 1)))
	}
	return bytes
}
