package server

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/ledger"
)

// steps are what the server does when an account of the ledger is over its limit, from the least harmful to the most.
// Commands run them during admission, and the housekeeper continues where commands ran out of time.
//
// A step returns freedNothing to pass the problem on. If the data is still over its limit after the last step, the
// server refuses writes. The steps for gaps free no data and always pass on, so gaps cause no evictions or errors.
var steps = [...]struct {
	account ledger.Account
	run     func(*evictor, pressure) outcome
}{
	{ledger.Fragmentation, (*evictor).returnPages},
	{ledger.Fragmentation, (*evictor).defragment},
	{ledger.Data, (*evictor).offload},
	{ledger.Data, (*evictor).compress},
	{ledger.Data, (*evictor).evictKeys},
}

// pressure describes one run of the steps.
type pressure struct {
	over [ledger.Accounts]bool // the accounts whose steps run
	tx   *keyspace.Txn         // its owner holds its worker lock and has no partition locked

	// For Fragmentation.
	defragTime         time.Duration // the most that the caller spends on them
	fragmentationLimit int64         // bytes
	deadline           clock.Mono

	// For Data.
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

// reclaim runs the steps. The caller has filled in p, except for the limit and the deadline of Fragmentation.
func (v *evictor) reclaim(p pressure) outcome {
	if p.defragTime > 0 && v.hasGrown() {
		p.deadline = clock.Real.Mono().Add(time.Duration(v.payForGrowth(p.defragTime) * defragNanosPerByte))
		p.fragmentationLimit = v.fragmentationLimit()
		p.over[ledger.Fragmentation] = v.s.ks.Slack()+v.s.ks.Idle() > p.fragmentationLimit
	}
	for _, step := range &steps {
		if !p.over[step.account] {
			continue
		}
		if result := step.run(v, p); result != freedNothing {
			return result
		}
	}
	if p.over[ledger.Data] {
		return freedNothing
	}
	return freedEnough
}

// hasGrown reports whether a server with maxmemory has growth that no run of the steps has paid for.
func (v *evictor) hasGrown() bool { return v.limit.Load() > 0 && v.s.ks.Grown() > v.paid.Load() }

// payForGrowth returns the bytes of growth that a run pays for in that time. Concurrent runs may pay for the same.
func (v *evictor) payForGrowth(atMost time.Duration) int64 {
	grown := v.s.ks.Grown()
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

func (v *evictor) returnPages(p pressure) outcome {
	v.reclaimer.ReturnPages(p.fragmentationLimit, p.deadline)
	return freedNothing
}

func (v *evictor) defragment(p pressure) outcome {
	v.reclaimer.Defragment(p.tx, p.fragmentationLimit, p.deadline)
	return freedNothing
}

func (v *evictor) offload(p pressure) outcome {
	if v.offloader == nil || v.charged(p.tx) > v.reservations.goal(p.limit).bytes {
		return freedNothing
	}
	return offloading
}

func (v *evictor) compress(p pressure) outcome {
	switch {
	case p.forReservation && v.compressor.Shrink(p.tx, v.reservations.goal(p.limit).bytes, p.maxTime):
		return outOfTime
	case !p.forReservation && v.compressor.Reclaim(p.tx, p.maxTime):
		return compressing
	}
	return freedNothing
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
// refuse, so they offload or compress in a way of their own instead of running the steps for Data.
func (v *evictor) reclaimReplay(tx *keyspace.Txn, atMost time.Duration) {
	v.reclaim(pressure{tx: tx, defragTime: min(atMost, maxDefragTime)})
	if v.offloader == nil || !v.offloader.MakeRoom(tx) {
		v.compressor.MakeRoom(tx, atMost)
	}
}
