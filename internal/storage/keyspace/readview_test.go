package keyspace

import (
	"slices"
	"testing"

	"sigrun/internal/storage/value"
)

// kindTagged is a type whose word is its only tag. No module is a part of this test, so any of their kinds is free.
const kindTagged = value.KindSeries

func init() {
	tags := func(o value.Object) []uint64 { return []uint64{o.Rec.Word()} }
	value.RegisterModule(&value.Class{Tags: tags, Free: func(value.Object) {}}, kindTagged)
}

// announced lists the keys that a Listener has heard of.
type announced []string

func (a *announced) Changing(key []byte, _ value.Object, _ bool) {
	if !slices.Contains(*a, string(key)) {
		*a = append(*a, string(key))
	}
}

// A read view that opens between two changes of a transaction must see both. If it got a before-image for the second
// change, it would show only the first.
func TestReadViewInTheMiddleOfATransactionSeesAllOfIt(t *testing.T) {
	f := newFixture(t)
	a, b := KeyOf([]byte("a")), KeyOf([]byte("b"))
	var heard announced
	f.Lock([]Key{a, b})
	f.Store(a, kindTagged, 1, NoExpiry)
	in := f.ks.NewTxn(f.workerLock, nil).NewReadView(&heard)
	f.Store(b, kindTagged, 1, NoExpiry)
	f.Unlock()
	if got := slices.Sorted(in.Candidates([][]uint64{{1}})); len(heard) > 0 || len(got) != 2 {
		t.Errorf("the view was told of %q and finds %q, want no announcements and 2 keys", heard, got)
	}

	f.Lock([]Key{a, b})
	f.Delete(a)
	in.End()
	f.Unlock()
	f.Lock([]Key{b})
	f.Delete(b)
	f.Unlock()
	if !slices.Equal(heard, announced{"a"}) {
		t.Errorf("the instant has heard of %q, want only the key that was deleted before its end", heard)
	}
}

// A flushed table is freed in slices, between which a query may come to its partition.
func TestReadViewReadsATableThatIsHalfFreed(t *testing.T) {
	const keys = 400
	f := newFixture(t)
	f.LockAll()
	for i := range keys {
		f.Store(KeyOf([]byte{byte(i), byte(i >> 8)}), kindTagged, 1, NoExpiry)
	}
	f.Unlock()
	var heard announced
	in := f.NewReadView(&heard)
	defer in.End()

	for _, part := range f.ks.partitions {
		tb := part.tables[0]
		part.tables[0] = f.ks.newTable(f.ks.accounts.none)
		pos := f.ks.drain(part, tb, 0, 1)
		defer func() { f.ks.drain(part, tb, pos, keys) }()
	}
	left := 0
	for key := range in.Candidates(nil) {
		if _, ok := in.Lookup(key); ok {
			left++
		}
	}
	if len(heard) == 0 || left == 0 || len(heard)+left != keys {
		t.Errorf("%d keys were announced and %d are left, want both > 0 and %d in all", len(heard), left, keys)
	}
}
