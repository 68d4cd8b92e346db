package server

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/server/compress"
	"sigrun/internal/server/defrag"
	"sigrun/internal/server/offload"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// evictor enforces maxmemory and the fragmentation limit. It defragments, offloads, compresses and evicts; see
// pressure.go.
type evictor struct {
	s     *core
	limit atomic.Int64 // the limit on data in bytes: the lower of configured and frozenAt; 0 for none

	limitMu    sync.Mutex
	configured int64 // the result of core.dataLimit
	frozenAt   int64 // the size of the data when the governor stopped its growth, or 0

	// paid is how many bytes of heap growth (offheap.Space.Grown) defragment has already accounted for.
	paid  atomic.Int64
	loops int64
	kick  event.Wakeup // wakes the housekeeper

	reservations reservations
	offloader    *offload.Offloader // nil without a tier
	compressor   *compress.Compressor
	reclaimer    *defrag.Reclaimer
}

// budgetPart limits the memory that all loops together may allocate without publishing it to maxmemory/budgetPart. That
// is how far one loop's view of the memory in use can be off while others are writing; see keyspace/usage.go.
const budgetPart = 1000

// configure applies the settings. The caller has locked all partitions, or no client is served yet.
func (v *evictor) configure() {
	cfg := v.s.opt.Config
	limit := v.s.dataLimit()
	v.s.ks.SetPolicy(policies[cfg.Int(config.MaxMemoryPolicy)], int(cfg.Int(config.MaxMemorySamples)),
		int(cfg.Int(config.LFULogFactor)), int(cfg.Int(config.LFUDecayTime)))
	v.compressor.Configure(limit)
	changed := v.setLimit(func() { v.configured = limit })
	v.s.ks.SetBudget(cmp.Or(limit, math.MaxInt64) / budgetPart / v.loops)
	v.s.engine.State.Set(state.MemoryLimit, limit > 0)
	v.updateForecast()
	if changed && uint64(limit) != cfg.Uint(config.MaxMemory) {
		v.s.opt.Logf(logs.Notice, "The memory limit of %d MB leaves %d MB for data. Beyond that, maxmemory-policy "+
			"applies.", v.s.limiter.Limit()>>20, limit>>20)
	}
	if used := v.s.host.Meter.Limited(); limit > 0 && used-v.tierCredit() > limit {
		if changed && uint64(limit) == cfg.Uint(config.MaxMemory) {
			v.s.opt.Logf(logs.Warning,
				"WARNING: the new maxmemory value set via CONFIG SET (%d) is smaller than the current memory usage (%d). "+
					"This will result in key eviction and/or the inability to accept new write commands depending "+
					"on the maxmemory-policy.", limit, used)
		}
		v.wake()
	}
}

// dataLimit returns maxmemory, or what the memory limit leaves for data if that is less. It is 0 if neither is set.
func (s *core) dataLimit() int64 {
	maxMemory, capacity := int64(min(s.opt.Config.Uint(config.MaxMemory), math.MaxInt64)), s.limiter.Capacity()
	if maxMemory == 0 || capacity == 0 {
		return max(maxMemory, capacity)
	}
	return min(maxMemory, capacity)
}

// setLimit calls change, which sets v.configured or v.frozenAt, and reports whether that has changed the limit.
func (v *evictor) setLimit(change func()) (changed bool) {
	v.limitMu.Lock()
	defer v.limitMu.Unlock()
	change()
	limit := min(v.configured, cmp.Or(v.frozenAt, math.MaxInt64))
	return v.limit.Swap(limit) != limit
}

// freeze implements governor.Options.FreezeData.
func (v *evictor) freeze(frozen bool) {
	var size int64
	if frozen {
		size = v.s.host.Meter.Limited()
		v.s.engine.ClientLog.Logf(logs.Warning, "Memory is short, and nothing can be dropped. The data cannot grow "+
			"beyond its %d MB, with %d clients connected. Raise the memory limit of %d MB.",
			size>>20, v.s.engine.Sessions.Counts.Clients.Load(), v.s.limiter.Limit()>>20)
	}
	v.setLimit(func() { v.frozenAt = size })
}

