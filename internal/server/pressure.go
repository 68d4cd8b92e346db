package server

import (
	"math"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
)

// This file has the steps that the server takes when its memory is over a limit, from the least harmful to the most.
// Commands run them during admission, and the housekeeper continues where commands ran out of time.

// pressure describes one attempt to bring the data back within a limit.
type pressure struct {
	tx             *keyspace.Txn     // the caller holds tx's worker lock, but no partition
	sampler        *keyspace.Evictor // picks the keys to evict
	limit          int64             // maxmemory
	maxTime        time.Duration     // the time limit for compressing, and again for evicting
	forReservation bool              // the housekeeper is freeing memory for a waiting write
}

// Commands defragment for a time proportional to the new memory that the keyspace has taken from the OS. So they spend
// no time on it in a server that does not grow, however fragmented it is. If defragmenting does not help, the server
// can still grow by 25 MB per second.
const (
	defragNanosPerByte = 40
	maxDefragTime      = 10 * time.Millisecond // the time limit for one call of defragment
	// maxUnpaidGrowth is how many bytes of growth can carry over to later calls of defragment. A large write causes
	// fragmentation only later, through the evictions that follow it.
	maxUnpaidGrowth = 16 << 20
)

// defragment works for up to atMost if fragmentation is over its limit. It frees no data, so fragmentation causes no
// evictions or errors. The owner of tx holds its worker lock and has no partition locked.
func (v *evictor) defragment(tx *keyspace.Txn, atMost time.Duration) {
	if !v.hasGrown() {
		return
	}
	deadline := clock.Real.Mono().Add(time.Duration(v.payForGrowth(atMost) * defragNanosPerByte))
	if limit := v.fragmentationLimit(); v.s.ks.Slack()+v.s.ks.Space().Idle() > limit {
		v.reclaimer.ReturnPages(limit, deadline)
		v.reclaimer.Defragment(tx, limit, deadline)
	}
}

// reclaim offloads, compresses or else evicts data that is over its limit. If it frees nothing, writes are refused.
func (v *evictor) reclaim(p pressure) outcome {
	switch {
	case v.offloader != nil && v.charged(p) <= v.reservations.goal(p.limit).bytes:
		return offloading
	case p.forReservation && v.compressor.Shrink(p.tx, v.reservations.goal(p.limit).bytes, p.maxTime):
		return outOfTime
	case !p.forReservation && v.compressor.Reclaim(p.tx, p.maxTime):
		return compressing
	}
	return v.evictKeys(p)
}

// hasGrown reports whether maxmemory is set, and there is heap growth that defragment has not accounted for yet.
func (v *evictor) hasGrown() bool {
	return v.limit.Load() > 0 && v.s.ks.Space().Grown() > v.paid.Load()
}

// payForGrowth marks heap growth as accounted for, and returns the amount in bytes. It takes no more than corresponds
// to atMost of defragmentation time. Concurrent calls may count the same bytes.
func (v *evictor) payForGrowth(atMost time.Duration) int64 {
	grown := v.s.ks.Space().Grown()
	from := max(v.paid.Load(), grown-maxUnpaidGrowth)
	to := min(from+int64(atMost)/defragNanosPerByte, grown)
	v.paid.Store(to)
	return to - from
}

// At maxmemory, fragmentation may take 1/fragmentationDivisor of the data's size, and at least minFragmentation bytes.
const fragmentationDivisor, minFragmentation = 16, 4 << 20

// fragmentationLimit returns how many bytes of fragmentation the server tolerates now. That includes the unused part of
// maxmemory, unless memory is short. A replica that ignores maxmemory gets the limit for its real size. The keyspace
// counts the scratch heaps of commands as fragmentation, so their reservations are added.
func (v *evictor) fragmentationLimit() int64 {
	limit, used, scratch := v.limit.Load(), v.s.host.Meter.Limited(), v.s.engine.Memory.Held()
	switch {
	case limit == 0:
		return math.MaxInt64 / 4
	case v.s.limiter.Short():
		return minFragmentation + scratch
	}
	size := min(max(limit, used), math.MaxInt64/4)
	return size - used + v.s.limiter.CapExcess(limit, max(size/fragmentationDivisor, minFragmentation)) + scratch
}

func (v *evictor) evictKeys(p pressure) outcome {
	result := v.free(p)
	if result != freedNothing || !p.forReservation {
		return result
	}
	// The memory may belong to a running write that has yet to store its key, so wait and retry. The reservation keeps
	// further large writes from starting.
	if !p.sampler.AwaitCommands(p.tx) {
		return stalled
	}
	return v.free(p)
}

// reclaimReplay frees memory during a load, or while applying a primary's stream. These may neither evict keys nor
// refuse writes, so it only defragments, offloads and compresses. It implements keyspace.Keyspace.Reclaim.
func (v *evictor) reclaimReplay(tx *keyspace.Txn, atMost time.Duration) {
	v.defragment(tx, min(atMost, maxDefragTime))
	if v.offloader != nil {
		v.offloader.MakeRoom(tx)
	}
	v.compressor.MakeRoom(tx, atMost) // for what is still over the limit, such as a list that is too long for the tier
	v.s.limiter.Poll()
	for v.s.limiter.Short() && v.compressor.CatchUp(tx) { // however long it takes, since the alternative is to fail
		v.defragment(tx, maxDefragTime)
		v.s.limiter.Poll()
	}
	// A replay leaves gaps faster than its commands did, and defragment works only in proportion to new memory.
	if v.s.limiter.Exhausted() {
		v.reclaimer.Defragment(tx, v.fragmentationLimit(), clock.Real.Mono().Add(atMost))
	}
}

// evictForLoad implements persist.Options.Evict.
func (v *evictor) evictForLoad(tx *keyspace.Txn) {
	if v.s.limiter.Short() && v.s.host.Meter.LimitedFor(tx) > v.s.limiter.Capacity() {
		v.free(pressure{tx: tx, sampler: keyspace.NewEvictor(), limit: v.limit.Load(), maxTime: math.MaxInt64})
	}
}
