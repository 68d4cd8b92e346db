package exec

import (
	"bytes"
	"cmp"
	"iter"
	"math"
	"slices"
	"sync"

	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/internal/batch"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/keyspace"
)

// applyWorker runs commands that were accepted before, by a primary or by the server that wrote an AOF. It skips
// admission, drops the replies and appends no effects.
//
// Those commands were executed by many loops, so one goroutine is not always enough to repeat them. A sequence of
// commands can be divided among several apply workers, as long as all commands that use a partition go to the same
// apply worker. Each key then sees its commands in their original order, and the final data is the same. The states in
// between never existed on the original server, so clients must not see them. While an AOF loads, clients get no data
// anyway (replay.go). A replica has to keep them out (applygroup.go).
type applyWorker struct {
	w     *worker
	s     *session.Session
	share []batch.Command // this worker's part of a split batch

	// failed is called with each command that replies with an error. A non-nil result stops the apply worker.
	failed func(cmd *batch.Command, reply string) error
	// announces is true if the worker's commands publish keyspace events.
	announces bool
	// costs learns how long commands take. The apply workers of a replica share it. It is nil during an AOF load.
	costs commandCosts
	// member is set for an apply worker that runs shares of groups.
	member *groupMember
	// indexed counts the commands and transactions that have changed a search index.
	indexed int
	// noteIndexesKnow sets indexesKnow. It is stored to avoid an allocation for each command.
	noteIndexesKnow func()
	indexesKnow     bool
	// usedAtStart is Keyspace.Used at the start of the turn.
	usedAtStart int64

	finder command.KeyFinder
	keys   []keyspace.Key // reused buffer for the result of keysOf
}

func newApplyWorker(w *worker, failed func(*batch.Command, string) error) *applyWorker {
	w.effects.muted, w.frame.ctx.Origin = true, command.FromReplay
	w.settings.Replaying, w.frame.ctx.Batch = true, &w.batch
	w.output.writer.Large = func(b []byte, end string) int { return len(b) + len(end) }
	aw := &applyWorker{w: w, s: w.engine.Sessions.NewInternal(), failed: failed}
	aw.noteIndexesKnow = func() { aw.indexesKnow = true }
	return aw
}

// applyWorkers is the apply workers among which commands are divided.
type applyWorkers []*applyWorker

// add appends a command to the share of the apply worker that its only key belongs to.
func (all applyWorkers) add(cmd batch.Command) {
	aw := all[0]
	if len(all) > 1 {
		key := keyspace.KeyOf(cmd.Argv[onlyKey(cmd.Spec, cmd.Argv)])
		aw = all[aw.w.engine.Keyspace.WorkerFor(key, len(all))]
	}
	aw.share = append(aw.share, cmd)
}

// runShares calls run concurrently for each apply worker until its share is done, and empties the shares. It waits for
// all calls, and returns the error of the first apply worker that has one.
func (all applyWorkers) runShares(run func(*applyWorker, []batch.Command) (int, error)) error {
	errs := make([]error, len(all))
	var running sync.WaitGroup
	for i, aw := range slices.Backward(all) {
		if len(aw.share) == 0 {
			continue
		}
		work := func() {
			for rest := aw.share; len(rest) > 0 && errs[i] == nil; {
				var done int
				done, errs[i] = run(aw, rest)
				rest = rest[done:]
			}
			aw.dropShare()
		}
		if i > 0 {
			running.Go(work)
		} else {
			work() // this saves waking a thread
		}
	}
	running.Wait()
	return cmp.Or(errs...)
}

func (aw *applyWorker) dropShare() {
	clear(aw.share) // the arguments would keep a large input alive
	aw.share = aw.share[:0]
}

// onlyKey returns the index in argv of the key of a write that accesses exactly one key. It returns 0 for any other
// command.
func onlyKey(spec *command.Spec, argv [][]byte) int {
	first, last, step, ok := spec.Simple(len(argv))
	hasSecondKey := first+step <= min(last, len(argv)-1)
	if !ok || hasSecondKey || !writesOnlyItsKeys(spec, argv) {
		return 0
	}
	return first
}

// writesOnlyItsKeys reports whether a command line is a write that uses no keys but those that it names.
func writesOnlyItsKeys(spec *command.Spec, argv [][]byte) bool {
	return spec.Is(command.Write) && !spec.NeedsAllPartitions(argv) &&
		!spec.Any(command.UndeclaredKeys|command.LinkedKeys)
}

