package tier

import (
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// randomLength returns a value length that is usually small, but sometimes needs several entries.
func (r *rig) randomLength() int {
	switch r.random.Uint64n(16) {
	case 0:
		return r.maxPiece*int(1+r.random.Uint64n(3)) + int(r.random.Uint64n(3)) - 1
	case 1, 2:
		return 1 + int(r.random.Uint64n(uint64(r.maxPiece)))
	}
	return 1 + int(r.random.Uint64n(2000))
}

// churn writes, reads and deletes at random, with the store as full as it may be. It returns the number of errors.
func (r *rig) churn(steps int) (errors int) {
	note := func(err error) {
		if err != nil {
			errors++
		}
	}
	for step := range steps {
		for r.Room() <= 0 || len(r.handles) > 0 && step%50 == 49 && r.random.Uint64n(30) > 0 {
			r.deleteAny()
		}
		note(r.write(r.randomLength(), r.randomLength(), r.randomLength()))
		if len(r.handles) > 0 {
			note(r.read(r.handles[r.random.Uint64n(uint64(len(r.handles)))]))
		}
		_, err := r.Compact()
		note(err)
	}
	return errors + r.scanAll()
}

func TestModel(t *testing.T) {
	r := newRig(t, 12)
	if errors := r.churn(testkit.Cases(3000, 50_000)); errors > 0 || r.Stats.CleanedBytes.Load() == 0 {
		t.Errorf("%d errors, %d bytes cleaned; want no errors and some cleaning", errors, r.Stats.CleanedBytes.Load())
	}
	if size := r.Stats.FileBytes.Load(); size > r.Limits().MaxSize {
		t.Errorf("the file has %d bytes, want at most %d", size, r.Limits().MaxSize)
	}
}

// TestEachOperationFails makes each disk operation in turn fail, falsely report success, or stall. No read may return
// wrong bytes, and only a dropped write may lose a value.
func TestEachOperationFails(t *testing.T) {
	const steps = 70
	faults := map[string]func() vfs.Fault{
		"error": func() vfs.Fault { return vfs.Fault{Err: syscall.EIO} },
		"lie":   func() vfs.Fault { return vfs.Fault{Lie: true} },
		"delay": func() vfs.Fault { clock.Sleep(time.Millisecond); return vfs.Fault{} },
	}
	for name, fault := range faults {
		stride := int64(testkit.Cases(7, 1))
		for victim, reached := int64(1), true; reached; victim += stride {
			t.Run(fmt.Sprint(name, victim), func(t *testing.T) {
				r := newRig(t, 7)
				var count atomic.Int64
				var lostWrite atomic.Bool
				r.fail(func(op vfs.Op) vfs.Fault {
					if count.Add(1) != victim {
						return vfs.Fault{}
					}
					lostWrite.Store(op.Kind == vfs.OpWrite && name == "lie")
					return fault()
				})
				errors := r.churn(steps)
				reached = count.Load() >= victim
				r.heal()
				if lost := r.scanAll(); !lostWrite.Load() && (lost > 0 || errors > 1) {
					t.Errorf("one fault caused %d errors and lost %d values, want at most 1 and 0", errors, lost)
				}
			})
			reached = reached && !t.Failed()
		}
	}
}

// The ids of deleted values are reused, and so are their segments. If the disk then drops a write, the location of a
// new value holds a sound entry with its id and its length.
func TestLostWriteShowsNoEarlierValue(t *testing.T) {
	r := newRig(t, 8)
	for range 2 {
		r.fill(testSegment / 2)
		for len(r.handles) > 0 {
			r.deleteAt(0)
		}
		r.closeSegment(&r.writer.fresh)
	}
	r.failAll(vfs.OpWrite, vfs.Fault{Lie: true})
	r.fill(testSegment / 2)
	if failed := r.scanAll(); failed != len(r.handles) {
		t.Errorf("reading failed for %d lost values, want all %d", failed, len(r.handles))
	}
}

func TestGarbledReadsAreNoticed(t *testing.T) {
	r := newRig(t, 8)
	r.fill(testSegment)
	r.failAll(vfs.OpRead, vfs.Fault{Lie: true})
	for _, handle := range r.handles {
		if err := r.read(handle); err != ErrDamaged {
			t.Fatalf("garbled read = %v, want ErrDamaged", err)
		}
	}
}

func TestReadersBesideTheWriter(t *testing.T) {
	r := newRig(t, 12)
	r.fill(2 * testSegment)
	lasting := map[Handle]string{}
	for handle, value := range r.values {
		r.Retain(handle)
		defer r.Release(handle)
		lasting[handle] = string(value)
	}
	r.setLimits(func(l *Limits) { l.MaxSize += 4 * testSegment }) // for the retained values
	var stop atomic.Bool
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for !stop.Load() {
				for handle, want := range lasting {
					b := r.NewBatch()
					b.Add(handle)
					done := b.Queue()
					r.Submit()
					done.Await()
					if got, err := b.Value(0); string(got) != want {
						t.Errorf("handle %v: got %.20q, %v; want %.20q", handle, got, err, want)
					}
					b.Release()
				}
			}
		})
	}
	for range testkit.Cases(500, 10_000) {
		for r.Stats.LiveBytes.Load() > 6*testSegment {
			r.deleteAny()
		}
		testkit.NoError(t, r.write(1500, 1500, 1000))
	}
	stop.Store(true)
	readers.Wait()
}

// FuzzCleaning damages a segment in any way. Cleaning must end, and must save each value whose entry is unharmed.
func FuzzCleaning(f *testing.F) {
	f.Add(uint16(0), []byte{0, 0, 0, 0, 1, 0, 0, 0, 255, 255, 255, 255})
	f.Add(uint16(1024), []byte{0, 0, 0, 0, 2, 0, 0, 0, 0, 16, 0, 0})
	f.Add(uint16(5000), make([]byte, 3000))
	f.Fuzz(func(t *testing.T, offset uint16, damage []byte) {
		r := newRig(t, 8)
		r.fill(testSegment)
		file, err := vfs.ReadFile(r.mem, "/tier/"+FileName)
		testkit.NoError(t, err)
		copy(file[offset:testSegment], damage)
		_, err = r.disk.file.WriteAt(file, 0)
		testkit.NoError(t, err)

		harmed := r.scanAll()
		testkit.NoError(t, r.asWriter(func() error { return r.clean(0) }))
		left := int(r.segments[0].live) / entrySize(1000)
		if failed := r.scanAll(); failed != harmed || left != harmed {
			t.Errorf("%d values are left in the segment and %d are unreadable, want %d each", left, failed, harmed)
		}
	})
}
