package streamlog

import (
	"bytes"
	"iter"
	"unsafe"

	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// Producers is a view of what a stream remembers so that it adds no message twice. For each producer, a record maps
// the idempotent ID (IID) of a message to the ID of its entry. Records outlive their entries.
//
//	table ── byName   tree: (hash of the name, serial) → producer
//	           producer ─┬─ byName   tree: (hash of the IID, serial) → record
//	                     └─ byAge    tree: (serial, hash of the IID)
//
// Each producer and record gets the next serial number, which keeps equal hashes apart. Finding, adding and
// removing a record take O(log n). A producer has at least one record.
type Producers struct{ s Stream }

// Producers returns a view of the stream's idempotent producers.
func (s Stream) Producers() Producers { return Producers{s} }

// Retention says how much a stream remembers of each producer.
type Retention struct {
	Seconds int // a record's lifetime from the time in its entry's ID; 1 to MaxSeconds
	Records int // 1 to MaxRecords
}

// The limits of a Retention.
const (
	MaxSeconds = 86_400
	MaxRecords = 10_000
)

// DefaultRetention is the retention of a new stream.
var DefaultRetention = Retention{Seconds: 100, Records: 100}

// Valid reports whether r is within its limits.
func (r Retention) Valid() bool {
	return 1 <= r.Seconds && r.Seconds <= MaxSeconds && 1 <= r.Records && r.Records <= MaxRecords
}

// Summary has the figures of a stream's producers.
type Summary struct {
	Retention
	InUse              bool   // see Producers.Use
	Producers, Tracked uint64 // how many producers and records there are
	Added, Duplicates  uint64 // how many records and repeats there have ever been
}

// Producer is a copy of a producer.
type Producer struct {
	Name    []byte
	Records []Record // oldest first
}

// Record says which entry a message has become.
type Record struct {
	IID []byte
	ID  ID
}

// Layouts of the off-heap blocks for producers.
type (
	producerTable struct {
		byName            tree
		serial            uint64 // the last serial number assigned
		records           uint64
		added, duplicates uint64
		expireFrom        ID // the key in byName at which Expire goes on
	}
	producer struct {
		label
		byName, byAge tree
	}
	record struct {
		label
		id ID
	}
)

func (a arena) producer(r offheap.Ref) *producer { return (*producer)(a.h.Ptr(r)) }
func (a arena) record(r offheap.Ref) *record     { return (*record)(a.h.Ptr(r)) }

// swapped turns a key of byName into that of byAge, and back.
func swapped(key ID) ID { return ID{key.Seq, key.Ms} }

// findNamed looks a block up in a tree whose keys begin with the hashes of names. r is 0 if there is none.
func (t *tree) findNamed(a arena, name []byte) (key ID, r offheap.Ref) {
	hash := dict.Hash(name)
	for p := t.seek(a, ID{Ms: hash}); p.ok() && p.id().Ms == hash; p.next() {
		r = offheap.Ref(p.words()[0])
		if bytes.Equal(a.nameOf(r), name) {
			return p.id(), r
		}
	}
	return ID{}, 0
}

// table is nil unless the producers are in use.
func (p Producers) table() *producerTable {
	if p.s.r.producers == 0 {
		return nil
	}
	return (*producerTable)(p.s.h.Ptr(p.s.r.producers))
}

// Use notes that the stream uses producers from now on, even if it has none.
func (p Producers) Use() {
	if p.s.r.producers == 0 {
		p.s.r.producers = p.s.arena().alloc(int(unsafe.Sizeof(producerTable{})))
		*p.table() = producerTable{}
	}
}

// Summary returns the stream's retention and producer statistics.
func (p Producers) Summary() Summary {
	sum := Summary{Retention: Retention{int(p.s.r.seconds), int(p.s.r.records)}}
	if t := p.table(); t != nil {
		sum.InUse = true
		sum.Producers, sum.Tracked = t.byName.count, t.records
		sum.Added, sum.Duplicates = t.added, t.duplicates
	}
	return sum
}

// SetRetention forgets all producers, and sets how much is remembered from now on. r must be valid.
func (p Producers) SetRetention(r Retention) {
	for t := p.table(); t != nil && t.byName.count > 0; {
		p.removeLast()
	}
	p.s.r.seconds, p.s.r.records = uint32(r.Seconds), uint16(r.Records)
}

// SetTotals sets Summary.Added and Summary.Duplicates. It implies Use.
func (p Producers) SetTotals(added, duplicates uint64) {
	p.Use()
	p.table().added, p.table().duplicates = added, duplicates
}

// CountDuplicate counts a repeated message. It implies Use.
func (p Producers) CountDuplicate() {
	p.Use()
	p.table().duplicates++
}

// Find returns the ID of the entry that a message of the producer with this name has become.
func (p Producers) Find(name, iid []byte) (id ID, ok bool) {
	t, a := p.table(), p.s.arena()
	if t == nil {
		return id, false
	}
	_, r := t.byName.findNamed(a, name)
	if r != 0 {
		_, r = a.producer(r).byName.findNamed(a, iid)
	}
	if r == 0 {
		return id, false
	}
	return a.record(r).id, true
}

// Add makes a copy of rec the newest record of the producer with this name. It replaces the record with the same
// IID, or else the oldest one if the producer has as many as it may. It implies Use.
func (p Producers) Add(name []byte, rec Record) {
	p.Use()
	t, a := p.table(), p.s.arena()
	key, r := t.byName.findNamed(a, name)
	if r == 0 {
		key, r = p.addNamed(&t.byName, int(unsafe.Sizeof(producer{})), name)
		p.shield(key, 0)
		a.producer(r).byName, a.producer(r).byAge = tree{}, tree{}
	}
	p.shield(key, r)
	of := a.producer(r)
	if old, found := of.byName.findNamed(a, rec.IID); found != 0 {
		p.removeRecord(of, old)
	} else if of.byAge.count == uint64(p.s.r.records) {
		oldest, _ := of.oldest(a)
		p.removeRecord(of, oldest)
	}
	key, r = p.addNamed(&of.byName, int(unsafe.Sizeof(record{})), rec.IID)
	a.record(r).id = rec.ID
	of.byAge.insert(a, 0, swapped(key))
	t.records++
	t.added++
}

// addNamed adds a block of size bytes and a name to a tree for findNamed.
func (p Producers) addNamed(to *tree, size int, name []byte) (key ID, r offheap.Ref) {
	p.table().serial++
	key, r = ID{dict.Hash(name), p.table().serial}, p.s.arena().newNamed(size, name)
	to.insert(p.s.arena(), 1, key)[0] = uint64(r)
	return key, r
}

// oldest returns the first record by age, and its key in byName.
func (of *producer) oldest(a arena) (key ID, rec *record) {
	first := of.byAge.seek(a, ID{})
	key = swapped(first.id())
	words, _ := of.byName.find(a, key)
	return key, a.record(offheap.Ref(words[0]))
}

// removeRecord removes the record with this key in byName.
func (p Producers) removeRecord(of *producer, key ID) {
	a := p.s.arena()
	words, _ := of.byName.find(a, key)
	a.free(offheap.Ref(words[0]))
	of.byName.remove(a, key)
	of.byAge.remove(a, swapped(key))
	p.table().records--
}

// remove removes the producer r, which has this key, with its records.
func (p Producers) remove(key ID, r offheap.Ref) {
	p.shield(key, r)
	a := p.s.arena()
	of := a.producer(r)
	p.table().records -= of.byAge.count
	for of.byName.count > 0 {
		of.byName.dropLeaf(a, func(words []uint64) { a.free(offheap.Ref(words[0])) })
	}
	of.byAge.dropSome(a, MaxRecords)
	a.free(r)
	p.table().byName.remove(a, key)
}

func (p Producers) removeLast() {
	last := p.table().byName.seekBack(p.s.arena(), MaxID)
	p.remove(last.id(), offheap.Ref(last.words()[0]))
}

// Expire removes the records whose retention has ended at now (Unix milliseconds), and the producers that have no
// others. It looks at about n records, and reports whether it has completed a round over all producers. Otherwise
// the next call goes on with that round.
func (p Producers) Expire(now int64, n int) (done bool) {
	t := p.table()
	for t != nil {
		next := t.byName.seek(p.s.arena(), t.expireFrom)
		if !next.ok() {
			t.expireFrom = ID{}
			break
		}
		if n <= 0 {
			return false
		}
		t.expireFrom = next.id().Next()
		n -= 1 + p.expire(next.id(), offheap.Ref(next.words()[0]), now)
	}
	return true
}

// expire removes the expired records of one producer, and the producer too if none remain. It stops at the first
// unexpired record, and returns how many it has removed.
func (p Producers) expire(key ID, r offheap.Ref, now int64) (removed int) {
	const millisPerSecond = 1000
	horizon := uint64(max(now-int64(p.s.r.seconds)*millisPerSecond, 0))
	of := p.s.arena().producer(r)
	for ; of.byAge.count > 0; removed++ {
		oldest, rec := of.oldest(p.s.arena())
		if rec.id.Ms > horizon {
			return removed
		}
		p.shield(key, r)
		p.removeRecord(of, oldest)
	}
	p.remove(key, r)
	return removed
}

// All goes through copies of the producers, in an order that differs between processes. They must not change
// meanwhile.
func (p Producers) All() iter.Seq[Producer] {
	return func(yield func(Producer) bool) {
		t, a := p.table(), p.s.arena()
		if t == nil {
			return
		}
		for at := t.byName.seek(a, ID{}); at.ok(); at.next() {
			if !yield(a.copyProducer(offheap.Ref(at.words()[0]))) {
				return
			}
		}
	}
}

func (a arena) copyProducer(r offheap.Ref) Producer {
	of := a.producer(r)
	p := Producer{Name: bytes.Clone(a.nameOf(r)), Records: make([]Record, 0, of.byAge.count)}
	var iids []byte // shared buffer for all IIDs
	for at := of.byAge.seek(a, ID{}); at.ok(); at.next() {
		words, _ := of.byName.find(a, swapped(at.id()))
		rec, from := offheap.Ref(words[0]), len(iids)
		iids = append(iids, a.nameOf(rec)...)
		p.Records = append(p.Records, Record{IID: iids[from:], ID: a.record(rec).id})
	}
	return p
}

// copyTo copies the producers to a stream that has none, and the same retention.
func (p Producers) copyTo(to Producers) {
	for from := range p.All() {
		for _, rec := range from.Records {
			to.Add(from.Name, rec)
		}
	}
	if t := p.table(); t != nil {
		to.SetTotals(t.added, t.duplicates)
	}
}

// freeSome frees about n blocks, and reports whether nothing is left.
func (p Producers) freeSome(n int) (done bool) {
	t := p.table()
	if t == nil {
		return true
	}
	for before := t.records; t.byName.count > 0; p.removeLast() {
		if before-t.records > uint64(max(n, 0)) {
			return false
		}
	}
	p.s.arena().free(p.s.r.producers)
	p.s.r.producers = 0
	return true
}
