package exec

import (
	"time"

	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
)

// execute runs the admitted command in the frame: it locks the partitions, calls the handler, commits the effects,
// serves the clients that were blocked on the changed keys, and unlocks. An error means that the command has had no
// effect: a later check refused it, or it has to wait and restart.
func (w *worker) execute() error {
	c, s := &w.frame.ctx, w.frame.session
	// began is 0 for most constant-time commands, for which reading the clock would be a large part of the cost.
	began := w.stats.Start(s, c.Spec, len(c.Argv))
	w.turn.since = began
	if w.turn.mayPreempt() {
		if wait := w.fairnessWait(c, s); wait != nil {
			return wait
		}
		w.output.showEarlier() // a hand-over sends the earlier replies while this handler is using the buffer
	}
	if began != 0 {
		// This command may take long. The save points and maxmemory have to count the earlier ones meanwhile.
		w.effects.publish()
		w.tx.Usage.Publish()
	}
	mode := keyspace.Client
	if s.Is(modeFlags) {
		mode = w.modeOf(s)
		defer w.tx.End()
	}
	w.tx.Begin(mode)
	if err := w.lock(c, s); err != nil {
		return err
	}
	if s.Is(session.Retrying) {
		prepareRetry(c, s.Wait)
	}
	lockedAll := w.tx.Locks.All()
	w.messages.beforeEffects()
	w.runCommand(&w.frame)
	w.messages.admitPins()
	c.Resumed = nil
	if c.Outcome.Starved && c.Spec.RunsScript() && (c.Outcome.Changes > 0 || c.Outcome.Published) {
		w.takeBackScript(s)
	}
	// Committing before the partitions are unlocked keeps the feed in the order in which the commands ran (invariant I1
	// in docs/internals/architecture.md).
	w.effects.commit(c, s)
	w.messages.afterEffects()
	var restart error
	if wait := c.Outcome.Wait; wait != nil {
		restart = w.handlerWaits(wait, began)
		if c.Outcome.Unfinished() {
			began = 0 // the command's time is recorded when its wait ends
		}
	}
	if w.tx.Locks.Held() {
		// Once the partitions are unlocked, another loop could take what a blocked client has been waiting for.
		w.blocked.serve()
		w.tx.Unlock()
	}
	if began != 0 {
		elapsed := w.stats.Since(began)
		w.account(c, s, elapsed, lockedAll)
		w.turn.refreshTime(began.Add(elapsed)) // later commands must not see a stale time
	} else if c.Outcome.Decoded > 0 {
		w.charge(s, time.Duration(c.Outcome.Decoded*nanosPerDecodedByte))
	}
	if w.turn.handedOver {
		w.rejoin()
	}
	w.output.queueKept()
	return restart
}

// modeFlags are the flags of a session that modeOf looks at. Most sessions have none.
const modeFlags = session.Internal | session.ImportSource | session.SlotImport | session.NoTouch

// modeOf returns the mode for the requests of s. The source of replayed or imported commands decides when a key has
// expired, and not our clock.
func (w *worker) modeOf(s *session.Session) (mode keyspace.Mode) {
	if s.Is(session.Internal) || s.Is(session.ImportSource) && w.engine.State.Any(state.Importing) {
		mode |= keyspace.Replay
	}
	if s.Is(session.SlotImport) {
		mode |= keyspace.Import
	}
	if s.Is(session.NoTouch) {
		mode |= keyspace.NoTouch
	}
	return mode
}

// nanosPerDecodedByte is the approximate cost of reading a compressed value. It is used to estimate the duration of
// untimed commands, which only decompression can make slow.
const nanosPerDecodedByte = 2

// account records the duration of an individually timed command. If the command locked all partitions, the time also
// counts as work that more loops could not speed up.
func (w *worker) account(c *command.Ctx, s *session.Session, elapsed time.Duration, lockedAll bool) {
	if lockedAll {
		w.turn.loop.Exclusive.Add(int64(elapsed))
		w.engine.Stats.Stops.Took(w.stopper, elapsed)
	}
	w.stats.ChargeSlot(w.admission.Slot, elapsed, 0, 0)
	w.stats.Finished(c, s, elapsed)
	if !c.Spec.UsesData() {
		return
	}
	s.Set(session.WasSlow, w.turn.handedOver)
	w.charge(s, elapsed)
}

