package server

import (
	"cmp"
	"math"
	"strconv"
	"sync"
	"sync/atomic"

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

// evictor keeps the data within its limits. It asks package memory on behalf of commands, replays and the housekeeper,
// for one share at a time (shares.go), and has the means to do what that says (means.go).
type evictor struct {
	s     *core
	limit memory.DataLimit // of all shares together
	loops int64
	kick  event.Wakeup // wakes the housekeeper

	waking sync.Mutex
	woken  []*share // guarded by waking

	piece       atomic.Int64 // the largest
	loggedPiece int64        // the largest that watch has logged
	charging    sync.Mutex   // held to charge pieces; any allocation may take it

	dividing sync.Mutex // held to change the limits of the shares
	whole    int64      // the limit that they divide
	replayed bool       // data may have been replayed since the last call of limitRest

	offloading  *offload.Offloader // nil without a tier
	compression *compress.Compressor
	reclaimer   *defrag.Reclaimer
}

// budgetPart limits the memory that all loops together may allocate without publishing it to 1/budgetPart of the lowest
// limit. That is how far one loop's view of the memory in use can be off while others are writing; see
// keyspace/usage.go.
const budgetPart = 1000

// dataLimit returns maxmemory, or what the memory limit leaves for data if that is less. It is 0 if neither is set.
func (s *core) dataLimit() int64 { return s.limiter.DataLimit(s.opt.Config.Uint(config.MaxMemory)) }

// freeze implements memory.GovernorOptions.FreezeData.
func (v *evictor) freeze(frozen bool) {
	freeze := func(limit *memory.DataLimit, size int64) {
		if !frozen {
			size = 0
		}
		limit.Freeze(size)
	}
	size := v.s.host.Meter.Limited()
	if frozen {
		v.s.engine.ClientLog.Logf(logs.Warning, "Memory is short, and nothing can be dropped. The data cannot grow "+
			"beyond its %d MB, with %d clients connected. Raise the memory limit of %d MB.",
			size>>20, v.s.engine.Sessions.Counts.Clients.Load(), v.s.limiter.Limit()>>20)
	}
	freeze(&v.limit, size)
	for _, keys := range v.s.ks.Shares() {
		freeze(&keys.Limit, max(shareOf(keys).used(), memory.FreeBytes))
	}
}

// wake has the housekeeper make room in s.
func (s *share) wake() {
	s.waking.Lock()
	defer s.waking.Unlock()
	if !s.behind {
		s.behind, s.woken = true, append(s.woken, s)
	}
	s.kick.Raise()
}

// takeBehind returns the shares that wake has been called for. A write may wait in one that has been dissolved since.
func (v *evictor) takeBehind() (shares []*share) {
	v.waking.Lock()
	defer v.waking.Unlock()
	shares, v.woken = v.woken, nil
	for _, s := range shares {
		s.behind = false
	}
	return shares
}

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

// isOver reports whether s holds more than its limit and its part of the tier allow.
func (s *share) isOver() bool {
	limit := s.keys.Limit.Bytes()
	return limit > 0 && s.used()-s.tierCredit() > limit
}

// roleChanged makes a promoted replica obey the limits that it may have ignored. The caller has locked all partitions.
func (v *evictor) roleChanged() {
	v.followShares()
	for _, keys := range v.s.ks.Shares() {
		s := shareOf(keys)
		if !s.isOver() || v.ignored() {
			continue
		}
		who, setting := "This server", "maxmemory"
		if keys.DB >= 0 {
			who, setting = "Database "+strconv.Itoa(keys.DB), "database-maxmemory"
		}
		v.s.opt.Logf(logs.Notice, "%s uses %d bytes, more than its %s of %d. "+
			"It evicts keys or refuses writes, as maxmemory-policy says.", who, s.used(), setting, keys.Limit.Bytes())
		s.wake()
	}
}

// Evict implements exec.Evictor.
func (v *evictor) Evict(c *command.Ctx, sampler *keyspace.Evictor, need int64, slowed bool) (bool, *command.Wait) {
	c.Tx.Usage.NoteRoom(nil, 0, 0)
	if v.s.engine.State.Any(limitsWait) || v.ignored() {
		return true, nil
	}
	s := shareOf(c.Tx.Share())
	quiet := need == 0 && s.noteQuiet(c.Tx)
	if quiet {
		s.markLimit(false)
		return true, nil
	}
	caller := memory.Reader
	if slowed && new(s.usage()).KeepsPace() {
		caller = memory.Slowed
	} else if c.Spec.UsesData() && !c.Spec.Is(command.ReadOnly) {
		caller = memory.Writer
	}
	if len(c.Keys) > 0 && c.Spec.Is(command.DenyOOM) && c.Spec.Categories&(command.CatList|command.CatStream) != 0 {
		c.Tx.SweepFirst(c.Keys[0])
		defer c.Tx.ForgetFirst()
	}
	if need >= offheap.PieceUnit {
		u := s.usage()
		need += u.CostOfPiece(largestPiece(c))
	}
	verdict := memory.MakeRoom(s, helper{c.Tx, sampler}, caller, need)
	s.markLimit(verdict.Over)
	if caller == memory.Slowed {
		s.inTurns.Store(true)
	} else if verdict.Behind {
		s.wake()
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

// noteQuiet reports whether the policy has nothing to decide. Most commands get no further, and need no snapshot. The
// note that it leaves in tx keeps the next ones from even asking.
func (s *share) noteQuiet(tx *keyspace.Txn) bool {
	limit, keys := s.keys.Limit.Bytes(), s.keys.Used()+s.keys.Unpublished(tx)
	free := cmp.Or(limit, memory.Unlimited) - keys - s.besideKeys()
	quiet := limit == 0 || free >= 0 && !s.reservations.pending() && !s.reclaimer.Grown()
	if quiet {
		tx.Usage.NoteRoom(s.keys, keys, free)
	}
	return quiet
}

// makeRoomForReplay implements keyspace.Keyspace.Reclaim.
func (v *evictor) makeRoomForReplay(tx *keyspace.Txn, caller memory.Caller, need int64) (full bool) {
	if !v.s.engine.State.Any(state.MemoryLimit) {
		return false
	}
	v.s.limiter.Poll()
	if v.s.engine.State.Any(state.Loading) {
		v.limit.Admit(v.s.host.Meter.Limited() + tx.Usage.Unpublished())
	}
	selected, isPiece := tx.Share(), need >= offheap.PieceUnit
	if isPiece && v.s.ks.Split() { // nobody knows yet to which database it will belong
		for _, keys := range v.s.ks.Shares() {
			keys.Limit.SetPiece(v.piece.Load())
		}
		defer v.chargePieces()
	}
	if !tx.HasFirst() || isPiece { // a loader writes to one database at a time, but a stream to any
		for _, keys := range v.s.ks.Shares() {
			if s := shareOf(keys); keys != selected && s.mayBeFull() {
				s.makeRoomForReplay(tx, caller, 0)
			}
		}
	}
	full = shareOf(selected).makeRoomForReplay(tx, caller, need)
	if isPiece && !v.s.limiter.FitsPiece(need) { // compression leaves gaps, where no piece fits
		v.reclaimer.Defragment(tx, offheap.PieceUnit, math.MaxInt64)
		v.reclaimer.ReturnPages(0, math.MaxInt64)
	}
	return full
}

// mayBeFull is a cheap test for whether a replay may have to take any step in s.
func (s *share) mayBeFull() bool { return s.used() > s.keys.Limit.Bytes()/2 }

func (s *share) makeRoomForReplay(tx *keyspace.Txn, caller memory.Caller, need int64) (full bool) {
	if s.keys.Limit.Bytes() == 0 {
		return false
	}
	if s.s.engine.State.Any(state.Loading) {
		s.keys.Limit.Admit(s.usedFor(tx))
	}
	h := helper{tx: tx}
	u := s.Usage(h)
	mayEvict := caller == memory.CacheLoader && u.Evicts() && u.Short()
	switch {
	case mayEvict:
		h.sampler = keyspace.NewEvictor()
	case caller == memory.CacheLoader:
		caller = memory.Loader
	}
	if u.Short() && u.Strained() && !mayEvict {
		s.compressor.Rescue()
	}
	return memory.MakeRoom(s, h, caller, need).Full
}

// relieve implements keyspace.Keyspace.Relieve.
func (v *evictor) relieve(tx *keyspace.Txn) (strained bool) {
	s := shareOf(tx.Share())
	if s.keys.Limit.Bytes() == 0 {
		return false
	}
	v.s.limiter.Poll()
	u := s.Usage(helper{tx: tx})
	if u.Short() {
		v.reclaimer.AssistHeld(tx)
	}
	return u.Strained() && s.compressor.Enabled()
}

// EvictFirst implements exec.Evictor.
func (v *evictor) EvictFirst(c *command.Reservation) event.Event {
	s := shareOf(c.Share)
	// While keys are evicted for another write, the room does not show the freed memory yet.
	otherEnded := s.reservations.ended.Next()
	if s.reservations.pending() {
		return otherEnded
	}
	usage := s.usage()
	if !usage.FitsAfterEviction(c.Bytes, s.besideKeys()+c.ValueBytes) {
		return event.Event{}
	}
	ended := s.reservations.add(c)
	s.wake()
	return ended
}

// reservationFailed reports whether the active reservation cannot be satisfied. last is the last verdict on it.
func (s *share) reservationFailed(last memory.Verdict) bool {
	// Another write may have used the freed memory since, but its data can be evicted too.
	hadRoom := last.Step == memory.Run
	mayGetRoom := s.keys.PendingFrees() > 0 || s.s.engine.State.Any(state.Paused|state.WritesHeld)
	usage := s.usage()
	return !hadRoom && !mayGetRoom && usage.Reserved > usage.Spare()
}

// slice frees memory for one of the housekeeper's time slices.
func (s *share) slice(tx *keyspace.Txn, sampler *keyspace.Evictor, caller memory.Caller) memory.Verdict {
	if s.s.engine.State.Any(limitsWait) || s.ignored() || s.keys.Dissolved() {
		return memory.Verdict{Step: memory.Refuse}
	}
	return memory.MakeRoom(s, helper{tx, sampler}, caller, 0)
}

// markLimit notes whether a command has failed to bring the data back within maxmemory, for the times in INFO. While
// eviction keeps up, it neither reads the clock nor writes anything.
func (s *share) markLimit(over bool) {
	cycle := &s.s.host.Cycle
	switch from := cycle.EvictionSince.Load(); {
	case s.keys.DB >= 0:
	case over && from == 0:
		cycle.EvictionSince.CompareAndSwap(0, s.s.opt.Clock.Mono())
	case !over && from != 0 && cycle.EvictionSince.CompareAndSwap(from, 0):
		cycle.EvictionNanos.Add(int64(max(s.s.opt.Clock.Mono().Sub(from), 0)))
	}
}

// watch runs several times a second. It notices when memory crosses a limit, in either direction, while no commands
// run.
func (v *evictor) watch() {
	if u := v.usage(); u.Piece > v.loggedPiece && u.LimitedByPiece() && !u.Ignored {
		v.loggedPiece = u.Piece
		v.s.opt.Logf(logs.Notice, "A large element, path, key or JSON document needs room for its copies. "+
			"While it exists, maxmemory-policy applies from %d MB of data.", u.MaxMemory>>20)
	}
	v.followShares()
	for _, keys := range v.s.ks.Shares() {
		s, limit := shareOf(keys), keys.Limit.Bytes()
		inTurns := s.inTurns.Swap(false)
		switch {
		case limit == 0 || s.used() <= limit:
			s.markLimit(false)
		case inTurns: // the housekeeper's long steps could take the core from the neighbours
		case keys.Policy() != eviction.NoEviction:
			s.wake()
		}
	}
}
