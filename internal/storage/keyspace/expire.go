package keyspace

import (
	"math"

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
//     table and each of its segments know their earliest expiry, so a round can cover all keys and skip what is
//     not due.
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
		l.part.census.note(l.tb)
		l.noteDue(ms)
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
	o, found := e.t.LookupRaw(k)
	if !found {
		return notDue, false
	}
	ms = dueOf(o)
	return ms, ms != notDue
}

// dueOf returns the earliest expiry time of o and of its parts, or notDue.
func dueOf(o value.Object) clock.UnixMilli {
	ms := notDue
	if o.Rec.HasExpiry() {
		ms = o.Rec.Expiry()
	}
	if o.Rec.Kind() == dict.KindTimed {
		ms = min(ms, o.Class().Due(o))
	}
	return ms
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

// Sweeper deletes expired keys and expired parts of values, in rounds over the tables that are due. It skips a
// partition that a slow command holds. The zero value is ready.
type Sweeper struct {
	begun int    // how many partitions this round has come to
	dbs   []int  // the databases that are left to sweep in the last of them; the last one is next
	pos   uint64 // in the table of that database
	refs  []offheap.Ref
	key   []byte
	parts parts
}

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
	for s.findDue(t) {
		s.segment(t)
		if !more() {
			return false
		}
	}
	s.begun = 0
	return true
}

// findDue makes sure that there is a database in s.dbs, and returns false if the round has none left.
func (s *Sweeper) findDue(t *Txn) bool {
	for ; len(s.dbs) == 0 && s.begun < len(t.ks.partitions); s.begun++ {
		part := t.ks.partitions[s.begun]
		if part.agenda.next.Load() < t.now && !t.Locks.LockPartitionUnlessStalled(part.index).Exists() {
			s.dbs = part.agenda.tables.appendDue(s.dbs, 0, t.now)
			t.Unlock()
		}
	}
	return len(s.dbs) > 0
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

// segment deletes what expired in the next segment, or some of it.
func (s *Sweeper) segment(t *Txn) {
	part := t.ks.partitions[s.begun-1]
	if t.Locks.LockPartitionUnlessStalled(part.index).Exists() {
		s.dbs, s.pos = nil, 0
		return
	}
	defer t.Unlock()
	t.db = s.dbs[len(s.dbs)-1]
	tb := part.tableOf(t.db)
	due := func(rec dict.Rec) clock.UnixMilli {
		o := value.Object{Heap: part.heap, Rec: rec}
		return o.Class().Due(o)
	}
	var next uint64
	s.refs, next = tb.d.Expired(part.heap, s.pos, t.now-1, due, s.refs[:0])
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
			return // the next call does the rest of the segment
		}
	}
	s.pos = next
	if next == 0 {
		s.dbs = trimmed(s.dbs[:len(s.dbs)-1])
		part.agenda.set(tb, t.ks.earliest(part, tb))
	}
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
