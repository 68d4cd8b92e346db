package compress

import (
	"math"
	"runtime/debug"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// worker is the background goroutine.
type worker struct {
	*Compressor

	// workerLock is created only for the first batch, because stopping the world has to take every worker lock.
	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
	pacer      thread.Pacer
	owed       time.Duration // sleep time needed to stay within the CPU share

	released  int64      // the compression count when memory was last released
	gathered  clock.Mono // when a batch has last found a value
	collected clock.Mono // when garbage was last collected
}

// rounds is where the worker stands with one Share.
type rounds struct {
	payoff    payoff
	nextRound clock.Mono // the earliest next round, after one that compressed nothing
	finished  situation  // the situation in which a round last found nothing to do
	lap       lap
	searchLap searchLap
}

// lap is a round that has begun. Its task is nothing if there is none.
type lap struct {
	start          situation
	end            float64
	found, pending bool
}

// situation holds the inputs that decide whether another compression round is worthwhile. If they are unchanged since a
// round that found nothing to do, it is not.
type situation struct {
	task  task
	calls uint64
	data  int64
}

const (
	searchPercent = 1   // percent of a core while there is little to compress
	fullPercent   = 100 // percent of a core while somebody waits, or memory is far above the limit

	roundPause = 500 * time.Millisecond
	// turnTime is how long the worker stays with one of several Shares.
	turnTime  = 20 * time.Millisecond
	leastRest = 2 * time.Millisecond
	// maxRest caps a sleep, because the work before it can seem very long on a stalled machine.
	maxRest = time.Second
	// releaseAfter is how long the encoders are kept without finding a value to compress. They are freed sooner if
	// nothing is left to do.
	releaseAfter = 3 * time.Second
	collectEvery = 10 * time.Second
)

func (w *worker) run() {
	defer func() {
		for _, c := range *w.shares.Load() {
			c.search.moveTo(closed) // nobody must wait for a worker that has ended
		}
	}()
	for {
		select {
		case <-w.ctx.Done():
			return
		case <-w.wake:
		}
		for w.searches() || w.turns(w.turn) {
			w.releaseMemory()
		}
		w.train(false)
		w.releaseMemory()
	}
}

// turns gives each Share a turn, and reports whether any has more to do.
func (w *worker) turns(turn func(*Share) (again bool)) (again bool) {
	for _, c := range *w.shares.Load() {
		again = turn(c) || again
	}
	return again
}

// searches gives a turn to each search, since somebody waits for those.
func (w *worker) searches() (again bool) {
	w.searching.Store(false)
	return w.turns(w.searchTurn)
}

// beginTurn returns when the next Share is due.
func (w *worker) beginTurn() clock.Mono {
	if len(*w.shares.Load()) == 1 {
		return math.MaxInt64
	}
	return clock.Real.Mono().Add(turnTime)
}

func (c *Share) situation() situation {
	u := c.usage()
	return situation{c.task(&u), c.calls.Load(), c.keys.Used()}
}

// beginRound begins a sweep of all keys in c, if one is due.
func (c *Share) beginRound() bool {
	start := c.situation()
	waits := start == c.finished || start.task != compressAll && clock.Real.Mono() < c.nextRound
	if start.task == nothing || waits {
		return false
	}
	if start.task != c.finished.task {
		c.payoff.credit.Store(maxCredit)
	}
	c.finished = situation{task: start.task}
	c.lap = lap{start: start, end: c.keys.Rounds() + 1} // the sweep may start in mid-partition
	return true
}

// turn goes on sweeping c until a round or the turn ends. It reports whether the next turn should follow at once.
func (w *worker) turn(c *Share) (again bool) {
	if c.lap.start.task == nothing && !c.beginRound() {
		return false
	}
	for turnEnd := w.beginTurn(); c.keys.Rounds() <= c.lap.end; {
		t := c.situation().task
		switch {
		case t == nothing || w.ctx.Err() != nil || c.search.running():
			c.lap = lap{}
			return false
		case w.searching.Load() || clock.Real.Mono() > turnEnd:
			return true
		}
		result := w.batch(c, t)
		c.lap.found = c.lap.found || result.stored > 0
		c.lap.pending = c.lap.pending || result.pending
		w.train(false)
	}
	ended := c.lap
	c.lap = lap{}
	if w.train(true) || ended.found {
		return true
	}
	c.nextRound = clock.Real.Mono().Add(roundPause)
	if !ended.pending {
		c.finished = ended.start
	}
	return false
}

// batch processes one batch of task t, and then pauses long enough to stay within the task's CPU share.
func (w *worker) batch(c *Share, t task) tally {
	if w.workerLock == nil {
		w.workerLock = w.opt.Keyspace.NewWorkerLock()
		w.tx = w.opt.Keyspace.NewTxn(w.workerLock, nil)
	}
	var result tally
	cost := thread.Cost(func() { result = w.step(c, t) })
	now := clock.Real.Mono()
	c.payoff.note(result, max(result.saved, int64(result.required)))
	if t == compressAll {
		c.throttle.note(result, now)
	}
	if result.gathered > 0 {
		w.gathered = now
	}
	w.rest(cost, w.percent(c, t))
	return result
}

func (w *worker) step(c *Share, t task) tally {
	w.workerLock.Lock()
	defer w.workerLock.Unlock()
	w.tx.SetNow(w.opt.Keyspace.Time.Read().Milli())
	if t != expandAll {
		u := c.usage()
		// A batch of small values takes several round trips of a client, whose loop may be waiting for this core.
		return c.compressBatch(w.tx, c.selectionFor(t, &u), w.tx.Locks.WithoutWorkerLock, w.pacer.Yield)
	}
	b := batch{sweep: keyspace.Sweep{Share: c.keys}}
	b.expand(w.tx)
	return b.tally
}

// percent returns the percentage of a core that task t may use.
func (w *worker) percent(c *Share, t task) int64 {
	switch u := c.usage(); {
	case c.search.running(), t == compressAll && -u.Free() > u.Margin():
		return fullPercent
	case t == compressAll || c.payoff.good():
		return w.opt.Config.Int(config.ValueCompressionCPU)
	}
	return searchPercent
}

// rest records the time worked, and sleeps as needed to use only percent of a core. It wakes early when a dictionary
// can be trained, because each value compressed without the dictionary has to be compressed again.
func (w *worker) rest(worked time.Duration, percent int64) {
	w.opt.Host.Cycle.Compress.BackgroundNanos.Add(int64(worked))
	w.owed = min(w.owed+worked*time.Duration(fullPercent-percent)/time.Duration(percent), maxRest)
	if w.owed < leastRest || w.searching.Load() {
		w.pacer.Yield()
		return
	}
	for w.owed > 0 && w.ctx.Err() == nil && !w.trainer.full() && !w.searching.Load() {
		began := clock.Real.Mono()
		clock.Sleep(min(w.owed, 5*leastRest))
		w.owed = max(w.owed-(clock.Real.Mono().Sub(began)), -leastRest)
	}
}

// train makes a dictionary if the samples are ready, and reports whether the codec has adopted it.
func (w *worker) train(endOfRound bool) (adopted bool) {
	isFirst := w.codec.Stats.Dictionaries.Load() == 0
	audience, samples := w.trainer.take(endOfRound && isFirst)
	if samples == nil {
		return false
	}
	cost := thread.Cost(func() {
		w.opt.Panics.Try("training a dictionary", func() { adopted = w.codec.Train(audience, samples) })
	})
	w.trainer.trained(audience, adopted)
	if adopted {
		for _, c := range *w.shares.Load() {
			c.nextRound, c.finished = 0, situation{}
			c.retryUntil.Store(uint64(c.keys.Rounds()) + 2) // the rest of this round, and a whole one
		}
	}
	w.rest(cost, w.opt.Config.Int(config.ValueCompressionCPU))
	return adopted
}

// isDone reports whether nothing is left to compress, or nothing has been for a while.
func (w *worker) isDone(now clock.Mono) bool {
	finished, busy, lastGain := w.mode() == config.CompressNothing, false, w.gathered
	for _, c := range *w.shares.Load() {
		situation := c.situation()
		finished = finished || situation == c.finished
		busy = busy || situation != c.finished && situation.task != nothing
		lastGain = max(lastGain, c.throttle.gainedAt.Load())
	}
	return finished && !busy || now.Sub(lastGain) > releaseAfter
}

// releaseMemory frees old dictionaries. Once there is nothing left to compress, it also frees the encoders and returns
// unused memory to the OS.
func (w *worker) releaseMemory() {
	now, work := clock.Real.Mono(), &w.opt.Host.Cycle.Compress
	done := w.isDone(now)
	if done {
		w.codec.ReleaseIdle()
	} else {
		w.codec.Collect()
	}
	bytes := w.codec.Stats.DictionaryBytes.Load()
	w.opt.Host.Meter.AddOwn(bytes - w.counted.Swap(bytes))
	if bytes == 0 {
		w.trainer.reset()
	}
	stored := work.Stored.Load()
	if !done || stored == w.released || w.collected != 0 && now.Sub(w.collected) < collectEvery {
		return
	}
	w.released, w.collected = stored, now
	w.settle()
	if w.opt.OwnProcess {
		debug.FreeOSMemory()
	}
}
