package tier

import (
	"bytes"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

const testSegment = 64 << 10

// rig is a Store with small segments on a disk that can fail, and a model of its values.
type rig struct {
	*Store
	t      testing.TB
	mem    *vfs.Mem
	inject atomic.Pointer[func(vfs.Op) vfs.Fault]
	random *rng.Source

	values  map[Handle][]byte
	handles []Handle

	tableBytes, readBytes atomic.Int64
}

func newRig(t testing.TB, segments int) *rig {
	r := &rig{t: t, mem: vfs.NewMem(), random: rng.New(1), values: map[Handle][]byte{}}
	r.open(segments)
	t.Cleanup(r.close)
	return r
}

func (r *rig) open(segments int) {
	disk := vfs.NewFaulty(r.mem, func(op vfs.Op) vfs.Fault {
		if inject := r.inject.Load(); inject != nil {
			return (*inject)(op)
		}
		return vfs.Fault{}
	})
	var err error
	r.Store, err = Open(Options{
		FS: disk, Dir: "/tier", SegmentSize: testSegment,
		TableGrew: func(n int64) { r.tableBytes.Add(n) }, ReadsGrew: func(n int64) { r.readBytes.Add(n) },
	})
	testkit.NoError(r.t, err)
	r.SetLimits(Limits{MaxSize: int64(segments) * testSegment, ReadMemory: 1 << 20, Timeout: time.Hour})
}

// close checks that nothing is left once all values are deleted.
func (r *rig) close() {
	r.heal()
	for len(r.handles) > 0 {
		r.deleteAt(0)
	}
	testkit.Eventually(r.t, "all handles to be released", func() bool { return r.Handles() == 0 })
	r.mu.Lock()
	left := [...]int64{
		r.live, int64(len(r.pieces)), r.Stats.Values.Load(), r.Stats.LiveBytes.Load(), r.tableBytes.Load(),
		r.readBytes.Load(),
	}
	r.mu.Unlock()
	if left != [len(left)]int64{} {
		r.t.Errorf("counters of an empty store = %v, want all 0", left)
	}
	testkit.NoError(r.t, r.Close())
}

func (r *rig) fail(inject func(vfs.Op) vfs.Fault) { r.inject.Store(&inject) }
func (r *rig) heal()                              { r.inject.Store(nil) }

func (r *rig) failAll(kind vfs.OpKind, fault vfs.Fault) {
	r.fail(func(op vfs.Op) vfs.Fault {
		if op.Kind != kind {
			return vfs.Fault{}
		}
		return fault
	})
}

// hold makes the next n operations of a kind wait until release is called. held gets a message for each.
func (r *rig) hold(kind vfs.OpKind, n int64) (held <-chan struct{}, release func()) {
	arrived, released := make(chan struct{}, n), make(chan struct{})
	var count atomic.Int64
	r.fail(func(op vfs.Op) vfs.Fault {
		if op.Kind == kind && count.Add(1) <= n {
			arrived <- struct{}{}
			<-released
		}
		return vfs.Fault{}
	})
	release = sync.OnceFunc(func() { close(released) })
	r.t.Cleanup(release)
	return arrived, release
}

func (r *rig) setLimits(change func(*Limits)) {
	l := r.Limits()
	change(&l)
	r.SetLimits(l)
}

// write stores random values of these lengths.
func (r *rig) write(lengths ...int) error {
	var values [][]byte
	for _, n := range lengths {
		values = append(values, []byte(testkit.Noise(int(r.random.Uint64n(1<<40)), n)))
	}
	handles, err := r.Write(nil, values)
	for i, t := range handles {
		r.values[t], r.handles = values[i], append(r.handles, t)
	}
	return err
}

// fill writes values of 1,000 bytes until the store has that many live bytes.
func (r *rig) fill(bytes int64) {
	for r.Stats.LiveBytes.Load() < bytes {
		testkit.NoError(r.t, r.write(1000, 1000, 1000, 1000))
	}
}

func (r *rig) deleteAt(i int) {
	r.Delete(r.handles[i])
	delete(r.values, r.handles[i])
	last := len(r.handles) - 1
	r.handles[i], r.handles = r.handles[last], r.handles[:last]
}

func (r *rig) deleteAny() { r.deleteAt(int(r.random.Uint64n(uint64(len(r.handles))))) }

func (r *rig) check(t Handle, got []byte, err error) error {
	if err == nil && !bytes.Equal(got, r.values[t]) {
		r.t.Fatalf("handle %v has returned wrong bytes", t)
	}
	return err
}

// read fails the test if the store returns wrong bytes.
func (r *rig) read(t Handle) error {
	b := r.NewBatch()
	defer b.Release()
	b.Add(t)
	b.Wait()
	got, err := b.Value(0)
	return r.check(t, got, err)
}

// scanAll reads and verifies all values with a Scan. It returns how many could not be read.
func (r *rig) scanAll() (failed int) {
	scan := r.NewScan(len(r.handles))
	defer scan.Close()
	for i, t := range r.handles {
		scan.Add(t, uint64(i))
	}
	seen := map[uint64]bool{}
	for scan.Next(func(i uint64, got []byte, err error) bool {
		seen[i] = true
		if r.check(r.handles[i], got, err) != nil {
			failed++
		}
		return true
	}) {
	}
	if len(seen) != len(r.handles) {
		r.t.Fatalf("the scan has yielded %d of %d values", len(seen), len(r.handles))
	}
	return failed
}

func (r *rig) compact() {
	for more := true; more; {
		var err error
		more, err = r.Compact()
		testkit.NoError(r.t, err)
	}
}
