package offload

import (
	"errors"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/tier"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/thread"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/stats"
)

// worker is the background goroutine. Its times are monotonic nanoseconds.
type worker struct {
	*Offloader

	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
	pacer      thread.Pacer
	transfer   keyspace.Transfer
	lap        int // of the hand, when the present period of reads began

	retryAt   int64 // after a failed write
	fullSince int64 // when the file began to refuse writes; 0 if it does not
	surveyAt  int64 // when the next survey may go on
	surveyed  uint64
	idleLaps  float64 // of the hand, when a command has last run
	logged    stats.TierState
	loggedAt  int64
}

func (w *worker) run() {
	defer w.progress.Fire()
	defer w.blocked.Store(uint32(stats.TierFailing)) // so that nobody waits any more
	for {
		select {
		case <-w.quit:
			return
		case <-w.wake:
		}
		for more := true; more && !w.closing(); w.pacer.Yield() {
			w.measure()
			more = w.step()
			w.measure()
			w.progress.Fire()
		}
		w.logState()
	}
}

func (w *worker) closing() bool {
	select {
	case <-w.quit:
		return true
	default:
		return false
	}
}

// step does the most urgent piece of work, and reports whether more may be waiting.
func (w *worker) step() (more bool) {
	store := w.tier.Store
	excess, room := w.used()-w.target(), store.Room()
	switch {
	case clock.Real.Mono() < w.retryAt:
		return false
	case excess > 0 && room >= w.Slack():
		return w.offload()
	case w.blocked.Load() != uint32(stats.TierOK):
		return w.probe()
	case room < 0 && excess < -w.Slack() && w.mayFindNews():
		return w.recall(min(-excess, w.Slack()))
	}
	more, err := store.Compact()
	if err != nil {
		return w.noteWrite(err)
	}
	if !more && w.used() > w.watermark() {
		w.survey()
	}
	return more
}

// gather calls one of the hand's methods until the transfer has want bytes, or for one lap.
func (w *worker) gather(want int64, next func(*keyspace.Txn, *keyspace.Transfer, int64) event.Event) {
	for end := w.hand.Laps() + 1; w.transfer.Bytes < want && w.hand.Laps() <= end && !w.closing(); {
		w.advance(want, next)
	}
}

func (w *worker) advance(want int64, next func(*keyspace.Txn, *keyspace.Transfer, int64) event.Event) {
	w.workerLock.Lock()
	stall := next(w.tx, &w.transfer, want)
	w.workerLock.Unlock()
	if stall.Exists() {
		clock.Sleep(time.Millisecond) // any of the slow commands may end first
	}
	if lap := int(w.hand.Laps()); lap != w.lap {
		w.lap = lap
		w.nextPeriod()
	}
}

// complete does the rest of the transfer.
func (w *worker) complete() error {
	if err := w.transfer.Wait(w.tier.Store); err != nil {
		w.transfer.Reset()
		return err
	}
	w.workerLock.Lock()
	defer w.workerLock.Unlock()
	w.tx.Usage.OpenBudget()
	w.transfer.Commit(w.tx)
	w.tx.Usage.CloseBudget()
	return nil
}

// offload moves one batch of values to the tier.
func (w *worker) offload() (more bool) {
	w.gather(w.Slack(), w.hand.Gather)
	if w.transfer.Bytes == 0 {
		return true // the hand spares fewer values with each lap, and the target follows what it finds
	}
	return w.noteWrite(w.complete())
}

// probe finds out whether the disk works again, while there is nothing to offload.
func (w *worker) probe() (more bool) {
	store := w.tier.Store
	if store.Room() < w.Slack() {
		return w.noteWrite(nil) // it would not be written to anyway
	}
	handles, err := store.Write(nil, [][]byte{[]byte("probe")})
	if err == nil {
		store.Delete(handles[0])
	}
	return w.noteWrite(err)
}

const (
	retryPause = time.Second
	fullPause  = 10 * time.Millisecond
)

