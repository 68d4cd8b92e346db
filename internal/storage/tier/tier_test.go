package tier

import (
	"errors"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// A read must find a value at its new location, however often cleaning moves it.
func TestPitfallCleaningRacesWithARead(t *testing.T) {
	r := newRig(t, 8)
	r.fill(testSegment)
	handle := r.handles[0]
	moves := 0
	r.fail(func(op vfs.Op) vfs.Fault {
		if op.Kind != vfs.OpRead || op.Size > vfs.BlockSize/2 || moves == 3 {
			return vfs.Fault{}
		}
		moves++ // the read is held here, while its segment is cleaned and filled with other values
		before := r.locate(handle, 0)
		r.closeSegment(&r.writer.survivors)
		if err := r.asWriter(func() error { return r.clean(before.location.segment()) }); err != nil {
			t.Error(err)
		}
		r.closeSegment(&r.writer.fresh)
		_ = r.write(slices.Repeat([]int{1000}, 20)...)
		if r.segments[before.location.segment()].generation == before.generation {
			t.Error("the segment has not been reused")
		}
		return vfs.Fault{}
	})
	if err := r.read(handle); err != nil || moves != 3 {
		t.Errorf("read = %v after %d moves, want nil after 3", err, moves)
	}
}

func TestWriteAmplification(t *testing.T) {
	r := newRig(t, 204)
	r.fill(r.Capacity())
	replace := func() (factor float64) {
		before, n := r.Stats.WrittenBytes.Load(), len(r.handles)
		for range n / 8 {
			for range 8 {
				r.deleteAny()
			}
			testkit.NoError(t, r.write(slices.Repeat([]int{1000}, 8)...))
		}
		return float64(r.Stats.WrittenBytes.Load()-before) / float64(r.Stats.LiveBytes.Load())
	}
	replace()
	if factor := replace(); factor > 2.7 {
		t.Errorf("write amplification of a full file = %.2f, want at most 2.7", factor)
	}

	r.setLimits(func(l *Limits) { l.MaxSize *= 100 })
	replace()
	factor, size := replace(), float64(r.Stats.FileBytes.Load())/float64(r.Stats.LiveBytes.Load())
	if factor > 1.5 || size > 2.1 {
		t.Errorf("write and space amplification = %.2f and %.2f, want at most 1.5 and 2.1", factor, size)
	}
}

func TestFileFollowsItsValues(t *testing.T) {
	r := newRig(t, 100)
	r.fill(r.Capacity())
	for r.Stats.LiveBytes.Load() > 3*testSegment {
		r.deleteAny()
	}
	r.compact()
	if segments := r.Stats.FileBytes.Load() / testSegment; segments > 6+spareSegments || r.scanAll() > 0 {
		t.Errorf("%d segments are left, want at most %d and all values readable", segments, 6+spareSegments)
	}
	for len(r.handles) > 0 {
		r.deleteAny()
	}
	r.compact()
	if info, err := r.mem.Stat("/tier/" + FileName); err != nil || info.Size() != 0 || r.Stats.FileBytes.Load() != 0 {
		t.Errorf("the file of an empty store has %d bytes (error %v), want 0", info.Size(), err)
	}
}

func TestFullDiskReusesDeadSpace(t *testing.T) {
	r := newRig(t, 100)
	r.fill(10 * testSegment)
	r.failAll(vfs.OpAllocate, vfs.Fault{Err: syscall.ENOSPC})
	var err error
	for err == nil {
		err = r.write(1000, 1000, 1000, 1000)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("write to a full disk = %v, want ENOSPC", err)
	}
	for range len(r.handles) / 2 { // this frees no segment as a whole
		r.deleteAny()
	}
	r.fill(7 * testSegment)
	if r.scanAll() > 0 {
		t.Error("values are lost")
	}
}

func TestHungDisk(t *testing.T) {
	r := newRig(t, 8)
	r.fill(testSegment)
	r.setLimits(func(l *Limits) { l.Timeout = 2 * tick })

	_, release := r.hold(vfs.OpRead, 1000)
	if err := r.read(r.handles[0]); err != ErrTimeout {
		t.Errorf("read from a hung disk = %v, want ErrTimeout", err)
	}
	if failed := r.scanAll(); failed != len(r.handles) {
		t.Errorf("scan of a hung disk had %d errors, want %d", failed, len(r.handles))
	}
	release()

	held, release := r.hold(vfs.OpWrite, 1000)
	if err := r.write(1000); err != ErrTimeout {
		t.Errorf("write to a hung disk = %v, want ErrTimeout", err)
	}
	<-held
	if err := r.write(1000); err != ErrTimeout || len(held) > 0 {
		t.Errorf("second write = %v with %d disk writes, want ErrTimeout with 0", err, len(held))
	}
	r.setLimits(func(l *Limits) { l.Timeout = time.Hour })
	release()
	testkit.Eventually(t, "writes to work", func() bool { return r.write(1000) == nil })
	if r.scanAll() > 0 {
		t.Error("values are lost")
	}
}

func TestBatchesShareReads(t *testing.T) {
	r := newRig(t, 8)
	r.fill(testSegment)
	first, second := r.NewBatch(), r.NewBatch()
	first.Add(r.handles[0])
	second.Add(r.handles[0])
	second.Add(r.handles[1])
	first.Wait()
	if second.Done() {
		t.Error("the second batch is Done before it was started")
	}
	second.Wait()
	first.Release()
	third := r.NewBatch()
	third.Add(r.handles[0])
	if !third.Done() || r.Stats.Reads.Load() != 2 {
		t.Errorf("third batch: Done = %t after %d reads, want true after 2", third.Done(), r.Stats.Reads.Load())
	}
	second.Release()
	third.Release()
}

func TestBatchesWaitForMemory(t *testing.T) {
	r := newRig(t, 8)
	r.fill(testSegment)
	r.setLimits(func(l *Limits) { l.ReadMemory = 1500 })
	var batches []*Batch
	for _, handle := range r.handles[:5] {
		b := r.NewBatch()
		b.Add(handle)
		b.Queue()
		batches = append(batches, b)
	}
	r.Submit()
	batches[2].Release() // as if the client had disconnected
	testkit.NoError(t, r.read(r.handles[9]))
	for _, b := range slices.Delete(batches, 2, 3) {
		testkit.Eventually(t, "the next batch", b.Done)
		if held := r.readBytes.Load(); held > 2000 {
			t.Errorf("reads hold %d bytes, want at most 2000", held)
		}
		b.Release()
	}
}

func TestFolderInUse(t *testing.T) {
	testkit.Slow(t)
	r := newRig(t, 8)
	if _, err := Open(Options{FS: r.mem, Dir: "/tier"}); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("Open of a folder in use = %v, want ErrLocked", err)
	}
}

