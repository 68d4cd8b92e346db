package rdbstat

import (
	"errors"
	"hash/maphash"
	"io"

	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

// Try reads an RDB file as rdb.Load does with o, and returns what loading it into an empty server would return. It
// keeps only 16 bytes for each key. o must have no Helpers.
func Try(src io.Reader, o rdb.LoadOptions) (rdb.LoadStats, error) {
	return try(src, o, func(int, value.Object) {})
}

// Same reports whether an RDB file has the keys and values of ks, and no others. It compares what DEBUG DIGEST does.
// The caller must hold no worker lock, and nobody may change ks meanwhile.
func Same(src io.Reader, o rdb.LoadOptions, ks *keyspace.Keyspace) (same bool, err error) {
	workerLock := ks.NewWorkerLock()
	defer ks.DropWorkerLock(workerLock)
	t := ks.NewTxn(workerLock, nil)
	t.Begin(keyspace.Replay)
	same = true
	stats, err := try(src, o, func(db int, saved value.Object) {
		workerLock.Lock()
		defer workerLock.Unlock()
		k := keyspace.KeyOf(saved.Rec.Key())
		t.Select(db)
		t.Locks.LockOne(k.Hash)
		defer t.Unlock()
		live, ok := t.LookupNoTouch(k)
		if same && ok {
			var unreadable error
			live, unreadable = t.Cold().Load(live)
			ok = unreadable == nil
		}
		same = same && ok && equalValues(live, saved)
	})

	// Each key of the file is in ks. So ks has no others if the counts agree.
	workerLock.Lock()
	defer workerLock.Unlock()
	t.LockAll()
	defer t.Unlock()
	keys := int64(0)
	for _, db := range ks.InUse() {
		t.Select(db)
		keys += int64(t.Database().Len())
	}
	return err == nil && same && keys == stats.Loaded, err
}

func equalValues(a, b value.Object) bool {
	return a.Class() == b.Class() && a.Rec.HasExpiry() == b.Rec.HasExpiry() && digestOf(a) == digestOf(b)
}

func try(src io.Reader, o rdb.LoadOptions, visit func(db int, o value.Object)) (rdb.LoadStats, error) {
	values, err := New(o.Clock, nil)
	if err != nil {
		return rdb.LoadStats{}, err
	}
	stats, err := rdb.Load(src, o, &dryRunSink{values: values, visit: visit, seen: map[keyID]struct{}{}})
	return stats, errors.Join(err, values.Close())
}

// dryRunSink is an rdb.Sink that passes each value to visit and then discards it.
type dryRunSink struct {
	rdb.Discard
	values *Values
	visit  func(db int, o value.Object)
	db     int
	seen   map[keyID]struct{}
}

// keyID is two hashes of a key and its database. With only one, the keys of a large file would collide.
type keyID [2]uint64

var seeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

// SelectDB implements rdb.Sink.
func (t *dryRunSink) SelectDB(db int) error {
	t.db = db
	return nil
}

// Key implements rdb.Sink.
func (t *dryRunSink) Key(key []byte, m rdb.Meta, typ byte, r *rdb.Reader) error {
	id := keyID{maphash.Bytes(seeds[0], key), maphash.Bytes(seeds[1], key) + uint64(t.db)}
	if err := t.values.load(key, m, typ, r, func(o value.Object) { t.visit(t.db, o) }); err != nil {
		return err
	}
	if _, again := t.seen[id]; again {
		return r.Corruptf("RDB has duplicated key in DB %d", t.db)
	}
	t.seen[id] = struct{}{}
	return nil
}

// digest is a value.Digester whose results can be compared within this process.
type digest uint64

func digestOf(o value.Object) (d digest) {
	o.Class().Digest(&d, o)
	return d
}

// Part implements value.Digester.
func (d *digest) Part(b []byte) {
	*d = digest(maphash.Comparable(seeds[0], [2]uint64{uint64(*d), maphash.Bytes(seeds[0], b)}))
}

// Unordered implements value.Digester.
func (d *digest) Unordered(parts ...[]byte) {
	var element digest
	for _, p := range parts {
		element.Part(p)
	}
	*d += element
}