// noteWrite takes the result of a write, and reports whether to go on at once.
//
// The file can be full although the values would fit, while a snapshot still needs many that have been deleted. That
// passes, so it is treated like a slow disk until the timeout.
func (w *worker) noteWrite(err error) (more bool) {
	now, before := clock.Real.Mono(), stats.TierState(w.blocked.Load())
	state := stats.TierFailing
	switch {
	case err == nil:
		state, w.fullSince = stats.TierOK, 0
	case w.closing():
		return false
	case errors.Is(err, tier.ErrFull):
		if w.fullSince == 0 {
			w.fullSince = now
		}
		if now-w.fullSince < int64(w.tier.Store.Limits().Timeout) {
			clock.Sleep(fullPause)
			return true
		}
		state = stats.TierFull
	}
	w.blocked.Store(uint32(state))
	if err != nil {
		w.retryAt = now + int64(retryPause)
	}
	switch {
	case state == before:
	case state == stats.TierFailing:
		w.opt.Logf(logs.Warning, "Can't write to the tier in %s: %s. New values stay in memory, where "+
			"maxmemory-policy applies. The server tries again each second.", w.tier.Store.Dir(), vfs.Reason(err))
	case before == stats.TierFailing:
		w.opt.Logf(logs.Notice, "The tier in %s can be written again.", w.tier.Store.Dir())
	}
	return err == nil
}

// mayFindNews reports whether another lap of the hand could differ from the last. It keeps an idle server idle.
func (w *worker) mayFindNews() bool {
	if calls := w.calls.Load(); calls != w.surveyed {
		w.surveyed, w.idleLaps = calls, w.hand.Laps()
	}
	return w.hand.Laps() < w.idleLaps+2 && clock.Real.Mono() >= w.surveyAt
}

// surveyShare is the part of the time that a search may take while it finds nothing.
const surveyShare = 100

func (w *worker) restAfter(began int64) {
	now := clock.Real.Mono()
	w.surveyAt = now + surveyShare*(now-began)
}

// survey moves the hand on for a millisecond without taking anything. Memory seems to be full of what cannot go cold,
// but the data may have changed.
func (w *worker) survey() {
	if w.Credit() > 0 && w.target() == w.watermark() || !w.mayFindNews() {
		return
	}
	began := clock.Real.Mono()
	for end := w.hand.Laps() + 1; clock.Real.Mono()-began < int64(time.Millisecond) && w.hand.Laps() <= end; {
		w.advance(0, w.hand.Gather)
	}
	w.restAfter(began)
}

// recall brings about want bytes of values back from a tier that is too full, because its size has been lowered.
func (w *worker) recall(want int64) (more bool) {
	began, recalled := clock.Real.Mono(), w.tier.Recalled.Load()
	fits := w.target() - w.used()
	w.gather(want, func(t *keyspace.Txn, x *keyspace.Transfer, _ int64) event.Event {
		return w.hand.GatherCold(t, x, fits)
	})
	if w.transfer.Bytes > 0 {
		_ = w.complete() // a value that cannot be read stays where it is
	}
	if w.tier.Recalled.Load() == recalled {
		w.restAfter(began)
		return false
	}
	w.idleLaps = w.hand.Laps()
	return true
}

// advice is what the log says about the states that are no failure of the disk.
var advice = map[stats.TierState]string{
	stats.TierFull: "The tier is full, so maxmemory-policy applies. Raise tier-max-size to hold more.",
	stats.TierKeysFillMemory: "Keys and values that can't go to the tier take most of maxmemory, " +
		"so maxmemory-policy applies. Raise maxmemory to hold more.",
}

// logState logs a new state. A full cache may keep entering and leaving it, so that happens once an hour at most.
func (w *worker) logState() {
	state, now := w.State(), clock.Real.Mono()
	isNews := state != w.logged || now-w.loggedAt > int64(time.Hour)
	if text := advice[state]; text != "" && isNews && w.used() > w.watermark() {
		w.logged, w.loggedAt = state, now
		w.opt.Logf(logs.Notice, "%s", text)
	}
}
