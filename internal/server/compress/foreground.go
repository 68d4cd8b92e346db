package compress

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/ledger"
)

// relief is what the writers at the limit know about each other's work.
type relief struct {
	promise     payoff                   // of the batches that take values in use too
	pausedUntil clock.Atomic[clock.Mono] // the promise has run out, and nobody tries again before then
	gainedAt    clock.Atomic[clock.Mono] // when a batch has last saved memory
	paidUntil   clock.Atomic[clock.Mono] // when the time that commands have spent will be within their share
	lowest      atomic.Int64             // the fewest bytes in use since the limit was set
}

// reset forgets that compression has not paid.
func (r *relief) reset() {
	r.promise.credit.Store(maxCredit)
	r.pausedUntil.Store(0)
}

func (r *relief) observe(used int64) {
	if used < r.lowest.Load() {
		r.lowest.Store(used)
	}
}

// floor is the number of bytes from which memory counts as growth.
func (r *relief) floor(used, limit int64) int64 {
	r.observe(used)
	return max(limit, r.lowest.Load())
}

func (r *relief) note(t tally, now clock.Mono) {
	r.promise.note(t)
	if t.saved > 0 {
		r.gainedAt.Store(now)
	}
}

// gaining reports whether compression is making room right now.
func (r *relief) gaining() bool {
	const lately = 10 * time.Millisecond
	return r.promise.good() && clock.Real.Mono().Sub(r.gainedAt.Load()) < lately
}

// A search that does not pay is repeated with probeCredit, after a pause that keeps it to a hundredth of the time.
const (
	probeCredit = 4 << 10
	pauseFactor = 100
	maxPause    = 50 * time.Millisecond
)

// mayTry reports whether it is time for a batch.
func (r *relief) mayTry(now clock.Mono) bool {
	if !r.promise.good() && now >= r.pausedUntil.Load() {
		r.promise.credit.Store(probeCredit)
	}
	return r.promise.good()
}

// A cache may evict instead of compressing, and should if its writers are too many for the cores. So its commands
// compress for one part in commandShare of the time, after a burst that may run ahead of this by maxDebt: 20 seconds
// on end. This is the generic cell rate algorithm.
const (
	commandShare = 4
	maxDebt      = time.Minute
)

func (r *relief) book(now clock.Mono, worked time.Duration) {
	r.paidUntil.Store(max(r.paidUntil.Load(), now).Add(commandShare * worked))
}

func (r *relief) overworked(now clock.Mono) bool { return r.paidUntil.Load().Sub(now) > maxDebt }

// catchUp is how long a command compresses once half of ledger.Overshoot is used up. That slows a writer of large
// values down.
const catchUp = 10 * time.Millisecond

// Reclaim is for a command that finds more than maxmemory in use. It compresses for about maxTime, and reports whether
// that makes eviction or refusal needless. The owner of tx holds its worker lock and has no partition locked.
//
// Commands pay only for growth. What was there when maxmemory was lowered is left to the background.
func (c *Compressor) Reclaim(tx *keyspace.Txn, maxTime time.Duration) bool {
	r, limit, began := &c.relief, c.limit(), clock.Real.Mono()
	if !r.mayTry(began) {
		return false
	}
	used := c.opt.Host.Meter.LimitedFor(tx)
	if !c.enabled() || c.hopeless(used, limit) {
		r.promise.credit.Store(0)
		r.pausedUntil.Store(began.Add(maxPause))
		return false
	}
	goal, wasGaining := r.floor(used, limit), r.gaining()
	isCache := c.opt.Keyspace.Policy() != eviction.NoEviction
	if isCache && r.overworked(began) {
		return used <= goal && wasGaining
	}
	if !wasGaining {
		goal = max(limit, min(goal, used-1)) // one batch has to prove that the background can do it
	}
	gained := c.Shrink(tx, goal, maxTime)
	c.Shrink(tx, goal+ledger.Overshoot(limit)/2, catchUp)
	if isCache {
		r.book(began, clock.Real.Mono().Sub(began))
	}
	used = c.opt.Host.Meter.LimitedFor(tx)
	compressionWorks := wasGaining || gained || used <= goal
	if !compressionWorks {
		return false
	}
	event.Notify(c.wake)
	return used <= goal+ledger.Overshoot(limit)
}

// MakeRoom is Reclaim for loaders and replicas. Once half of ledger.Overshoot is used up, the writer compresses
// until it has made up for all that it added. But a replica must not fall behind for good, so this work has the same
// share of the time as in the commands of a cache.
//
// It may take long, so it leaves the worker lock while it encodes. Otherwise INFO would wait for it, and all loops for
// INFO.
func (c *Compressor) MakeRoom(tx *keyspace.Txn, atMost time.Duration) {
	r, limit := &c.relief, c.limit()
	gained := c.shrink(tx, limit, atMost, tx.Locks.WithoutWorkerLock)
	if gained {
		c.reportFragmentation()
	}
	used := c.opt.Host.Meter.LimitedFor(tx)
	goal := r.floor(used, limit) + ledger.Overshoot(limit)/2
	if used <= goal {
		return
	}
	if began := clock.Real.Mono(); !r.overworked(began) {
		c.shrink(tx, goal, keyspace.RoomForLoad, tx.Locks.WithoutWorkerLock)
		r.book(began, clock.Real.Mono().Sub(began))
	}
}

// reclaimPeriod is the least time between two reports of gaps.
const reclaimPeriod = 100 * time.Millisecond

// reportFragmentation stands in for the server's periodic work, which begins only after the data has been loaded.
func (c *Compressor) reportFragmentation() {
	now := clock.Real.Mono()
	if now >= c.reclaimAt.Load() {
		c.reclaimAt.Store(now.Add(reclaimPeriod))
		c.reclaimer.Check()
	}
}

// hopeless reports whether the limit is out of reach even for data that compresses very well.
func (c *Compressor) hopeless(used, limit int64) bool {
	const bestRatio = 8
	data := c.opt.Keyspace.Used()
	return used-data+data/bestRatio > limit
}

// Shrink compresses until no more than goal bytes are in use, for about maxTime at most. It gives up when that does not
// pay. It reports whether it has saved anything. The owner of tx holds its worker lock and has no partition locked.
func (c *Compressor) Shrink(tx *keyspace.Txn, goal int64, maxTime time.Duration) (gained bool) {
	return c.shrink(tx, goal, maxTime, func(encode func()) { encode() })
}

// shrink does the work of Shrink. It passes the encoding of each batch to unlocked, which may leave the worker lock for
// it.
func (c *Compressor) shrink(tx *keyspace.Txn, goal int64, maxTime time.Duration, unlocked func(func())) (gained bool) {
	if !c.enabled() || c.opt.Host.Meter.LimitedFor(tx) <= goal {
		return false
	}
	r, began := &c.relief, clock.Real.Mono()
	if !r.mayTry(began) {
		return false
	}
	now := began
	for more := true; more; {
		result := c.compressBatch(tx, compressAll, unlocked)
		now = clock.Real.Mono()
		r.note(result, now)
		gained = gained || result.saved > 0
		hasTime := !gained || now.Sub(began) < maxTime // the credit bounds a search in vain, to some milliseconds
		more = hasTime && r.promise.good() && c.opt.Host.Meter.LimitedFor(tx) > goal
	}
	if !r.promise.good() {
		r.pausedUntil.Store(now.Add(min(pauseFactor*(now.Sub(began)), maxPause)))
	}
	c.opt.Host.Cycle.Compress.ForegroundNanos.Add(int64(now.Sub(began)))
	return gained
}
