package watch

import (
	"reflect"
	"testing"

	"sigrun/internal/storage/keyspace/locking"
)

// Package keyspace tests watches against a model, with real keys.
func TestReplacedDatabase(t *testing.T) {
	for _, c := range []struct {
		atWatch, before, after State
		changed                bool
	}{
		{Absent, Absent, Absent, false},
		{Absent, Absent, Expired, false},
		{Absent, Absent, Live, true},
		{Expired, Expired, Absent, false},
		{Expired, Expired, Expired, false},
		{Expired, Expired, Live, true},
		{Live, Expired, Absent, true},
		{Live, Live, Absent, true},
		{Live, Live, Live, true},
	} {
		var table Table
		var w Watcher
		table.Add(&w, 0, locking.Key{B: []byte("k")}, c.atWatch)
		states := func(int, locking.Key) (State, State) { return c.before, c.after }
		table.Replaced(func(int) bool { return true }, states)
		if w.Changed(always(c.after)) != c.changed || w.KeyHasChanged() {
			t.Errorf("%+v: Changed = %v, KeyHasChanged = %v; want %v, false",
				c, w.Changed(always(c.after)), w.KeyHasChanged(), c.changed)
		}
	}
}

func TestEachWatcherIsToldOnce(t *testing.T) {
	var table Table
	var w [4]Watcher
	k := locking.Key{B: []byte("k")}
	table.Add(&w[0], 0, k, Expired)
	table.Add(&w[1], 0, k, Live)
	table.Add(&w[2], 0, k, Live)
	table.Changed(0, k.B, true)
	if w[0].MayHaveChanged() || !w[1].MayHaveChanged() || !w[2].MayHaveChanged() {
		t.Fatal("a deletion changes a key for those who have seen it alive, and only for them")
	}
	table.Add(&w[3], 0, k, Absent)
	w[1].Unwatch()
	w[2].changed.Store(false) // to see whether it is told again
	table.Changed(0, k.B, false)
	for i, want := range []bool{true, false, false, true} {
		if w[i].MayHaveChanged() != want {
			t.Errorf("watcher %d: told = %v, want %v", i, !want, want)
		}
	}
}

type always State

func (s always) State(int, locking.Key) State { return State(s) }

func TestKeysNameEachPartitionOnce(t *testing.T) {
	var tables [3]Table
	var w Watcher
	for i := range 100 {
		partition := min(i/10, len(tables)-1)
		tables[partition].Add(&w, 0, locking.Key{B: []byte{byte(i)}, Hash: uint64(partition)}, Absent)
	}
	want := []locking.Key{{Hash: 0}, {Hash: 1}, {Hash: 2}}
	if got := w.Keys(nil); !reflect.DeepEqual(got, want) || w.Len() != 100 {
		t.Errorf("got %v for %d keys, want %v for 100", got, w.Len(), want)
	}
}