// policies has the keyspace's policy for each value of maxmemory-policy.
var policies = [...]eviction.Policy{
	config.EvictNothing:        eviction.NoEviction,
	config.EvictVolatileLRU:    eviction.VolatileLRU,
	config.EvictVolatileLRM:    eviction.VolatileLRM,
	config.EvictVolatileLFU:    eviction.VolatileLFU,
	config.EvictVolatileRandom: eviction.VolatileRandom,
	config.EvictVolatileTTL:    eviction.VolatileTTL,
	config.EvictAllKeysLRU:     eviction.AllKeysLRU,
	config.EvictAllKeysLRM:     eviction.AllKeysLRM,
	config.EvictAllKeysLFU:     eviction.AllKeysLFU,
	config.EvictAllKeysRandom:  eviction.AllKeysRandom,

	config.EvictVolatileAdaptive: eviction.VolatileAdaptive,
	config.EvictAllKeysAdaptive:  eviction.AllKeysAdaptive,
}

func (v *evictor) wake() { v.kick.Raise() }

const (
	// limitsWait are the states in which the limits are not enforced. An eviction is a write. It would advance the feed
	// during a pause, or delete a key that the rest of an AOF needs.
	limitsWait = state.Paused | state.WritesHeld | state.Loading
	// keepsKeys are the states in which keys neither expire nor are evicted. An import still compresses and offloads.
	keepsKeys = limitsWait | state.Importing
)

// ignored reports whether the server leaves eviction to its primary.
func (v *evictor) ignored() bool {
	cfg := v.s.opt.Config
	return v.s.engine.State.Any(state.Replica) && (cfg.Bool(config.ReplicaIgnoreMaxMemory) || cfg.InGroup())
}

// roleChanged makes a promoted replica obey the limit that it may have ignored. The caller has
// locked all partitions.
func (v *evictor) roleChanged() {
	limit, used := v.limit.Load(), v.s.host.Meter.Limited()
	if limit == 0 || used-v.tierCredit() <= limit || v.ignored() {
		return
	}
	v.s.opt.Logf(logs.Notice, "This server uses %d bytes, more than its maxmemory of %d. "+
		"It evicts keys or refuses writes, as maxmemory-policy says.", used, limit)
	v.wake()
}

// Evict implements exec.Evictor.
func (v *evictor) Evict(c *command.Ctx, sampler *keyspace.Evictor) (enough bool, wait *command.Wait) {
	if v.s.engine.State.Any(limitsWait) || v.ignored() {
		return true, nil
	}
	tx, limit := c.Tx, v.limit.Load()
	if limit == 0 {
		return true, nil
	}
	meter := v.s.host.Meter
	over := meter.LimitedFor(tx) > v.reservations.goal(limit).bytes
	if v.hasGrown() && c.Spec.UsesData() && !c.Spec.Is(command.ReadOnly) {
		v.defragment(tx, maxDefragTime) // slowing readers down would not slow the growth
	}
	result := freedEnough
	if over {
		result = v.reclaim(pressure{tx: tx, sampler: sampler, limit: limit, maxTime: v.tenacity()})
	}
	if result == freedEnough {
		v.markWithinLimit()
		return true, nil
	}
	v.markOverLimit()
	switch result {
	case freedNothing:
		// Background freeing will make room soon. A reservation alone is no reason to refuse a write.
		return v.s.ks.PendingFrees() > 0 || meter.LimitedFor(tx) <= limit, nil
	case stalled:
		return meter.LimitedFor(tx)-limit <= v.overshoot(limit), command.WaitForStall(sampler.Stall)
	case offloading:
		return v.awaitOffloader(tx, limit)
	case outOfTime: // as in Valkey, the command runs although memory is still above the limit
		v.wake()
	}
	return true, nil
}

