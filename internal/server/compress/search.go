package compress

import (
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/memory"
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
func (c *Compressor) Compressible(u *memory.Usage) bool {
	s := &c.search
	if s.stage.Load() == inVain && u.MovedFrom(s.level.Load()) {
		s.stage.CompareAndSwap(inVain, noSearch)
	}
	return c.Enabled() && s.stage.Load() < inVain
}

// Exhausted reports whether compression is on, and a search has found nothing more to gain in memory.
func (c *Compressor) Exhausted() bool { return c.Enabled() && c.search.stage.Load() == inVain }

// Search starts a search that aims at goal bytes in use, unless one is running or has been in vain. The event fires
// when it has saved something or has ended.
func (c *Compressor) Search(goal int64) event.Event {
	s := &c.search
	progress := s.progress.Next()
	s.goal.Store(goal)
	s.stage.CompareAndSwap(noSearch, sparingInUse)
	if !s.running() {
		s.progress.Fire()
	}
	c.wake.Raise()
	return progress
}

// searchRound does one round of the search, and reports whether there was one to do.
func (w *worker) searchRound() bool {
	s := &w.search
	stage, savedBefore := s.stage.Load(), w.codec.Stats.Saved()
	if !s.running() {
		return false
	}
	trained := false
	for end := w.state.Rounds() + 1; w.state.Rounds() <= end; {
		u := w.opt.Usage()
		switch {
		case w.ctx.Err() != nil:
			return false
		case s.stage.Load() != stage: // the settings have changed
			return true
		case u.Used <= s.goal.Load()-u.Headroom() || !w.Enabled():
			s.moveTo(noSearch)
			return true
		}
		if w.batch(compressAll).saved > 0 || u.Used <= s.goal.Load() {
			s.progress.Fire()
		}
		trained = w.train(false) || trained
		// The sweep has skipped the partitions of a slow command, so this round proves nothing.
		if stall := w.opt.Keyspace.PartitionStall(); stall.Exists() && w.state.Rounds() > end {
			return event.Wait(w.ctx, stall)
		}
	}
	u := w.opt.Usage()
	if !w.train(true) && !trained && w.codec.Stats.Saved()-savedBefore < u.Headroom() {
		s.level.Store(u.Level())
		s.stage.CompareAndSwap(stage, stage+1)
		s.progress.Fire()
	}
	return true
}
