package server

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory"
	"sigrun/internal/server/compress"
	"sigrun/internal/server/offload"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// This file divides the limit on data among the databases that have their own memory, and the rest.

// share keeps one keyspace.Share within its limit. It implements memory.Means (means.go).
type share struct {
	*evictor
	keys         *keyspace.Share
	compressor   *compress.Share
	offloader    *offload.Share // nil without a tier
	reservations reservations
	behind       bool        // it is in evictor.woken, and guarded like that
	inTurns      atomic.Bool // a slowed user has made room since the last call of watch

	// evictor.dividing guards these.
	allotted  int64 // the limit of a database by the settings
	excess    int64 // what it holds of the rest's memory; see limitRest
	pieceGone bool  // the last call of followPieces has found Share.Piece too high
}

// unmeasured is the excess of a share whose limit has just been lowered.
const unmeasured = -1

func shareOf(keys *keyspace.Share) *share { return keys.Owner.(*share) }

// setUp gives a new keyspace.Share its owner.
func (v *evictor) setUp(keys *keyspace.Share) {
	s := &share{evictor: v, keys: keys}
	s.compressor = v.compression.NewShare(keys)
	if v.offloading != nil {
		s.offloader = v.offloading.NewShare(keys, s.tierLimits)
	}
	keys.Owner, keys.Room.Usage, keys.Commands.Usage = s, s.usage, s.usage
}

// policies has the keyspace's policy for each value of maxmemory-policy.
var policies = [...]eviction.Policy{
	config.EvictNothing:         eviction.NoEviction,
	config.EvictVolatileLRU:     eviction.VolatileLRU,
	config.EvictVolatileLRM:     eviction.VolatileLRM,
	config.EvictVolatileLFU:     eviction.VolatileLFU,
	config.EvictVolatileRandom:  eviction.VolatileRandom,
	config.EvictVolatileTTL:     eviction.VolatileTTL,
	config.EvictAllKeysLRU:      eviction.AllKeysLRU,
	config.EvictAllKeysLRM:      eviction.AllKeysLRM,
	config.EvictAllKeysLFU:      eviction.AllKeysLFU,
	config.EvictAllKeysRandom:   eviction.AllKeysRandom,
	config.EvictAllKeysAdaptive: eviction.AllKeysAdaptive,

	config.EvictVolatileAdaptive: eviction.VolatileAdaptive,
}

// checkDatabaseLimits refuses to start with limits that CONFIG SET would refuse.
func (s *core) checkDatabaseLimits() error {
	cfg := s.opt.Config
	cfg.LimitData(s.limiter.DataLimit)
	return cfg.DatabaseLimits().Check(cfg.DatabaseCount(), s.dataLimit())
}

// configure applies the settings. The caller has locked all partitions, or no client is served yet.
func (v *evictor) configure() {
	cfg, ks, limit := v.s.opt.Config, v.s.ks, v.s.dataLimit()
	changed := v.limit.Configure(v.s.limiter, cfg.Uint(config.MaxMemory))
	if changed && uint64(limit) != cfg.Uint(config.MaxMemory) {
		v.s.opt.Logf(logs.Notice, "The memory limit of %d MB leaves %d MB for data. Beyond that, maxmemory-policy "+
			"applies.", v.s.limiter.Limit()>>20, limit>>20)
	}
	ks.SetPolicy(policies[cfg.Int(config.MaxMemoryPolicy)], int(cfg.Int(config.MaxMemorySamples)),
		int(cfg.Int(config.LFULogFactor)), int(cfg.Int(config.LFUDecayTime)))
	lowered := v.divide(limit)

	least := cmp.Or(limit, math.MaxInt64)
	var compressors []*compress.Share
	var offloaders []*offload.Share
	for _, keys := range ks.Shares() {
		least = min(least, cmp.Or(keys.Limit.Configured(), least))
		compressors = append(compressors, shareOf(keys).compressor)
		offloaders = append(offloaders, shareOf(keys).offloader)
	}
	ks.SetBudget(least / budgetPart / v.loops)
	v.compression.Configure(limit > 0 || ks.Split(), compressors)
	v.offloading.Configure(offloaders)
	v.s.engine.State.Set(state.MemoryLimit, limit > 0 || ks.Split())
	v.updateForecast()

	for _, keys := range ks.Shares() {
		if s := shareOf(keys); s.isOver() {
			if slices.Contains(lowered, s) {
				s.warnOfLowLimit()
			}
			s.wake()
		}
		shareOf(keys).warnOfSmallTier()
	}
}

