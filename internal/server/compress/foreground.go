package compress

import (
	"bytes"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
)

// throttle is the shared state that decides whether, and for how long, writers compress values at maxmemory.
type throttle struct {
	benefit     payoff                   // whether recent compressAll batches were worthwhile
	pausedUntil clock.Atomic[clock.Mono] // the earliest retry after the credit has run out
	gainedAt    clock.Atomic[clock.Mono] // when a batch has last saved enough to pay
	// paidUntil is when the time that commands have spent compressing will be back within 1/commandShare.
	paidUntil clock.Atomic[clock.Mono]
}

// reset restores the full credit and ends any pause, so that writers try compressing again.
func (r *throttle) reset() {
	r.benefit.credit.Store(maxCredit)
	r.pausedUntil.Store(0)
}

func (r *throttle) note(t tally, now clock.Mono) {
	r.benefit.note(t, t.saved)
	if t.saved > 0 && r.benefit.good() {
		r.gainedAt.Store(now)
	}
}

// result reports whether compression is freeing memory right now.
func (r *throttle) result(now clock.Mono) memory.Result {
	const lately = 10 * time.Millisecond
	if now.Sub(r.gainedAt.Load()) < lately {
		return memory.Working
	}
	return memory.Spent
}

// When compression stops being worthwhile, it pauses for pauseFactor times as long as it ran, up to maxPause. Then it
// tries again with a credit of probeCredit bytes.
const (
	probeCredit = 4 << 10
	pauseFactor = 100
	maxPause    = 250 * time.Millisecond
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

// lead names the list or stream in which a writer has last saved memory. Its backlog may be all that is left to
// compress, and a sweep may give up long before it gets there.
type lead struct {
	db  int
	key keyspace.Key
}

func (c *Share) noteLead(db int, k keyspace.Key) {
	if l := c.lead.Load(); l == nil || l.db != db || !bytes.Equal(l.key.B, k.B) {
		c.lead.Store(&lead{db, keyspace.KeyOf(bytes.Clone(k.B))})
	}
}

func (c *Share) usedFor(tx *keyspace.Txn) int64 { return c.usage().Used + c.keys.Unpublished(tx) }

// Resume ends a pause of Shrink, because there is more to compress.
func (c *Share) Resume() { c.throttle.reset() }

// Shrink compresses until no more than goal bytes are in use, for about maxTime at most. It gives up when that does not
// pay. The owner of tx holds its worker lock and has no partition locked.
//
// A replay may take long, so it releases that lock while it encodes. Otherwise INFO would wait for the lock, and all
// loops would wait for INFO.
func (c *Share) Shrink(tx *keyspace.Txn, caller memory.Caller, goal int64, maxTime time.Duration) memory.Result {
	if !c.Enabled() {
		return memory.Spent
	}
	if caller == memory.Slowed {
		return c.delegate()
	}
	result, l := c.shrink(tx, caller, goal, maxTime), c.lead.Load()
	if result != memory.Spent || l == nil || caller.Replays() {
		return result
	}
	defer tx.Select(tx.DB())
	defer tx.ForgetFirst()
	tx.Select(l.db)
	tx.SweepFirst(l.key)
	result = c.shrink(tx, caller, goal, maxTime)
	if result == memory.Spent {
		c.lead.CompareAndSwap(l, nil)
	}
	return result
}

// delegate is Shrink for a caller that cannot spare the time for a batch.
func (c *Share) delegate() memory.Result {
	r, now := &c.throttle, clock.Real.Mono()
	hadCredit := r.benefit.good()
	hasCredit := r.mayTry(now)
	if hasCredit && !hadCredit {
		r.pausedUntil.Store(now.Add(maxPause))
	}
	if hasCredit {
		c.wake.Raise()
	}
	return r.result(now)
}

// shrink begins with the value of SweepFirst, if there is one, and goes on with the sweep.
func (c *Share) shrink(tx *keyspace.Txn, caller memory.Caller, goal int64, maxTime time.Duration) memory.Result {
	r, began := &c.throttle, clock.Real.Mono()
	if !r.mayTry(began) && !tx.HasFirst() {
		return r.result(began)
	}
	u := c.usage()
	mayEvict := u.Evicts() && !caller.Replays()
	if u.Used+c.keys.Unpublished(tx) <= goal && r.result(began) == memory.Working || mayEvict && r.overworked(began) {
		return r.result(began)
	}
	s, unlocked := c.selectionFor(compressAll, &u), tx.Locks.WithoutWorkerLock
	if !caller.Replays() {
		s.sparesNewest, unlocked = true, func(encode func()) { encode() }
	}
	now, gained, hadCredit := began, false, r.benefit.good()
	for more := true; more; {
		own := tx.HasFirst()
		result := c.compressBatch(tx, s, unlocked, func() {})
		now = clock.Real.Mono()
		if result.saved > 0 || !own {
			r.note(result, now)
		}
		if own && result.saved > 0 && !caller.Replays() {
			c.noteLead(tx.First())
		}
		gained = gained || result.saved > 0
		// A fruitless sweep needs no maxTime, because it runs out of credit within milliseconds.
		hasTime := !gained && !tx.HasFirst() || now.Sub(began) < maxTime
		more = hasTime && (r.benefit.good() || tx.HasFirst()) && (!gained || c.usedFor(tx) > goal)
	}
	if hadCredit && !r.benefit.good() {
		r.pausedUntil.Store(now.Add(min(pauseFactor*(now.Sub(began)), maxPause)))
	}
	if mayEvict {
		r.charge(began, now.Sub(began))
	}
	c.opt.Host.Cycle.Compress.ForegroundNanos.Add(int64(now.Sub(began)))
	if !gained && !tx.HasFirst() {
		return r.result(now)
	}
	c.wake.Raise()
	return memory.Working
}