// run applies commands in one turn. They must consist of whole units: single commands or complete transactions. After
// an error, done is the number of commands before the unit that failed. The caller holds the worker lock.
//
// A short command can make or recall a large value. So the turn may end after any unit, and the caller makes room.
func (aw *applyWorker) run(commands []batch.Command) (done int, err error) {
	w := aw.w
	w.prepareTurn(nil)
	// Lift the limits on input, because the commands were accepted when they first ran.
	w.settings.MaxBulk, w.settings.Dump.Relaxed = math.MaxInt64, true
	w.tx.Usage.OpenBudget()
	if !aw.announces {
		w.settings.Events = w.messages.events.configure(0)
	}
	aw.usedAtStart = w.engine.Keyspace.Used()
	for more := len(commands) > 0; more; more = done < len(commands) && err == nil && !aw.needsRoom() {
		run := aw.runWindow
		if commands[done].Kind == batch.Multi {
			run = aw.runTransaction
		}
		var n int
		n, err = run(commands[done:])
		done += n
	}
	w.messages.tracker.broadcast()
	w.effects.publish()
	w.tx.Usage.CloseBudget()
	aw.trim()
	return done, err
}

// runWindow runs as many single commands as fit into a window.
func (aw *applyWorker) runWindow(commands []batch.Command) (done int, err error) {
	w := aw.w
	w.window.clear()
	for i := 0; i < len(commands) && commands[i].Kind != batch.Multi && !w.window.full(); i++ {
		w.window.addParsed(aw.s, commands[i].Spec, commands[i].Argv)
	}
	aw.s.DB = commands[0].DB
	w.window.prefetchBuckets()
	if aw.s.Is(session.Primary) { // the commands of an AOF do not count as traffic
		w.stats.BeginWindow(&w.window)
		defer w.stats.EndWindow()
	}
	for i := range w.window.requests {
		r, c := &w.window.requests[i], &commands[i]
		w.window.advance(i)
		keys := w.window.keysOf(r)
		if !r.hashed || c.Kind != batch.Change {
			keys = aw.findKeys(c)
		}
		locked := aw.begin(c, keys)
		if aw.member != nil {
			aw.checkRoom(c)
		}
		err := aw.call(c, keys)
		aw.finish(locked)
		if err != nil {
			return i, err
		}
		if aw.needsRoom() {
			return i + 1, nil
		}
	}
	return len(w.window.requests), nil
}

// needsRoom reports whether the turn should end so that the caller can make room.
func (aw *applyWorker) needsRoom() bool {
	return aw.w.engine.State.Any(state.MemoryLimit) && aw.w.tx.Usage.GrownSince(aw.usedAtStart)
}

// runTransaction runs the transaction that commands begins with.
func (aw *applyWorker) runTransaction(commands []batch.Command) (done int, err error) {
	unit := commands[:batch.UnitLen(commands)]
	locked := aw.begin(&unit[0], aw.keysOf(unit))
	defer aw.finish(locked)
	for i := range unit {
		if err := aw.callInTransaction(&unit[i]); err != nil {
			return 0, err
		}
		if body := unit[i].Body; body != nil {
			if err := aw.runBody(body); err != nil {
				return 0, err
			}
		}
	}
	return len(unit), nil
}

func (aw *applyWorker) callInTransaction(cmd *batch.Command) error {
	aw.checkRoom(cmd)
	return aw.call(cmd, aw.findKeys(cmd))
}

// checkRoom has unused memory freed if room is short, since nobody else can until the transaction or group ends.
func (aw *applyWorker) checkRoom(cmd *batch.Command) {
	_ = command.CheckRoom(&aw.w.frame.ctx, argumentBytes(cmd.Argv))
}

// runBody runs the commands of a long transaction, for which all partitions are locked.
func (aw *applyWorker) runBody(body iter.Seq[*batch.Command]) error {
	t := &aw.w.turn
	since := t.clock.Mono()
	for c := range body {
		if err := aw.callInTransaction(c); err != nil {
			return err
		}
		t.since = since
		t.giveWay(t.clock.Mono())
		since = t.since
	}
	return nil
}

