package keyspace

import (
	"errors"

	"sigrun/internal/base/invariant"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/storage/tier"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/sys/vfs"
)

// No handler sees the stub of a cold value, unless its command needs no values. A lookup returns a plain copy of the
// record instead, which lies in the partition's heap but in no table. Usually the copy is freed after the command, so
// reading a cold value writes nothing and displaces nothing. If the command is about to change the key, or the value is
// read often, the copy takes the place of the stub: the value is recalled.
//
// A lookup cannot fail, so the copy has to exist before it. Prepare and LoadKey make copies, and return the disk's
// errors while the command has changed nothing yet. They wait for the disk with the partitions locked, unless a Fetch
// holds the bytes already.

// Cold gives a Txn the content of cold values. The executor prepares the keys that a command declares. A handler calls
// LoadKey for any other key whose value it needs, before its first change and before it begins its reply.
//
// Needed, LoadKey, Load and Recall also work in a keyspace without a tier.
type Cold struct{ t *Txn }

// Cold returns t's view of the cold values.
func (t *Txn) Cold() Cold { return Cold{t} }

// Tiered reports whether t's keyspace has a tier.
func (t *Txn) Tiered() bool { return t.cold.tier != nil }

// coldState is the part of a Txn that concerns cold values.
type coldState struct {
	tier   *Tier // nil if there is no disk tier
	wanted bool  // see Cold.Want
	detach func(wait func())

	copies      map[uint32]coldCopy // in-memory copies of cold values, by tier.Handle.ID
	copiedBytes int64
}

// recordCopy is a plain copy of a record, which is in no table.
type recordCopy struct {
	heap   *offheap.Heap
	record offheap.Ref
	payer  *offheap.Account // the command may have turned to another database by the time that the copy is freed
}

func copyIn(h *offheap.Heap, record offheap.Ref) recordCopy { return recordCopy{h, record, h.Account} }

func (c recordCopy) object() value.Object { return value.ObjectAt(c.heap, c.record) }

func (c recordCopy) free() {
	c.heap.Account, c.payer = c.payer, c.heap.Account
	value.FreeRecord(c.heap, c.record)
	c.heap.Account = c.payer
}

type coldCopy struct {
	recordCopy
	counted bool // a read of this copy has been reported to Tier.noteRead
}

// ColdError is the reply to a command that cannot get its cold values.
type ColdError struct {
	Err error // the tier's read error; nil if the values together exceed the memory limit
}

// UnreadableReply begins the text of a ColdError that has an Err.
const UnreadableReply = "IOERR can't read the value from the disk tier: "

// Error implements error.
func (e *ColdError) Error() string {
	if e.Err == nil {
		return "OOM the command needs more values from the disk tier than fit into memory"
	}
	return UnreadableReply + vfs.Reason(e.Err)
}

// IsColdError reports whether err is a *ColdError.
func IsColdError(err error) bool {
	_, is := err.(*ColdError)
	return is
}

// Unwrap returns Err.
func (e *ColdError) Unwrap() error { return e.Err }

// SetDetach sets the function through which the Txn waits for the disk. detach must call wait, and can let other work
// run meanwhile. By default the Txn releases its worker lock during the wait, unless it has locked all partitions.
func (c Cold) SetDetach(detach func(wait func())) { c.t.cold.detach = detach }

// Want sets whether lookups return in-memory copies of cold values rather than their stubs, and returns the previous
// setting. It frees the copies made so far. Mutate needs a copy regardless of this setting.
func (c Cold) Want(values bool) (before bool) {
	s := &c.t.cold
	s.freeCopies()
	before, s.wanted = s.wanted, values
	return before
}

// Needed reports whether the running command wants values (see Want) and any value in the keyspace is cold. If it
// returns false, no key in the locked partitions needs loading until they are unlocked.
func (c Cold) Needed() bool { return c.t.cold.wanted && c.t.cold.tier.InUse() }

// CopiedBytes returns the length of the cold values that have been loaded since the last call of Want.
func (c Cold) CopiedBytes() int64 { return c.t.cold.copiedBytes }

