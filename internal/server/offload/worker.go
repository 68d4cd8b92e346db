package offload

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/tier"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/thread"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/stats"
)

// worker is the state that only the background goroutine uses. Its times come from clock.Real.Mono.
type worker struct {
	*Offloader

	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
	pacer      thread.Pacer
	transfer   keyspace.Transfer // the batch being moved; empty between steps

	retryAt   clock.Mono // when the backoff after a failed write ends
	fullSince clock.Mono // when writes began to fail with tier.ErrFull; 0 after a successful write

	share *Share // that of the present step
}

// scans is where the worker stands with one Share.
type scans struct {
	nextScanAt   clock.Mono // the earliest time for the next scan or recall
	commandsSeen uint64     // the server's command count at the last scan or recall
	// lapsAtLastActivity is the CLOCK hand's position when the worker last noticed a command or recalled a value.
	// Scanning stops two laps later, so an idle server does not scan.
	lapsAtLastActivity float64

	loggedState stats.TierState // the state that logState last reported
	loggedAt    clock.Mono      // when logState last wrote to the log
}

func (w *worker) run() {
	defer w.progress.Fire()
	defer w.writeState.Store(uint32(stats.TierFailing)) // writers must not wait for a stopped worker
	for {
		select {
		case <-w.ctx.Done():
			return
		case <-w.wake:
		}
		w.opt.Store.FollowFreeSpace()
		for more := true; more && w.ctx.Err() == nil; w.pacer.Yield() {
			more = w.round()
		}
		for _, w.share = range *w.shares.Load() {
			w.logState()
		}
	}
}

// round takes a step in each Share that needs one, and reports whether another round should follow at once.
func (w *worker) round() (more bool) {
	for i, s := range *w.shares.Load() {
		// The first Share also looks after the file. Another one has nothing to do while it is far from its limits.
		if m := s.publish(); i > 0 && m.used <= m.highWatermark() && m.diskFree >= 0 {
			continue
		}
		w.share = s
		more = w.step() || more
		s.publish()
		w.progress.Fire()
	}
	w.publishAll()
	return more
}

// step carries out the policy's next action, and reports whether another step should follow at once.
func (w *worker) step() (more bool) {
	invariant.Assert(w.transfer.Bytes == 0, "offload: the last step has left a batch behind")
	m, now := w.share.measure(), clock.Real.Mono()
	active := w.commands.Load() != w.share.commandsSeen || w.share.hand.Laps() < w.share.lapsAtLastActivity+2
	m.mayScan = active && now >= w.share.nextScanAt
	m.backingOff = now < w.retryAt
	switch next := m.nextAction(); next {
	case offloadBatch:
		return w.offload(m.batchSize())
	case recallBatch:
		return w.recall(m.batchSize(), -m.excess())
	case probeDisk:
		return w.noteWrite(w.probe())
	case clearError:
		return w.noteWrite(nil)
	case compact, compactAndScan:
		more, err := w.opt.Store.Compact()
		if err != nil {
			return w.noteWrite(err)
		}
		if !more && next == compactAndScan {
			w.scan()
		}
		return more
	}
	return false
}

// offload moves about batchSize bytes of values to the tier.
func (w *worker) offload(batchSize int64) (more bool) {
	w.fillBatch(w.share.hand.Gather, batchSize, batchSize)
	if w.transfer.Bytes == 0 {
		// Try again. This terminates, because each lap of the CLOCK hand skips fewer values, and corrects the estimate
		// of the memory that cannot be offloaded.
		return true
	}
	return w.noteWrite(w.moveBatch())
}

// recall moves about batchSize bytes of values, and at most limit, back to memory after tier-max-size was lowered.
func (w *worker) recall(batchSize, limit int64) (more bool) {
	invariant.Assert(batchSize <= limit, "offload: a recalled batch would be offloaded again")
	began, recalled := w.beginScan(), w.tier.Stats().Recalled
	w.fillBatch(w.share.hand.GatherCold, batchSize, limit)
	if w.transfer.Bytes > 0 {
		_ = w.moveBatch() // a value that cannot be read stays cold
	}
	if w.tier.Stats().Recalled == recalled {
		w.delayNextScan(began)
		return false
	}
	w.share.lapsAtLastActivity = w.share.hand.Laps()
	return true
}

// scan advances the CLOCK hand for up to a millisecond without taking values, to refresh its estimate of the fixed
// memory. An estimate that is too high would otherwise stop offloading for good.
func (w *worker) scan() {
	began := w.beginScan()
	for end := w.share.hand.Laps() + 1; clock.Real.Mono().Sub(began) < time.Millisecond && w.share.hand.Laps() <= end; {
		if stall := w.advance(w.share.hand.Gather, 0); stall.Exists() {
			break
		}
	}
	w.delayNextScan(began)
}

