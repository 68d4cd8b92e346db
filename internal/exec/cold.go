package exec

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/internal/batch"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/keyspace/locking"
)

// A request that needs a cold value must not block its loop or hold its partitions during the disk read. So it unlocks
// them, waits with command.ForDisk, and restarts when the bytes are in memory. The worker keeps those bytes until the
// end of that tick, so that the handler's lookups find them (keyspace/cold.go).
//
// The values for the client's later requests in the window are read at the same time, so that a pipeline waits only
// once.
//
// A key that no request has named cannot be read ahead: the undeclared key of a script, a weight of SORT. Its command
// detaches like a slow one, and keeps its partitions while it waits.

// maxFetches is the most times that one request waits for cold values and restarts. During each wait, more of its
// values may move to the disk tier.
const maxFetches = 3

// fetchCold makes sure that the cold values of the request in the frame are in memory. Its partitions are locked. If it
// returns a wait or another error, it has unlocked them.
func (w *worker) fetchCold(c *command.Ctx, s *session.Session) error {
	fetches := 0
	if s.Is(session.Retrying) && s.Wait.Fetch.Count > 0 {
		fetches = s.Wait.Fetch.Count
		s.Wait.Fetch.Values.Retain() // later requests of the pipeline need these values too
		w.fetched = append(w.fetched, s.Wait.Fetch.Values)
	}
	if !w.tx.Locks.Held() || !c.Spec.NeedsValues(c.Argv) {
		return nil
	}
	values := w.tx.Cold().NewFetch()
	if w.engine.Keyspace.Tier.InUse() {
		w.visitValueKeys(c, s, func(keys []keyspace.Key) { w.tx.Cold().Collect(&values, keys) })
	}
	if values.Empty() {
		w.frame.inMemory = len(c.Keys) > 0
		return nil
	}
	if err := w.admitValues(c, s); err != nil {
		values.Release()
		w.tx.Unlock()
		return err
	}
	done := values.Done()
	if !done && fetches < maxFetches {
		w.tx.Unlock()
		return w.waitForValues(s, command.Fetch{Values: values, Count: fetches + 1})
	}
	w.fetched = append(w.fetched, values)
	if done && !values.Failed() {
		return nil
	}
	return w.checkValues(c, s)
}

// admitValues refuses or delays a request whose cold values do not fit into memory. A transaction or a script must not
// find that out halfway.
func (w *worker) admitValues(c *command.Ctx, s *session.Session) error {
	length := func(seen map[uint32]bool) (bytes int64) {
		w.visitValueKeys(c, s, func(keys []keyspace.Key) { bytes += w.tx.Cold().Length(keys, seen) })
		return bytes
	}
	cold := w.tx.Cold()
	const copies = 2 // one in the keyspace, and one in the reply
	// The second sum counts each value only once, because a key may be named many times.
	if !cold.Fits(copies*length(nil)) && !cold.Fits(copies*length(map[uint32]bool{})) {
		return &keyspace.ColdError{}
	}
	return w.admission.AdmitRecall(s, c.Spec, c.Argv)
}

// checkValues makes a transaction or script fail up front, instead of halfway, if one of its cold values is unreadable.
// Where eviction is allowed, the key is evicted instead. On error, checkValues unlocks the partitions.
func (w *worker) checkValues(c *command.Ctx, s *session.Session) (err error) {
	w.visitValueKeys(c, s, func(keys []keyspace.Key) {
		if err == nil {
			err = w.tx.Cold().Prepare(keys)
		}
	})
	if err != nil {
		w.tx.Unlock()
	}
	return err
}

// visitValueKeys calls visit with the keys whose values the request c needs. Their database is selected during the
// call.
func (w *worker) visitValueKeys(c *command.Ctx, s *session.Session, visit func(keys []keyspace.Key)) {
	if s.Is(session.InMulti) && isExec(c.Spec) {
		w.multi.visitValueKeys(c, s, visit)
		return
	}
	visit(c.Keys)
	if c.Spec.RunsScript() {
		visit(w.computedKeys())
	}
}

// waitForValues queues the disk reads for the running request and for the later requests of s in the window, and
// returns a wait for those reads. No partition is locked.
func (w *worker) waitForValues(s *session.Session, fetch command.Fetch) *command.Wait {
	values := fetch.Values.ForPipeline()
	following := w.window.following()
	for i := 0; i < len(following) && following[i].session == s && !values.Full(); i++ {
		r := &following[i]
		keys := w.window.keysOf(r)
		if len(keys) == 0 || !r.spec.NeedsValues(w.window.argvOf(r)) || w.turn.lock(keys).Exists() {
			continue
		}
		w.tx.Cold().Collect(&values, keys)
		w.tx.Unlock()
	}
	return &command.Wait{Reason: command.ForDisk, Until: values.Queue(), Fetch: fetch, Ended: values.Release}
}

