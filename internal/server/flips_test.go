package server_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/config"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
)

// vault loads files into a keyspace of its own, again and again.
type vault struct {
	t          testing.TB
	ks         *keyspace.Keyspace
	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
	limits     *value.Limits
}

func newVault(t testing.TB) *vault {
	t.Helper()
	ks, err := keyspace.New(keyspace.Options{Databases: 16, Partitions: 8,
		Clock: clock.NewManual(1_700_000_000_000_000)})
	testkit.NoError(t, err)
	v := &vault{t: t, ks: ks, workerLock: ks.NewWorkerLock(), limits: config.New(config.Options{}).Limits()}
	v.tx = ks.NewTxn(v.workerLock, nil)
	t.Cleanup(func() { testkit.NoError(t, ks.Close()) })
	return v
}

// all calls f with all partitions locked.
func (v *vault) all(f func()) {
	v.workerLock.Lock()
	defer v.workerLock.Unlock()
	v.tx.LockAll()
	defer v.tx.Unlock()
	f()
}

// vaultSink is a snapshot.Loader that accepts and ignores function libraries.
type vaultSink struct{ *snapshot.Loader }

func (vaultSink) Function([]byte) error { return nil }

// load loads file with the given number of helper goroutines.
func (v *vault) load(file []byte, checksum bool, helpers int) error {
	newSink := func() vaultSink { return vaultSink{snapshot.NewLoader(v.ks, v.limits, false)} }
	first := newSink()
	defer first.Close()
	first.Expect(int64(len(file)))
	o := rdb.LoadOptions{
		Clock: clock.NewManual(1_700_000_000_000_000), SkipChecksum: !checksum, Relaxed: helpers == 0,
		SkipModules: true,
	}
	for range helpers {
		s := newSink()
		defer s.Close()
		o.Helpers = append(o.Helpers, s)
	}
	_, err := rdb.Load(bytes.NewReader(file), o, first)
	return err
}

// use serializes all loaded data, both as RDB and as commands.
func (v *vault) use() {
	for _, commands := range []bool{false, true} {
		o := snapshot.Options{
			Header: rdb.Header{Version: rdb.Version}, Access: v.tx.Clocks(), Keyspace: v.ks, Compress: true,
		}
		var c *keyspace.Snapshot
		v.all(func() {
			if commands {
				c = v.tx.Global().StartSnapshot(snapshot.Commands{}, snapshot.Commands{})
			} else {
				c = v.tx.Global().StartSnapshot(snapshot.NewEncoders(o))
			}
		})
		var err error
		if commands {
			err = snapshot.WriteCommands(c, io.Discard, nil, nil, func(int64) {})
		} else {
			err = snapshot.Write(c, io.Discard, o, nil)
		}
		testkit.NoError(v.t, err)
	}
}

func (v *vault) empty() { v.all(func() { v.tx.Global().Flush(-1, false) }) }

// TestFlips flips single bits in RDB files that hold all types, in the newest formats of Redis and Valkey. With the
// checksum, every flip must be refused. Without it, a file may load, but its data must then be saveable and take memory
// in proportion to the file's size.
func TestFlips(t *testing.T) {
	testkit.SkipUnderRace(t, "it is a long test of file formats")
	flips := testkit.Cases(300, 2000)
	if testkit.Exhaustive() {
		flips = 100_000
	}
	v := newVault(t)
	for family, version := range map[string]int{redis: 15, valkey: 80} {
		file, _ := fileOf(family, version)
		testkit.NoError(t, v.load(file, true, 1))
		v.use()
		v.empty()
		limit := uint64(4*len(file) + 1<<20)
		before := v.ks.Used()
		for _, checksum := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s%d, checksum %v", family, version, checksum), func(t *testing.T) {
				seed := rng.NewRandom().Uint64()
				random := rng.New(seed)
				loaded := 0
				for i := range flips / 4 {
					bit := random.Uint64n(uint64(8 * len(file)))
					bad := bytes.Clone(file)
					bad[bit/8] ^= 1 << (bit % 8)
					var start, end runtime.MemStats
					runtime.ReadMemStats(&start)
					err := v.load(bad, checksum, i%2)
					runtime.ReadMemStats(&end)
					used := end.TotalAlloc - start.TotalAlloc + uint64(max(v.ks.Used()-before, 0))
					var damage *rdb.Error
					switch {
					case err != nil && !errors.As(err, &damage), err == nil && checksum:
						t.Fatalf("seed %d, bit %d: load returned %v, want an *rdb.Error", seed, bit, err)
					case used > limit:
						t.Fatalf("seed %d, bit %d: a file of %d bytes takes %d, want at most %d",
							seed, bit, len(file), used, limit)
					case err == nil:
						loaded++
						v.use()
					}
					v.empty()
				}
				t.Logf("%d flips, %d loaded", flips/4, loaded)
			})
		}
	}
}

// FuzzFile loads RDB files with checksum validation off.
func FuzzFile(f *testing.F) {
	for _, version := range []int{1, 9, 11, 15} {
		file, _ := fileOf(redis, version)
		f.Add(file)
	}
	file, _ := fileOf(valkey, 80)
	f.Add(file)
	v := newVault(f)
	f.Fuzz(func(t *testing.T, file []byte) {
		v.t = t
		var damage *rdb.Error
		if err := v.load(file, false, len(file)%2); err == nil {
			v.use()
		} else if !errors.As(err, &damage) {
			t.Fatal(err)
		}
		v.empty()
	})
}
