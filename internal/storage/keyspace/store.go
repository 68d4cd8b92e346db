package keyspace

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Special values for an expiry argument.
const (
	NoExpiry clock.UnixMilli = -1 // the key lives until it is deleted
	KeepTTL  clock.UnixMilli = -2 // the key keeps the expiry that it has
)

// put creates or overwrites the record of k with shape s, and returns its value bytes for the caller to fill. found is
// the result of Txn.find. Any blocks of the old value are freed.
func (l *location) put(t *Txn, k Key, found bool, s dict.Shape) []byte {
	t.noteStored(k)
	if !found {
		l.part.changed(t, k)
		if s.Expiry == KeepTTL {
			s.Expiry = NoExpiry
		}
		return l.insert(t, k, s)
	}
	l.beforeChange(t, k)
	l.part.changed(t, k)
	o := l.object()
	if o.Rec.Kind() >= dict.KindBlob { // a shorter string has nothing outside its record
		if o.Compressed() {
			t.noteOverwrite(k, o)
		}
		t.useBudget(l.part)
		l.forget(o)
		t.ks.free(l.part, o)
	}
	if s.Expiry == KeepTTL {
		s.Expiry = expiryOf(o.Rec)
	}
	return l.reshape(t, k.B, s)
}

// filled adds the new value of k to its table's type counts, expiries, tag index and maintenance list. Call it after
// put for all types but strings.
func (l *location) filled(t *Txn, k Key, kind dict.Kind) {
	l.tb.counts.add(kind, 1)
	l.part.census.note(l.tb)
	if kind == dict.KindTimed {
		l.seek(k) // inserting a record does not find its position
		l.notePartsDue(value.ClassOf(kind).Due(l.object()))
	}
	class := value.ClassOf(kind)
	if class.Tags != nil {
		o, _ := t.LookupRaw(k)
		l.announceNew(t, o.Rec.Key())
		l.tb.tag(o)
	}
	if class.Listing != nil {
		if o, _ := t.LookupRaw(k); o.Listed() {
			l.list(k.B)
		}
	}
}

// forget takes o, which is about to leave the table at l, out of the table's counts and tags.
func (l *location) forget(o value.Object) {
	l.tb.counts.add(o.Rec.Kind(), -1)
	l.part.census.note(l.tb)
	if l.tb.tags != nil && o.HasTags() {
		l.tb.setTags(o.Rec.Key(), nil)
	}
}

func expiryOf(r dict.Rec) clock.UnixMilli {
	if r.HasExpiry() {
		return r.Expiry()
	}
	return NoExpiry
}

// insert adds a new record for a key that find didn't find.
func (l *location) insert(t *Txn, k Key, s dict.Shape) []byte {
	t.deleteKeptExpired(l, k)
	if l.tb == l.part.none {
		l.tb = t.addTable(l.part)
		l.d = l.tb.d.For(k.Hash)
	}
	t.useBudget(l.part)
	h := l.part.heap
	r := h.Alloc(s.Size(len(k.B)), offheap.Records)
	v := s.Write(h.Ptr(r), k.B)
	rec := dict.At(h, r)
	policy := t.policy()
	rec.SetAccess(t.access.Fresh(policy))
	// A new record counts as saved, so that a running snapshot leaves it out.
	epoch := uint8(t.ks.epoch.Load() & 1)
	if t.ks.inverted != nil && t.ks.inverted.Has(k.Slot()) {
		epoch ^= 1
	}
	if l.tb.column != nil {
		epoch = 0 // see Global.Replace
	}
	rec.SetEpoch(epoch)
	t.noteResized(l.part)
	l.tb.d.Insert(l.d, h, k.Hash, r)
	if policy.Adaptive() {
		l.admit(t, r, k.Hash)
	}
	l.noteGain(t, s.Expiry)
	return v
}

