package keyspace

import "testing"

// flushCounter is a Tracker that counts flushes.
type flushCounter int

func (*flushCounter) Changed(*Txn, Key, bool) {}
func (c *flushCounter) Flushed(*Txn)          { *c++ }

func TestStagingShowsOnlyAtReplace(t *testing.T) {
	f := newFixture(t)
	f.LockAll()
	defer f.Unlock()
	k := KeyOf([]byte("k"))
	f.Strings().Set(KeyOf([]byte("old")), []byte("v"), NoExpiry)
	var watcher Watcher
	f.Watch(&watcher, k)
	f.Waits().Await(&Waiter{Keys: []Key{k}})
	var flushes flushCounter
	f.Track(&flushes)
	check := func(replaced bool) {
		t.Helper()
		for what, got := range map[string]bool{
			"the new key is there": f.Exists(k), "the old key is gone": !f.Exists(KeyOf([]byte("old"))),
			"WATCH is broken": watcher.Changed(f.Txn), "a waiter is ready": f.Waits().HasReady(),
			"tracking knows": flushes == 1,
		} {
			if got != replaced {
				t.Errorf("%s: %v, want %v", what, got, replaced)
			}
		}
	}
	s := f.Keyspace().NewStaging()
	s.Select(f.Txn, 0)
	f.Strings().Set(k, []byte("v"), NoExpiry)
	f.Select(0)
	check(false)
	f.Global().Replace(s)
	s.Discard()
	check(true)
}
