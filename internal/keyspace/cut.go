package keyspace

import (
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/ds/dict"
	"sigrun/internal/invariant"
	"sigrun/internal/offheap"
	"sigrun/internal/thread"
	"sigrun/internal/value"
)

// Saver turns records into bytes; its methods but Parts, Text and Finish run inside a shard and must
// be quick. They may be called concurrently for different shards.
type Saver interface {
	// Select appends what says that the following records belong to database db.
	Select(dst []byte, db int) []byte
	// Record appends a record.
	Record(dst []byte, o value.Object) []byte
	// Contiguous reports whether a value's bytes must not be interrupted by other
	// records.
	Contiguous() bool
	// Ends is what comes before and behind the elements or parts of a record whose
	// value is saved a little at a time, and the RDB type that Elements is to be
	// told. n is the number of elements; negative for a value.Saving or a string.
	Ends(o value.Object, n int) (head, tail []byte, typ byte)
	// Elements appends elements refs, in h, of the value of key, of class e and type
	// typ.
	Elements(dst, key []byte, e *value.Elements, h *offheap.Heap, refs []offheap.Ref, typ byte) []byte
	// Take copies about n bytes of the parts of s, the value of key, and reports
	// whether that was the rest; Parts, which needs no shard, appends them.
	Take(s value.Saving, key []byte, h *offheap.Heap, n int) (done bool)
	Parts(dst []byte, s value.Saving, key []byte) []byte
	// Text encodes s, the long string of key, which goes between the record's Ends. Each call
	// of next returns a piece that is valid until the next call.
	Text(key, s []byte) (next func() (p []byte, more bool))
	// Finish does what Record and Elements have put off until the shard was left, and
	// returns what becomes of p, all that they have appended to an empty slice. That is
	// valid until the next call. Only the walker's is called.
	Finish(p []byte) []byte
}

// Cut is a point in time at which the keyspace is being read while it goes on
// changing.
//
// Each record carries one epoch bit. Making a cut flips the keyspace's own bit
// with all shards entered: from then on a record whose bit differs is older
// than the cut and not saved yet. The walker saves such records in the order of
// their hashes and flips their bit; whoever is about to change or delete one
// saves it first, into a buffer of its shard that the walker picks up. New
// records are born with the new bit. When the walk is over all bits agree again,
// so there is one cut at a time; and as the bit travels with the record, tables
// may grow, shrink, be swapped or be discarded meanwhile.
type Cut struct {
	// Pacer makes Walk give way to the event loops. Whoever waits for the walk calls its Hurry.
	Pacer thread.Pacer

	ks      *Keyspace
	bit     uint8
	walker  Saver
	writers Saver
	tables  [][]*table    // by database, then shard, as they were at the cut
	handed  []handed      // by shard
	taken   [][]byte      // the walker's: what was handed over and is to be emitted
	spare   [][]byte      // the walker's: empty blocks for writers
	slices  int           // the walker's: how many it has saved
	refs    []offheap.Ref // the walker's: records that it is about to look at
	ends    []bucketEnd   // the walker's: of their buckets
	chosen  []offheap.Ref // the walker's: elements that it is about to save
	broken  atomic.Bool
	saved   atomic.Int64 // records saved so far
	sizes   [][2]int     // by database: records, and those with an expiry
	total   int64
	gate    *Gate

	mu     sync.Mutex
	frozen []*frozen // values to be saved a little at a time
}

// handed is what writers saved in a shard since the walker was there: blocks, each
// of which begins with a Select. Nothing is copied when they become many.
type handed struct {
	full  [][]byte
	buf   []byte
	db    int
	count int64
}

const (
	handedBlock = 64 << 10 // bytes from which on a block is full
	spareBlocks = 16       // how many empty ones the walker keeps
)

// walkSlice bounds what the walker does while it holds a shard: that many
// records or bytes, some ten microseconds.
const (
	walkRecords = 64
	walkBytes   = 32 << 10
)

// Cutting reports whether there is a cut.
func (ks *Keyspace) Cutting() bool { return ks.cut.Load() != nil }

// StartCut makes a cut. t has entered all shards and there is no other cut. The caller
// must Walk it. The walk saves records with walker; transactions that change or delete
// records save them with writers.
func (t *Txn) StartCut(walker, writers Saver) *Cut {
	invariant.Assert(t.all, "a cut needs all shards")
	invariant.Assert(!t.ks.Cutting(), "one cut at a time")
	ks := t.ks
	c := &Cut{ks: ks, walker: walker, writers: writers, handed: make([]handed, len(ks.shards)), gate: &Gate{}}
	c.bit = uint8(ks.epoch.Add(1) & 1)
	for db := range ks.dbs {
		column := make([]*table, len(ks.shards))
		var size [2]int
		for i, sh := range ks.shards {
			column[i] = sh.tables[db]
			column[i].cut, column[i].home = c, db
			size[0] += column[i].d.Len()
			size[1] += column[i].d.Expires()
		}
		c.total += int64(size[0])
		c.tables = append(c.tables, column)
		c.sizes = append(c.sizes, size)
	}
	for i := range c.handed {
		c.handed[i].db = -1
		ks.shards[i].heap.Guard = c.guard(ks.shards[i])
		ks.shards[i].heap.Saving = ks.shards[i].saving
	}
	// The walker's gate joins those that t has taken, and is given back with them.
	c.gate.mu.Lock()
	ks.gates.all = append(ks.gates.all, c.gate)
	ks.cut.Store(c)
	return c
}

