package keyspace

import (
	"bytes"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"weak"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/list"
	"sigrun/internal/datatype/set"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
)

var testLimits = value.Limits{ListSize: -1, SetInts: 64, SetEntries: 64, SetValue: 64}

// TestSnapshotOfLargeValues checks snapshots of sets and lists that are saved in slices while they change, move between
// partitions and are deleted.
func TestSnapshotOfLargeValues(t *testing.T) {
	testkit.Slow(t)
	f := newFixture(t)
	r := rng.New(99)
	for i := range 2000 {
		mutateLarge(f.Txn, r, i)
	}
	testkit.Eventually(t, "both the walker and the writers to save elements", func() bool {
		walked, handed := snapshotsUnder(t, f, mutateLarge)
		return walked > 0 && handed > 0
	})
}

func mutateLarge(tx *Txn, r *rng.Source, n int) {
	tx.Select(int(r.Uint64n(4)))
	k := KeyOf(fmt.Appendf(nil, "key:%d", r.Uint64n(12)))
	o := KeyOf(fmt.Appendf(nil, "key:%d", r.Uint64n(12)))
	if flushOrSwap(tx, r, 20000) {
		return
	}
	tx.Lock([]Key{k, o})
	defer tx.Unlock()
	switch op := r.Uint64n(1000); {
	case !tx.Exists(k):
		storeLarge(tx, r, k)
	case op < 4:
		tx.Delete(k)
	case op < 14 && k.Hash != o.Hash:
		tx.Rename(k, o)
	case op < 17 && k.Hash != o.Hash:
		tx.CopyTo(k, int(r.Uint64n(4)), o)
	case op < 30:
		tx.Expiry().Set(k, tx.Now()+100_000)
	default:
		changeLarge(tx, r, k, n)
	}
}

// storeLarge makes k a set or a list.
func storeLarge(tx *Txn, r *rng.Source, k Key) {
	h := tx.Heap(k)
	if r.Uint64n(2) == 0 {
		s := set.New(h, value.KindSetPack)
		for range 1500 {
			s.Add(&testLimits, set.Text(member(r)))
		}
		tx.Store(k, s.Kind, s.Word, NoExpiry)
		return
	}
	l := list.New(h)
	for i := range 700 {
		pushLarge(&l, i, true)
	}
	tx.Store(k, l.Kind, l.Word, NoExpiry)
}

func member(r *rng.Source) []byte { return fmt.Appendf(nil, "member:%d", r.Uint64n(3000)) }

func pushLarge(l *list.List, n int, front bool) {
	b := bytes.Repeat([]byte{'a' + byte(n%26)}, 50+n%100)
	l.Grow(&testLimits, b)
	l.Push(b, front)
}

// changeLarge changes some elements of k.
func changeLarge(tx *Txn, r *rng.Source, k Key, n int) {
	m, _ := tx.Mutate(k)
	if set.Is(m.Object) {
		s := set.Of(m.Object)
		for range 3 {
			s.Add(&testLimits, set.Text(member(r)))
			s.Remove(set.Text(member(r)))
		}
		m.Set(s.Kind, s.Word)
		m.Changed(1)
		return
	}
	l := list.Of(m.Object)
	switch r.Uint64n(3) {
	case 0:
		l.Replace(int(r.Uint64n(uint64(l.Len()))), fmt.Appendf(nil, "%d", n))
	default:
		pushLarge(&l, n, n%2 == 0)
		if l.Len() > 600 {
			l.Drop(1+int(r.Uint64n(3)), n%3 == 0)
		}
	}
	m.Set(l.Kind, l.Word)
	m.Changed(1)
}

// TestHandOversAmongLargeValues checks how long the records that writers hand over stay queued while several large
// values are saved: for at most one value, or for one slice if values need not be contiguous.
func TestHandOversAmongLargeValues(t *testing.T) {
	const values, strings, size = 4, 4000, 1000
	for _, apart := range []bool{false, true} {
		f := newFixture(t)
		r := rng.New(5)
		f.LockAll()
		for i := range values {
			k := KeyOf(fmt.Appendf(nil, "large:%d", i))
			s := set.New(f.Heap(k), value.KindSet)
			for range 3000 {
				s.Add(&testLimits, set.Text(member(r)))
			}
			f.Store(k, s.Kind, s.Word, NoExpiry)
		}
		for i := range strings {
			f.Strings().Set(KeyOf(fmt.Append(nil, i)), make([]byte, size), NoExpiry)
		}
		saver := &rawSaver{apart: apart}
		c := f.Global().StartSnapshot(saver, saver)
		for i := range values {
			f.Mutate(KeyOf(fmt.Appendf(nil, "large:%d", i))) // freezes the value, so that it is saved first
		}
		f.Unlock()
		f.workerLock.Unlock()
		next, most := 0, 0
		got := &rawReader{t: t, apart: apart, values: newContent()}
		err := c.Walk(func(p []byte) error {
			was := got.open
			got.read(p)
			if apart || was == "" && got.open != "" {
				most = max(most, int(f.ks.SnapshotBytes()))
			}
			if got.open != "" && next < strings {
				overwrite(f, next)
				next++
			}
			return nil
		})
		f.workerLock.Lock()
		if err != nil || len(got.values[0]) != values+strings {
			t.Fatalf("%d of %d keys were saved: %v", len(got.values[0]), values+strings, err)
		}
		limit := 0
		if apart {
			limit = 8 * (size + 100) // a slice emits up to four pieces, and those of the last slice are being emitted
		}
		if next < 100 || most > limit || apart && most < size {
			t.Errorf("apart %v: %d records were handed over; of them %d bytes waited, want at most %d",
				apart, next, most, limit)
		}
	}
}

