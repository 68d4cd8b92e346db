package server

import (
	"cmp"
	"math"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
)

// This file implements memory.Means: it measures a share of the data, and carries out the steps that the policy
// chooses.

// helper is the thread that takes steps. It holds the worker lock of tx, but no partition.
type helper struct {
	tx      *keyspace.Txn
	sampler *keyspace.Evictor // picks the keys to evict; nil if the caller never evicts
}

// usage measures all shares together.
func (v *evictor) usage() memory.Usage {
	if !v.s.ks.Split() {
		return shareOf(v.s.ks.Rest).usage()
	}
	u := v.limit.Usage(v.s.limiter, v.s.host.Meter.Limited())
	u.Ignored = v.ignored()
	return u
}

// besideKeys is what counts in s, but belongs to no database.
func (s *share) besideKeys() int64 {
	if s.keys.DB >= 0 {
		return 0
	}
	return s.s.host.Meter.BesideKeys()
}

func (s *share) used() int64 { return s.keys.Used() + s.besideKeys() }

// usedFor includes the changes that tx has not published yet. Only the owner of tx may call it.
func (s *share) usedFor(tx *keyspace.Txn) int64 { return s.used() + s.keys.Unpublished(tx) }

// usage is Usage for any goroutine.
func (s *share) usage() memory.Usage { return s.usageAt(s.used()) }

// Usage implements memory.Means.
func (s *share) Usage(h helper) memory.Usage { return s.usageAt(s.usedFor(h.tx)) }

// usageAt needs used to be read before the reservation, so that a write does not count both as reserved and as stored.
func (s *share) usageAt(used int64) memory.Usage {
	u, policy := s.keys.Limit.Usage(s.s.limiter, used), s.keys.Policy()
	u.Reserved, _ = s.reservations.current()
	u.Cache, u.Volatile, u.Ignored = policy != eviction.NoEviction, policy.Volatile(), s.ignored()
	u.Grown, u.Compressible = s.reclaimer.Grown(), s.compressor.Compressible(&u)
	u.Share, u.Crowded = s.s.ks.Split(), s.keys.Room.Crowded()
	if s.offloader != nil {
		u.Disk, u.DiskBatch = s.tierCredit(), s.offloader.BatchSize()
	}
	return u
}

// tierCredit returns how many more bytes can be offloaded to the disk tier, or 0 without a tier. The offloader never
// fills the last batch of disk space. Ordinary writes may exceed maxmemory by that much, but a reservation needs its
// full amount, so one batch is subtracted while a reservation is pending.
func (s *share) tierCredit() int64 {
	switch {
	case s.offloader == nil:
		return 0
	case s.reservations.pending():
		return max(s.offloader.Available()-s.offloader.BatchSize(), 0)
	}
	return s.offloader.Available()
}

// Free implements memory.Means.
func (s *share) Free(h helper, step memory.Step, c memory.Caller, goal int64, hurry bool) memory.Result {
	switch {
	case step == memory.Defragment:
		s.reclaimer.Assist(h.tx, s.timeFor(c, true), c.Replays() && s.s.limiter.Exhausted())
		return memory.Done
	case step == memory.Compress:
		return s.compress(h, c, goal, hurry)
	case step == memory.Evict:
		return s.evict(h, c, goal)
	case c.Replays():
		s.offloader.MakeRoom(h.tx)
	default:
		s.offloader.Wake()
	}
	return memory.Working
}

// Progress implements memory.Means.
func (s *share) Progress(h helper, step memory.Step, goal int64) event.Event {
	switch step {
	case memory.Evict:
		return h.sampler.Stall
	case memory.Compress:
		return s.compressor.Search(goal)
	}
	defer s.offloader.Wake()
	return s.offloader.Progress()
}

// Await implements memory.Means.
func (s *share) Await(h helper, e event.Event) {
	h.tx.Usage.Publish()
	h.tx.Locks.WithoutWorkerLock(e.Await)
	s.s.limiter.Poll()
}

// toleratedGaps adds the scratch heaps of commands, which the keyspace counts as fragmentation.
func (v *evictor) toleratedGaps() int64 {
	u := v.usage()
	return u.ToleratedGaps() + v.s.engine.Memory.Held()
}

// The times that one step may take.
const (
	// sliceTime is how long the housekeeper holds its worker lock at a time. In between, a command that needs all
	// partitions can run.
	sliceTime = 500 * time.Microsecond
	// hurryTime slows down a writer that is faster than what makes room for it.
	hurryTime = 10 * time.Millisecond
	// loadTime is long, because nobody waits for a single step of a load.
	loadTime = 100 * time.Millisecond
)

