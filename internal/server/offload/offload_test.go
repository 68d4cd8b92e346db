package offload

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/storage/tier"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/testkit"
)

// The fixture's sizes, in bytes.
const (
	testMemory    = 2 * mb
	testWatermark = testMemory - testMemory/10
	testBatch     = 64 << 10
	valueSize     = 4000
)

const partitions = 2

// fixture is an Offloader with a real keyspace, and a real tier on a simulated disk.
type fixture struct {
	*Share
	t          *testing.T
	ks         *keyspace.Keyspace
	store      *tier.Store
	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
	host       stats.Host
	keys       int // how many keys have been written; also serves as the command count

	reserved   atomic.Int64 // bytes that a waiting write has reserved
	writesFail atomic.Bool

	logMu sync.Mutex
	log   string
}

// withFixture runs test in fake time, which passes only while the worker is blocked.
func withFixture(t *testing.T, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		clock.DetectBubble()
		f := &fixture{t: t}
		disk := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) (fault vfs.Fault) {
			if op.Kind == vfs.OpWrite && f.writesFail.Load() {
				fault.Err = syscall.EIO
			}
			return fault
		})
		var err error
		f.store, err = tier.Open(tier.Options{FS: disk, Dir: "/", SegmentSize: 64 << 10})
		testkit.NoError(t, err)
		defer f.store.Close()
		f.setDiskSize(64 * mb)

		f.ks, err = keyspace.New(keyspace.Options{Databases: 1, Partitions: partitions, Tier: f.store})
		testkit.NoError(t, err)
		defer f.ks.Close()
		f.configure(testMemory, 1)
		f.workerLock = f.ks.NewWorkerLock()
		f.tx = f.ks.NewTxn(f.workerLock, nil)
		f.tx.Cold().Want(true)
		f.host.Meter = stats.NewMeter(f.ks, f.host.Clients.Load, nil)

		o := New(Options{Keyspace: f.ks, Store: f.store, Clock: clock.Real, Host: &f.host, Logf: f.logf})
		f.Share = o.NewShare(f.ks.Rest, func() Limits {
			limit := f.ks.Tier.Settings().MaxMemory
			return Limits{MaxMemory: limit, Goal: limit - f.reserved.Load(), Used: f.ks.Used(), DiskPart: 1}
		})
		o.Configure([]*Share{f.Share})
		o.Start()
		defer f.Close()
		test(f)
	})
}

func (f *fixture) logf(_ logs.Level, format string, args ...any) {
	f.logMu.Lock()
	defer f.logMu.Unlock()
	f.log += fmt.Sprintf(format, args...) + "\n"
}

func (f *fixture) setDiskSize(bytes int64) {
	f.store.SetLimits(tier.Limits{MaxSize: bytes, ReadMemory: 64 * mb, Timeout: time.Minute})
}

func (f *fixture) configure(maxMemory int64, minLength int) {
	f.ks.ConfigureTier(keyspace.TierSettings{
		MaxMemory: maxMemory, Memory: testMemory, MinLength: minLength, MaxLength: mb,
	})
}

func (f *fixture) locked(do func()) {
	f.workerLock.Lock()
	defer f.workerLock.Unlock()
	f.tx.LockAll()
	defer f.tx.Unlock()
	do()
}

func keyAt(i int) keyspace.Key { return keyspace.KeyOf([]byte(strconv.Itoa(i))) }

func valueAt(i int) string { return fmt.Sprintf("%-*d", valueSize, i) }

// write adds new keys whose values take about so many bytes. It does not wake the worker.
func (f *fixture) write(bytes int) {
	f.locked(func() {
		for range bytes / valueSize {
			f.tx.Strings().SetText(keyAt(f.keys), []byte(valueAt(f.keys)), keyspace.NoExpiry)
			f.keys++
		}
	})
}

// runCron calls Check as the server does, for d of fake time.
func (f *fixture) runCron(d time.Duration) {
	const period = 100 * time.Millisecond
	for range d / period {
		f.Check(uint64(f.keys))
		time.Sleep(period)
		synctest.Wait()
	}
}

// stall makes a slow command hold a partition until release is called.
func (f *fixture) stall(partition int) (release func()) {
	workerLock := f.ks.NewWorkerLock()
	tx := f.ks.NewTxn(workerLock, nil)
	workerLock.Lock()
	tx.Locks.LockPartition(partition)
	tx.Locks.Detach(locking.Working)
	return sync.OnceFunc(func() {
		tx.Locks.Reattach()
		tx.Unlock()
		workerLock.Unlock()
	})
}

func (f *fixture) expect(what string, got, least, most int64) {
	f.t.Helper()
	if got < least || got > most {
		f.t.Errorf("%s: got %d, want %d to %d", what, got, least, most)
	}
}

func (f *fixture) expectMemoryJustBelow(bytes int64) {
	f.t.Helper()
	f.expect("memory in use", f.ks.Used(), bytes-2*testBatch, bytes)
}