// invoke calls a handler. It first copies the cold values of the command's keys, so that a disk error comes before any
// change. It skips this for a script, whose commands are invoked one by one, and for a continuation (Wait.Then), which
// loads its own values.
func (f *frame) invoke(handler command.Handler) error {
	c, inMemory := &f.ctx, f.inMemory
	f.inMemory = false
	if inMemory || !c.Tx.Cold().Needed() {
		return handler(c)
	}
	continues := c.Resumed != nil && c.Resumed.Then != nil
	if c.Tx.Locks.Held() && !continues && !c.Spec.RunsScript() {
		if err := c.Tx.Cold().Prepare(c.Keys); err != nil {
			return err
		}
		// A script need not declare its keys to admitValues, and what it recalls stays in memory until it ends.
		if c.Origin == command.FromScript {
			if err := command.CheckRoom(c, int(c.Tx.Cold().CopiedBytes())); err != nil {
				return err
			}
		}
	}
	err := handler(c)
	if wait := command.WaitOf(err); wait != nil && wait.Then != nil {
		c.Tx.Cold().RecallCopied(c.Keys) // wait.Then cannot detach to wait for the disk
	}
	return err
}

// releaseFetched releases the cold values that were read for a tick. It is called after the tick ends.
func (w *worker) releaseFetched() {
	for _, values := range w.fetched {
		values.Release()
	}
	clear(w.fetched)
	w.fetched = w.fetched[:0]
}

// waitDetached calls wait, which blocks on a disk read. If possible, it detaches the command first so that other
// commands can run. It is the callback for keyspace.Cold.SetDetach.
func (w *worker) waitDetached(wait func()) {
	t := &w.turn
	inSection := t.endSection()
	since := t.since
	// An apply worker that shares its worker lock cannot give it up. And nobody may see half of an administrative
	// command.
	keepsWorkerLock := t.monitor == nil || w.tx.Locks.All() && !t.mayPreempt()
	if !keepsWorkerLock {
		if t.ticking {
			w.output.showEarlier()
		}
		t.detach(locking.Working)
	}
	invariant.Assert(w.tx.Locks.Detached() || w.loop == nil || w.tx.Locks.All(),
		"a loop waits for the tier with its worker lock")
	wait()
	t.endSection()
	if since == 0 {
		t.forbidPreemption() // endSection may have made the command preemptible
	}
	t.resumeSection(inSection)
}

// readAhead holds the cold values of the next commands of a batch until those commands have run, which may take many
// turns. The zero value holds nothing.
type readAhead struct {
	values   keyspace.Fetch
	commands int // how many commands the values are for
}

// advance notes that n commands have run, and releases the values after the last command.
func (r *readAhead) advance(n int) {
	r.commands -= n
	if r.commands <= 0 {
		r.release()
	}
}

func (r *readAhead) release() {
	if !r.values.Empty() {
		r.values.Release()
	}
	*r = readAhead{}
}

// fetchCold returns the first units of commands, those whose cold values ahead holds. If there are none, it first reads
// the values of as many units as one fetch takes. The caller holds the worker lock and no partition. The lock is
// released during the disk reads.
func (aw *applyWorker) fetchCold(ahead *readAhead, commands []batch.Command) []batch.Command {
	tx := aw.w.tx
	if ahead.commands > 0 {
		return commands[:ahead.commands]
	}
	if !tx.Keyspace().Tier.InUse() {
		return commands
	}
	ahead.values = tx.Cold().NewFetch()
	tx.Begin(keyspace.Replay)
	for ahead.commands < len(commands) && !ahead.values.Full() {
		rest := commands[ahead.commands:]
		for _, c := range rest[:batch.UnitLen(rest)] {
			aw.collectCold(&ahead.values, &c)
			ahead.commands++
		}
	}
	if !ahead.values.Empty() && !ahead.values.Done() {
		tx.Locks.WithoutWorkerLock(ahead.values.Wait)
	}
	return commands[:ahead.commands]
}

// collectCold adds the cold values that c needs to values, unless a slow command holds their partitions.
func (aw *applyWorker) collectCold(values *keyspace.Fetch, c *batch.Command) {
	if c.Kind != batch.Change || !c.Spec.NeedsValues(c.Argv) {
		return
	}
	tx := aw.w.tx
	if keys := aw.findKeys(c); len(keys) > 0 && !tx.Locks.LockUnlessStalled(keys).Exists() {
		tx.Select(c.DB)
		tx.Cold().Collect(values, keys)
		tx.Unlock()
	}
}