// timeFor returns how long a step may take. For a command, that is up to 500 microseconds as
// maxmemory-eviction-tenacity goes to 10, then 15 % more with each step, and no end at 100.
func (v *evictor) timeFor(c memory.Caller, hurry bool) time.Duration {
	switch t := v.s.opt.Config.Int(config.MaxMemoryEvictionTenacity); {
	case c >= memory.Loader:
		return loadTime
	case hurry:
		return hurryTime
	case c > memory.Writer:
		return sliceTime
	case c == memory.Slowed: // it still evicts keysPerClockRead keys
		return 0
	case t <= 10:
		return time.Duration(t) * 50 * time.Microsecond
	case t < 100:
		return time.Duration(500_000 * math.Pow(1.15, float64(t-10)))
	}
	return math.MaxInt64
}

// compress takes the step memory.Compress. A replay turns to the tier once a search has found nothing more in memory.
func (s *share) compress(h helper, c memory.Caller, goal int64, hurry bool) memory.Result {
	result := s.compressor.Shrink(h.tx, c, goal, s.timeFor(c, hurry))
	if !c.Replays() || s.offloader == nil || !s.compressor.Exhausted() {
		return result
	}
	for u := s.Usage(h); u.Used > goal && s.offloader.Repack(h.tx, &u); u = s.Usage(h) {
		s.offloader.MakeRoom(h.tx)
		result = memory.Working
	}
	return result
}

// evict takes the step memory.Evict.
func (s *share) evict(h helper, c memory.Caller, goal int64) memory.Result {
	if s.s.engine.State.Any(state.Importing) {
		return memory.Spent
	}
	result := s.evictKeys(h, goal, s.timeFor(c, false))
	if result == memory.Spent && c == memory.Reserver {
		// The memory may belong to a running write that has yet to store its key, so wait and retry. The reservation
		// keeps further large writes from starting.
		if !h.sampler.AwaitCommands(h.tx) {
			return memory.Stalled
		}
		result = s.evictKeys(h, goal, sliceTime)
	}
	if result != memory.Spent {
		return result
	}
	if s.keys.PendingFrees() > 0 {
		return memory.Done
	}
	s.keys.Room.NoteNoVictim()
	return memory.Spent
}

// keysPerClockRead is how many keys are evicted between two reads of the clock.
const keysPerClockRead = 16

// evictKeys evicts for up to about maxTime, until what the tier cannot take of the data is down to goal.
func (s *share) evictKeys(h helper, goal int64, maxTime time.Duration) memory.Result {
	// Most calls evict a key or two, and reading the clock would add a few percent. So unless the latency monitor
	// wants the whole time, the first keysPerClockRead keys are not timed.
	var began clock.Mono
	if s.s.opt.Config.Int(config.LatencyMonitorThreshold) > 0 {
		began = clock.Real.Mono()
		defer func() { s.s.engine.Stats.Delayed("eviction-cycle", clock.Real.Mono().Sub(began)) }()
	}
	// Other workers may be evicting too. A reservation that ends meanwhile must not count as stored too.
	reserved, except := s.reservations.current()
	excess := func() int64 {
		used := s.usedFor(h.tx) - s.tierCredit()
		still, _ := s.reservations.current()
		return used - goal - max(reserved-still, 0)
	}
	h.sampler.Share, h.sampler.SparedBytes = s.keys, s.offloader.SparedBytes()
	inUse := &s.keys.Room
	wasCrowded := inUse.Crowded()
	for n, over := 1, excess(); over > 0; n++ {
		credit := s.tierCredit()
		freed := h.sampler.Evict(h.tx, except)
		switch {
		case freed == 0 && excess() <= 0:
			return memory.Done
		case freed == 0 && h.sampler.Stall.Exists():
			return memory.Stalled
		case freed == 0:
			return memory.Spent
		case !wasCrowded && inUse.Crowded(): // the idle keys are gone, so the values in use may be compressed now
			s.compressor.Resume()
			return memory.Working
		}
		over -= freed + max(s.tierCredit()-credit, 0) // evicting a cold key frees its place on the disk
		if n%keysPerClockRead == 0 {
			over = excess()
			now := clock.Real.Mono()
			began = cmp.Or(began, now)
			if over > 0 && now.Sub(began) >= maxTime {
				return memory.Working
			}
		}
	}
	return memory.Done
}