// divide gives each share its policy and its part of the whole limit. It returns those whose limits have changed.
func (v *evictor) divide(whole int64) (changed []*share) {
	cfg, ks := v.s.opt.Config, v.s.ks
	wanted := cfg.DatabaseLimits()
	limits, fit := memory.Divide(whole, config.LeastRestMemory, wanted.Limits)
	if !fit {
		v.s.opt.Logf(logs.Warning, "WARNING: database-maxmemory does not fit into the %d MB that this server has for "+
			"data. Each database gets less, in proportion.", whole>>20)
	}
	own := map[int]eviction.Policy{}
	for db := range limits {
		if db < ks.Databases() { // the leader of a group may have more
			own[db] = policies[cfg.PolicyOf(db)]
		}
	}
	v.dividing.Lock()
	defer v.dividing.Unlock()
	before := ks.Shares()
	ks.SetShares(own, v.setUp)
	for _, keys := range before {
		if keys.Dissolved() { // a replay may be waiting for room in it
			keys.Limit.ConfigureShare(v.s.limiter, 0, 0)
		}
	}
	v.whole = whole
	for _, keys := range ks.Shares()[1:] {
		s := shareOf(keys)
		if s.allotted == 0 || limits[keys.DB] < s.allotted {
			s.excess = unmeasured
		}
		s.allotted = limits[keys.DB]
		if keys.Limit.ConfigureShare(v.s.limiter, s.allotted, whole) {
			changed = append(changed, s)
		}
		keys.Limit.Forget()
	}
	defer ks.Rest.Limit.Forget()
	if v.limitRest() {
		changed = append(changed, shareOf(ks.Rest))
	}
	v.followPieces(false)
	return changed
}

// limitRest gives the rest what the databases with their own memory leave, and reports whether that has changed. The
// caller holds dividing.
//
// A database may hold too much, after its limit has been lowered or its data replayed. That keeps the rest from
// growing into the memory, but never takes what the rest already has.
func (v *evictor) limitRest() (changed bool) {
	own, left, replayed := v.s.ks.Shares()[1:], v.whole, v.replayed
	v.replayed = v.replays()
	for _, keys := range own {
		left -= shareOf(keys).allotted
	}
	unused := left - shareOf(v.s.ks.Rest).used()
	for _, keys := range own {
		s := shareOf(keys)
		if s.excess == 0 && !replayed {
			continue
		}
		u := s.usage()
		switch {
		case replayed:
			s.excess = max(min(u.Surplus(), unused), 0)
		case s.excess == unmeasured:
			s.excess = max(min(u.Excess(), unused), 0)
		default:
			s.excess = min(s.excess, u.Excess())
		}
		left, unused = left-s.excess, unused-s.excess
	}
	left = min(max(left, config.LeastRestMemory), v.whole)
	return v.s.ks.Rest.Limit.ConfigureShare(v.s.limiter, left, v.whole)
}

// replays reports whether the data comes from a file or a primary, and so may exceed its limits.
func (v *evictor) replays() bool { return v.ignored() || v.s.engine.State.Any(state.Loading) }

// setPiece is told the size of the largest piece; see offheap.Space.WatchPieces.
func (v *evictor) setPiece(largest int64) {
	v.limit.SetPiece(largest)
	v.piece.Store(largest)
	v.chargePieces()
}

