package server

import (
	"context"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/admin/statscmd"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
	"sigrun/internal/telemetry/hotkeys"
)

// housekeeper does the server's periodic work on its own goroutine. It deletes expired keys, finishes the evictions
// that commands had no time for, samples memory and rates, returns memory to the OS, and calls persist.Manager.Cron. It
// paces itself by the real clock; only key expiry uses the server's clock.
type housekeeper struct {
	s       *core
	evictor *evictor
	largest *hotkeys.Largest
	chores  func() // the periodic work of other parts

	// ticker calls wake periodically. It is started before run, and stopped after run has returned.
	ticker  *ticker
	resting atomic.Bool  // the server is idle: one round per restPeriod
	woken   event.Wakeup // asks for a round now
	running sync.WaitGroup

	background   *exec.Background
	sampler      *keyspace.Evictor
	sweeper      keyspace.Sweeper
	upkeep       upkeep
	sampled      clock.Mono
	pacer        thread.Pacer
	gc           *collector
	calls        uint64 // commands executed before the last round
	idle         int    // consecutive rounds with nothing to do
	needsCleanup bool   // the last cleanUp did not finish

	nextSearchAt  clock.Mono // when the next search for large keys may begin
	callsAtSearch uint64     // commands executed when the last search for large keys ended
	unchanged     bool       // no command ran between the ends of the last two searches
}

// samplePeriod is how often memory and rates are measured, at most.
const samplePeriod = 100 * time.Millisecond

// An idle server runs only one round per restPeriod. It starts to rest after restAfter idle rounds,
// when all averaged rates have reached zero.
const (
	restPeriod = time.Second
	restAfter  = 20
)

func newHousekeeper(s *core, chores func()) *housekeeper {
	return &housekeeper{s: s, chores: chores, largest: hotkeys.NewLargest(statscmd.SizeOf),
		woken: event.NewWakeup()}
}

// endRest returns the housekeeper from its idle rate to hz rounds a second. It implements exec.Hooks.Active.
func (k *housekeeper) endRest() {
	if k.resting.CompareAndSwap(true, false) {
		k.wake()
	}
}

// wake asks for a round now.
func (k *housekeeper) wake() { k.woken.Raise() }

// run does the rounds until ctx ends.
func (k *housekeeper) run(ctx context.Context) {
	var hz int64
	period := restPeriod
	for {
		if now := k.hz(); now != hz {
			hz = now
			k.s.net.SetCronEvery(time.Second / time.Duration(hz))
		}
		if now := k.period(); now != period {
			period = now
			k.ticker.ticks.Reset(period)
		}
		select {
		case <-ctx.Done():
			return
		case <-k.evictor.kick:
			k.evict()
		case <-k.woken:
			k.round()
		}
	}
}

func (k *housekeeper) hz() int64 { return max(k.s.opt.Config.Int(config.Hz), 1) }

// period is the time until the next round.
func (k *housekeeper) period() time.Duration {
	rests := k.rests()
	k.resting.Store(rests)
	if rests {
		return restPeriod
	}
	return time.Second / time.Duration(k.hz())
}

// rests reports whether the server has been idle long enough to run only one round per restPeriod. Call it once after
// each round.
func (k *housekeeper) rests() bool {
	s := k.s
	calls := s.engine.Stats.RecentCalls()
	hasGarbage := k.needsCleanup || s.ks.PendingFrees() > 0
	unusual := s.engine.State.Load()&^(state.MemoryLimit|state.Replica) != 0 || s.host.Knobs.NoCron.Load()
	busy := calls != k.calls || hasGarbage || k.expectsExpiries() || unusual || !s.persist.Quiet()
	k.calls = calls
	k.idle++
	if busy {
		k.idle = 0
	}
	return k.idle > restAfter
}

// expectsExpiries reports whether this server may have to delete an expired key before a rest would end.
func (k *housekeeper) expectsExpiries() bool {
	s := k.s
	if s.engine.State.Any(state.Replica) {
		return s.engine.Local.Expiring() > 0
	}
	next, expires := s.ks.NextExpiry()
	mayJump := s.opt.Clock != clock.Real // a test's clock
	return expires && (mayJump || next.MillisSince(s.ks.Time.Read().Milli()) < 2*restPeriod.Milliseconds())
}

// cleanupTurns limits the calls of Keyspace.CollectRemoteFrees in one housekeeper round.
const cleanupTurns = 20