// Total is the number of records at the cut.
func (c *Cut) Total() int64 { return c.total }

// Saved is the number of records saved so far.
func (c *Cut) Saved() int64 { return c.saved.Load() }

// Databases is the number of databases.
func (c *Cut) Databases() int { return len(c.sizes) }

// Len is the number of records of database db at the cut and how many of them
// had an expiry.
func (c *Cut) Len(db int) (n, expires int) { return c.sizes[db][0], c.sizes[db][1] }

// Abort makes the rest of the walk save nothing.
func (c *Cut) Abort() {
	c.broken.Store(true)
	c.Pacer.Hurry() // the next cut, or the exit, waits
}

// preserve saves the record before it changes, if the cut still needs it.
func (t *Txn) preserve(sh *shard, tb *table, rec dict.Rec) {
	if c := t.ks.cut.Load(); c != nil {
		c.take(sh, tb, value.Object{Heap: sh.heap, Rec: rec})
	}
}

// take saves o into the shard's buffer unless the cut has it already.
func (c *Cut) take(sh *shard, tb *table, o value.Object) {
	if o.Rec.Epoch() == c.bit {
		return
	}
	o.Rec.SetEpoch(c.bit)
	if c.broken.Load() {
		return
	}
	if c.freeze(sh, tb.home, o) {
		return
	}
	h := &c.handed[sh.index]
	if len(h.buf) >= handedBlock {
		h.full, h.buf, h.db = append(h.full, h.buf), nil, -1
	}
	if h.db != tb.home {
		h.buf = c.writers.Select(h.buf, tb.home)
		h.db = tb.home
	}
	h.buf = c.writers.Record(h.buf, o)
	h.count++
}

// Walk saves all records of the cut and ends it. emit gets the saved bytes, in
// pieces that each begin with a Select; they are valid until it returns. After
// an error of emit, or Abort, the walk goes on without saving, for the bits must
// agree in the end, and the error is returned. It must run in a goroutine of its
// own, for it takes time.
func (c *Cut) Walk(emit func(p []byte) error) (err error) {
	put := func(p []byte) {
		if err != nil || len(p) == 0 || c.broken.Load() {
			return
		}
		if err = emit(p); err != nil {
			c.Abort()
		}
	}
	var at walkPosition
	c.Pacer.Run(func() bool { return c.step(&at, put) })
	c.finish(put)
	return err
}

// walkPosition is how far the walker has come.
type walkPosition struct {
	db   int
	left []tablePosition // the tables of db that are not done
	turn int             // in left
	own  []byte          // reused for each slice
}

type tablePosition struct {
	shard int
	pos   uint64
}

// step saves one slice and reports whether there are more. The tables of a database take
// turns. If the walker stayed in one shard, it would be back there before those who wait for
// it have woken up.
func (c *Cut) step(at *walkPosition, put func(p []byte)) (more bool) {
	column := c.tables[at.db]
	if len(at.left) == 0 {
		for i := range column {
			at.left = append(at.left, tablePosition{shard: i})
		}
	}
	at.turn %= len(at.left)
	t := &at.left[at.turn]
	at.own, t.pos = c.slice(at.db, t.shard, column[t.shard], t.pos, at.own[:0])
	put(c.walker.Finish(at.own))
	c.emitTaken(put)
	c.saveFrozen(put)
	if t.pos == 0 {
		at.left = slices.Delete(at.left, at.turn, at.turn+1)
	} else {
		at.turn++
	}
	if len(at.left) < len(column) && c.due() { // there are shards where it does not come by
		c.collectAll(put)
	}
	if len(at.left) == 0 {
		at.db++
	}
	return at.db < len(c.tables)
}

// slice saves some records of a table from pos on into own, and takes what writers
// saved meanwhile in that shard.
func (c *Cut) slice(db, i int, tb *table, pos uint64, own []byte) (_ []byte, next uint64) {
	sh := c.ks.shards[i]
	c.gate.Enter()
	sh.mu.Lock()
	defer func() {
		sh.mu.Unlock()
		c.gate.Leave()
	}()
	next = c.buckets(sh, &tb.d, pos, func(refs []offheap.Ref) int {
		own = c.save(db, sh, refs, own)
		return len(own)
	})
	c.collect(i)
	return own, next
}