// One script can freeze thousands of values, and each gets a buffer when it is saved.
func TestSavedValuesLeaveNoBuffers(t *testing.T) {
	const values = 10
	f := newFixture(t)
	f.LockAll()
	for i := range values {
		k := KeyOf(fmt.Append(nil, i))
		s := set.New(f.Heap(k), value.KindSet)
		for n := range freezeFrom {
			s.Add(&testLimits, set.Text(fmt.Append(nil, "member:", n)))
		}
		f.Store(k, s.Kind, s.Word, NoExpiry)
	}
	saver := &rawSaver{}
	c := f.Global().StartSnapshot(saver, saver)
	for i := range values {
		f.Mutate(KeyOf(fmt.Append(nil, i)))
	}
	f.Unlock()
	f.workerLock.Unlock()
	first, kept := weak.Make(c.frozen[0]), true
	testkit.NoError(t, c.Walk(func([]byte) error {
		if c.Saved() == values/2 {
			runtime.GC()
			kept = first.Value() != nil
		}
		return nil
	}))
	f.workerLock.Lock()
	if kept {
		t.Error("the snapshot keeps the state of a value that it has saved")
	}
}

// overwrite changes string i.
func overwrite(f *fixture, i int) {
	k := KeyOf(fmt.Append(nil, i))
	f.workerLock.Lock()
	f.Locks.LockOne(k.Hash)
	f.Strings().Set(k, []byte("new"), NoExpiry)
	f.Unlock()
	f.workerLock.Unlock()
}

// TestLargeValueLeavesEarly: the walker unlocks the partition of a large value after one bucket if
// somebody waits for it.
func TestLargeValueLeavesEarly(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("nobody knows here who waits for a mutex")
	}
	f := newFixture(t)
	k := KeyOf([]byte("large"))
	f.LockAll()
	s := set.New(f.Heap(k), value.KindSet)
	for i := range 3000 {
		s.Add(&testLimits, set.Text(fmt.Append(nil, i)))
	}
	f.Store(k, s.Kind, s.Word, NoExpiry)
	saver := &rawSaver{}
	c := f.Global().StartSnapshot(saver, saver)
	f.Mutate(k) // freezes the value, so that it is saved first
	f.Unlock()
	f.workerLock.Unlock()

	large := c.frozen[0]
	part := c.lockHome(large)
	// The hash seed decides how many members a bucket has, and it may have none. So the
	// expectations come from the table.
	var afterSlice uint64
	for work := 0; work < walkRecords; {
		members, next := large.table.Scan(part.heap, afterSlice, nil)
		work += len(members) + 1 // a bucket counts like a member
		afterSlice = next
	}
	_, pos, _ := c.elements(large, part, 0, nil)
	if pos != afterSlice {
		t.Errorf("while nobody waited, the walker stopped at %#x; want a whole slice, up to %#x", pos, afterSlice)
	}

	var other sync.WaitGroup
	other.Go(func() {
		part.mu.Lock()
		defer part.mu.Unlock()
	})
	testkit.Eventually(t, "the partition is wanted", part.mu.Wanted)
	bucket, afterBucket := large.table.Scan(part.heap, pos, nil)
	saver.elements.Store(0)
	_, pos, _ = c.elements(large, part, pos, nil)
	if saved := int(saver.elements.Load()); saved != len(bucket) || pos != afterBucket {
		t.Errorf("while somebody waited, the walker saved %d members up to %#x; want one bucket, %d up to %#x",
			saved, pos, len(bucket), afterBucket)
	}
	c.unlock()
	other.Wait()
	testkit.NoError(t, c.Walk(func([]byte) error { return nil }))
	f.workerLock.Lock()
}