// charge adds elapsed to the time that s has used in this tick. Once s has used its share, its remaining requests wait
// for the next tick.
func (w *worker) charge(s *session.Session, elapsed time.Duration) {
	if s != w.tick.session {
		w.tick.session, w.tick.elapsed = s, 0
	}
	w.tick.elapsed += elapsed
	if w.tick.elapsed >= sessionShare {
		s.Set(session.Yielded, true)
		w.engine.Slow.Yields.Add(1)
	}
}

// prepareValues makes the request wait for a snapshot or for the tier, if its values need that. If it returns an error,
// it has unlocked the partitions.
func (w *worker) prepareValues(c *command.Ctx, s *session.Session) error {
	if err := w.admitCopies(c, s); err != nil || !w.tx.Tiered() {
		return err
	}
	return w.fetchCold(c, s)
}

// lock takes all that the command needs before its handler runs. If it returns an error, it holds nothing.
func (w *worker) lock(c *command.Ctx, s *session.Session) error {
	err := w.lockPartitions(c, s, c.Spec.NeedsAllPartitions(c.Argv))
	if err == nil && (w.tx.Tiered() || w.engine.Keyspace.Snapshotting()) {
		err = w.prepareValues(c, s)
	}
	if err == nil && changesSubscriptions(c.Spec) && !w.messages.keepOutPins(c, s) {
		w.tx.Unlock()
		err = w.lockPartitions(c, s, true)
	}
	return err
}

// lockPartitions locks the partitions that the command needs, if any, and then sets the time that the command sees as
// now. everywhere says that the command may need all of them.
func (w *worker) lockPartitions(c *command.Ctx, s *session.Session, everywhere bool) error {
	tx := w.tx
	invariant.Assert(!tx.Locks.Held(), "a request begins with locked partitions")
	tx.Select(s.DB)
	w.interpreter = 0
	var stall event.Event
	runsMulti := s.Is(session.InMulti) && isExec(c.Spec)
	switch {
	case everywhere && c.Spec.Is(command.NoData):
		// INFO and the like have to answer during a slow command, so they do without its partitions.
		tx.Locks.Observe()
		w.countStop(stats.Stopper{Cause: stats.StopByReport, Name: c.Spec.Name}, "")
		w.admission.Recheck = true
	case everywhere && c.Spec.Is(command.AllowBusy) && w.engine.State.Any(state.Busy):
		// SCRIPT KILL and the like ask for all partitions only to wait until the running scripts end or become busy.
	case everywhere && c.Spec.RunsScript():
		stall = w.lockScript(c)
	case everywhere:
		stall = w.stopWorld(stats.Stopper{Cause: stats.StopByCommand, Name: c.Spec.Name}, "")
	case runsMulti:
		stall = w.multi.lock(c, s)
	case len(c.Keys) > 1 && w.readsOptimistically(c, s): // the handler locks each key itself
	case len(c.Keys) > 0:
		stall = w.turn.lockFor(c.Spec.Flags, c.Keys)
	}
	// To lock all partitions, the worker briefly releases its worker lock. Meanwhile the server may have changed its
	// role or been paused, so admission is checked again.
	recheck := w.admission.Recheck || tx.Locks.All()
	w.admission.Recheck = false
	if stall.Exists() {
		return command.WaitForStall(stall)
	}
	if everywhere || runsMulti {
		w.turn.readClock()
	} else {
		w.turn.takeSharedTime()
	}
	if s.Push.Listener != nil {
		// Deliver what others sent before they unlocked these partitions, so s never reads a change before its message.
		w.messages.mailbox.deliver()
	}
	if !recheck {
		return nil
	}
	err := w.admission.AdmitAfterWait(s, c.Spec, c.Argv)
	if err != nil {
		tx.Unlock()
	}
	return err
}

// readsOptimistically reports whether the multi-key read c locks one key at a time, instead of all its partitions up
// front. That costs up to 10% more, so it pays only when other loops are running. Clients that receive push messages
// are excluded, because message order relies on the partitions being locked.
func (w *worker) readsOptimistically(c *command.Ctx, s *session.Session) bool {
	return c.ReadsOptimistically() && s.Push.Listener == nil && w.turn.ticking && !w.turn.loop.Alone()
}

// stopWorld locks all partitions for the running request, like turn.lockAll, and counts that.
func (w *worker) stopWorld(who stats.Stopper, why string) event.Event {
	stall := w.turn.lockAll()
	if !stall.Exists() {
		w.countStop(who, why)
	}
	return stall
}

func (w *worker) countStop(who stats.Stopper, why string) {
	w.stopper = who
	w.engine.Stats.Stops.Count(who, why)
}