// beginScan records whether commands have run since the last scan, and returns the current time.
func (w *worker) beginScan() clock.Mono {
	if commands := w.commands.Load(); commands != w.share.commandsSeen {
		w.share.commandsSeen, w.share.lapsAtLastActivity = commands, w.share.hand.Laps()
	}
	return clock.Real.Mono()
}

// delayNextScan limits the scans that move no value to 1% of the time.
func (w *worker) delayNextScan(began clock.Mono) {
	now := clock.Real.Mono()
	w.share.nextScanAt = now.Add(100 * (now.Sub(began)))
}

// gatherFunc is keyspace.Hand.Gather or GatherCold.
type gatherFunc func(tx *keyspace.Txn, batch *keyspace.Transfer, limit int64) (stall event.Event)

// fillBatch calls gather with limit until the transfer holds batchSize bytes, for one lap at most.
func (w *worker) fillBatch(gather gatherFunc, batchSize, limit int64) {
	hand := w.share.hand
	for end := hand.Laps() + 1; w.transfer.Bytes < batchSize && hand.Laps() <= end && w.ctx.Err() == nil; {
		if stall := w.advance(gather, limit); stall.Exists() {
			hand.AwaitPartition(w.ctx)
		}
	}
}

// advance moves the CLOCK hand over a few records. If slow commands hold all partitions, it returns an event to wait
// for.
func (w *worker) advance(gather gatherFunc, limit int64) (stall event.Event) {
	lap := int(w.share.hand.Laps())
	w.workerLock.Lock()
	stall = gather(w.tx, &w.transfer, limit)
	w.workerLock.Unlock()
	if int(w.share.hand.Laps()) != lap {
		w.share.nextReadPeriod()
	}
	return stall
}

// moveBatch does the transfer's disk I/O without a lock, and then updates the keys. It leaves the transfer empty.
func (w *worker) moveBatch() error {
	if err := w.transfer.Wait(w.opt.Store); err != nil {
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

// probe writes and deletes a dummy value, to learn whether the disk works again.
func (w *worker) probe() error {
	handles, err := w.opt.Store.Write(nil, [][]byte{[]byte("probe")})
	if err == nil {
		w.opt.Store.Delete(handles[0])
	}
	return err
}

const (
	errorBackoff = time.Second           // the delay before a failed write is retried
	fullBackoff  = 10 * time.Millisecond // the shorter delay after tier.ErrFull, until the tier's timeout has passed
)

// noteWrite records the result of a write, and reports whether another step should follow at once.
//
// The file can be full although the live values would fit, because a snapshot still needs deleted values. That is
// temporary, so until the tier's timeout writers keep waiting, as they would for a slow disk.
func (w *worker) noteWrite(err error) (more bool) {
	now, state := clock.Real.Mono(), stats.TierFailing
	switch {
	case err == nil:
		state, w.fullSince = stats.TierOK, 0
	case w.ctx.Err() != nil:
		return false
	case errors.Is(err, tier.ErrFull):
		w.fullSince = cmp.Or(w.fullSince, now)
		if now.Sub(w.fullSince) < w.opt.Store.Limits().Timeout {
			return clock.SleepContext(w.ctx, fullBackoff)
		}
		state = stats.TierFull
	}
	before := stats.TierState(w.writeState.Swap(uint32(state)))
	if err != nil {
		w.retryAt = now.Add(errorBackoff)
	}
	switch {
	case state == before:
	case state == stats.TierFailing:
		w.opt.Logf(logs.Warning, "Can't write to the tier in %s: %s. New values stay in memory, where "+
			"maxmemory-policy applies. The server tries again each second.", w.opt.Store.Dir(), vfs.Reason(err))
	case before == stats.TierFailing:
		w.opt.Logf(logs.Notice, "The tier in %s can be written again.", w.opt.Store.Dir())
	}
	return err == nil
}

// advice holds the log message for each state that a larger setting would end.
var advice = map[stats.TierState]string{
	stats.TierFull: "The tier is full, so maxmemory-policy applies. Raise tier-max-size to hold more.",
	stats.TierKeysFillMemory: "Keys and values that can't go to the tier take most of maxmemory, " +
		"so maxmemory-policy applies. Raise maxmemory to hold more.",
}

// logState logs why memory use stays above the high watermark. A full cache keeps entering and leaving the same state,
// so a message is repeated once an hour at most.
func (w *worker) logState() {
	m, now := w.share.measure(), clock.Real.Mono()
	due := m.state() != w.share.loggedState || now.Sub(w.share.loggedAt) > time.Hour
	if text := advice[m.state()]; text != "" && due && m.used > m.highWatermark() {
		w.share.loggedState, w.share.loggedAt = m.state(), now
		if db := w.share.keys.DB; db >= 0 {
			text = fmt.Sprintf("Database %d has its own part of the memory and of the tier. %s", db, text)
		}
		w.opt.Logf(logs.Notice, "%s", text)
	}
}
