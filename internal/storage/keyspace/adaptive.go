package keyspace

import (
	"fmt"
	"math"
	"unsafe"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/eviction/adaptive"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Under an adaptive policy, each table has an adaptive.Policy of its own. So the partition's lock guards it, and it
// follows its keys through swaps and flushes. Under volatile-adaptive it knows only the keys with an expiry: a key
// enters when it gains one, and leaves when it loses it. rotation.go decides which table gives up a key.
//
// After a switch from another policy, the records still have that policy's access bits, and may look new without being
// in the queue. Rewriting all of them at once would stop the server. So the table is converted a bucket at a time, with
// each insertion and each step. Until that is done, all its keys count as old.

// adaptiveTable presents a table to its policy. It implements adaptive.Table, with references to records as keys.
type adaptiveTable struct {
	policy   *adaptive.Policy
	recent   adaptive.Recent
	ks       *Keyspace
	part     *partition
	tb       *table
	volatile bool // only keys with an expiry may be evicted
	size     int  // the bytes that count in Keyspace.Used

	hand uint64 // scan position of the bucket that the CLOCK hand is in
	// unseen is the number of records in the hand's bucket that are still to be visited, or wholeBucket if the hand has
	// just arrived there.
	unseen int

	converting bool
	converted  uint64 // scan position at which convertBucket continues

	// Evictors update these fields as they go round the tables: see rotation.go.
	steps  float64 // policy steps granted to the table and not yet taken
	hidden int     // number of keys in hidden hash slots at the table's last turn
}

const wholeBucket = math.MaxInt

// adaptiveOf returns the adaptiveTable of tb, and creates it if necessary.
func (ks *Keyspace) adaptiveOf(part *partition, tb *table) *adaptiveTable {
	if tb.adaptive == nil {
		a := &adaptiveTable{ks: ks, part: part, tb: tb, unseen: wholeBucket}
		a.volatile = tb.account.policy.Policy().Volatile()
		a.policy = adaptive.NewPolicy(a)
		a.recent = tb.account.Share().generations.NewRecent()
		a.recent.Count(tb.d.Count(a.volatile, nil))
		a.accountSize()
		tb.adaptive = a
	}
	return tb.adaptive
}

func (tb *table) dropAdaptive() {
	if a := tb.adaptive; a != nil {
		a.recent.Close()
		a.setSize(0)
		tb.adaptive = nil
	}
}

// account brings Keyspace.Used and the counts of Share.generations up to date.
func (a *adaptiveTable) account() {
	a.recent.Report(a.tb.d.Count(a.volatile, nil))
	a.accountSize()
}

func (a *adaptiveTable) accountSize() {
	size := int(unsafe.Sizeof(*a)+unsafe.Sizeof(*a.policy)) + a.policy.Size() + a.recent.Size()
	if size != a.size {
		a.setSize(size)
	}
}

func (a *adaptiveTable) setSize(size int) {
	a.tb.charge(int64(size - a.size))
	a.ks.policyUsed.Add(int64(size - a.size))
	a.size = size
}

// PolicyBytes is the part of Used that an adaptive policy takes. It lies on the Go heap.
func (ks *Keyspace) PolicyBytes() int64 { return ks.policyUsed.Load() }

// restartAdaptive resets the adaptive state of tb after its policy or its Share has changed.
func (ks *Keyspace) restartAdaptive(part *partition, tb *table) {
	tb.dropAdaptive()
	if tb.account.policy.Policy().Adaptive() && tb.d.Len() > 0 {
		ks.adaptiveOf(part, tb).converting = true
	}
}

// convertBucket overwrites the previous policy's access bits in the next bucket with the state adaptive.Old. Each key
// gets one hit, so that keys in use have one lap of the CLOCK hand in which to be hit again.
func (a *adaptiveTable) convertBucket() {
	var room [16]offheap.Ref
	refs, next := a.tb.d.Scan(a.part.heap, a.converted, room[:0])
	for _, r := range refs {
		a.SetState(adaptive.Key(r), adaptive.Old.Hit())
	}
	a.converted, a.converting = next, next != 0
}

// admit tells the policy about record r, which has just been inserted or has gained an expiry.
func (l *location) admit(t *Txn, r offheap.Ref, hash uint64) {
	a, k := t.ks.adaptiveOf(l.part, l.tb), adaptive.Key(r)
	replayed := t.in(Replay)
	switch {
	case a.converting:
		a.convertBucket()
	case !a.covers(k):
	case replayed:
		a.policy.Replayed(k, a.stable(hash))
	default:
		a.policy.Added(k, a.stable(hash))
	}
	if a.covers(k) {
		a.addRecent(t, a.stable(hash))
	}
}

// noteRecent protects k, which is being changed, from eviction. admit does so for a key that enters the policy.
func (tb *table) noteRecent(t *Txn, k Key) {
	a := tb.adaptive
	if a == nil {
		return
	}
	if a.volatile {
		if o, exists := a.part.lookup(tb, k); !exists || !o.Rec.HasExpiry() {
			return
		}
	}
	a.addRecent(t, a.stable(k.Hash))
}

func (a *adaptiveTable) addRecent(t *Txn, hash uint64) {
	if t.in(restoring) {
		a.recent.Restore(hash, t.restoredAge)
		a.recent.Count(a.tb.d.Count(a.volatile, nil))
		a.accountSize()
		return
	}
	a.recent.Add(hash)
	slot, _ := a.recent.Slots(hash)
	offheap.Prefetch(unsafe.Pointer(slot))
	a.account()
}

// Restore makes the keys that t stores from now on count as written at that age, and not as written now. It is for a
// loader, and holds until End or Begin.
func (t *Txn) Restore(age adaptive.Age) { t.mode, t.restoredAge = t.mode|restoring, age }

// Age returns how recently o, a value of the selected database, was written, as far as an adaptive policy knows.
func (t *Txn) Age(o value.Object) adaptive.Age {
	_, tb := t.locate(KeyOf(o.Rec.Key()))
	return tb.age(o)
}

func (tb *table) age(o value.Object) adaptive.Age {
	if a := tb.adaptive; a != nil {
		return a.recent.Age(a.stable(KeyOf(o.Rec.Key()).Hash))
	}
	return adaptive.NotRecent
}

// showAge puts the age of o, a value of tb, in the place of its adaptive.State, where a Saver finds it with SavedAge.
// That way it also gets into the copies of the record that are saved later. The caller must put the access bits back
// before it unlocks the partition.
func (c *Snapshot) showAge(tb *table, o value.Object) (access uint32) {
	access = o.Rec.Access()
	if tb.snapshotAges {
		o.Rec.SetAccess(eviction.WithState(access, adaptive.State(tb.age(o))))
	}
	return access
}

// SavedAge returns the age of a value that a Saver is given, if the snapshot has begun under an adaptive policy.
func SavedAge(o value.Object) adaptive.Age { return adaptive.Age(eviction.StateOf(o.Rec.Access())) }

// expiryToggled tells a volatile policy that the record at l has gained or lost its expiry.
func (l *location) expiryToggled(t *Txn) {
	a, k := t.ks.adaptiveOf(l.part, l.tb), adaptive.Key(l.pos.Ref())
	if a.covers(k) {
		l.admit(t, l.pos.Ref(), a.Hash(k))
	} else {
		a.release(k, a.Hash(k))
	}
}

// deleted tells the policy that record r has left the table. r has not been freed yet.
func (a *adaptiveTable) deleted(r offheap.Ref, hash uint64) {
	switch k := adaptive.Key(r); {
	case a.tb.d.Len() == 0:
		a.tb.dropAdaptive() // a flush skips empty tables, so they must own no memory
	case a.covers(k):
		a.release(k, a.stable(hash))
	}
}

// release takes k out of the policy.
func (a *adaptiveTable) release(k adaptive.Key, hash uint64) {
	a.recent.Remove(hash)
	if a.State(k).IsNew() {
		a.policy.RemovedNew(hash)
	}
	a.SetState(k, adaptive.Old)
	a.account()
	if a.tb.d.Count(a.volatile, nil) == 0 && !a.converting {
		a.tb.dropAdaptive() // eviction no longer visits this table, so nothing else would free the policy's memory
	}
}

// step takes one step of the policy, and returns its victim, if any. See adaptive.Policy.Force for force.
func (a *adaptiveTable) step(force bool) (victim adaptive.Key, ok bool) {
	if a.converting {
		a.convertBucket()
	}
	if force {
		return a.policy.Force()
	}
	a.prefetch()
	return a.policy.Step()
}

// prefetch starts loading what the next steps need. The keys at the front of the queue left the CPU's caches long ago,
// and finding one takes two dependent loads: its bucket, then its record.
func (a *adaptiveTable) prefetch() {
	const bucketAhead, recordAhead = 4, 2
	heap := a.part.heap
	if hash, ok := a.policy.Upcoming(bucketAhead); ok {
		a.tb.d.For(hash).Prefetch(heap, hash)
		offheap.Prefetch(unsafe.Pointer(a.policy.GhostWord(hash)))
		current, previous := a.recent.Slots(hash)
		offheap.Prefetch(unsafe.Pointer(current))
		offheap.Prefetch(unsafe.Pointer(previous))
	}
	if hash, ok := a.policy.Upcoming(recordAhead); ok {
		if bucket, tag := a.tb.d.For(hash).Prefetch(heap, hash); bucket != nil {
			dict.PrefetchRecord(heap.Space(), bucket, tag)
		}
	}
}

func (a *adaptiveTable) record(k adaptive.Key) dict.Rec { return dict.At(a.part.heap, offheap.Ref(k)) }

func (a *adaptiveTable) covers(k adaptive.Key) bool { return !a.volatile || a.record(k).HasExpiry() }

func (a *adaptiveTable) Len() int { return max(a.tb.d.Count(a.volatile, nil)-a.hidden, 0) }

func (a *adaptiveTable) IsRecent(hash uint64) bool { return a.recent.Has(a.stable(hash)) }

func (a *adaptiveTable) Hash(k adaptive.Key) uint64 { return a.stable(KeyOf(a.record(k).Key()).Hash) }

// stable clears the bits of a Key.Hash that change when a Slotted keyspace is opened in the same process: see KeyOf.
func (a *adaptiveTable) stable(hash uint64) uint64 {
	if a.ks.slotted {
		return hash
	}
	return hash >> dict.SpareBits << dict.SpareBits
}

func (a *adaptiveTable) State(k adaptive.Key) adaptive.State {
	s := eviction.StateOf(a.record(k).Access())
	if a.converting {
		return s &^ adaptive.New
	}
	return s
}

func (a *adaptiveTable) SetState(k adaptive.Key, s adaptive.State) {
	rec := a.record(k)
	rec.SetAccess(eviction.WithState(rec.Access(), s))
}

func (a *adaptiveTable) FindNew(hash uint64) (adaptive.Key, bool) {
	var room [4]offheap.Ref
	for _, r := range a.tb.d.For(hash).Candidates(a.part.heap, hash, room[:0]) {
		if k := adaptive.Key(r); a.State(k).IsNew() && a.Hash(k) == hash {
			return k, true
		}
	}
	return 0, false
}

// Next advances the CLOCK hand and returns the key under it, if any. It rereads the hand's bucket each time, because
// the table changes between steps. It goes through the bucket backwards, so that deleting a victim usually does not
// move the unseen records. Now and then a key is visited twice in a lap or not at all, which does no harm.
func (a *adaptiveTable) Next() (k adaptive.Key, ok bool) {
	var room [32]offheap.Ref
	refs, next := a.tb.d.ScanSome(a.part.heap, a.hand, a.part.subtablesOf(a.ks, a.ks.hidden, false), room[:0])
	if a.unseen == wholeBucket {
		for _, r := range refs {
			dict.PrefetchRef(a.part.heap, r)
		}
	}
	a.unseen = min(a.unseen, len(refs))
	for a.unseen > 0 && !ok {
		a.unseen--
		k = adaptive.Key(refs[a.unseen])
		ok = a.covers(k)
	}
	if a.unseen == 0 {
		a.hand, a.unseen = next, wholeBucket
	}
	return k, ok
}

// check compares the policy's count of new keys with the records.
func (a *adaptiveTable) check() error {
	found := 0
	var refs []offheap.Ref
	for pos, more := uint64(0), true; more; more = pos != 0 {
		refs, pos = a.tb.d.Scan(a.part.heap, pos, refs[:0])
		for _, r := range refs {
			if a.State(adaptive.Key(r)).IsNew() {
				found++
			}
		}
	}
	if found != a.policy.NewKeys() {
		return fmt.Errorf("it counts %d new keys, and holds %d", a.policy.NewKeys(), found)
	}
	return nil
}