// cleanUp returns to each partition's heap the blocks that other partitions have freed.
func (k *housekeeper) cleanUp() {
	k.needsCleanup = true
	for n := 0; k.needsCleanup && n < cleanupTurns; n++ {
		k.background.Do(func(tx *keyspace.Txn) { k.needsCleanup = tx.Keyspace().CollectRemoteFrees() })
		k.pacer.Yield()
	}
}

// round does the periodic work. It runs hz times a second, unless the server is idle.
func (k *housekeeper) round() {
	s := k.s
	if s.host.Knobs.NoCron.Load() {
		return
	}
	began := clock.Real.Mono()
	defer func() { s.host.Cycle.RoundMicros.Add(clock.Real.Mono().Sub(began).Microseconds()) }()
	k.chores()
	s.persist.Cron()
	s.engine.State.Refresh(state.DiskError, func() bool { return s.DiskError() != nil })
	k.expire()
	k.evictLost()
	k.maintain()
	s.modules.cron(k.background)
	k.cleanUp()
	for s.engine.Sessions.Tracking.FreeFlushed() {
		k.pacer.Yield()
	}
	k.searchLargeKeys()
	now := clock.Real.Mono()
	if now.Sub(k.sampled) >= samplePeriod*9/10 {
		k.sampled = now
		k.background.Do(func(tx *keyspace.Txn) { s.host.KeyCounts.Update(tx) })
		s.ks.Space().ReleaseUnused()
		k.evictor.reclaimer.Check()
		k.sample(now)
	}
}

// sample measures memory and rates.
func (k *housekeeper) sample(now clock.Mono) {
	h := k.s.host
	h.Meter.Sample()
	var in, out, turns uint64
	busy := int64(0)
	for _, l := range k.s.net.Loops() {
		i, o := l.Traffic()
		n, _, _ := l.Work()
		in, out, turns = in+i, out+o, turns+n
		busy += l.BusyNanos()
	}
	calls := k.s.engine.Stats.RecentCalls()
	if k.s.opt.OwnProcess {
		m := h.Meter.Read()
		k.gc.pace(m)
		if k.gc.releaseIsDue(m, calls, now) {
			debug.FreeOSMemory()
		}
	}
	h.Rates.Calls.Add(int64(calls), now)
	h.Rates.NetIn.Add(int64(in), now)
	h.Rates.NetOut.Add(int64(out), now)
	replIn, replOut := k.s.repl.Traffic()
	h.Rates.ReplIn.Add(int64(replIn), now)
	h.Rates.ReplOut.Add(int64(replOut), now)
	h.Rates.Turns.Add(int64(turns), now)
	h.Rates.Busy.Add(busy, now)
	k.evictor.compression.Check(calls)
	if o := k.evictor.offloading; o != nil {
		o.Check(calls)
	}
	k.evictor.watch()
	k.evictor.updateForecast()
}

// expirePercent is the share of one CPU that the search for expired keys may
// take: 25 % and two more for each step of active-expire-effort above the first.
func expirePercent(effort int64) int64 { return 25 + 2*(effort-1) }

// expireBudget returns how long active expiry may run in one round.
func (k *housekeeper) expireBudget() time.Duration {
	percent := expirePercent(k.s.opt.Config.Int(config.ActiveExpireEffort))
	return time.Second / time.Duration(k.hz()) * time.Duration(percent) / 100
}

// expire deletes expired keys in short time slices, until none is left or expireBudget is used up.
func (k *housekeeper) expire() {
	s := k.s
	if s.host.Knobs.NoActiveExpire.Load() || s.engine.State.Any(keepsKeys) {
		return
	}
	began := clock.Real.Mono()
	budget := k.expireBudget()
	done, now, expiredOrEvicted := false, began, false
	worked := time.Duration(0) // excludes the waits for the worker lock
	for !done && now.Sub(began) < budget {
		expiredOrEvicted = k.do(func(tx *keyspace.Txn) {
			entered := clock.Real.Mono()
			done = k.sweep(tx, entered.Add(sliceTime))
			worked += clock.Real.Mono().Sub(entered)
		}) || expiredOrEvicted
		now = clock.Real.Mono()
	}
	if expiredOrEvicted { // also true if only hash fields have expired
		k.s.engine.Durability.Flush()
	}
	s.host.Cycle.ExpireMicros.Add(worked.Microseconds())
	s.engine.Stats.Delayed("expire-cycle", worked)
	if !done {
		s.host.Cycle.ExpireCapped.Add(1)
	}
}