// noteGain tells the census, the agenda and Share.populated that the table at l has a new or reshaped record.
func (l *location) noteGain(t *Txn, expiry clock.UnixMilli) {
	l.part.census.note(l.tb)
	t.ks.notePopulated(l.part, l.tb, t.db)
	l.noteDue(expiry)
}

// notePartsDue notes that a part of the value at l, which is of dict.KindTimed, expires at ms.
func (l *location) notePartsDue(ms clock.UnixMilli) {
	l.d.NoteDue(l.part.heap, &l.pos, ms)
	l.noteDue(max(ms, 0))
}

// reshape rewrites the record at l with shape s, in place if the block size stays the same. It returns the value bytes,
// whose content is undefined. key may point into the record itself.
func (l *location) reshape(t *Txn, key []byte, s dict.Shape) []byte {
	h := l.part.heap
	old := l.pos.Ref()
	rec := dict.At(h, old)
	access, epoch, had := rec.Access(), rec.Epoch(), rec.HasExpiry()
	timed := rec.Kind() == dict.KindTimed
	size := s.Size(len(key))
	r := old
	if offheap.RoundUp(size) != offheap.RoundUp(rec.Size()) {
		t.useBudget(l.part)
		r = h.Alloc(size, offheap.Records)
	}
	v := s.Write(h.Ptr(r), key)
	rec = dict.At(h, r)
	rec.SetAccess(access)
	rec.SetEpoch(epoch)
	if r != old {
		l.pos.SetRef(r)
		h.Free(old, offheap.Records)
	}
	t.access.Touch(rec, eviction.Write)
	if had || s.Expiry >= 0 {
		l.tb.d.SetExpiry(l.d, h, &l.pos, had, s.Expiry)
		l.noteGain(t, s.Expiry)
	}
	if had != rec.HasExpiry() && t.policy() == eviction.VolatileAdaptive {
		l.expiryToggled(t)
	}
	if is := s.Kind == dict.KindTimed; is != timed {
		l.tb.d.SetTimed(l.d, is)
		l.noteGain(t, NoExpiry)
	}
	return v
}

// Reserve sizes the empty tables of t's database for about n keys in all, so that they need not
// grow during a load. The owner holds its worker lock and has no partition locked.
func (t *Txn) Reserve(n int) {
	each := n / len(t.ks.partitions) * 4 / 5 // aim low: a segment that is too small grows
	for _, part := range t.ks.partitions {
		t.Locks.LockPartition(part.index)
		if tb := part.selected(t); tb != part.none { // a far database gets no table that might stay empty
			part.use(tb.account)
			tb.d.Reserve(part.heap, each)
		}
		t.Unlock()
	}
}

// Delete deletes k and reports whether it was there.
func (t *Txn) Delete(k Key) bool {
	var l location
	if !t.find(k, &l) {
		if t.ks.Forecast.Samples(k.Hash) {
			t.sampleChange(k, true) // a larger cache might have had the key
		}
		return false
	}
	l.beforeChange(t, k)
	l.remove(t, k)
	return true
}

// Rename moves the value of src, which must exist, to dst, with its expiry. What dst
// held is deleted. A cold value is recalled if an index covers dst. If that fails, nothing
// changes and the error is a *ColdError.
func (t *Txn) Rename(src, dst Key) error { return t.move(src, t.db, dst) }

// Move moves the value of k to database db. What k held there is deleted. It fails like Rename.
func (t *Txn) Move(k Key, db int) error { return t.move(k, db, k) }

// move transfers the value from one record to another. Blocks outside the record stay where they
// are, even in the heap of another partition: see offheap.Heap.Free.
func (t *Txn) move(src Key, db int, dst Key) error {
	var l location
	if !t.find(src, &l) {
		return nil
	}
	if o := l.object(); o.Cold() && t.ks.indexNeeds(l.tb, db, dst.B, o) {
		if err := t.Cold().LoadKey(src); err != nil {
			return err
		}
		l.recall(t, src)
	}
	defer func(dirty int) { t.result.Changes = dirty + 1 }(t.result.Changes) // a move counts as one change
	// This may freeze the value, so it comes before moveFrozen.
	l.beforeChange(t, src)
	o := l.object()
	s := o.PrepareRename()
	t.buf = append(t.buf[:0], o.Rec.Value()...)
	if db != t.db {
		to := t.ks.OpenAccount(db)
		defer to.Close()
		l.transfer(t.ks, to)
	}
	moveFrozen(l.part, t.ks.partitionOf(dst.Hash), o)
	l.unlink(t, src)
	t.putBuffer(db, dst, s)
	return nil
}