// expectState checks the state in INFO, and that the log has the message exactly once.
func (f *fixture) expectState(want stats.TierState, message string) {
	f.t.Helper()
	f.logMu.Lock()
	defer f.logMu.Unlock()
	if got := f.host.Tier.State(); got != want || strings.Count(f.log, message) != 1 {
		f.t.Errorf("got state %v and log %q, want %v and one %q", got, f.log, want, message)
	}
}

func (f *fixture) expectValuesIntact() {
	f.t.Helper()
	f.locked(func() {
		for i := range f.keys {
			testkit.NoError(f.t, f.tx.Cold().LoadKey(keyAt(i)))
			got := "(nil)"
			if o, ok := f.tx.LookupRead(keyAt(i)); ok {
				got = string(o.AppendString(nil))
			}
			if got != valueAt(i) {
				f.t.Fatalf("key %d: got %.20q (%d bytes), want %.20q", i, got, len(got), valueAt(i))
			}
		}
	})
}

func (f *fixture) expectMakeRoom(want bool) {
	f.t.Helper()
	f.workerLock.Lock()
	defer f.workerLock.Unlock()
	f.MakeRoom(f.tx)
	m := f.measure()
	if got := m.excess() <= m.minShare()+m.batchSize(); got != want {
		f.t.Errorf("the worker has caught up after MakeRoom: got %v, want %v", got, want)
	}
}

func TestOffloadsDownToTheWatermark(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.write(mb)
		f.runCron(time.Second)
		f.expect("cold values", f.store.Stats.Values.Load(), 0, 0)
		f.write(3 * mb)
		f.runCron(time.Second)
		f.expectMemoryJustBelow(testWatermark)
		f.reserved.Store(mb)
		f.runCron(time.Second)
		f.expectMemoryJustBelow(testWatermark - mb)
		f.expectValuesIntact()
	})
}

func TestMakeRoomWaitsForARunningWorker(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.write(4 * mb)
		f.expectMakeRoom(true)
		f.expect("memory in use", f.ks.Used(), mb, testMemory)
		f.Stop()
		f.write(mb)
		f.expectMakeRoom(false)
	})
}

func TestFullTier(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.setDiskSize(mb)
		f.write(4 * mb)
		f.runCron(time.Second)
		f.expectState(full, "Raise tier-max-size")
		f.expect("available bytes", f.Available(), 0, testBatch)
		f.expectMakeRoom(false)
		f.setDiskSize(64 * mb)
		f.runCron(time.Second)
		f.expectMemoryJustBelow(testWatermark)
	})
}

func TestShrunkTierIsRecalledAndCompacted(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.write(4 * mb)
		f.runCron(time.Second)
		f.configure(8*mb, 1)
		f.setDiskSize(mb)
		f.runCron(time.Second)
		f.expect("file size", f.store.Stats.FileBytes.Load(), 0, mb)
		f.expectValuesIntact()
	})
}

func TestFailingDisk(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.writesFail.Store(true)
		f.write(4 * mb)
		f.runCron(2500 * time.Millisecond)
		f.expect("failed writes", f.store.Stats.Errors.Load(), 3, 3)
		f.expectMakeRoom(false)

		f.configure(8*mb, 1) // with nothing left to offload, only probes reach the disk
		f.runCron(2 * time.Second)
		f.expectState(failing, "Can't write")
		f.writesFail.Store(false)
		f.runCron(2 * time.Second)
		f.expectState(healthy, "can be written again")
		f.expect("cold values", f.store.Stats.Values.Load(), 0, 0)
		f.expectValuesIntact()
	})
}

func TestScansOnlyAfterCommands(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.configure(testMemory, 2*valueSize)
		f.write(4 * mb)
		f.runCron(time.Second)
		f.expectState(keysFill, "Raise maxmemory")

		f.configure(testMemory, 1)
		f.runCron(time.Second)
		f.expect("cold values of an idle server", f.store.Stats.Values.Load(), 0, 0)
		f.write(valueSize)
		f.runCron(time.Second)
		f.expectMemoryJustBelow(testWatermark)
	})
}

func TestStalledWorkerResumesWithAnyPartition(t *testing.T) {
	for first := range partitions {
		withFixture(t, func(f *fixture) {
			f.write(testMemory)
			var release [partitions]func()
			for i := range release {
				release[i] = f.stall(i)
				defer release[i]()
			}
			f.runCron(time.Second)
			f.expect("cold values", f.store.Stats.Values.Load(), 0, 0)
			release[first]()
			f.runCron(time.Second)
			f.expectMemoryJustBelow(testWatermark)
		})
	}
}

func TestStalledWorkerStops(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.write(testMemory)
		for i := range partitions {
			release := f.stall(i)
			defer release()
		}
		f.runCron(time.Second)
		f.Stop() // synctest reports a deadlock if Stop waits for the slow commands
	})
}