// keysOf returns the keys of all commands, with only their hashes, and prefetches their buckets. The keys are valid
// until the next call.
func (aw *applyWorker) keysOf(commands []batch.Command) []keyspace.Key {
	aw.keys = slices.Grow(aw.keys[:0], len(commands))
	for i := range commands {
		for _, k := range aw.findKeys(&commands[i]) {
			aw.w.engine.Keyspace.Prefetcher().Bucket(commands[i].DB, k.Hash)
			aw.keys = append(aw.keys, keyspace.Key{Hash: k.Hash})
		}
	}
	return aw.keys
}

// findKeys returns the keys that c changes or reads. They are valid until the next call.
func (aw *applyWorker) findKeys(c *batch.Command) []keyspace.Key {
	if c.Kind != batch.Change {
		return nil
	}
	return aw.finder.Find(c.Spec, c.Argv)
}

// begin starts a command or transaction: it locks the partitions of its keys, and buffers its messages. It returns the
// result of lock.
func (aw *applyWorker) begin(first *batch.Command, keys []keyspace.Key) (locked bool) {
	locked = aw.lock(keys)
	if aw.member != nil {
		aw.member.beforeUnit(first)
	} else {
		aw.w.messages.beforeEffects()
	}
	return locked
}

// lock locks the partitions of keys. It returns false if the caller of run has locked them already.
func (aw *applyWorker) lock(keys []keyspace.Key) (locked bool) {
	if locks := &aw.w.tx.Locks; locks.Held() {
		invariant.Assert(locks.HoldsAll(keys), "an apply worker has locked only some partitions of a command")
		return false
	}
	aw.w.turn.lockFor(command.Write, keys) // a worker without a loop waits as long as it takes
	aw.w.turn.takeSharedTime()
	return true
}

// finish ends a command or transaction: it sends the resulting messages and serves the clients blocked on the changed
// keys. It then unlocks the partitions if locked, the result of aw.begin, is true. A member of a group leaves all that
// to the group's end.
func (aw *applyWorker) finish(locked bool) {
	indexes := aw.changesIndexes()
	if indexes {
		aw.indexed++
	}
	if aw.member != nil {
		if indexes {
			aw.member.indexInTurn()
		}
		return
	}
	aw.w.messages.afterEffects()
	aw.w.blocked.serve()
	if locked {
		aw.w.tx.Unlock()
	}
}

// changesIndexes reports whether the search indexes have yet to learn of a change.
func (aw *applyWorker) changesIndexes() bool {
	if !aw.w.engine.Keyspace.HasIndexer() {
		return false
	}
	aw.indexesKnow = false
	aw.w.tx.AfterIndexing(aw.noteIndexesKnow)
	return !aw.indexesKnow
}

// call runs a command whose partitions are locked.
func (aw *applyWorker) call(cmd *batch.Command, keys []keyspace.Key) error {
	if cmd.Spec == nil {
		return nil
	}
	w, s, c := aw.w, aw.s, &aw.w.frame.ctx
	s.DB, s.Last = cmd.DB, cmd.Spec
	w.frame.begin(s, cmd.Spec, cmd.Argv)
	c.Keys, c.W.Buf = keys, c.W.Buf[:0]
	began := w.stats.Start(w.frame.session, c.Spec, len(c.Argv))
	if cmd.Kind == batch.Change {
		w.turn.since = began
		w.tx.Select(s.DB)
		w.tx.Begin(keyspace.Replay)
		w.runCommand(&w.frame)
		w.effects.commit(c, s)
	} else {
		w.stats.Called(s, c.Spec)
	}
	if began != 0 {
		elapsed := w.stats.Since(began)
		w.stats.Finished(c, s, elapsed)
		aw.costs.record(cmd, elapsed)
	}
	if aw.announces && aw.member == nil {
		w.messages.monitor.ran(c, s)
	}
	if reply := c.W.Buf; len(reply) > 0 && reply[0] == '-' {
		return aw.failed(cmd, string(bytes.TrimSpace(reply[1:])))
	}
	return nil
}

// trim frees the buffers that a huge command or transaction has grown.
func (aw *applyWorker) trim() {
	if out := &aw.w.output.writer; cap(out.Buf) > maxKeptArgs || cap(aw.keys) > maxKeptArgs {
		out.Buf, aw.keys = nil, nil
	}
	aw.finder.Trim()
	aw.w.window.trim()
	aw.w.frame.trim()
}
