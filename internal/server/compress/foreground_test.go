package compress

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/contain"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/testkit"
)

// TestWritersAreNotSlowedForGood has writers compress whenever they may, for ten minutes.
func TestWritersAreNotSlowedForGood(t *testing.T) {
	const step = int64(time.Millisecond)
	var r relief
	var worked, firstRefusal time.Duration
	for now := step; now <= int64(10*time.Minute); now += step {
		if !r.overworked(now) {
			r.book(now, step)
			worked += time.Duration(step)
		} else if firstRefusal == 0 {
			firstRefusal = time.Duration(now)
		}
	}
	burst, rest := firstRefusal.Round(time.Second), (worked - firstRefusal).Round(time.Second)
	if burst != 20*time.Second || rest != (10*time.Minute-burst)/4 {
		t.Errorf("they worked for %v, at first for %v on end", worked, firstRefusal)
	}
}

func TestSearchInVainPauses(t *testing.T) {
	var r relief
	r.reset()
	batches := 0
	for ; r.promise.good(); batches++ {
		r.note(tally{visited: 256, gathered: 200, saved: 100}, 0)
	}
	if batches > 300 {
		t.Errorf("one small value in 256 keys keeps the search going for %d batches", batches)
	}
	r.pausedUntil.Store(10)
	if r.mayTry(9) || !r.mayTry(10) {
		t.Error("the search does not resume at the end of its pause")
	}
}

type countingReclaimer struct{ checks int }

func (r *countingReclaimer) Check()  { r.checks++ }
func (r *countingReclaimer) Settle() {}

// TestLoadsReportTheirGaps has no periodic work, like a server that is starting.
func TestLoadsReportTheirGaps(t *testing.T) {
	f, reclaimer := newFixture(t), new(countingReclaimer)
	zero := func() int64 { return 0 }
	c := New(Options{
		Keyspace: f.ks, Config: config.New(config.Options{}), Clock: clock.Real, Panics: new(contain.Panics),
		Host: &stats.Host{Meter: stats.NewMeter(f.ks, zero, zero)},
	})
	c.reclaimer = reclaimer
	c.Configure(leastData)
	for n := 0; f.ks.Used() < 2*leastData; n++ {
		f.setText(keyspace.KeyOf([]byte(strconv.Itoa(n))), strings.Repeat(testkit.Document(n), 7))
	}
	f.ks.Compression.MakeRoom(f.Txn, keyspace.RoomForLoad)
	if f.frames() == 0 || reclaimer.checks != 1 {
		t.Errorf("%d values were compressed, and the reclaimer has checked %d times", f.frames(), reclaimer.checks)
	}
}
