package server

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/ledger"
)

// This file has the steps that the server takes when its memory is over a limit, from the least harmful to the most.
// Commands run them during admission, and the housekeeper continues where commands ran out of time.

// pressure describes one attempt to bring the data back within maxmemory.
type pressure struct {
	tx             *keyspace.Txn     // its owner holds its worker lock and has no partition locked
	sampler        *keyspace.Evictor // picks the keys to evict
	limit          int64             // maxmemory
	maxTime        time.Duration     // how long each step may take
	forReservation bool              // the housekeeper is making room for a write that waits
}

// The time for gaps is in proportion to the memory that the keyspace has taken from the system. So commands spend none
// in a server that does not grow, however many gaps it has. A server whose gaps cannot be closed can still grow by
// 25 MB per second.
const (
	defragNanosPerByte = 40
	maxDefragTime      = 10 * time.Millisecond // of one run
	// The gaps of a large write appear only with the evictions that follow it. So this many bytes of growth carry over
	// to later runs.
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
	case v.offloader != nil && v.charged(p.tx) <= v.reservations.goal(p.limit).bytes:
		return offloading
	case p.forReservation && v.compressor.Shrink(p.tx, v.reservations.goal(p.limit).bytes, p.maxTime):
		return outOfTime
	case !p.forReservation && v.compressor.Reclaim(p.tx, p.maxTime):
		return compressing
	}
	return v.evictKeys(p)
}

// hasGrown reports whether a server with maxmemory has growth that no run of the steps has paid for.
func (v *evictor) hasGrown() bool {
	return v.limit.Load() > 0 && v.s.ks.Space().Grown() > v.paid.Load()
}

// payForGrowth returns the bytes of growth that a run pays for in that time. Concurrent runs may pay for the same.
func (v *evictor) payForGrowth(atMost time.Duration) int64 {
	grown := v.s.ks.Space().Grown()
	from := max(v.paid.Load(), grown-maxUnpaidGrowth)
	to := min(from+int64(atMost)/defragNanosPerByte, grown)
	v.paid.Store(to)
	return to - from
}

// fragmentationLimit is how many bytes of gaps the server tolerates now. The scratch heaps of commands look like gaps
// to the keyspace, so their reservations are added.
func (v *evictor) fragmentationLimit() int64 {
	return ledger.FragmentationLimit(v.limit.Load(), v.s.host.Meter.Limited()) + v.s.engine.Memory.Held()
}

func (v *evictor) evictKeys(p pressure) outcome {
	result := v.free(p.tx, p.sampler, p.limit, p.maxTime)
	if result != freedNothing || !p.forReservation {
		return result
	}
	// The memory may belong to a running write that has yet to store its key. The reservation keeps further ones out.
	if !p.sampler.AwaitCommands(p.tx) {
		return stalled
	}
	return v.free(p.tx, p.sampler, p.limit, p.maxTime)
}

// reclaimReplay implements keyspace.Keyspace.Reclaim. Loaders and the stream from a primary may neither evict nor
// refuse, so they offload or compress in a way of their own instead of calling reclaim.
func (v *evictor) reclaimReplay(tx *keyspace.Txn, atMost time.Duration) {
	v.defragment(tx, min(atMost, maxDefragTime))
	if v.offloader == nil || !v.offloader.MakeRoom(tx) {
		v.compressor.MakeRoom(tx, atMost)
	}
}
