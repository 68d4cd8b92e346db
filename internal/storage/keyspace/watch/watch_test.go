package watch

import (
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

type always State

func (s always) State(int, locking.Key) State { return State(s) }