// chargePieces has each database with its own memory leave room for the copies of its own pieces. The rest does so
// for any larger one.
func (v *evictor) chargePieces() {
	v.charging.Lock()
	defer v.charging.Unlock()
	largest, shares := v.piece.Load(), v.s.ks.Shares()
	left := largest
	for _, s := range shares[1:] {
		own := min(s.Piece().Load(), largest)
		s.Limit.SetPiece(own)
		if own == largest {
			left = 0
		}
	}
	shares[0].Limit.SetPiece(left)
}

// followPieces forgets the pieces that are gone, if forget is set, and charges the others. A piece is noted a moment
// before it counts, so it has to be missing twice. The caller holds dividing.
func (v *evictor) followPieces(forget bool) {
	largest := v.piece.Load()
	for _, keys := range v.s.ks.Shares()[1:] {
		s, noted := shareOf(keys), keys.Piece().Load()
		if forget && s.pieceGone && noted > largest {
			keys.Piece().CompareAndSwap(noted, largest)
		}
		s.pieceGone = noted > largest
	}
	if largest > 0 {
		v.chargePieces()
	}
}

// followShares adjusts the limits to what the databases have freed. It is called several times a second.
func (v *evictor) followShares() {
	if !v.s.ks.Split() {
		return
	}
	v.dividing.Lock()
	defer v.dividing.Unlock()
	v.limitRest()
	v.followPieces(true)
}

// tierLimits tells the offloader about s. The disk is divided like the memory.
func (s *share) tierLimits() offload.Limits {
	reserved, _ := s.reservations.current()
	limit := &s.keys.Limit
	l := offload.Limits{MaxMemory: limit.Configured(), Goal: limit.Bytes() - reserved, Used: s.used(), DiskPart: 1}
	if whole := s.limit.Configured(); l.MaxMemory < whole && !s.replays() {
		l.DiskPart = float64(l.MaxMemory) / float64(whole)
	}
	return l
}

// checkTierParts refuses limits under which a database would lose keys although nobody has lowered its own limit. A
// higher maxmemory would do that, since it makes each database a smaller fraction of the whole.
func (v *evictor) checkTierParts(next config.DatabaseLimits) error {
	whole := v.s.limiter.DataLimit(next.MaxMemory)
	if v.offloading == nil || whole == 0 || v.replays() {
		return nil
	}
	for _, keys := range v.s.ks.Shares()[1:] {
		s, limit := shareOf(keys), next.Limits[keys.DB]
		part := float64(limit) / float64(whole)
		if limit >= keys.Limit.Configured() && part < s.tierLimits().DiskPart && !s.offloader.FitsInto(part) {
			return fmt.Errorf("database %d would hold more than its part of the tier, which is its part of maxmemory: "+
				"raise its database-maxmemory in the same command, or tier-max-size first", keys.DB)
		}
	}
	return nil
}

// warnOfSmallTier tells of what checkTierParts cannot refuse, such as a container that grows.
func (s *share) warnOfSmallTier() {
	if s.keys.DB >= 0 && s.offloader != nil && s.offloader.Overfull() {
		s.s.opt.Logf(logs.Warning, "WARNING: database %d holds more than its part of the tier, which is its part of "+
			"maxmemory. It will evict keys or refuse writes, until you raise its database-maxmemory or tier-max-size.",
			s.keys.DB)
	}
}

func (s *share) warnOfLowLimit() {
	const consequence = "This will result in key eviction and/or the inability to accept new write commands " +
		"depending on the maxmemory-policy."
	limit, what := s.keys.Limit.Configured(), ""
	switch {
	case s.keys.DB >= 0:
		what = fmt.Sprintf("database-maxmemory of database %d", s.keys.DB)
	case s.s.ks.Split():
		what = "memory that database-maxmemory leaves to the other databases"
	case uint64(limit) == s.s.opt.Config.Uint(config.MaxMemory):
		what = "new maxmemory value set via CONFIG SET"
	default:
		return
	}
	s.s.opt.Logf(logs.Warning, "WARNING: the %s (%d) is smaller than the current memory usage (%d). %s",
		what, limit, s.used(), consequence)
}
