package compress

import (
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/memory"
	"sigrun/internal/sys/offheap"
)

// Writers stop looking for values to compress when that does not pay, as among a million counters. That is no proof
// that nothing is left. So before a write is refused or a load fails, the background worker searches all keys at full
// speed, and the caller waits for that.

// search is the state of that search. It is safe for concurrent use.
type search struct {
	stage    atomic.Int32
	goal     atomic.Int64 // the bytes in use that the latest caller waits for
	level    atomic.Int64 // memory.Usage.Level when the last round ended
	progress event.Signal
}

// The stages of a search. Each lasts until a whole round has gained less than the headroom.
const (
	noSearch     = iota
	sparingInUse // values in steady use stay plain
	takingAll
	inVain // lasts until the data has changed
	closed
)

func (s *search) running() bool {
	stage := s.stage.Load()
	return stage == sparingInUse || stage == takingAll
}

func (s *search) moveTo(stage int32) {
	s.stage.Store(stage)
	s.progress.Fire()
}

// Compressible returns the value of memory.Usage.Compressible.
func (c *Share) Compressible(u *memory.Usage) bool {
	s := &c.search
	if s.stage.Load() == inVain && u.MovedFrom(s.level.Load()) {
		s.stage.CompareAndSwap(inVain, noSearch)
	}
	return c.Enabled() && s.stage.Load() < inVain
}

// Exhausted reports whether compression is on, and a search has found nothing more to gain in memory.
func (c *Share) Exhausted() bool { return c.Enabled() && c.search.stage.Load() == inVain }

// Search starts a search that aims at goal bytes in use, unless one is running or has been in vain. The event fires
// when it has saved something or has ended.
func (c *Share) Search(goal int64) event.Event {
	s := &c.search
	progress := s.progress.Next()
	s.goal.Store(goal)
	s.stage.CompareAndSwap(noSearch, sparingInUse)
	if !s.running() {
		s.progress.Fire()
	}
	c.searching.Store(true)
	c.wake.Raise()
	return progress
}

// searchLap is a round of a search that has begun.
type searchLap struct {
	stage       int32
	end         float64
	savedBefore int64
	trained     bool
}

func (c *Share) saved() int64 {
	return c.keys.Total().Load(offheap.Saved) - c.codec.Stats.DictionaryBytes.Load()
}

// searchTurn goes on with the search in c until a round or the turn ends. It reports whether there is a search.
func (w *worker) searchTurn(c *Share) bool {
	s, lap, turnEnd := &c.search, &c.searchLap, w.beginTurn()
	stage := s.stage.Load()
	if !s.running() {
		lap.stage = noSearch
		return false
	}
	w.searching.Store(true)
	if lap.stage != stage {
		*lap = searchLap{stage: stage, end: c.keys.Rounds() + 1, savedBefore: c.saved()}
	}
	for c.keys.Rounds() <= lap.end {
		u := c.usage()
		switch {
		case w.ctx.Err() != nil:
			return false
		case s.stage.Load() != stage: // the settings have changed
			lap.stage = noSearch
			return true
		case u.Used <= s.goal.Load()-u.Headroom() || !w.Enabled():
			lap.stage = noSearch
			s.moveTo(noSearch)
			return true
		case clock.Real.Mono() > turnEnd:
			return true
		}
		if w.batch(c, compressAll).saved > 0 || u.Used <= s.goal.Load() {
			s.progress.Fire()
		}
		lap.trained = w.train(false) || lap.trained
		// The sweep has skipped the partitions of a slow command, so this round proves nothing.
		if stall := w.opt.Keyspace.PartitionStall(); stall.Exists() && c.keys.Rounds() > lap.end {
			lap.stage = noSearch
			return event.Wait(w.ctx, stall)
		}
	}
	lap.stage = noSearch
	u := c.usage()
	if !w.train(true) && !lap.trained && c.saved()-lap.savedBefore < u.Headroom() {
		s.level.Store(u.Level())
		s.stage.CompareAndSwap(stage, stage+1)
		s.progress.Fire()
	}
	return true
}
