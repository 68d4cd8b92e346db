package snapshot_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/config"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit"
)

const (
	databases = 4
	now       = clock.UnixMilli(1_700_000_000_000)
)

// rig is a keyspace whose clock stands still.
type rig struct {
	t          *testing.T
	ks         *keyspace.Keyspace
	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
}

func newRig(t *testing.T) *rig {
	t.Helper()
	ks, err := keyspace.New(keyspace.Options{Databases: databases, Partitions: 8, Clock: clock.NewManual(now.Micro())})
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, ks.Close()) })
	r := &rig{t: t, ks: ks, workerLock: ks.NewWorkerLock()}
	r.tx = ks.NewTxn(r.workerLock, nil)
	r.tx.SetNow(now)
	return r
}

// do calls f with all partitions locked.
func (r *rig) do(f func()) {
	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	r.tx.LockAll()
	defer r.tx.Unlock()
	f()
}

// fill stores strings of all forms in all databases but one.
func (r *rig) fill(random *rng.Source, n int) {
	r.do(func() {
		for i := range n {
			r.tx.Select([]int{0, 1, 3}[random.Uint64n(3)])
			k := keyspace.KeyOf(fmt.Appendf(nil, "key:%d", i))
			expiry := keyspace.NoExpiry
			switch random.Uint64n(3) {
			case 0:
				expiry = now.AddMillis(int64(random.Uint64n(1e9))) + 1
			case 1:
				expiry = clock.UnixMilli(1 + int64(random.Uint64n(uint64(now)-1))) // already expired
			}
			switch random.Uint64n(3) {
			case 0:
				r.tx.Strings().SetInt(k, int64(random.Uint64())>>random.Uint64n(64), expiry)
			case 1:
				r.tx.Strings().Set(k, bytes.Repeat([]byte("ab"), int(random.Uint64n(3000))), expiry)
			default:
				r.tx.Strings().Set(k, fmt.Appendf(nil, "value %d", random.Uint64()), expiry)
			}
		}
	})
}

// content returns the data by database and key. dead includes the expired keys.
func (r *rig) content(dead bool) map[string]string {
	m := map[string]string{}
	r.do(func() {
		r.ks.KeepExpired(dead)
		for db := range databases {
			r.tx.Select(db)
			for i := range 3000 {
				o, ok := r.tx.LookupRaw(keyspace.KeyOf(fmt.Appendf(nil, "key:%d", i)))
				if !ok {
					continue
				}
				if o.Rec.HasExpiry() && o.Rec.Expiry() <= now && !dead {
					continue
				}
				expiry := clock.UnixMilli(-1)
				if o.Rec.HasExpiry() {
					expiry = o.Rec.Expiry()
				}
				m[fmt.Sprintf("%d/%d", db, i)] = fmt.Sprintf("%d %x", expiry, o.Class().AppendRDB(nil, o, nil))
			}
		}
	})
	return m
}

func (r *rig) write(compress, checksum bool) []byte {
	o := snapshot.Options{
		Header: rdb.Header{Version: rdb.Version, ValkeyVer: "9.1.2"}, Compress: compress, Checksum: checksum,
		Access: r.tx.Clocks(), Keyspace: r.ks,
	}
	var c *keyspace.Snapshot
	r.do(func() { c = r.tx.Global().StartSnapshot(snapshot.NewEncoders(o)) })
	var file bytes.Buffer
	testkit.NoError(r.t, snapshot.Write(c, &file, o, nil))
	return file.Bytes()
}

func (r *rig) load(file []byte, keepExpired bool) (rdb.LoadStats, error) {
	l := snapshot.NewLoader(r.ks, config.New(config.Options{}).Limits(), keepExpired)
	defer l.Close()
	return rdb.Load(bytes.NewReader(file), rdb.LoadOptions{Databases: databases, Clock: clock.NewManual(now.Micro())},
		l)
}

// TestRoundTrip writes and loads a snapshot, both keeping and dropping expired keys.
func TestRoundTrip(t *testing.T) {
	for seed := range uint64(4) {
		compress, checksum := seed&1 != 0, seed&2 != 0
		from := newRig(t)
		from.ks.KeepExpired(true)
		from.fill(rng.New(seed), 3000)
		file := from.write(compress, checksum)
		for _, dead := range []bool{false, true} {
			to := newRig(t)
			stats, err := to.load(file, dead)
			testkit.NoError(t, err)
			want, got := from.content(dead), to.content(true)
			if !maps.Equal(got, want) {
				t.Errorf("seed %d: %d keys came back, want %d", seed, len(got), len(want))
			}
			if n := stats.Loaded; n != int64(len(want)) || !dead && stats.Loaded+stats.Expired != 3000 {
				t.Errorf("seed %d: %d keys are said to be loaded and %d expired, want %d",
					seed, n, stats.Expired, len(want))
			}
		}
	}
}

// TestDamage checks that truncating a file anywhere causes an error that gives the offset.
func TestDamage(t *testing.T) {
	from := newRig(t)
	from.fill(rng.New(1), 20)
	file := from.write(true, true)
	to := newRig(t)
	for n := range file {
		var damage *rdb.Error
		_, err := to.load(file[:n], false)
		if !errors.As(err, &damage) || damage.Offset > int64(n) || !strings.Contains(err.Error(), "at offset") {
			t.Fatalf("load of %d of %d bytes = %v, want an rdb.Error with an offset in range", n, len(file), err)
		}
	}
	for n := range file {
		bad := bytes.Clone(file)
		bad[n] ^= 1
		if _, err := to.load(bad, false); err == nil {
			t.Errorf("load accepted a flipped bit in byte %d of %d", n, len(file))
		}
	}
}

// brokenDisk is a writer that fails after a number of bytes.
type brokenDisk struct{ left int }

var errBroken = errors.New("broken")

func (b *brokenDisk) Write(p []byte) (int, error) {
	b.left -= len(p)
	if b.left < 0 {
		return 0, errBroken
	}
	return len(p), nil
}

// TestBrokenDisk checks that a write error releases the snapshot, so that the next snapshot is complete.
func TestBrokenDisk(t *testing.T) {
	r := newRig(t)
	r.fill(rng.New(2), 3000)
	want := r.content(false)
	for _, left := range []int{0, 100, 300 << 10} {
		o := snapshot.Options{Header: rdb.Header{Version: rdb.Version}, Access: r.tx.Clocks(), Keyspace: r.ks}
		var c *keyspace.Snapshot
		r.do(func() { c = r.tx.Global().StartSnapshot(snapshot.NewEncoders(o)) })
		if err := snapshot.Write(c, &brokenDisk{left}, o, nil); !errors.Is(err, errBroken) {
			t.Errorf("Write to a disk that fails after %d bytes = %v, want errBroken", left, err)
		}
		if r.ks.Snapshotting() {
			t.Fatal("the snapshot is still active after Write failed")
		}
	}
	to := newRig(t)
	_, err := to.load(r.write(false, true), false)
	testkit.NoError(t, err)
	if got := to.content(false); !maps.Equal(got, want) {
		t.Errorf("%d keys came back, want %d", len(got), len(want))
	}
}
