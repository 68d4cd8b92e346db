package server

import (
	"cmp"
	"math"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory"
	"sigrun/internal/server/compress"
	"sigrun/internal/server/defrag"
	"sigrun/internal/server/offload"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/offheap"
)

// evictor keeps the data within its limit. It asks package memory on behalf of commands, replays and the housekeeper,
// and has the means to do what that says (means.go).
type evictor struct {
	s     *core
	limit memory.DataLimit
	loops int64
	kick  event.Wakeup // wakes the housekeeper

	loggedPiece int64 // the largest that watch has logged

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
	changed := v.limit.Configure(v.s.limiter, cfg.Uint(config.MaxMemory))
	v.compressor.Configure(limit > 0)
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
func (s *core) dataLimit() int64 { return s.limiter.DataLimit(s.opt.Config.Uint(config.MaxMemory)) }

// freeze implements memory.GovernorOptions.FreezeData.
func (v *evictor) freeze(frozen bool) {
	var size int64
	if frozen {
		size = v.s.host.Meter.Limited()
		v.s.engine.ClientLog.Logf(logs.Warning, "Memory is short, and nothing can be dropped. The data cannot grow "+
			"beyond its %d MB, with %d clients connected. Raise the memory limit of %d MB.",
			size>>20, v.s.engine.Sessions.Counts.Clients.Load(), v.s.limiter.Limit()>>20)
	}
	v.limit.Freeze(size)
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
	limit, used := v.limit.Bytes(), v.s.host.Meter.Limited()
	if limit == 0 || used-v.tierCredit() <= limit || v.ignored() {
		return
	}
	v.s.opt.Logf(logs.Notice, "This server uses %d bytes, more than its maxmemory of %d. "+
		"It evicts keys or refuses writes, as maxmemory-policy says.", used, limit)
	v.wake()
}

// Evict implements exec.Evictor.
func (v *evictor) Evict(c *command.Ctx, sampler *keyspace.Evictor, need int64) (enough bool, wait *command.Wait) {
	if v.s.engine.State.Any(limitsWait) || v.ignored() {
		return true, nil
	}
	if need == 0 && v.isQuiet(c.Tx) {
		v.markWithinLimit()
		return true, nil
	}
	caller := memory.Reader
	if c.Spec.UsesData() && !c.Spec.Is(command.ReadOnly) {
		caller = memory.Writer
	}
	if len(c.Keys) > 0 && c.Spec.Is(command.DenyOOM) && c.Spec.Categories&(command.CatList|command.CatStream) != 0 {
		c.Tx.SweepFirst(c.Keys[0])
		defer c.Tx.ForgetFirst()
	}
	if need >= offheap.PieceUnit {
		u := v.usage()
		need += u.CostOfPiece(largestPiece(c))
	}
	verdict := memory.MakeRoom(v, helper{c.Tx, sampler}, caller, need)
	if verdict.Over {
		v.markOverLimit()
	} else {
		v.markWithinLimit()
	}
	if verdict.Behind {
		v.wake()
	}
	switch {
	case verdict.Step != memory.Wait:
		return verdict.Step == memory.Run, nil
	case verdict.Awaited == memory.Evict:
		return false, command.WaitForStall(verdict.Until)
	case verdict.Awaited == memory.Offload:
		return false, &command.Wait{Reason: command.ForDisk, Until: verdict.Until}
	}
	return false, &command.Wait{Reason: command.ForMemory, Until: verdict.Until}
}

// largestPiece returns the size of the largest piece that c may store. A string is none, and the payload of RESTORE
// may hold any number of small ones.
func largestPiece(c *command.Ctx) int64 {
	var size int
	for _, k := range c.Keys {
		size = max(size, offheap.KeyWeight*len(k.B))
	}
	if c.Spec.Categories&(command.CatString|command.CatKeyspace) == 0 {
		for _, arg := range c.Argv {
			size = max(size, len(arg))
		}
	}
	return int64(size)
}

// isQuiet reports whether the policy has nothing to decide. Most commands get no further, and need no snapshot.
func (v *evictor) isQuiet(tx *keyspace.Txn) bool {
	return v.s.host.Meter.LimitedFor(tx) <= v.limit.Bytes() && !v.reservations.pending() && !v.reclaimer.Grown()
}

// makeRoomForReplay implements keyspace.Keyspace.Reclaim.
func (v *evictor) makeRoomForReplay(tx *keyspace.Txn, caller memory.Caller, need int64) (full bool) {
	if v.limit.Bytes() == 0 {
		return false
	}
	h := helper{tx: tx}
	v.s.limiter.Poll()
	if v.s.engine.State.Any(state.Loading) {
		v.limit.Admit(v.s.host.Meter.LimitedFor(tx))
	}
	u := v.Usage(h)
	mayEvict := caller == memory.CacheLoader && u.Evicts() && u.Short()
	switch {
	case mayEvict:
		h.sampler = keyspace.NewEvictor()
	case caller == memory.CacheLoader:
		caller = memory.Loader
	}
	if u.Short() && u.Strained() && !mayEvict {
		v.compressor.Rescue()
	}
	full = memory.MakeRoom(v, h, caller, need).Full
	if need >= offheap.PieceUnit && !v.s.limiter.FitsPiece(need) { // compression leaves gaps, where no piece fits
		v.reclaimer.Defragment(tx, offheap.PieceUnit, math.MaxInt64)
		v.reclaimer.ReturnPages(0, math.MaxInt64)
	}
	return full
}

// relieve implements keyspace.Keyspace.Relieve.
func (v *evictor) relieve(tx *keyspace.Txn) (strained bool) {
	if v.limit.Bytes() == 0 {
		return false
	}
	v.s.limiter.Poll()
	u := v.Usage(helper{tx: tx})
	if u.Short() {
		v.reclaimer.AssistHeld(tx)
	}
	return u.Strained() && v.compressor.Enabled()
}

// EvictFirst implements exec.Evictor.
func (v *evictor) EvictFirst(c *command.Reservation) event.Event {
	// While keys are evicted for another write, the room does not show the freed memory yet.
	otherEnded := v.reservations.ended.Next()
	if v.reservations.pending() {
		return otherEnded
	}
	usage := v.usage()
	besideKeys := usage.Used - v.s.ks.Used()
	if !usage.FitsAfterEviction(c.Bytes, besideKeys+c.ValueBytes) {
		return event.Event{}
	}
	ended := v.reservations.add(c)
	v.wake()
	return ended
}

// reservationFailed reports whether the active reservation cannot be satisfied. last is the last verdict on it.
func (v *evictor) reservationFailed(last memory.Verdict) bool {
	// Another write may have used the freed memory since, but its data can be evicted too.
	hadRoom := last.Step == memory.Run
	mayGetRoom := v.s.ks.PendingFrees() > 0 || v.s.engine.State.Any(state.Paused|state.WritesHeld)
	usage := v.usage()
	return !hadRoom && !mayGetRoom && usage.Reserved > usage.Spare()
}

// slice frees memory for one of the housekeeper's time slices.
func (v *evictor) slice(tx *keyspace.Txn, sampler *keyspace.Evictor, caller memory.Caller) memory.Verdict {
	if v.s.engine.State.Any(limitsWait) || v.ignored() {
		return memory.Verdict{Step: memory.Refuse}
	}
	return memory.MakeRoom(v, helper{tx, sampler}, caller, 0)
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
	if u := v.usage(); u.Piece > v.loggedPiece && u.LimitedByPiece() && !u.Ignored {
		v.loggedPiece = u.Piece
		v.s.opt.Logf(logs.Notice, "A large element, path, key or JSON document needs room for its copies. "+
			"While it exists, maxmemory-policy applies from %d MB of data.", u.MaxMemory>>20)
	}
	switch limit := v.limit.Bytes(); {
	case limit == 0 || v.s.host.Meter.Limited() <= limit:
		v.markWithinLimit()
	case v.s.ks.Policy() != eviction.NoEviction:
		v.wake()
	}
}