// awaitOffloader returns Evict's result while values are being offloaded to the disk tier. A write has to wait only if
// memory use exceeds limit by more than one batch.
func (v *evictor) awaitOffloader(tx *keyspace.Txn, limit int64) (enough bool, wait *command.Wait) {
	progress := v.offloader.Progress()
	defer v.offloader.Wake()
	if v.s.host.Meter.LimitedFor(tx)-limit <= v.offloader.BatchSize() {
		return true, nil
	}
	return false, &command.Wait{Reason: command.ForDisk, Until: progress}
}

// tierCredit returns how many more bytes can be offloaded to the disk tier, or 0 without a tier. The offloader never
// fills the last batch of disk space. Ordinary writes may exceed maxmemory by that much, but a reservation needs its
// full amount, so one batch is subtracted while a reservation is pending.
func (v *evictor) tierCredit() int64 {
	switch {
	case v.offloader == nil:
		return 0
	case v.reservations.pending():
		return max(v.offloader.Available()-v.offloader.BatchSize(), 0)
	}
	return v.offloader.Available()
}

// charged returns the bytes that count toward p.limit. Evicting a cold key lowers the result by the size of its value.
func (v *evictor) charged(p pressure) int64 { return v.s.host.Meter.LimitedFor(p.tx) - v.tierCredit() }

// overshoot returns by how many bytes memory use may exceed limit while a slow command blocks eviction. Beyond that,
// writes wait for the command to end. It is 0 under a volatile-* policy, which may have no keys to evict afterwards.
func (v *evictor) overshoot(limit int64) int64 {
	if v.s.ks.Policy().Volatile() {
		return 0
	}
	return v.s.limiter.Overshoot(limit)
}

// EvictFirst implements exec.Evictor.
func (v *evictor) EvictFirst(c *command.Reservation) event.Event {
	// While keys are evicted for another write, the room does not show the freed memory yet.
	otherEnded := v.reservations.ended.Next()
	if v.reservations.pending() {
		return otherEnded
	}
	usage := v.s.engine.Memory.Usage()
	besideKeys := usage.Used - v.s.ks.Used()
	if !usage.FitsAfterEviction(c.Bytes, besideKeys+c.ValueBytes) {
		return event.Event{}
	}
	ended := v.reservations.add(c)
	v.wake()
	return ended
}

// reservationFailed reports whether the active reservation cannot be satisfied. last is the outcome of the last attempt
// to free memory for it.
func (v *evictor) reservationFailed(last outcome) bool {
	// Another write may have used the freed memory since, but its data can be evicted too.
	hadRoom := last == freedEnough
	mayGetRoom := v.s.ks.PendingFrees() > 0 || v.s.engine.State.Any(state.Paused|state.WritesHeld)
	hasRoom := v.reservations.active.Load().Bytes <= v.s.engine.Memory.Usage().Spare()
	return !hadRoom && !mayGetRoom && !hasRoom
}

// slice defragments and frees memory for one of the housekeeper's time slices. It returns outOfTime if there is more to
// do.
func (v *evictor) slice(tx *keyspace.Txn, sampler *keyspace.Evictor) outcome {
	if v.s.engine.State.Any(limitsWait) || v.ignored() {
		return freedNothing
	}
	limit := v.limit.Load()
	if limit == 0 {
		return freedEnough
	}
	p := pressure{tx: tx, sampler: sampler, limit: limit, maxTime: sliceTime, forReservation: v.reservations.pending()}
	over := v.s.host.Meter.Limited() > v.reservations.goal(limit).bytes
	v.defragment(tx, maxDefragTime)
	if !over {
		return freedEnough
	}
	return v.reclaim(p)
}

// outcome is how an attempt to free memory ended.
type outcome uint8

