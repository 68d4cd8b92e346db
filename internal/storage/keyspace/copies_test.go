package keyspace

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// TestEarlySavesKeepTheSnapshot hands values to the walker that nobody changes afterwards, among writes that do.
func TestEarlySavesKeepTheSnapshot(t *testing.T) {
	for name, mutate := range map[string]func(*Txn, *rng.Source, int){"small": mutate, "large": mutateLarge} {
		t.Run(name, func(t *testing.T) {
			snapshotsUnder(t, newFixture(t), func(tx *Txn, r *rng.Source, n int) {
				mutate(tx, r, n)
				keys := []Key{KeyOf(fmt.Appendf(nil, "key:%d", r.Uint64n(12)))}
				tx.Lock(keys)
				defer tx.Unlock()
				new(Copies).Add(tx, Write{Keys: keys, Argv: make([][]byte, 2), Edits: true})
			})
		})
	}
}

// storeTexts stores count strings of a size, and starts a snapshot. It leaves all partitions locked.
func storeTexts(f *fixture, count, size int) (keys []Key, c *Snapshot) {
	f.LockAll()
	for i := range count {
		keys = append(keys, KeyOf(fmt.Append(nil, i)))
		f.Strings().Set(keys[i], []byte(strings.Repeat("x", size)), NoExpiry)
	}
	return keys, f.Global().StartSnapshot(&rawSaver{}, &rawSaver{})
}

func walkToEnd(f *fixture, c *Snapshot) error {
	f.Unlock()
	f.workerLock.Unlock()
	defer f.workerLock.Lock()
	return c.Walk(func([]byte) error { return nil })
}

func TestCopiesGoToTheWalkerInSteps(t *testing.T) {
	const size, allowed, step = 20_000, 200_000, 100_000
	f := newFixture(t)
	keys, c := storeTexts(f, 100, size)
	few, all := Copies{Allowed: allowed, Step: step}, Copies{Allowed: allowed, Step: step}
	for range 100 {
		few.Add(f.Txn, Write{Keys: keys[:3], Edits: true})
	}
	if few.TooMuch() || f.ks.SnapshotBytes() != 0 {
		t.Errorf("three values count %d bytes, and the walker got %d; want each to count once, and to stay",
			few.ForSnapshot, f.ks.SnapshotBytes())
	}
	progress := f.ks.SnapshotProgress()
	all.Add(f.Txn, Write{Keys: keys})
	if handed := f.ks.SnapshotBytes(); !all.TooMuch() || handed < step-size || handed > step+2*size {
		t.Errorf("all values count %d bytes, and the walker got %d; want a wait for %d", all.ForSnapshot, handed, step)
	}
	testkit.NoError(t, walkToEnd(f, c))
	if !progress.Fired() {
		t.Error("the snapshot has ended, but the writer still waits")
	}
}

func TestOnlyAnEditCopiesALongString(t *testing.T) {
	const size = 4 * pinFrom
	f := newFixture(t)
	keys, c := storeTexts(f, 1, size)
	copiesOf := func(edits bool) (copies Copies) {
		copies.Add(f.Txn, Write{Keys: keys, Edits: edits})
		return copies
	}
	if got := copiesOf(false); got.TooMuch() {
		t.Errorf("a deletion copies %d bytes, want none", got.ForSnapshot)
	}
	for _, when := range []string{"before", "after"} {
		if got := copiesOf(true); got.ForSnapshot < size {
			t.Errorf("an edit copies %d bytes %s the string is pinned, want %d", got.ForSnapshot, when, size)
		}
	}
	testkit.NoError(t, walkToEnd(f, c))

	f.LockAll()
	defer f.Unlock()
	o, _ := f.LookupRaw(keys[0])
	pin, _ := f.ks.space.Pin(o.Bytes())
	if got := copiesOf(true); got.TooMuch() || got.ForReaders < size || EditCost(o, true, size) != size {
		t.Errorf("with a reader, an edit copies %+v and costs %d, want %d", got, EditCost(o, true, size), size)
	}
	pin.Release()
	if got := copiesOf(true); got.ForSnapshot+got.ForReaders != 0 || EditCost(o, true, size) != 0 {
		t.Errorf("without a reader, an edit copies %+v and costs %d, want nothing", got, EditCost(o, true, size))
	}
}