func (s *coldState) freeCopies() {
	s.copiedBytes = 0
	if len(s.copies) == 0 {
		return
	}
	for _, c := range s.copies {
		c.free()
	}
	const worthKeeping = 8
	if len(s.copies) > worthKeeping {
		s.copies = nil
	}
	clear(s.copies)
}

// findCold looks k up, fills in l, and reports whether k exists and has a cold value. Unlike find, it never deletes an
// expired key.
func (t *Txn) findCold(k Key, l *location) bool {
	l.part, l.tb = t.locate(k)
	l.d = l.tb.d.For(k.Hash)
	cold := l.d.Find(l.part.heap, k.Hash, k.B, &l.pos) && l.object().Cold()
	return cold && (t.in(Import) || !t.Expiry().Hides(l.object()))
}

// Prepare loads in-memory copies of the cold values of keys, so that looking them up cannot fail. If the disk has lost
// a value, its key is evicted where the eviction policy allows it. The error is a *ColdError.
func (c Cold) Prepare(keys []Key) error {
	if len(keys) == 1 {
		return c.copyAll(keys)
	}
	for len(keys) > 0 {
		n, err := c.prepareSome(keys)
		if err != nil {
			return err
		}
		keys = keys[n:]
	}
	return nil
}

// prepareSome loads the cold values of as many leading keys as fit into one batch of reads, and returns the number of
// keys handled.
func (c Cold) prepareSome(keys []Key) (n int, err error) {
	f := c.newFetch(1)
	n = c.Collect(&f, keys)
	if f.Empty() {
		return n, nil
	}
	defer f.Release()
	c.t.awaitValues(f.batch)
	return n, c.copyAll(keys[:n])
}

func (c Cold) copyAll(keys []Key) error {
	var l location
	for _, k := range keys {
		if !c.t.findCold(k, &l) {
			continue
		}
		_, err := c.Load(l.object())
		if err == nil {
			continue
		}
		if evicted := tier.IsLoss(errors.Unwrap(err)) && l.evictLost(c.t, k); !evicted {
			return err
		}
	}
	return nil
}

// LoadKey loads an in-memory copy of k's value if it is cold, so that k can be looked up until the command ends or
// unlocks. It evicts nothing, so earlier lookups stay valid. The error is a *ColdError.
func (c Cold) LoadKey(k Key) error {
	var l location
	if !c.t.Tiered() || !c.t.findCold(k, &l) {
		return nil
	}
	c.t.useBudget(l.part)
	_, err := c.Load(l.object())
	return err
}

// RecallCopied moves the cold values of keys back into memory if the Txn has already loaded copies of them. It does not
// read the disk.
func (c Cold) RecallCopied(keys []Key) {
	var l location
	for _, k := range keys {
		if len(c.t.cold.copies) > 0 && c.t.findCold(k, &l) {
			l.recallIfCopied(c.t, k)
		}
	}
}

// Load returns o, or an in-memory copy if o is cold. The copy is valid until Want is called, the Txn unlocks, or the
// key changes. Until then the copies add up, and Load fails once as much again does not fit. Load may wait
// for the disk. The error is a *ColdError.
func (c Cold) Load(o value.Object) (value.Object, error) {
	if !o.Cold() {
		return o, nil
	}
	s, handle := &c.t.cold, o.Handle()
	if copied, ok := s.copies[handle.ID]; ok {
		return copied.object(), nil
	}
	if !c.Fits(s.copiedBytes) {
		return o, &ColdError{}
	}
	b := s.tier.store.NewBatch()
	defer b.Release()
	b.Add(handle)
	c.t.awaitValues(b)
	stored, err := b.Value(0)
	if err != nil {
		s.tier.noteUnreadable(o, err)
		return o, &ColdError{err}
	}
	copied := coldCopy{recordCopy: copyIn(o.Heap, o.Load(stored))}
	if s.copies == nil {
		s.copies = map[uint32]coldCopy{}
	}
	s.copies[handle.ID] = copied
	s.copiedBytes += int64(o.ColdLength())
	return copied.object(), nil
}

// Recall moves o back into memory if it is cold, and returns the object to use instead of o. o must belong to the
// selected database. The error is a *ColdError.
func (c Cold) Recall(o value.Object) (value.Object, error) {
	if !o.Cold() {
		return o, nil
	}
	t, k := c.t, KeyOf(o.Rec.Key())
	if _, err := c.Load(o); err != nil {
		return o, err
	}
	var l location
	l.part, l.tb = t.locate(k)
	found := l.seek(k)
	invariant.Assert(found, "recalling a value of another database")
	l.recallIfCopied(t, k)
	return l.object(), nil
}

