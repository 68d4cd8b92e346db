package compress

import (
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/datatype/list/quicklist"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/contain"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/testkit"
)

// TestWritersAreNotSlowedForGood has writers compress whenever they may, for ten minutes.
func TestWritersAreNotSlowedForGood(t *testing.T) {
	const step = time.Millisecond
	var r throttle
	var worked, firstRefusal time.Duration
	for now := clock.Mono(step); now <= clock.Mono(10*time.Minute); now = now.Add(step) {
		if !r.overworked(now) {
			r.charge(now, step)
			worked += step
		} else if firstRefusal == 0 {
			firstRefusal = time.Duration(now)
		}
	}
	burst, rest := firstRefusal.Round(time.Second), (worked - firstRefusal).Round(time.Second)
	if burst != 20*time.Second || rest != (10*time.Minute-burst)/4 {
		t.Errorf("compressed for %v with a burst of %v, want a 20s burst, then 1/4 of the time", worked, firstRefusal)
	}
}

func TestSearchInVainPauses(t *testing.T) {
	var r throttle
	r.reset()
	batches := 0
	for ; r.benefit.good(); batches++ {
		r.note(tally{visited: 256, gathered: 200, saved: 100}, 0)
	}
	if batches > 300 {
		t.Errorf("a search with little gain ran for %d batches, want at most 300", batches)
	}
	r.pausedUntil.Store(10)
	if r.mayTry(9) || !r.mayTry(10) {
		t.Error("the search does not resume at the end of its pause")
	}
}

const loadLimit = 4 << 20

// newLoadCompressor returns a Compressor without periodic work, like that of a server that is starting.
func newLoadCompressor(f *fixture) *Share {
	zero := func() int64 { return 0 }
	c := New(Options{
		Keyspace: f.ks, Config: config.New(config.Options{}), Clock: clock.Real, Panics: new(contain.Panics),
		Host: &stats.Host{Meter: stats.NewMeter(f.ks, zero, func() (_, _ int64) { return 0, 0 })},
		Size: func() int64 { return loadLimit },
	}).NewShare(f.ks.Rest)
	f.ks.Rest.Room.Usage = func() memory.Usage {
		return memory.Usage{Machine: 1 << 30, MaxMemory: loadLimit, Used: f.ks.Used()}
	}
	c.Configure(true, []*Share{c})
	return c
}

// overfill stores plain values until twice the limit is in use. It takes no other worker lock than its own.
func (f *fixture) overfill() {
	for n := 0; f.ks.Used() < 2*loadLimit; n++ {
		k := keyspace.KeyOf([]byte(strconv.Itoa(n)))
		f.Lock([]keyspace.Key{k})
		f.Strings().Set(k, []byte(strings.Repeat(testkit.Document(n), 7)), keyspace.NoExpiry)
		f.Unlock()
	}
}

// INFO needs every worker lock. The test never releases its own, so Shrink has to.
func TestMakingRoomLetsOthersLook(t *testing.T) {
	f := newFixture(t)
	c := newLoadCompressor(f)
	workerLock := f.ks.NewWorkerLock()
	info := f.ks.NewTxn(workerLock, nil)
	var looked atomic.Bool
	go func() {
		workerLock.Lock()
		info.Locks.Observe()
		info.Unlock()
		workerLock.Unlock()
		looked.Store(true)
	}()
	testkit.Eventually(t, "the look", func() bool {
		f.overfill()
		c.Shrink(f.Txn, memory.Stream, loadLimit, time.Millisecond)
		return looked.Load()
	})
}

// TestOthersCompressTheQueueOfAWriter has the sweep give up before it reaches the queue, as it does among counters.
func TestOthersCompressTheQueueOfAWriter(t *testing.T) {
	const nodes, queueDB = 100, 2
	f := newFixture(t)
	c := newLoadCompressor(f)
	f.overfill()
	f.Select(queueDB)
	f.push(false, nodes)
	f.SweepFirst(queue)
	c.Shrink(f.Txn, memory.Writer, 0, 0)
	f.ForgetFirst()

	f.Select(0)
	shrink := func() memory.Result {
		c.throttle = throttle{}
		c.throttle.pausedUntil.Store(math.MaxInt64)
		return c.Shrink(f.Txn, memory.Housekeeper, 0, 0)
	}
	for calls := 0; shrink() == memory.Working; calls++ {
		if f.DB() != 0 || f.HasFirst() || calls > nodes {
			t.Fatalf("call %d has left database %d selected, and HasFirst %v", calls, f.DB(), f.HasFirst())
		}
	}
	f.Select(queueDB)
	f.expectPlainNodes(0, nodes-1)
}

// TestWriterLeavesALongPassInTime has the sweep stop in the middle of a queue in which nothing is left to compress.
func TestWriterLeavesALongPassInTime(t *testing.T) {
	const nodes = 8 * passNodes
	f := newFixture(t)
	c := newLoadCompressor(f)
	f.push(false, nodes)
	f.expectStored("the backlog", allOnes, nodes-2)
	f.overfill()
	for passing := false; !passing; {
		f.oneBatch(selection{})
		f.useQueue(func(q quicklist.List) { passing = q.Chain().Status().Left > 0 })
	}
	f.SweepFirst(queue)
	defer f.ForgetFirst()
	calls := 0
	for ; f.HasFirst(); calls++ {
		if result := c.Shrink(f.Txn, memory.Writer, loadLimit, 0); f.HasFirst() && result != memory.Working {
			t.Fatalf("in the middle of the queue, the result is %d, and a cache would evict", result)
		}
	}
	// It ends the pass of the sweep, and makes a thorough one.
	if want := 2 * nodes / passNodes; calls != want {
		t.Errorf("%d calls without time for %d nodes, want %d with one batch each", calls, nodes, want)
	}
}
