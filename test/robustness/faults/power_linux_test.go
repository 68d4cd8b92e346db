package faults

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/disks"
	"sigrun/test/robustness/ledger"
)

const (
	diskSize     = 512 << 20            // sparse
	maxKeys      = 100_000              // after that a round begins with an empty disk
	maxLoss      = 2 * time.Second      // what everysec may forget
	longRound    = 3 * time.Second      // the longest one with everysec or snapshots
	eventsOfJob  = 11                   // changes of names that a rewrite makes
	lateCut      = 3 * time.Millisecond // the longest time from such a change to the cut
	snapshotName = "dump.rdb"
	savePause    = 200 * time.Millisecond // the longest time between two snapshots
)

// cutter cuts the power of a server's disk, again and again.
type cutter struct {
	t      *testing.T
	disk   *disks.Disk
	s      *testkit.Server
	random *rng.Source
	v      *ledger.Verdict
	watch  string        // the folder of the files
	slow   bool          // rounds last some seconds, with a steady load
	least  time.Duration // how long such a round lasts at least
	saves  bool          // there are snapshots and nothing else
}

func newCutter(t *testing.T, args ...string) *cutter {
	d := disks.New(t, diskSize)
	return &cutter{
		t: t, disk: d, random: source(t), v: &ledger.Verdict{}, watch: filepath.Join(d.Path, "appendonlydir"),
		s: testkit.StartSigrun(t, append([]string{"--dir", d.Path}, args...)...),
	}
}

func alwaysCutter(t *testing.T) *cutter { return newCutter(t, mode("always")...) }

func everySecondCutter(t *testing.T) *cutter {
	c := newCutter(t, mode("everysec")...)
	c.slow, c.v.Forgets = true, true
	return c
}

func snapshotCutter(t *testing.T) *cutter {
	c := newCutter(t)
	c.slow, c.saves, c.v.Forgets, c.watch = true, true, true, c.disk.Path
	return c
}

// TestPowerAlways is P3.
func TestPowerAlways(t *testing.T) { alwaysCutter(t).mustKeep(harness.Repeats(10, 10, 100)) }

// TestPowerEverySecond is P4 with an append-only file.
func TestPowerEverySecond(t *testing.T) { everySecondCutter(t).mustKeep(harness.Repeats(3, 3, 100)) }

// TestPowerSnapshots is P4 with snapshots alone.
func TestPowerSnapshots(t *testing.T) { snapshotCutter(t).mustKeep(harness.Repeats(3, 3, 100)) }

func (c *cutter) mustKeep(n int) { mustHold(c.t, c.cutRepeatedly(n)) }

// cutRepeatedly cuts the power n times, or until that breaks something.
func (c *cutter) cutRepeatedly(n int) *ledger.Verdict {
	for c.v.Kills < n && c.v.Broken() == 0 {
		if err := c.round(); err != nil {
			c.t.Fatalf("round %d: %v", c.v.Kills, err)
		}
	}
	return c.v
}

// round is one cut: at any moment, or at one of the moments at which a file got,
// changed or lost its name.
func (c *cutter) round() error {
	l := newLoad(c.s.Addr, c.v.Kills)
	end := randomEnding(c.random, c.s, func() { dump(c.t, c.s) })
	if c.slow {
		l.pause, end.after = slowWriter, never
		length := c.least + time.Duration(c.random.Uint64n(uint64(longRound)))
		timer := time.AfterFunc(length, func() { l.over.Store(true) })
		defer timer.Stop()
		end.rewrite = int64(c.random.Uint64n(5000))
	}
	var once sync.Once
	cut := func() { // silence first: see TestCut
		once.Do(func() {
			c.v.Ended = time.Since(l.began)
			l.silence(c.v.Ended)
			c.disk.Cut()
			l.over.Store(true)
		})
	}
	end.kill = func() {
		cut()
		c.s.Kill9()
	}
	stop := func() {}
	if c.random.Uint64n(2) == 0 {
		end.rewrite = min(end.rewrite, end.after/2)
		stop = c.aim(cut)
	}
	var saved atomic.Int64 // when the last snapshot that is there began, in ns since the round began
	if c.saves {
		end.rewrite = never
		go l.client(func(conn *conn) error { return save(conn, l, &saved) })
	}
	err := l.run(c.random, end)
	stop()
	if err != nil {
		return err
	}
	c.v.Safe = c.v.Ended - maxLoss
	if c.saves {
		c.v.Safe = time.Duration(saved.Load())
	}
	c.disk.Restore()
	c.v.Kills++
	if c.saves && !c.loadable() {
		c.v.Blame(&c.v.Damaged, "not to be loaded:", snapshotName)
		return nil
	}
	c.s.Restart()
	l.judge(c.t, c.v)
	if size := c.s.Do("DBSIZE").Int(); size != int64(c.v.Present) {
		return fmt.Errorf("%d keys, but the rounds so far left %d", size, c.v.Present)
	}
	return c.tidy()
}

// loadable reports whether the snapshot, if there is one, is whole.
func (c *cutter) loadable() bool {
	path := filepath.Join(c.disk.Path, snapshotName)
	if _, err := os.Stat(path); os.IsNotExist(err) {
		return true
	}
	out, err := exec.Command(testkit.SigrunBinary(c.t), "check-rdb", path).CombinedOutput()
	if err != nil {
		c.t.Logf("%s: %v\n%s", snapshotName, err, out)
	}
	return err == nil
}

// aim has cut called at, or soon after, one of the next changes of names.
func (c *cutter) aim(cut func()) (stop func()) {
	left := 1 + c.random.Uint64n(eventsOfJob)
	delay := time.Duration(c.random.Uint64n(2)) * time.Duration(c.random.Uint64n(uint64(lateCut)))
	return watch(c.t, c.watch, func(string, uint32) bool {
		left--
		return left == 0
	}, func() {
		time.Sleep(delay)
		cut()
	})
}

// tidy empties a disk that has got slow to load.
func (c *cutter) tidy() error {
	if c.v.Present < maxKeys {
		return nil
	}
	c.s.Kill9()
	files, err := filepath.Glob(filepath.Join(c.disk.Path, "[ad]*")) // appendonlydir, dump.rdb
	if err != nil {
		return err
	}
	for _, f := range files {
		if err := os.RemoveAll(f); err != nil {
			return err
		}
	}
	if err := vfs.OS("").SyncDir(c.disk.Path); err != nil { // or the next cut brings them back
		return err
	}
	c.v.Present = 0
	c.s.Restart()
	return nil
}

// save is a step of a client that has one snapshot made after the other.
func save(c *conn, l *load, saved *atomic.Int64) error {
	began := time.Since(l.began)
	if _, err := c.do("BGSAVE"); err != nil {
		return err
	}
	for {
		time.Sleep(savePause / 20)
		reply, err := c.do("INFO", "persistence")
		if err != nil {
			return err
		}
		if info := testkit.ParseInfo(reply.Text); info["rdb_bgsave_in_progress"] == "0" {
			if info["rdb_last_bgsave_status"] == "ok" && l.hears(time.Since(l.began)) {
				saved.Store(int64(began))
			}
			break
		}
	}
	time.Sleep(savePause)
	return nil
}