func (tr *Tier) noteUnreadable(o value.Object, err error) {
	if tr.Unreadable != nil {
		tr.Unreadable(o.Rec.Key(), err)
	}
}

// awaitValues returns when b is done. t keeps its partitions meanwhile.
func (t *Txn) awaitValues(b *tier.Batch) {
	if b.Done() {
		return
	}
	t.cold.tier.syncReads.Add(1)
	switch {
	case t.cold.detach != nil:
		t.cold.detach(b.Wait)
	case t.Locks.All():
		b.Wait()
	default:
		t.Locks.Detach(locking.Working)
		b.Wait()
		t.Locks.Reattach()
	}
}

// loaded returns the copy that Prepare or LoadKey has made of the cold value at l. A missing copy is a bug in the
// command, from which release builds recover by reading the value now. If that read fails, loaded panics, because no
// reply would be correct.
func (l *location) loaded(t *Txn) value.Object {
	if invariant.Enabled {
		_, copied := t.cold.copies[l.object().Handle().ID]
		invariant.Assert(copied, "a cold value is looked up without Cold.Prepare or Cold.LoadKey")
	}
	t.useBudget(l.part)
	o, err := t.Cold().Load(l.object())
	invariant.Assert(err == nil, "a cold value that nobody has loaded cannot be read")
	return o
}

// readable returns the value at l. For a cold value it returns the loaded copy, or the stub if the command needs no
// values.
func (l *location) readable(t *Txn) value.Object {
	if o := l.object(); !o.Cold() || !t.cold.wanted {
		return o
	}
	return l.loaded(t)
}

// readTiered returns the value at l, as readable does, and records the read for the disk tier. A cold value that is
// read repeatedly is moved back into memory.
func (l *location) readTiered(t *Txn, k Key) value.Object {
	stub := l.object()
	if !stub.Cold() {
		l.part.recency(t.account.Share()).noteRead(k.Hash)
		return stub
	}
	if !t.cold.wanted {
		return stub
	}
	o, id := l.loaded(t), stub.Handle().ID
	c := t.cold.copies[id]
	if c.counted {
		return o
	}
	c.counted = true
	t.cold.copies[id] = c
	if t.account.Share().Tier.noteRead(stub) {
		l.recallIfCopied(t, k)
		l.part.recency(t.account.Share()).noteRead(k.Hash)
	}
	return o
}

// recall moves the value at l back into memory if it is cold. Prepare or LoadKey must have loaded its copy.
func (l *location) recall(t *Txn, k Key) {
	if l.object().Cold() {
		l.loaded(t)
		l.recallIfCopied(t, k)
	}
}

// recallIfCopied replaces the stub at l with t's in-memory copy of the value, if there is one. Objects that refer to
// the copy stay valid. It is called before each change of a key, so that no copy is ever out of date.
func (l *location) recallIfCopied(t *Txn, k Key) {
	if !l.object().Cold() {
		return
	}
	id := l.object().Handle().ID
	if c, ok := t.cold.copies[id]; ok {
		delete(t.cold.copies, id)
		t.noteWrite(l.part, k) // first, because k may be a view of the stub
		l.replaceStub(t, c.record)
	}
}

// replaceStub puts a plain record in the place of the cold one at l.
func (l *location) replaceStub(t *Txn, record offheap.Ref) {
	stub, plain, old := l.object(), l.part.object(record), l.pos.Ref()
	plain.Rec.SetAccess(stub.Rec.Access())
	plain.Rec.SetEpoch(stub.Rec.Epoch())
	l.pos.SetRef(record)
	value.FreeRecord(l.part.heap, old)
	t.cold.tier.recalled.Add(1)
}

// noteWrite notes that k has been written, in a keyspace with a tier.
func (t *Txn) noteWrite(part *partition, k Key) {
	part.recency(t.account.Share()).noteWrite(k.Hash)
	if t.cold.tier.settings.Load().Always {
		t.noteTouched(k)
	}
}
