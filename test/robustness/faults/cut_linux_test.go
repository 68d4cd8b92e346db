package faults

import (
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/rng"
	"sigrun/test/harness"
	"sigrun/test/robustness/disks"
)

const (
	syncers     = 8
	syncedBlock = 700 // bytes between two syncs: no whole number of the disk's blocks
	longestLife = 30 * time.Millisecond
)

// syncer appends to a file of its own and syncs it, until that fails.
type syncer struct {
	path   string
	before int64 // bytes that were durable by a sync that returned before the cut began
	during int64 // bytes by one that also returned without an error, but later
}

// TestCut is about the rig itself. What a sync has said to be durable before the
// cut begins is there afterwards. Of a sync that meets the cut nothing can be said:
// the kernel may find that the transaction it waits for is over, and return without
// an error, though the transaction ended because of the cut. A machine without power
// would not have told anybody. So a reply counts as heard only if it came before the
// cut began, which is what silence is for.
func TestCut(t *testing.T) {
	d := disks.New(t, diskSize)
	random := source(t)
	late, vanished := 0, 0
	for round := range harness.Repeats(20, 20, 1000) {
		for _, s := range syncUntilCut(t, d, round, random) {
			info, err := os.Stat(s.path)
			size := int64(0)
			if err == nil {
				size = info.Size()
			} else if !os.IsNotExist(err) {
				t.Fatal(err)
			}
			if size < s.before {
				t.Errorf("round %d: %s has %d bytes, but %d were durable before the cut", round, s.path, size, s.before)
			}
			if s.during > s.before {
				late++
				if size < s.during {
					vanished++
				}
			}
			_ = os.Remove(s.path)
		}
	}
	t.Logf("%d syncs returned without an error though the cut had begun; what %d of them wrote is gone", late, vanished)
}

// syncUntilCut has all syncers work on d until its power is cut, and restores it.
func syncUntilCut(t *testing.T, d *disks.Disk, round int, random *rng.Source) []*syncer {
	var all []*syncer
	var cutting atomic.Bool
	var done sync.WaitGroup
	for i := range syncers {
		s := &syncer{path: filepath.Join(d.Path, strconv.Itoa(round)+"-"+strconv.Itoa(i))}
		all = append(all, s)
		done.Go(func() { s.work(&cutting) })
	}
	time.Sleep(time.Duration(random.Uint64n(uint64(longestLife))))
	cutting.Store(true)
	d.Cut()
	done.Wait()
	d.Restore()
	return all
}

func (s *syncer) work(cutting *atomic.Bool) {
	f, err := os.Create(s.path)
	if err != nil {
		return // the cut came first
	}
	defer f.Close()
	dir, err := os.Open(filepath.Dir(s.path))
	if err != nil {
		return
	}
	defer dir.Close()
	if dir.Sync() != nil {
		return
	}
	block := make([]byte, syncedBlock)
	for size := int64(0); ; {
		n, err := f.Write(block)
		size += int64(n)
		if err != nil || unix.Fdatasync(int(f.Fd())) != nil {
			return
		}
		s.during = size
		if !cutting.Load() {
			s.before = size
		}
	}
}
