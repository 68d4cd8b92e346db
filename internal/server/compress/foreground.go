package compress

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
)

// throttle is the shared state that decides whether, and for how long, writers compress values at maxmemory.
type throttle struct {
	benefit     payoff                   // whether recent compressAll batches were worthwhile
	pausedUntil clock.Atomic[clock.Mono] // the earliest retry after the credit has run out
	gainedAt    clock.Atomic[clock.Mono] // when a batch has last saved memory
	// paidUntil is when the time that commands have spent compressing will be back within 1/commandShare.
	paidUntil clock.Atomic[clock.Mono]
	lowest    atomic.Int64 // the fewest bytes in use since the limit was set
}

// reset restores the full credit and ends any pause, so that writers try compressing again.
func (r *throttle) reset() {
	r.benefit.credit.Store(maxCredit)
	r.pausedUntil.Store(0)
}

func (r *throttle) observe(used int64) {
	if used < r.lowest.Load() {
		r.lowest.Store(used)
	}
}

// floor returns the memory use, in bytes, that writers must compress down to: limit, or the lowest use since the limit
// was set if that is higher.
func (r *throttle) floor(used, limit int64) int64 {
	r.observe(used)
	return max(limit, r.lowest.Load())
}

func (r *throttle) note(t tally, now clock.Mono) {
	r.benefit.note(t)
	if t.saved > 0 {
		r.gainedAt.Store(now)
	}
}

// gaining reports whether compression is freeing memory right now.
func (r *throttle) gaining() bool {
	const lately = 10 * time.Millisecond
	return r.benefit.good() && clock.Real.Mono().Sub(r.gainedAt.Load()) < lately
}

// When compression stops being worthwhile, it pauses for pauseFactor times as long as it ran, up to maxPause. Then it
// tries again with a credit of probeCredit bytes.
const (
	probeCredit = 4 << 10
	pauseFactor = 100
	maxPause    = 50 * time.Millisecond
)

// mayTry reports whether it is time for a batch.
func (r *throttle) mayTry(now clock.Mono) bool {
	if !r.benefit.good() && now >= r.pausedUntil.Load() {
		r.benefit.credit.Store(probeCredit)
	}
	return r.benefit.good()
}

// A cache can evict instead of compressing, and should if its writers are too many for the cores. So its commands
// compress for only 1/commandShare of the time, as enforced by the generic cell rate algorithm. maxDebt is the burst
// tolerance, which allows 20 seconds of continuous compression.
const (
	commandShare = 4
	maxDebt      = time.Minute
)

func (r *throttle) charge(now clock.Mono, worked time.Duration) {
	r.paidUntil.Store(max(r.paidUntil.Load(), now).Add(commandShare * worked))
}

func (r *throttle) overworked(now clock.Mono) bool { return r.paidUntil.Load().Sub(now) > maxDebt }

// catchUp is how long a command compresses once half of Limiter.Overshoot is used up. That slows a writer of large
// values down.
const catchUp = 10 * time.Millisecond

// Reclaim is for a command that finds more than maxmemory in use. It compresses for about maxTime, and reports whether
// that makes eviction or refusal needless. The owner of tx holds its worker lock and has no partition locked.
//
// Commands compress only to make up for growth. The excess from lowering maxmemory is left to the background worker.
func (c *Compressor) Reclaim(tx *keyspace.Txn, maxTime time.Duration) bool {
	r, limit, began := &c.throttle, c.limit(), clock.Real.Mono()
	if !r.mayTry(began) {
		return false
	}
	used := c.opt.Host.Meter.LimitedFor(tx)
	if !c.enabled() || c.hopeless(used, limit) {
		r.benefit.credit.Store(0)
		r.pausedUntil.Store(began.Add(maxPause))
		return false
	}
	goal, wasGaining := r.floor(used, limit), r.gaining()
	isCache := c.opt.Keyspace.Policy() != eviction.NoEviction
	if isCache && r.overworked(began) {
		return used <= goal && wasGaining
	}
	if !wasGaining {
		goal = max(limit, min(goal, used-1)) // force one batch, to test whether compression helps
	}
	gained := c.Shrink(tx, goal, maxTime)
	c.Shrink(tx, goal+c.opt.Limiter.Overshoot(limit)/2, catchUp)
	if isCache {
		r.charge(began, clock.Real.Mono().Sub(began))
	}
	used = c.opt.Host.Meter.LimitedFor(tx)
	compressionWorks := wasGaining || gained || used <= goal
	if !compressionWorks {
		return false
	}
	c.wake.Raise()
	return used <= goal+c.opt.Limiter.Overshoot(limit)
}

// MakeRoom compresses values when a loader or a replica exceeds the memory limit. It normally works for about atMost.
// Once half of Limiter.Overshoot is used up, it continues until it has made up for all that the caller added. A replica
// must not fall behind for good, so this extra work is limited to 1/commandShare of the time.
//
// It may take long, so it releases the worker lock while it encodes. Otherwise INFO would wait for that lock, and all
// loops would wait for INFO.
func (c *Compressor) MakeRoom(tx *keyspace.Txn, atMost time.Duration) {
	r, limit := &c.throttle, c.limit()
	c.shrink(tx, limit, atMost, tx.Locks.WithoutWorkerLock)
	used := c.opt.Host.Meter.LimitedFor(tx)
	goal := r.floor(used, limit) + c.opt.Limiter.Overshoot(limit)/2
	if used <= goal {
		return
	}
	if began := clock.Real.Mono(); !r.overworked(began) {
		c.shrink(tx, goal, keyspace.RoomForLoad, tx.Locks.WithoutWorkerLock)
		r.charge(began, clock.Real.Mono().Sub(began))
	}
}

// CatchUp compresses for a while if the data is above its limit, and reports whether that has saved anything. Like
// MakeRoom, it releases the worker lock meanwhile.
func (c *Compressor) CatchUp(tx *keyspace.Txn) (gained bool) {
	return c.shrink(tx, c.limit(), keyspace.RoomForLoad, tx.Locks.WithoutWorkerLock)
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

// shrink compresses until at most goal bytes are in use; see Shrink. It runs the encoding of each batch through
// unlocked, which may release the worker lock meanwhile.
func (c *Compressor) shrink(tx *keyspace.Txn, goal int64, maxTime time.Duration, unlocked func(func())) (gained bool) {
	if !c.enabled() || c.opt.Host.Meter.LimitedFor(tx) <= goal {
		return false
	}
	r, began := &c.throttle, clock.Real.Mono()
	if !r.mayTry(began) {
		return false
	}
	now := began
	for more := true; more; {
		result := c.compressBatch(tx, compressAll, unlocked)
		now = clock.Real.Mono()
		r.note(result, now)
		gained = gained || result.saved > 0
		// maxTime applies only once something was saved. A fruitless search runs out of credit within milliseconds.
		hasTime := !gained || now.Sub(began) < maxTime
		more = hasTime && r.benefit.good() && c.opt.Host.Meter.LimitedFor(tx) > goal
	}
	if !r.benefit.good() {
		r.pausedUntil.Store(now.Add(min(pauseFactor*(now.Sub(began)), maxPause)))
	}
	c.opt.Host.Cycle.Compress.ForegroundNanos.Add(int64(now.Sub(began)))
	return gained
}