// transfer has another Account pay for what the value at l holds outside its record.
func (l *location) transfer(ks *Keyspace, to *Account) {
	o, from := l.object(), &l.tb.account.bytes
	move := func(f offheap.Figure, n int64) {
		from.Add(f, -n)
		to.bytes.Add(f, n)
	}
	n := int64(o.ExactOutside())
	move(offheap.Blocks, n)
	if o.Cold() {
		n = ks.Tier.store.Footprint(o.Handle())
		move(offheap.Cold, n)
		move(offheap.ColdValues, 1)
	}
	to.bytes.NotePiece(min(from.Piece.Load(), n))
	if f := l.part.frozenAt(o); f != nil {
		f.account = to
	}
}

// putBuffer makes dst, in database db, a record of shape s whose value is t.buf.
func (t *Txn) putBuffer(db int, dst Key, s dict.Shape) {
	defer t.Select(t.db)
	t.db = db
	var to location
	found := t.find(dst, &to)
	copy(to.put(t, dst, found, s), t.buf)
	to.filled(t, dst, s.Kind)
}

// CopyTo stores a copy of the value of src, which must exist, with its expiry, under
// dst in database db. What dst held is deleted.
func (t *Txn) CopyTo(src Key, db int, dst Key) {
	var l location
	if !t.find(src, &l) {
		return
	}
	o := l.readable(t)
	t.buf = append(t.buf[:0], o.Rec.Value()...)
	defer t.Select(t.db)
	t.Select(db)
	o.Class().Copy(t.Heap(dst), t.buf, o)
	t.putBuffer(db, dst, o.PrepareRename())
}

// Heap is where the blocks of k's value come from, until t turns to another database. t has locked the partition of k.
func (t *Txn) Heap(k Key) *offheap.Heap {
	part := t.ks.partitionOf(k.Hash)
	l := location{part: part, tb: part.selected(t)}
	if l.tb == part.none { // the blocks need an Account
		l.tb = t.addTable(part)
		l.noteEmptied(t)
	}
	t.use(part, l.tb.account)
	t.useBudget(part)
	return part.heap
}

// Store makes k hold a value whose blocks come from Heap(k), with the given
// expiry, and reports whether the key is new. What k held is freed.
func (t *Txn) Store(k Key, kind dict.Kind, word uint64, expiry clock.UnixMilli) (added bool) {
	invariant.Assert(kind >= dict.KindOther, "a string is stored as a word")
	var l location
	found := t.find(k, &l)
	dict.PutWord(l.put(t, k, found, dict.Shape{Kind: kind, Expiry: expiry}), word)
	l.filled(t, k, kind)
	return !found
}

// remove deletes the record at l. The caller has called beforeChange.
func (l *location) remove(t *Txn, k Key) {
	t.useBudget(l.part)
	t.ks.free(l.part, l.object())
	l.unlink(t, k)
}

// unlink deletes the record at l, but does not free the value's blocks outside the record.
func (l *location) unlink(t *Txn, k Key) {
	l.part.noteChange(t, k, true)
	l.forget(l.object())
	r := l.pos.Ref()
	t.noteResized(l.part)
	l.tb.d.Delete(l.d, l.part.heap, &l.pos)
	if l.tb.adaptive != nil {
		l.tb.adaptive.deleted(r, k.Hash)
	}
	l.part.heap.Free(r, offheap.Records)
	if l.tb.counted && l.tb.d.Len() == 0 {
		l.noteEmptied(t)
	}
}