// buckets calls save for the records of one bucket of d after the other, from position
// pos on, until the walker has been in sh for long enough or somebody wants it, and returns the
// position to go on from; 0 after the last bucket. save returns how many bytes it has
// made of all these records.
func (c *Cut) buckets(sh *shard, d *dict.Dict, pos uint64, save func(refs []offheap.Ref) (size int)) (next uint64) {
	for n := 0; ; {
		c.gather(sh.heap, d, pos)
		from := 0
		for _, end := range c.ends {
			size := save(c.refs[from:end.refs])
			n += end.refs - from + 1
			pos, from = end.pos, end.refs
			if pos == 0 || n >= walkRecords || size >= walkBytes || sh.mu.Wanted() {
				return pos
			}
		}
	}
}

// save appends those of the records that the cut still needs to own.
func (c *Cut) save(db int, sh *shard, refs []offheap.Ref, own []byte) []byte {
	for _, r := range refs {
		o := sh.object(r)
		if o.Rec.Epoch() == c.bit {
			continue
		}
		o.Rec.SetEpoch(c.bit)
		if c.broken.Load() || c.freeze(sh, db, o) {
			continue
		}
		if len(own) == 0 {
			own = c.walker.Select(own, db)
		}
		own = c.walker.Record(own, o)
		c.saved.Add(1)
	}
	return own
}

// together is how many records gather loads at a time, or buckets if these are empty.
const together = 16

// bucketEnd is where a bucket ends: in Cut.refs, and in its table.
type bucketEnd struct {
	refs int
	pos  uint64
}

// gather finds the records of the next buckets from pos on. The memory of all is being
// loaded when it returns: one after the other that would take most of the walk.
func (c *Cut) gather(h *offheap.Heap, d *dict.Dict, pos uint64) {
	c.refs, c.ends = c.refs[:0], c.ends[:0]
	for len(c.refs) < together && len(c.ends) < together {
		from := len(c.refs)
		c.refs, pos = d.Scan(h, pos, c.refs)
		for _, r := range c.refs[from:] {
			offheap.PrefetchPair(h.Ptr(r))
		}
		c.ends = append(c.ends, bucketEnd{len(c.refs), pos})
		if pos == 0 {
			return
		}
	}
}

// collect takes what writers handed over in shard i, and gives them an empty block
// in exchange. The caller has entered the shard.
func (c *Cut) collect(i int) {
	h := &c.handed[i]
	if len(h.buf) == 0 {
		return
	}
	c.taken = append(append(c.taken, h.full...), h.buf)
	c.saved.Add(h.count)
	*h = handed{db: -1}
	if n := len(c.spare) - 1; n >= 0 {
		h.buf, c.spare = c.spare[n], c.spare[:n]
	}
}

// emitTaken emits what collect has taken.
func (c *Cut) emitTaken(put func([]byte)) {
	for i, b := range c.taken {
		put(b)
		c.taken[i] = nil
		if len(c.spare) < spareBlocks && cap(b) <= 2*handedBlock {
			c.spare = append(c.spare, b[:0])
		}
	}
	c.taken = c.taken[:0]
}

// collectEvery is how many slices the walker saves before it looks for what was
// handed over in all shards, lest it piles up in those that are not its turn.
const collectEvery = 16

// due counts slices and reports whether it is time for collectAll.
func (c *Cut) due() bool {
	c.slices++
	return c.slices%collectEvery == 0
}

// collectAll emits what writers handed over in any shard. No value is half saved,
// unless the walker's bytes need not be contiguous.
func (c *Cut) collectAll(put func([]byte)) {
	for i, sh := range c.ks.shards {
		c.gate.Enter()
		sh.mu.Lock()
		c.collect(i)
		sh.mu.Unlock()
		c.gate.Leave()
		c.emitTaken(put)
	}
}

// finish ends the cut with everything standing still for a moment, and emits
// what writers handed over until then. By then no value is old enough to freeze.
// Nothing of the keyspace knows the cut afterwards, and the cut no table: it may
// be kept for its counts.
func (c *Cut) finish(put func([]byte)) {
	c.saveFrozen(put)
	c.ks.gates.takeAll()
	c.ks.cut.Store(nil)
	for i, sh := range c.ks.shards {
		c.collect(i)
		sh.heap.Guard, sh.heap.Saving = nil, nil
	}
	for _, column := range c.tables {
		for _, tb := range column {
			tb.cut = nil
		}
	}
	c.ks.gates.remove(c.gate)
	c.gate.Leave()
	c.ks.gates.giveAll()
	c.emitTaken(put)
	c.tables, c.handed, c.frozen, c.taken, c.spare = nil, nil, nil, nil, nil
}
