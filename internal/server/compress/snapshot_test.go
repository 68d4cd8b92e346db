package compress

import (
	"maps"
	"strconv"
	"testing"

	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
)

// recorder is a Saver that counts how often it has saved each record, by its database and its commands.
type recorder struct {
	snapshot.Commands
	db    int
	saved map[string]int
}

func (r *recorder) Select(dst []byte, db int) []byte {
	r.db = db
	return r.Commands.Select(dst, db)
}

func (r *recorder) Record(dst []byte, db int, o value.Object) []byte {
	commands := r.Commands.Record(nil, db, o)
	r.saved[strconv.Itoa(r.db)+string(commands)]++
	return append(dst, commands...)
}

// save makes a snapshot, calls meanwhile before it walks, and returns what the walker has saved.
func (f *fixture) save(meanwhile func(*keyspace.Snapshot)) map[string]int {
	walker := &recorder{saved: map[string]int{}}
	var snapshot *keyspace.Snapshot
	f.locked(func() { snapshot = f.Global().StartSnapshot(walker, walker.Commands) })
	f.locked(func() { meanwhile(snapshot) })
	f.Locks.WithoutWorkerLock(func() { testkit.NoError(f.t, snapshot.Walk(func([]byte) error { return nil })) })
	return walker.saved
}

// A writer that saved the plain values would make the snapshot take several times the memory of the data.
func TestSnapshotKeepsChangedValuesCompressed(t *testing.T) {
	const databases, values = 2, 120
	for name, change := range map[string]func(*fixture, keyspace.Key){
		"delete":  func(f *fixture, k keyspace.Key) { f.Delete(k) },
		"replace": func(f *fixture, k keyspace.Key) { f.Strings().Set(k, []byte("new"), keyspace.NoExpiry) },
		"edit":    func(f *fixture, k keyspace.Key) { f.Strings().Edit(k, 10) },
		"mutate":  func(f *fixture, k keyspace.Key) { f.Mutate(k) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			var keys []keyspace.Key
			for db := range databases {
				f.Select(db)
				keys = f.fillCompressed(values)
			}
			want := f.save(func(*keyspace.Snapshot) {})
			stats, expansions := &f.ks.Compression.Codec.Stats, &f.ks.Compression.Expansion.Count
			got := f.save(func(*keyspace.Snapshot) {
				before := stats.Decodes.Load()
				for i := range databases * values {
					f.Select(i % databases)
					change(f, keys[i/databases])
				}
				if n := stats.Decodes.Load() - before - expansions.Load(); n != 0 {
					t.Errorf("the writer has decoded %d values for the snapshot", n)
				}
				if f.frames() != 0 {
					t.Errorf("%d copies for the snapshot count as compressed data", f.frames())
				}
			})
			if len(want) != databases*values || !maps.Equal(got, want) {
				t.Errorf("the walker has saved %d records, which differ from the %d at the snapshot",
					len(got), len(want))
			}
		})
	}
}

func TestAbortedSnapshotReleasesItsFrames(t *testing.T) {
	f := newFixture(t)
	keys := f.fillCompressed(50)
	saved := f.save(func(snapshot *keyspace.Snapshot) {
		for _, k := range keys {
			f.Delete(k)
		}
		snapshot.Abort()
	})
	if len(saved) > 0 || f.frames() > 0 {
		t.Errorf("%d records saved and %d frames left, want 0 and 0", len(saved), f.frames())
	}
	codec := &f.ks.Compression.Codec
	codec.ReleaseIdle()
	if bytes := codec.Stats.DictionaryBytes.Load(); bytes != 0 {
		t.Errorf("dictionaries of %d bytes are still held", bytes)
	}
}