func TestResume(t *testing.T) {
	r := newRig(t, 12)
	r.churn(300)
	description, err := r.Keep()
	testkit.NoError(t, err)
	var addresses [][]byte
	for _, handle := range r.handles {
		addresses = append(addresses, r.AppendAddress(nil, handle))
	}
	live := r.Stats.LiveBytes.Load()
	testkit.NoError(t, r.Close())

	r.open(12)
	if _, err := r.Resume(description[:3]); err == nil {
		t.Error("Resume accepted a truncated description")
	}
	adoption, err := r.Resume(description)
	testkit.NoError(t, err)
	for i, handle := range r.handles {
		if adoption.Adopt(handle, addresses[i][:len(addresses[i])-1]) == nil {
			t.Fatal("Adopt accepted a truncated address")
		}
		testkit.NoError(t, adoption.Adopt(handle, addresses[i]))
		if adoption.Adopt(handle, addresses[i]) == nil {
			t.Fatal("a handle is adopted twice")
		}
	}
	adoption.End()
	if got := r.Stats.LiveBytes.Load(); got != live || r.scanAll() > 0 || r.churn(300) > 0 {
		t.Errorf("resumed %d live bytes with %d errors, want %d with 0", got, r.Stats.Errors.Load(), live)
	}
}

func TestHungDiskFailsTheWholeQueue(t *testing.T) {
	r := newRig(t, 8)
	r.fill(testSegment)
	r.setLimits(func(l *Limits) { l.ReadMemory, l.Timeout = 500, 2*tick })
	held, _ := r.hold(vfs.OpRead, 1000)
	var batches []*Batch
	for _, handle := range r.handles[:10] {
		b := r.NewBatch()
		b.Add(handle)
		b.Queue()
		batches = append(batches, b)
	}
	r.Submit()
	for _, b := range batches {
		testkit.Eventually(t, "the next batch", b.Done)
		if _, err := b.Value(0); err != ErrTimeout {
			t.Errorf("error of a queued batch = %v, want ErrTimeout", err)
		}
		b.Release()
	}
	if len(held) > 1 {
		t.Errorf("%d reads reached the hung disk, want at most 1", len(held))
	}
}

// A failed write closes its segment early. If that was the segment reserved for cleaning, no free segment is left.
func TestCleaningRecoversFromFailedWrites(t *testing.T) {
	r := newRig(t, 16)
	r.fill(r.Capacity())
	var writes atomic.Int64
	r.fail(func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == vfs.OpWrite && writes.Add(1) == 3 {
			f.Err = syscall.EIO
		}
		return f
	})
	replace := func() error {
		err := r.write(1000, 1000, 1000, 1000)
		for r.Room() < 0 {
			r.deleteAny()
		}
		return err
	}
	for failures := 0; failures < 3; writes.Store(0) { // only a call that cleans writes three times
		if replace() != nil {
			failures++
		}
	}
	r.heal()
	for range 500 {
		testkit.NoError(t, replace())
	}
	r.compact()
	if size := r.Stats.FileBytes.Load(); size > r.Limits().MaxSize || r.scanAll() > 0 {
		t.Errorf("the file has %d bytes, want at most %d and all values readable", size, r.Limits().MaxSize)
	}
}