const (
	freedEnough outcome = iota
	freedNothing
	outOfTime
	offloading  // memory is still above the limit, but the tier is catching up
	compressing // memory may still be above the limit, but compression is catching up
	stalled     // a slow command blocks eviction; see keyspace.Evictor.Stall
)

// keysPerClockRead is how many keys are evicted between two reads of the clock.
const keysPerClockRead = 16

// free evicts keys for up to about p.maxTime, until the data is within p.limit minus the active reservation.
func (v *evictor) free(p pressure) outcome {
	if v.s.ks.Policy() == eviction.NoEviction || v.s.engine.State.Any(state.Importing) {
		return freedNothing
	}
	// Most calls evict a key or two, and reading the clock would add a few percent. So unless the latency monitor
	// wants the whole time, the first keysPerClockRead keys are not timed.
	var began clock.Mono
	if v.s.opt.Config.Int(config.LatencyMonitorThreshold) > 0 {
		began = clock.Real.Mono()
		defer func() { v.s.engine.Stats.Delayed("eviction-cycle", clock.Real.Mono().Sub(began)) }()
	}
	// Read the usage before the goal, so that a write does not count both as reserved and as stored.
	used := v.charged(p)
	target := v.reservations.goal(p.limit)
	over := used - target.bytes
	p.sampler.SparedBytes = v.offloader.SparedBytes()
	for n := 1; over > 0; n++ {
		credit := v.tierCredit()
		freed := p.sampler.Evict(p.tx, target.except)
		if freed == 0 {
			if v.charged(p) <= target.bytes { // other workers have evicted the last keys
				return freedEnough
			}
			if p.sampler.Stall.Exists() {
				return stalled
			}
			return freedNothing
		}
		over -= freed + max(v.tierCredit()-credit, 0)
		if n%keysPerClockRead == 0 {
			used = v.charged(p) // other workers may be evicting too
			target = v.reservations.goal(p.limit)
			over = used - target.bytes
			now := clock.Real.Mono()
			began = cmp.Or(began, now)
			if over > 0 && now.Sub(began) >= p.maxTime {
				return outOfTime
			}
		}
	}
	return freedEnough
}

// tenacity is how long a command may spend on evictions: up to 500
// microseconds as maxmemory-eviction-tenacity goes to 10, then 15 % more with
// each step, and no end at 100.
func (v *evictor) tenacity() time.Duration {
	switch t := v.s.opt.Config.Int(config.MaxMemoryEvictionTenacity); {
	case t <= 10:
		return time.Duration(t) * 50 * time.Microsecond
	case t < 100:
		return time.Duration(500_000 * math.Pow(1.15, float64(t-10)))
	}
	return math.MaxInt64
}

// markOverLimit notes that a command could not bring memory back within the limit. INFO reports the time from then
// until the next call of within. While eviction keeps up, neither function reads the clock or writes anything.
func (v *evictor) markOverLimit() {
	if since := &v.s.host.Cycle.EvictionSince; since.Load() == 0 {
		since.CompareAndSwap(0, v.s.opt.Clock.Mono())
	}
}

func (v *evictor) markWithinLimit() {
	since := &v.s.host.Cycle.EvictionSince
	if from := since.Load(); from != 0 && since.CompareAndSwap(from, 0) {
		v.s.host.Cycle.EvictionNanos.Add(int64(max(v.s.opt.Clock.Mono().Sub(from), 0)))
	}
}

// watch runs several times a second. It notices when memory crosses the limit, in either direction,
// while no commands run.
func (v *evictor) watch() {
	switch limit := v.limit.Load(); {
	case limit == 0 || v.s.host.Meter.Limited() <= limit:
		v.markWithinLimit()
	case v.s.ks.Policy() != eviction.NoEviction:
		v.wake()
	}
}

// sliceTime is how long the housekeeper holds its worker lock at a time. In between, a command that needs all
// partitions can run.
const sliceTime = 500 * time.Microsecond