// sweep deletes expired keys up to the deadline until, and reports whether it found them all.
func (k *housekeeper) sweep(tx *keyspace.Txn, until clock.Mono) (done bool) {
	e := k.s.engine
	if e.State.Any(state.Replica) {
		return e.Local.Expire(tx, &k.sweeper)
	}
	return k.sweeper.Sweep(tx, func() bool { return clock.Real.Mono() < until })
}

// upkeep tracks the periodic maintenance of individual values, such as dropping the old producers of streams.
type upkeep struct {
	keyspace.Maintainer
	ended clock.Mono    // when the last complete pass did
	took  time.Duration // how long its last round worked
}

// isDue reports whether a pass is unfinished, or the next should begin. A resting server waits a thousand times as long
// as it has worked.
func (u *upkeep) isDue(now clock.Mono, resting bool) bool {
	pause := upkeepPause
	if resting {
		pause = max(pause, 1000*u.took)
	}
	return now.Sub(u.ended) >= pause
}

// upkeepPause is the least time between two passes of housekeeper.maintain. It is below restPeriod, so that an idle
// server with few such values does a pass in every round.
const upkeepPause = restPeriod / 2

// maintain continues the periodic maintenance of individual values, for up to expireBudget. It runs on replicas too.
func (k *housekeeper) maintain() {
	began := clock.Real.Mono()
	if !k.upkeep.isDue(began, k.resting.Load()) || k.s.engine.State.Any(state.Loading) {
		return
	}
	var worked time.Duration // excludes the waits for the worker lock
	for done := false; !done; {
		if clock.Real.Mono().Sub(began) >= k.expireBudget() {
			return
		}
		k.background.Do(func(tx *keyspace.Txn) {
			entered := clock.Real.Mono()
			for !done && clock.Real.Mono().Sub(entered) < sliceTime {
				done = k.upkeep.Step(tx)
			}
			worked += clock.Real.Mono().Sub(entered)
		})
	}
	k.upkeep.ended, k.upkeep.took = clock.Real.Mono(), worked
}

// The search for large keys takes about searchTime of each round. Each step covers searchBuckets
// buckets, of about ten keys each. searchPause lies between two passes, so that a small keyspace is
// not searched in every round. It is below restPeriod, like upkeepPause.
const (
	searchTime    = 250 * time.Microsecond
	searchBuckets = 8
	searchPause   = restPeriod / 2
)

// searchLargeKeys continues the search for large keys. It stops after a whole pass during which no command ran.
func (k *housekeeper) searchLargeKeys() {
	s := k.s
	began := clock.Real.Mono()
	if began < k.nextSearchAt || s.engine.State.Any(state.Loading) {
		return
	}
	for clock.Real.Mono().Sub(began) < searchTime {
		before, _ := k.largest.Rounds()
		calls := s.engine.Stats.RecentCalls()
		if before > 0 && k.callsAtSearch == calls && k.unchanged {
			return
		}
		k.background.Do(func(tx *keyspace.Txn) { k.largest.Step(tx, searchBuckets) })
		if after, _ := k.largest.Rounds(); after != before {
			k.unchanged = k.callsAtSearch == calls
			k.callsAtSearch, k.nextSearchAt = calls, began.Add(searchPause)
			return
		}
		k.pacer.Yield()
	}
}

// evictLost evicts the keys whose values the disk tier has lost, so that snapshots can succeed again.
func (k *housekeeper) evictLost() {
	if !k.s.ks.Tier.InUse() {
		return
	}
	expiredOrEvicted := k.do(func(tx *keyspace.Txn) {
		if !k.s.engine.State.Any(keepsKeys) {
			tx.Cold().EvictLost()
		}
	})
	if expiredOrEvicted {
		k.s.engine.Durability.Flush()
	}
}

// do runs f under the housekeeper's worker lock, and reports whether keys expired or were evicted. It compares the
// counters under that lock, because CONFIG RESETSTAT may reset them at any other time.
func (k *housekeeper) do(f func(tx *keyspace.Txn)) (expiredOrEvicted bool) {
	k.background.Do(func(tx *keyspace.Txn) {
		before := tx.Stats
		f(tx)
		expiredOrEvicted = tx.Stats != before
	})
	return expiredOrEvicted
}
