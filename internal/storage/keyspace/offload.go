package keyspace

import (
	"context"
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/storage/tier"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Values go cold in three steps. A Hand copies some out of their partitions. The tier writes the copies while no
// partition is locked. Then those values that still have the same bytes are replaced by stubs. So no record is ever
// "being written", and a write that fails loses nothing.

// Transfer is a batch of values that are being moved to the disk tier, or back into memory. The zero value is empty.
type Transfer struct {
	// Bytes is the length of the values together.
	Bytes int64

	items   []transferItem
	stored  [][]byte // bytes to write for each item, when offloading
	handles []tier.Handle
	buf     []byte // holds copies of keys and values; earlier slices stay valid when it grows
	scratch []byte
	pins    []offheap.Pin
	read    *tier.Batch // the disk reads when recalling; nil when offloading
}

type transferItem struct {
	part  *partition
	table int // index of the table, as passed to Keyspace.tableAt
	key   Key
}

func (x *Transfer) keep(p []byte) []byte {
	x.buf = append(x.buf, p...)
	return x.buf[len(x.buf)-len(p):]
}

func (x *Transfer) addItem(part *partition, table int, k Key, bytes int) {
	x.items = append(x.items, transferItem{part, table, Key{B: x.keep(k.B), Hash: k.Hash}})
	x.Bytes += int64(bytes)
}

// addPlain adds the in-memory value o for offloading. It returns false if o's type declines to encode it for the tier.
func (x *Transfer) addPlain(part *partition, table int, k Key, o value.Object) bool {
	stored := o.StoredView()
	if pin, pinned := part.heap.Space().Pin(stored); pinned { // copying a long string would hold its partition too long
		x.pins = append(x.pins, pin)
	} else {
		start, ok := len(x.buf), false
		x.buf, ok = o.AppendStored(x.buf)
		if !ok {
			return false
		}
		stored = x.buf[start:]
	}
	x.stored = append(x.stored, stored)
	x.addItem(part, table, k, len(stored))
	return true
}

// addCold adds the cold value o for recalling.
func (x *Transfer) addCold(ks *Keyspace, part *partition, table int, o value.Object) {
	if x.read == nil {
		x.read = ks.Tier.store.NewBatch()
	}
	x.read.Add(o.Handle())
	x.handles = append(x.handles, o.Handle())
	x.addItem(part, table, KeyOf(o.Rec.Key()), o.ColdLength())
}

// Wait writes or reads the values. It needs no worker lock. After an error the caller must Reset x.
func (x *Transfer) Wait(store *tier.Store) (err error) {
	if x.read != nil {
		x.read.Wait()
		return nil
	}
	x.handles, err = store.Write(x.handles[:0], x.stored)
	return err
}

// Commit completes the transfer after Wait, and empties x. It replaces offloaded values with stubs, or stubs with
// recalled values. It skips values that have changed or whose partitions a slow command holds. The caller holds its
// worker lock, and has locked either no partition or all that x needs.
func (x *Transfer) Commit(t *Txn) {
	defer x.Reset()
	if !t.Locks.Held() {
		defer t.Unlock()
	}
	var hints [lookAhead]Hint
	for i, it := range x.items {
		x.prefetch(t, i, &hints)
		l := location{part: it.part}
		found := !t.enterPartition(it.part.index).Exists() && l.findAgain(t, it.table, it.key)
		switch {
		case x.read != nil:
			if found {
				x.recall(t, &l, i)
			}
		case found && t.ks.mayOffload(l.tb, it.table, l.object()) && l.object().IsStoredAs(x.stored[i], &x.scratch):
			l.offload(t, it.key, x.handles[i]) // the bytes match, so any writes in between do not matter
		default:
			t.ks.Tier.store.Delete(x.handles[i])
		}
	}
}

// lookAhead is how many items ahead Commit prefetches.
const lookAhead = 8

// prefetch loads the buckets and the records of items after i.
func (x *Transfer) prefetch(t *Txn, i int, hints *[lookAhead]Hint) {
	f := t.ks.Prefetcher()
	if half := i + lookAhead/2; half < len(x.items) {
		f.Record(&hints[half%lookAhead])
	}
	if next := i + lookAhead; next < len(x.items) {
		hints[next%lookAhead] = Hint{}
		if it := x.items[next]; it.table < len(it.part.tables) {
			hints[next%lookAhead] = f.Bucket(it.table, it.key.Hash)
		}
	}
}

// findAgain looks k up in a table of l.part, given by its ID for Keyspace.tableAt, and reports whether k exists and
// is not frozen. The value, and even the table, may have been replaced while the partition was unlocked.
func (l *location) findAgain(t *Txn, table int, k Key) bool {
	l.tb = t.ks.tableAt(l.part, table)
	if l.tb == nil {
		return false
	}
	t.use(l.part, l.tb.account)
	return l.seek(k) && l.part.frozenAt(l.object()) == nil
}

// offload replaces the value at l by the stub for a handle.
func (l *location) offload(t *Txn, k Key, handle tier.Handle) {
	o := l.object()
	access, shape, stub := o.Rec.Access(), o.ColdShape(), o.ColdStub(handle)
	o.CountCold(stub) // before Free, which may drop the last reference to a compression dictionary
	t.useBudget(l.part)
	o.Class().Free(o)
	copy(l.reshape(t, k.B, shape), stub[:])
	l.object().Rec.SetAccess(access) // undo reshape's update of the access bits
	t.ks.Tier.offloaded.Add(1)
}

func (x *Transfer) recall(t *Txn, l *location, i int) {
	stored, err := x.read.Value(i)
	if o := l.object(); err == nil && o.Cold() && o.Handle() == x.handles[i] {
		l.replaceStub(t, o.Load(stored))
	}
}

// Reset empties x.
func (x *Transfer) Reset() {
	const maxKept = 4 << 20
	for i := range x.pins {
		x.pins[i].Release()
	}
	if x.read != nil {
		x.read.Release()
	}
	clear(x.items)
	clear(x.stored)
	*x = Transfer{items: x.items[:0], stored: x.stored[:0], handles: x.handles[:0], buf: x.buf[:0], scratch: x.scratch}
	if cap(x.buf) > maxKept {
		x.buf = nil
	}
}

// Hand is the CLOCK hand that cycles through the keys of a Share, and finds idle values to move to the disk
// tier: see recency. Only one goroutine may use it, except for Movable and Keys.
//
// The hand moves through all partitions at the same pace. So each heap keeps getting free blocks for its new values,
// and no partition's values grow older than another's.
type Hand struct {
	ks         *Keyspace
	share      *Share
	partitions []handPartition
	sweep      Sweep
	laps       float64
	found      float64 // value of laps when the hand last picked a value to offload, or none was wanted
	keys       atomic.Int64

	// The bytes that cannot be offloaded are measured as those at the start of a lap, less those found movable. Summing
	// the records that stay in memory would miss memory that belongs to no record, and writers would then wait forever.
	// So that sum is only a lower bound, for laps in which new values make the difference too small.
	notMovable, staying atomic.Int64 // the sums of handPartition.last
}

// handPartition is where the hand is in one partition.
type handPartition struct {
	sweepPosition
	laps  float64
	stall event.Event
	keys  int // the partition's part of Hand.keys

	begun      bool
	this, last lapSums // of the running lap, and of the one before
}

// lapSums is a partition's part of the sums in its Hand.
type lapSums struct{ notMovable, staying int64 }

// NewHand returns the Hand of a Share in a keyspace with a tier.
func NewHand(s *Share) *Hand {
	return &Hand{ks: s.ks, share: s, partitions: make([]handPartition, len(s.ks.partitions))}
}

// Laps is how often the hand has gone round.
func (h *Hand) Laps() float64 { return h.laps }

// Keys is the number of keys that the hand has found at its last visit to each partition.
func (h *Hand) Keys() int64 { return h.keys.Load() }

// Movable estimates how many bytes of memory offloading all eligible values would free. The estimate is too high until
// the hand has completed a lap. Any goroutine may call it.
func (h *Hand) Movable() (bytes int64) {
	return max(h.share.Total().Load(offheap.Blocks)-max(h.notMovable.Load(), h.staying.Load()), 0)
}

// Gather visits the next records of one partition, for about ten microseconds, and adds idle values to x until it holds
// want bytes. If slow commands hold all partitions, it returns an event that fires when a particular one is released.
// The caller holds its worker lock and has no partition locked.
func (h *Hand) Gather(t *Txn, x *Transfer, want int64) (stall event.Event) {
	if want == 0 {
		h.found = h.laps
	}
	// Values that are read constantly never become idle. If several laps have found nothing else, offload them anyway.
	desperate := h.laps-h.found > lapsAfterRead+1
	return h.step(t, func(part *partition, table int, o value.Object) (movable, more bool) {
		if !h.ks.mayOffload(h.ks.tableAt(part, table), table, o) {
			return false, true
		}
		if k := KeyOf(o.Rec.Key()); want > 0 && (desperate || !part.recency(h.share).spares(k.Hash)) {
			if !x.addPlain(part, table, k, o) {
				return false, true
			}
			h.found = h.laps
		}
		return true, want == 0 || x.Bytes < want
	})
}

// GatherCold is like Gather, but adds cold values to x, to bring them back into memory. It never lets x exceed want
// bytes.
func (h *Hand) GatherCold(t *Txn, x *Transfer, want int64) (stall event.Event) {
	h.found = h.laps
	return h.step(t, func(part *partition, table int, o value.Object) (movable, more bool) {
		if o.Cold() && x.Bytes+int64(o.ColdLength()) <= want {
			x.addCold(h.ks, part, table, o)
		}
		return h.ks.mayOffload(h.ks.tableAt(part, table), table, o), true
	})
}

// AwaitPartition waits until a slow command releases any partition, or ctx ends. Call it, with no lock held, after
// Gather or GatherCold has returned a stall.
func (h *Hand) AwaitPartition(ctx context.Context) {
	ctx, wake := context.WithCancel(ctx)
	defer wake()
	for i := range h.partitions {
		subscription := h.partitions[i].stall.Subscribe(wake)
		defer subscription.Cancel()
	}
	<-ctx.Done()
}

// step visits records of the partition that is furthest behind. visit says whether a value may go cold.
func (h *Hand) step(t *Txn, visit func(part *partition, table int, o value.Object) (movable, more bool)) event.Event {
	part, at := h.next(t)
	if part == nil {
		return h.partitions[0].stall
	}
	defer t.Unlock()
	if !at.begun {
		// Nobody counts the bytes of a Share by partition. But all partitions begin a lap at about the same time.
		at.begun, at.this = true, lapSums{notMovable: h.share.Total().Load(offheap.Blocks) / int64(len(h.partitions))}
	}
	records := 0
	ended := h.sweep.advance(t, part, h.share, &at.sweepPosition, func(table int, o value.Object) bool {
		records++
		movable, more := visit(part, table, o)
		at.count(o, movable)
		return more
	})
	at.laps += h.lapShare(part, records)
	if ended {
		h.share.Tier.laps[part.index]++
		at.begun = false
		h.notMovable.Add(at.this.notMovable - at.last.notMovable)
		h.staying.Add(at.this.staying - at.last.staying)
		at.last = at.this
	}
	return event.Event{}
}

// count adds a record to the sums of this lap.
func (at *handPartition) count(o value.Object, movable bool) {
	record := offheap.RoundUp(o.Rec.Size())
	if !movable {
		at.this.staying += int64(record)
		return
	}
	stub := offheap.RoundUp(o.ColdShape().Size(len(o.Rec.Key())))
	at.this.staying += int64(stub)
	at.this.notMovable -= int64(record + o.Class().Outside(o) - stub)
}

// next locks the partition that is furthest behind, among those that no slow command holds. It returns nil if there is
// none.
func (h *Hand) next(t *Txn) (*partition, *handPartition) {
	for {
		best := -1
		for i := range h.partitions {
			if at := &h.partitions[i]; at.stall.Fired() && (best < 0 || at.laps < h.partitions[best].laps) {
				best = i
			}
		}
		if best < 0 {
			return nil, nil
		}
		at := &h.partitions[best]
		at.stall = t.Locks.LockPartitionUnlessStalled(best)
		if !at.stall.Exists() {
			at.laps = max(at.laps, h.laps) // a partition does not catch up on laps missed while stalled
			h.laps = at.laps
			return h.ks.partitions[best], at
		}
	}
}

// lapShare returns the fraction of a lap over part that the given number of records represents. It updates Keys.
func (h *Hand) lapShare(part *partition, records int) float64 {
	keys := 0
	for _, tb := range h.share.tablesFrom(part, 0) {
		keys += tb.d.Len()
	}
	at := &h.partitions[part.index]
	h.keys.Add(int64(keys - at.keys))
	at.keys = keys
	if keys == 0 {
		return 1
	}
	return float64(records) / float64(keys)
}
