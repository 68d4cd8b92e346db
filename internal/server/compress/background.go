package compress

import (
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
	payoff     payoff
	owed       time.Duration // sleep time needed to stay within the CPU share

	nextRound clock.Mono // the earliest next round, after one that compressed nothing
	finished  situation  // the situation in which a round last found nothing to do
	released  int64      // the compression count when memory was last released
	gathered  clock.Mono // when a batch has last found a value
	collected clock.Mono // when garbage was last collected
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
	leastRest  = 2 * time.Millisecond
	// maxRest caps a sleep, because the work before it can seem very long on a stalled machine.
	maxRest = time.Second
	// releaseAfter is how long the encoders are kept without finding a value to compress. They are freed sooner if
	// nothing is left to do.
	releaseAfter = 3 * time.Second
	collectEvery = 10 * time.Second
)

func (w *worker) run() {
	defer w.search.moveTo(closed) // nobody must wait for a worker that has ended
	for {
		select {
		case <-w.ctx.Done():
			return
		case <-w.wake:
		}
		for w.searchRound() || w.round() {
			w.releaseMemory()
		}
		w.train(false)
		w.releaseMemory()
	}
}

func (w *worker) situation() situation {
	u := w.opt.Usage()
	return situation{w.task(&u), w.calls.Load(), w.opt.Keyspace.Used()}
}

// round sweeps the whole keyspace once, if a sweep is due. It reports whether the next round should follow at once.
func (w *worker) round() (again bool) {
	start := w.situation()
	waits := start == w.finished || start.task != compressAll && clock.Real.Mono() < w.nextRound
	if start.task == nothing || waits {
		return false
	}
	if start.task != w.finished.task {
		w.payoff.credit.Store(maxCredit)
	}
	w.finished = situation{task: start.task}
	found, pending := false, false
	for end := w.state.Rounds() + 1; w.state.Rounds() <= end; { // the sweep may start in mid-partition
		t := w.situation().task
		if t == nothing || w.ctx.Err() != nil || w.search.running() {
			return false
		}
		result := w.batch(t)
		found = found || result.stored > 0
		pending = pending || result.pending
		w.train(false)
	}
	if w.train(true) || found {
		return true
	}
	w.nextRound = clock.Real.Mono().Add(roundPause)
	if !pending {
		w.finished = start
	}
	return false
}

// batch processes one batch of task t, and then pauses long enough to stay within the task's CPU share.
func (w *worker) batch(t task) tally {
	if w.workerLock == nil {
		w.workerLock = w.opt.Keyspace.NewWorkerLock()
		w.tx = w.opt.Keyspace.NewTxn(w.workerLock, nil)
	}
	var result tally
	cost := thread.Cost(func() { result = w.step(t) })
	now := clock.Real.Mono()
	w.payoff.note(result, max(result.saved, int64(result.required)))
	if t == compressAll {
		w.throttle.note(result, now)
	}
	if result.gathered > 0 {
		w.gathered = now
	}
	w.rest(cost, w.percent(t))
	return result
}

func (w *worker) step(t task) tally {
	w.workerLock.Lock()
	defer w.workerLock.Unlock()
	w.tx.SetNow(w.opt.Keyspace.Time.Read().Milli())
	if t != expandAll {
		u := w.opt.Usage()
		return w.compressBatch(w.tx, w.selectionFor(t, &u), w.tx.Locks.WithoutWorkerLock)
	}
	var b batch
	b.expand(w.tx)
	return b.tally
}

// percent returns the percentage of a core that task t may use.
func (w *worker) percent(t task) int64 {
	switch u := w.opt.Usage(); {
	case w.search.running(), t == compressAll && -u.Free() > u.Margin():
		return fullPercent
	case t == compressAll || w.payoff.good():
		return w.opt.Config.Int(config.ValueCompressionCPU)
	}
	return searchPercent
}

// rest records the time worked, and sleeps as needed to use only percent of a core. It wakes early when a dictionary
// can be trained, because each value compressed without the dictionary has to be compressed again.
func (w *worker) rest(worked time.Duration, percent int64) {
	w.opt.Host.Cycle.Compress.BackgroundNanos.Add(int64(worked))
	w.owed = min(w.owed+worked*time.Duration(fullPercent-percent)/time.Duration(percent), maxRest)
	if w.owed < leastRest || w.search.running() {
		w.pacer.Yield()
		return
	}
	for w.owed > 0 && w.ctx.Err() == nil && !w.trainer.full() && !w.search.running() {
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
	w.trainer.trained(audience, adopted, uint64(w.state.Rounds()))
	if adopted {
		w.nextRound, w.finished = 0, situation{}
	}
	w.rest(cost, w.opt.Config.Int(config.ValueCompressionCPU))
	return adopted
}

// releaseMemory frees old dictionaries. Once there is nothing left to compress, it also frees the encoders and returns
// unused memory to the OS.
func (w *worker) releaseMemory() {
	now, work := clock.Real.Mono(), &w.opt.Host.Cycle.Compress
	situation := w.situation()
	off := situation.task == nothing && w.mode() == config.CompressNothing
	done := off || situation == w.finished || now.Sub(max(w.gathered, w.throttle.gainedAt.Load())) > releaseAfter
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
