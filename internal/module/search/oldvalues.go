package search

import (
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/ds/dict"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/index"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// An index.Snapshot keeps the index as it was, but a query also reads the keys. So a writer copies a value before it
// changes that, and hands the copy to the queries that have paused. One copy of each key is enough for a query.
//
// A short query never pauses, and should cost writers nothing. So a query asks for old values only from its first pause
// on. At that moment a writer may already have changed a key without copying it, and not yet have updated the index.
// When it updates the index, it marks the old value as missed. A query that needs a missed value restarts.

// oldValues keeps the previous values of one index's keys for paused queries. It is safe for concurrent use.
type oldValues struct {
	index *Index
	count atomic.Int32 // len(sets)

	mu   sync.Mutex // guards sets and their contents, and oldValue.holders
	sets []*valueSet

	heapMu sync.Mutex // guards heap; separate from mu so that a long copy does not block queries
	heap   *offheap.Heap
}

// oldValue is the copy of a value.
type oldValue struct {
	ref     offheap.Ref // the record that holds the copy
	holders int
}

// valueSet is the old values of one query.
type valueSet struct {
	snapshot *index.Snapshot      // nil until the query has taken its snapshot
	byKey    map[string]*oldValue // a nil entry means the key changed without being copied

	// The query reads these without the lock.
	bytes      atomic.Int64 // resident memory; 0 while byKey is empty
	missedDocs atomic.Bool  // an indexed key changed without being copied
	overflowed atomic.Bool  // the set exceeded its memory limit and gets no more values
}

// oldValueBytes is about how many resident bytes an entry of a valueSet takes, besides its key and its copy.
const oldValueBytes = 128

func (set *valueSet) add(key []byte, v *oldValue, size int) {
	if set.byKey == nil {
		set.byKey = map[string]*oldValue{}
	}
	set.byKey[string(key)] = v
	set.bytes.Add(oldValueBytes + Resident(len(key)) + int64(size))
}

func (set *valueSet) lacks(key []byte) bool {
	_, known := set.byKey[string(key)]
	return !known && !set.overflowed.Load()
}

// open returns a set that writers fill from now on. The caller has to close it.
func (o *oldValues) open() *valueSet {
	o.mu.Lock()
	defer o.mu.Unlock()
	set := new(valueSet)
	o.sets = append(o.sets, set)
	o.count.Add(1)
	o.index.service.valueSets.Add(1)
	return set
}

// begin attaches the query's snapshot to set. The caller has held the index's lock since taking the snapshot.
func (o *oldValues) begin(set *valueSet, snapshot *index.Snapshot) {
	o.mu.Lock()
	defer o.mu.Unlock()
	set.snapshot = snapshot
}

// close frees a set. That takes time, so the caller must hold no lock, and close calls pause periodically.
func (o *oldValues) close(set *valueSet, pause func()) {
	const valuesPerSlice = 512
	o.mu.Lock()
	o.sets = slices.DeleteFunc(o.sets, func(other *valueSet) bool { return other == set })
	o.count.Add(-1)
	o.index.service.valueSets.Add(-1)
	o.mu.Unlock()

	done := 0
	for _, v := range set.byKey {
		done++
		if done%valuesPerSlice == 0 {
			pause()
		}
		o.mu.Lock()
		unused := v.release()
		o.mu.Unlock()
		if unused {
			o.free(v)
		}
	}
}

// release takes one holder from v, which may be nil, and reports whether that was the last.
func (v *oldValue) release() (unused bool) {
	if v == nil {
		return false
	}
	v.holders--
	return v.holders == 0
}

// find returns the value that key had at the set's snapshot. If changed is false, the current value applies. missed
// means that the key changed without being copied. The caller has locked the key's partition, so no write to the key is
// in progress.
func (o *oldValues) find(set *valueSet, key []byte) (old value.Object, changed, missed bool) {
	if set == nil || set.bytes.Load() == 0 {
		return old, false, false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	v, changed := set.byKey[string(key)]
	if v == nil {
		return old, changed, changed
	}
	return o.object(v), true, false
}

func (o *oldValues) object(v *oldValue) value.Object {
	return value.Object{Heap: o.heap, Rec: dict.At(o.heap, v.ref)}
}

// needed reports whether any query still needs a copy of key's value.
func (o *oldValues) needed(key []byte) bool {
	if o.count.Load() == 0 {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.sets, func(set *valueSet) bool { return set.lacks(key) })
}

// preserve hands a copy of the present value of a key to the queries that lack it. The key's partition is locked.
func (o *oldValues) preserve(key []byte, present value.Object) {
	if !document.Is(present, o.index.Schema().JSON) || !o.needed(key) {
		return
	}
	size := present.Class().Outside(present)
	room := o.index.memory().writeLimit().Kept - int64(size)
	var v *oldValue
	if room >= 0 {
		v = o.copy(present)
	}

	o.mu.Lock()
	for _, set := range o.sets {
		switch {
		case !set.lacks(key):
		case set.bytes.Load() > room:
			set.overflowed.Store(true)
		default:
			set.add(key, v, size)
			v.holders++
		}
	}
	unused := v.release()
	o.mu.Unlock()
	if unused {
		o.free(v)
	}
}

// copy returns a copy whose only holder is the caller.
func (o *oldValues) copy(present value.Object) *oldValue {
	o.heapMu.Lock()
	defer o.heapMu.Unlock()
	if o.heap == nil {
		o.heap = offheap.NewPrivateHeap(present.Heap.Space())
	}
	shape := present.Rec.Shape()
	shape.Expiry = -1
	ref, word := dict.NewRecord(o.heap, offheap.Records, shape, nil)
	present.Class().Copy(o.heap, word, present)
	return &oldValue{ref: ref, holders: 1}
}

func (o *oldValues) free(v *oldValue) {
	o.heapMu.Lock()
	defer o.heapMu.Unlock()
	old := o.object(v)
	old.Class().Free(old)
	o.heap.Free(v.ref, offheap.Records)
	if o.heap.Used() == 0 {
		o.heap.Trim()
	}
}

// changed is called for a changed key, with the index locked, just before the index is updated. It also aborts queries
// whose retained old data exceed the memory limit of a write.
func (o *oldValues) changed(key []byte, m *Memory) {
	if o.count.Load() == 0 {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, set := range o.sets {
		switch {
		case set.snapshot == nil: // the query is going to see this change
			o.forget(set, key)
		case set.overflowed.Load() || set.bytes.Load()+set.snapshot.Held() > m.writeLimit().Kept:
			set.overflowed.Store(true)
			set.snapshot.Abort(budget.ErrMemory)
		case set.lacks(key):
			set.add(key, nil, 0)
			if o.index.Docs.ByKey(key).Exists() {
				set.missedDocs.Store(true)
			}
		}
	}
}

func (o *oldValues) forget(set *valueSet, key []byte) {
	if v := set.byKey[string(key)]; v.release() {
		o.free(v)
	}
	delete(set.byKey, string(key))
}
