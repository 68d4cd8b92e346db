package keyspace

import (
	"math"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// A key is gone for clients from the moment it expires, but deleting it needs its partition's lock. A timer or a heap
// entry for each key would cost memory, and time on every write. So a key is deleted when it is found to have expired:
//
//   - Every lookup compares the expiry with the Txn's time (Txn.find). That time is frozen, so no key expires in the
//     middle of a command.
//   - The Sweeper finds the keys that nobody asks for. Sampling would leave a share of them in memory. Instead each
//     segment of a table knows its earliest expiry, so a round can cover all keys and skip what is not due.
//
// Either way the Observer hears of the deletion, and puts it into the feed. A replica must wait for that deletion,
// because its clock differs and a command that extends the key's life may be on its way. With KeepExpired it hides
// expired keys from its clients, but not from the commands of its primary (see Replay).

// Expiry sets and reads when keys expire, as of a Txn's frozen time.
type Expiry struct{ t *Txn }

// Expiry returns t's view of the expiry times of keys.
func (t *Txn) Expiry() Expiry { return Expiry{t} }

// Set makes k expire at ms, or never if ms is NoExpiry, and
// reports whether k exists.
func (e Expiry) Set(k Key, ms clock.UnixMilli) bool {
	t := e.t
	var l location
	if !t.find(k, &l) {
		return false
	}
	l.beforeChange(t, k)
	l.part.changed(t, k)
	switch rec := l.object().Rec; {
	case rec.HasExpiry() != (ms >= 0): // the record gains or loses a field
		shape := rec.Shape()
		shape.Expiry = ms
		t.buf = append(t.buf[:0], rec.Value()...)
		copy(l.reshape(t, k.B, shape), t.buf)
	case ms >= 0:
		rec.SetExpiry(ms)
		l.tb.d.SetExpiry(l.d, l.part.heap, &l.pos, true, ms)
	}
	return true
}

// Hides reports whether o has expired, so that t treats it as absent.
func (e Expiry) Hides(o value.Object) bool {
	t := e.t
	return o.Rec.HasExpiry() && o.Rec.Expiry() < t.now && !(t.in(Replay) && t.ks.keepExpired.Load())
}

// Due returns the earliest expiry time of k and of the parts of its value, such as hash fields. ok is false if nothing
// expires. t has locked the partition of k.
func (e Expiry) Due(k Key) (ms clock.UnixMilli, ok bool) {
	t := e.t
	ms = math.MaxInt64
	o, found := t.LookupRaw(k)
	if found && o.Rec.HasExpiry() {
		ms = o.Rec.Expiry()
	}
	if found && o.Rec.Kind() == dict.KindTimed {
		ms = min(ms, o.Class().Due(o))
	}
	return ms, ms != math.MaxInt64
}

// Past reports whether setting this expiry should delete the key at once: the time has come, and
// this server deletes expired keys. ms may be negative.
func (e Expiry) Past(ms clock.UnixMilli) bool {
	t := e.t
	return ms <= t.now && !t.in(Import) && !t.ks.keepExpired.Load()
}

// Horizon returns the cutoff time for parts of values, such as hash fields: t treats those that expire before it as
// absent.
func (e Expiry) Horizon() clock.UnixMilli {
	t := e.t
	if t.in(Import) || t.in(Replay) && t.ks.keepExpired.Load() {
		return math.MinInt64
	}
	return t.now
}

// Sweeper deletes expired keys and expired parts of values, in rounds over all tables. It skips a partition that a slow
// command holds. The zero value is ready.
type Sweeper struct {
	db, partition int
	pos           uint64
	refs          []offheap.Ref
	key           []byte
	parts         parts
	volatile      bool
	dbs           []int // the databases that had keys with an expiry when Sweep was called
}

// Volatile reports whether the last Sweep met any key, or part of a value, with an expiry. If not,
// there is nothing to sweep until a command has run.
func (s *Sweeper) Volatile() bool { return s.volatile }

// Sweep deletes expired keys while more returns true, and reports whether it completed a round. It
// locks one partition at a time, and calls more after every segment: a few hundred keys at most, or
// sweepParts parts. The owner of t holds its worker lock.
func (s *Sweeper) Sweep(t *Txn, more func() bool) (done bool) {
	if t.ks.keepExpired.Load() {
		return true
	}
	here, mode := t.db, t.mode
	t.mode |= NoTouch // expiring a field does not count as an access to its key
	defer func() { t.db, t.mode = here, mode }()
	s.volatile = false
	s.dbs = t.ks.populated[expiringKeys].sorted(s.dbs)
	if _, found := slices.BinarySearch(s.dbs, s.db); !found && len(s.dbs) > 0 {
		s.nextDatabase()
	}
	for n := len(s.dbs) * len(t.ks.partitions); n > 0; {
		next := min(t.ks.populated[expiringKeys].next(s.db, s.partition), len(t.ks.partitions))
		if skipped := next - s.partition; skipped > 0 {
			n -= skipped
			s.advance(t.ks, skipped)
			continue
		}
		t.db = s.db
		if s.segment(t) {
			n--
			s.advance(t.ks, 1)
		}
		if !more() {
			return n == 0
		}
	}
	return true
}

// Expire deletes k if it has expired, or else some expired parts of its value. It does so in
// spite of KeepExpired. t has locked the partition of k.
func (s *Sweeper) Expire(t *Txn, k Key) {
	var l location
	if t.find(k, &l) {
		s.parts.expire(t, k, sweepParts)
	} else {
		t.deleteKeptExpired(&l, k)
	}
}

// advance moves on by n partitions, at most to the end of the database.
func (s *Sweeper) advance(ks *Keyspace, n int) {
	s.partition, s.pos = s.partition+n, 0
	if s.partition == len(ks.partitions) {
		s.nextDatabase()
	}
}

func (s *Sweeper) nextDatabase() {
	i, _ := slices.BinarySearch(s.dbs, s.db+1)
	s.db, s.partition, s.pos = s.dbs[i%len(s.dbs)], 0, 0
}

// segment deletes what expired in the next segment, or some of it, and reports
// whether that was the last one of its table.
func (s *Sweeper) segment(t *Txn) (last bool) {
	part := t.ks.partitions[s.partition]
	if t.Locks.LockPartitionUnlessStalled(part.index).Exists() {
		s.volatile = true // the partition may have keys with an expiry, so ask for another round
		return true
	}
	defer t.Unlock()
	t.forgetIfEmpty(part, expiringKeys)
	d := &part.tableOf(s.db).d
	s.volatile = s.volatile || d.Expires()+d.Timed() > 0
	due := func(rec dict.Rec) clock.UnixMilli {
		o := value.Object{Heap: part.heap, Rec: rec}
		return o.Class().Due(o)
	}
	var next uint64
	s.refs, next = d.Expired(part.heap, s.pos, t.now-1, due, s.refs[:0])
	left := sweepParts
	for _, r := range s.refs {
		s.key = append(s.key[:0], dict.At(part.heap, r).Key()...) // copy the key: the Observer runs after the free
		if t.Hidden(s.key) {
			break // a segment belongs to one hash slot, so its other keys are hidden too
		}
		k := KeyOf(s.key)
		if !t.Exists(k) { // the lookup deletes an expired key; if k survives, only some of its fields are due
			continue
		}
		left -= s.parts.expire(t, k, left)
		if left <= 0 {
			return false // the next call does the rest of the segment
		}
	}
	s.pos = next
	return next == 0
}

// sweepParts is about how many expired parts of values, such as hash fields, are deleted per hold of a partition's
// lock.
const sweepParts = 512

// parts is a list of byte strings copied into one buffer, such as the names of deleted hash fields or keys.
type parts struct {
	bytes []byte // earlier views stay valid when it grows
	views [][]byte
}

func (p *parts) add(b []byte) {
	p.bytes = append(p.bytes, b...)
	p.views = append(p.views, p.bytes[len(p.bytes)-len(b):])
}

func (p *parts) reset() { p.bytes, p.views = p.bytes[:0], p.views[:0] }

// expire deletes about n expired parts of k's value, such as hash fields, and returns how many. It deletes the key if
// no part is left.
func (p *parts) expire(t *Txn, k Key, n int) int {
	// Check the kind first, because Mutate must not meet a cold value that has not been loaded.
	if o, ok := t.LookupRaw(k); !ok || o.Rec.Kind() != dict.KindTimed {
		return 0
	}
	m, ok := t.Mutate(k)
	if !ok {
		return 0
	}
	p.reset()
	kind, left := m.Class().Expire(m.Object, t.now, n, p.add)
	if len(p.views) == 0 {
		return 0
	}
	m.Set(kind, m.Word())
	m.Changed(0) // no command has made this change, so it does not count
	t.Stats.Parts += uint64(len(p.views))
	if left == 0 {
		m.Remove()
	}
	if t.observer != nil {
		t.observer.FieldsExpired(t, k.B, p.views, left == 0)
	}
	return len(p.views)
}
