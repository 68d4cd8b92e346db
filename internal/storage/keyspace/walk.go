package keyspace

import (
	"errors"
	"slices"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// The walker saves the records of a snapshot (snapshot.go) on a goroutine of its own. Any command may have to wait for
// the partition that the walker holds, so the walker holds one as briefly as it can:
//
//   - It works in slices of some ten microseconds, and ends a slice early if somebody waits for the partition.
//   - It prefetches the records of several buckets together, and compresses and writes only after unlocking.
//   - It takes one slice from each partition in turn. A thread that waits for a partition needs a moment to wake up,
//     and a walker that stayed with that partition would have locked it again by then.
//   - It yields the processor between slices (thread.Pacer), or a loop on the same core would wait for the scheduler.
//
// Between slices the walker keeps only a position in hash order, which stays valid when a table grows or shrinks. A
// record may then be visited twice, but its epoch bit keeps it from being saved twice.

// The walker unlocks a partition after this many records or bytes, which take some ten microseconds.
const (
	walkRecords = 64
	walkBytes   = 32 << 10
)

// gatherBatch is how many records gather prefetches at a time, and the most buckets that it scans.
const gatherBatch = 16

// walkPosition is how far the walker has come.
type walkPosition struct {
	db   int             // index into Snapshot.dbs
	left []tablePosition // the tables of db that are not done
	turn int             // index into left of the table to scan next
	own  []byte          // output buffer, reused for each slice
}

type tablePosition struct {
	partition int
	tb        *table
	pos       uint64
}

// scanner is the Scan method of a table.
type scanner func(h *offheap.Heap, pos uint64, dst []offheap.Ref) ([]offheap.Ref, uint64)

// bucketEnd is where a bucket ends: in Snapshot.refs, and in its table.
type bucketEnd struct {
	refs int
	pos  uint64
}

// Walk saves all records of the snapshot and ends it. emit gets the saved bytes in pieces, each valid until emit
// returns. A piece begins with a Select, unless it continues a frozen value. After Abort or an error of emit, the walk
// continues without saving, because all epoch bits must agree in the end. Walk then returns that error. A cold value
// that cannot be read has the same effect, with an *UnreadableError.
//
// It takes long, so run it on a goroutine of its own.
func (c *Snapshot) Walk(emit func(p []byte) error) error {
	put := func(p []byte) {
		if len(p) == 0 || c.aborted.Load() {
			return
		}
		if err := emit(p); err != nil {
			c.fail(err)
		}
	}
	for ; c.pass < c.passes; c.pass++ {
		if c.aborted.Load() {
			c.pass = c.passes - 1
		}
		var at walkPosition
		c.Pacer.Run(func() bool { return c.step(&at, put) })
		c.saveCold(put)
	}
	c.finish(put)
	return c.err
}

// step saves one slice from the next partition in turn, and reports whether there are more.
func (c *Snapshot) step(at *walkPosition, put func(p []byte)) (more bool) {
	if len(at.left) == 0 {
		at.left = append(at.left, c.tables[at.db]...)
	}
	at.turn %= len(at.left)
	t := &at.left[at.turn]
	at.own, t.pos = c.slice(c.dbs[at.db], t.partition, t.tb, t.pos, at.own)
	c.walker.Finish(at.own, put)
	at.own = bigbuf.Emptied(at.own)
	c.saveHandedOff(put)
	c.saveFrozen(put)
	c.ks.snapshotProgress.Fire()
	if c.backlogIsFull() {
		c.saveCold(put)
	}
	if t.pos == 0 {
		at.left = slices.Delete(at.left, at.turn, at.turn+1)
	} else {
		at.turn++
	}
	if len(at.left) == 0 {
		at.db++
	}
	return at.db < len(c.tables)
}

// slice locks partition i, and appends some unsaved records of tb to own, from pos on. It returns the buffer and the
// next position, which is 0 at the end.
func (c *Snapshot) slice(db, i int, tb *table, pos uint64, own []byte) (_ []byte, next uint64) {
	part := c.ks.partitions[i]
	c.lock(part)
	defer c.unlock()
	part.use(tb.account)
	want := part.subtablesOf(c.ks, c.only, true)
	scan := func(h *offheap.Heap, pos uint64, dst []offheap.Ref) ([]offheap.Ref, uint64) {
		return tb.d.ScanSome(h, pos, want, dst)
	}
	next = c.buckets(part, scan, pos, func(refs []offheap.Ref) int {
		own = c.save(db, part, tb, refs, own)
		return len(own)
	})
	return own, next
}

// buckets calls save for the records of each bucket from position pos on. It stops when the walker has held part long
// enough, or another thread wants the lock. It returns the next position, or 0 after the last bucket. save returns the
// total size of its output so far, in bytes.
func (c *Snapshot) buckets(
	part *partition, scan scanner, pos uint64, save func(refs []offheap.Ref) (size int),
) (next uint64) {
	for n := 0; ; {
		c.gather(part.heap, scan, pos)
		from := 0
		for _, end := range c.ends {
			size := save(c.refs[from:end.refs])
			n += end.refs - from + 1
			pos, from = end.pos, end.refs
			if pos == 0 || n >= walkRecords || size >= walkBytes || part.mu.Wanted() {
				return pos
			}
		}
	}
}

// save appends the unsaved records among refs to the buffer own. Large and cold values are queued instead.
func (c *Snapshot) save(db int, part *partition, tb *table, refs []offheap.Ref, own []byte) []byte {
	for _, r := range refs {
		o := part.object(r)
		if c.leavesForLater(o) || !c.claim(o.Rec) || c.aborted.Load() {
			continue
		}
		access := c.showAge(tb, o)
		switch {
		case c.freeze(part, db, o):
		case !o.Cold():
			if len(own) == 0 {
				own = c.walker.Select(own, db)
			}
			own = c.walker.Record(own, db, o)
			c.saved.Add(1)
		case c.withoutCold:
			c.saved.Add(1)
		default:
			c.handOff(db, o)
		}
		o.Rec.SetAccess(access)
	}
	return own
}

// gather finds the records of the next buckets from pos on, and prefetches them together. Taken one
// at a time, their cache misses would dominate the walk.
func (c *Snapshot) gather(h *offheap.Heap, scan scanner, pos uint64) {
	c.refs, c.ends = c.refs[:0], c.ends[:0]
	for len(c.refs) < gatherBatch && len(c.ends) < gatherBatch {
		from := len(c.refs)
		c.refs, pos = scan(h, pos, c.refs)
		for _, r := range c.refs[from:] {
			offheap.PrefetchPair(h.Ptr(r))
		}
		c.ends = append(c.ends, bucketEnd{len(c.refs), pos})
		if pos == 0 {
			return
		}
	}
}

// finish ends the snapshot, for which it briefly takes all worker locks, and emits what writers have handed over. By
// then all records have the new epoch bit, so no more values can be frozen. Afterwards the keyspace and the snapshot no
// longer refer to each other's data, so the snapshot may be kept for its counts.
func (c *Snapshot) finish(put func([]byte)) {
	c.saveFrozen(put)
	c.workerLock.Lock()
	c.locks.LockAll()
	c.ks.snapshotting.Store(false)
	for _, part := range c.ks.partitions {
		part.heap.Guard, part.heap.Saving = nil, nil
	}
	for _, column := range c.tables {
		for _, t := range column {
			t.tb.snapshot = nil
		}
	}
	c.unlock()
	c.ks.DropWorkerLock(c.workerLock)
	c.saveHandedOff(put)
	c.saveCold(put)
	// A release build must not panic here, when its memory may be the only complete copy of the data.
	if invariant.Enabled && !c.aborted.Load() && c.only == nil {
		invariant.Assert(c.Saved() == c.total, "a snapshot has lost or repeated a record")
	}
	c.encoded.recycle(nil)
	c.compressed.recycle(nil)
	c.cold.recycle(nil)
	c.tables, c.frozen = nil, nil
	c.ks.snapshotProgress.Fire()
}

// saveFrozen saves the queued frozen values.
func (c *Snapshot) saveFrozen(put func(p []byte)) {
	for {
		c.mu.Lock()
		if len(c.frozen) == 0 {
			c.mu.Unlock()
			return
		}
		f := c.frozen[0]
		c.frozen[0], c.frozen = nil, c.frozen[1:] // or the queue would keep the buffers of all saved values
		c.mu.Unlock()
		put(append(c.walker.Select(nil, f.db), f.head...))
		switch {
		case f.text != nil:
			c.saveText(f, put)
		case f.ordered != nil:
			c.saveParts(f, put)
		default:
			c.saveElements(f, put)
		}
		put(f.tail)
		c.freeOrphaned(f)
		c.saved.Add(1)
		c.saveHandedOff(put)
	}
}

// saveText saves f, which is a string.
func (c *Snapshot) saveText(f *frozen, put func(p []byte)) {
	defer c.ks.frozenTexts.Add(-1)
	defer f.pin.Release()
	c.Pacer.Run(c.textSaver(f.key, f.text, put))
}

// textSaver returns a function that saves the next piece of the long string of key, and reports whether more follow.
func (c *Snapshot) textSaver(key, text []byte, put func(p []byte)) func() bool {
	next := c.walker.Text(key, text)
	return func() bool {
		p, more := next()
		put(p)
		return more && !c.aborted.Load()
	}
}

// saveElements saves the elements of f.
func (c *Snapshot) saveElements(f *frozen, put func(p []byte)) {
	var own, others []byte
	var pos uint64
	var done bool
	c.Pacer.Run(func() bool {
		part := c.lockHome(f)
		own, pos, done = c.elements(f, part, pos, own)
		f.buf, others = others, f.buf
		if done {
			f.table.Thaw()
			delete(part.frozen, f.structure)
		}
		c.unlock()
		c.walker.Finish(own, put)
		put(others)
		c.ks.handedOff.Add(-int64(len(others)))
		own, others = bigbuf.Emptied(own), bigbuf.Emptied(others)
		c.pause(f, put)
		return !done
	})
}

// saveParts saves the parts of f, an ordered value such as a list. It copies them with the partition locked, and
// encodes them after unlocking. Encoding under the lock would starve the commands that use the value.
func (c *Snapshot) saveParts(f *frozen, put func(p []byte)) {
	var own []byte
	var done bool
	var withheld int64 // about how many bytes have been taken since the last output
	c.Pacer.Run(func() bool {
		part := c.lockHome(f)
		broken := c.aborted.Load()
		if broken {
			done = f.ordered.Skip(part.heap, walkRecords)
		} else {
			done = c.walker.Take(f.ordered, f.key, part.heap, walkBytes)
		}
		if done {
			delete(part.frozen, f.structure)
			f.orphaned = f.orphaned || f.ordered.Gone()
		}
		c.unlock()
		if !broken {
			own = c.walker.Parts(own, f.ordered, f.key, put)
			put(own)
			withheld += walkBytes
			if len(own) > 0 || c.walker.Contiguous() {
				withheld = 0
			}
			own = bigbuf.Emptied(own)
			if withheld >= offheap.PieceUnit && c.ks.FitsPiece != nil && !c.ks.FitsPiece(withheld) {
				c.fail(ErrNoRoomForCommand)
			}
		}
		c.pause(f, put)
		return !done
	})
}

// ErrNoRoomForCommand is about the values of modules that only RESTORE can recreate, such as vector sets.
var ErrNoRoomForCommand = errors.New("the memory limit has no room to write a large value as one command")

// pause runs between two slices of f. If the format allows, it emits what writers have handed over.
func (c *Snapshot) pause(f *frozen, put func(p []byte)) {
	if c.walker.Contiguous() {
		return
	}
	if found := c.saveHandedOff(put); found {
		put(c.walker.Select(nil, f.db))
	}
}

// freeOrphaned frees f, which is saved, if no record holds it any more.
func (c *Snapshot) freeOrphaned(f *frozen) {
	if !f.orphaned {
		return
	}
	var done bool
	c.Pacer.Run(func() bool {
		part := c.lockHome(f)
		f.word, done = f.class.FreeSome(part.heap, f.kind, f.word, trashSlice)
		c.unlock()
		return !done
	})
}

// lockHome locks the partition in which f lives.
func (c *Snapshot) lockHome(f *frozen) *partition {
	for {
		part := f.part.Load()
		c.lock(part)
		if f.part.Load() == part { // RENAME may have moved the value during the wait
			part.use(f.account)
			return part
		}
		c.unlock()
	}
}

// lock takes the walker's worker lock and locks part. The walker does not hold the worker lock while it writes, so no
// global transaction waits for the disk.
func (c *Snapshot) lock(part *partition) {
	c.workerLock.Lock()
	c.locks.LockPartition(part.index)
}

func (c *Snapshot) unlock() {
	c.locks.Release()
	c.workerLock.Unlock()
}

// elements saves some elements of f from pos on. A bucket of large elements takes several calls.
func (c *Snapshot) elements(f *frozen, part *partition, pos uint64, own []byte) (_ []byte, next uint64, done bool) {
	size, isCut := 0, false
	c.chosen = c.chosen[:0]
	next = c.buckets(part, f.table.Scan, pos, func(refs []offheap.Ref) int {
		for _, r := range refs {
			isCut = size >= pinFrom
			if !isCut && f.table.Take(part.heap, r) {
				c.chosen = append(c.chosen, r)
				size += sizeOf(part.heap, r)
			}
		}
		return size
	})
	if isCut {
		next = pos
	}
	if len(c.chosen) > 0 && !c.aborted.Load() {
		own = c.walker.Elements(own, f.key, f.class.Elements, part.heap, c.chosen, f.typ)
	}
	return own, next, next == 0 && !isCut
}

// sizeOf is about how many bytes element r takes.
func sizeOf(h *offheap.Heap, r offheap.Ref) int {
	rec := dict.At(h, r)
	n := rec.Size()
	if rec.Kind() == dict.KindBlob {
		_, blob := value.Object{Heap: h, Rec: rec}.Blob()
		n += blob
	}
	return n
}
