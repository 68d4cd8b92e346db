package exec

import (
	"cmp"
	"context"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/exec/internal/batch"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
)

// This file makes a write wait if it would copy too many old values. keyspace/copies.go has the reason.

func (e *Engine) newCopies(caller memory.Caller) keyspace.Copies {
	allowed, step := e.Limiter.CopiesAllowed(caller)
	return keyspace.Copies{Allowed: allowed, Step: step}
}

func changesKeys(spec *command.Spec) bool {
	return spec.Is(command.Write) || spec.RunsScript() && !spec.Is(command.ReadOnly)
}

func (e *Engine) writeOf(spec *command.Spec, argv [][]byte, keys []keyspace.Key) keyspace.Write {
	if spec.RunsScript() { // it may do anything to its keys
		return keyspace.Write{Keys: keys, Edits: true, Parts: keyspace.AllParts}
	}
	return keyspace.Write{
		Keys: keys, Edits: spec.Is(command.EditsString), Parts: spec.Parts(argv),
		Removal: e.Removals[spec.Name], Argv: argv,
	}
}

// limitsCopies reports whether writes have to count what they copy for a snapshot.
func (e *Engine) limitsCopies() bool { return e.Keyspace.Snapshotting() && e.Limiter.Limit() != 0 }

// copiesInScript returns how many bytes c, a write that a script calls, is going to copy for a snapshot. The script has
// waited only for its declared keys and cannot wait again, so these bytes have to fit into the room.
func (w *worker) copiesInScript(c *command.Ctx) int {
	if !w.engine.limitsCopies() {
		return 0
	}
	return int(w.tx.SnapshotCopies(w.engine.writeOf(c.Spec, c.Argv, c.Keys)))
}

// admitCopies returns a wait if the request in the frame would copy too much. It has then unlocked the partitions.
func (w *worker) admitCopies(c *command.Ctx, s *session.Session) error {
	if !w.engine.limitsCopies() || !w.tx.Locks.Held() {
		return nil
	}
	runsMulti := s.Is(session.InMulti) && isExec(c.Spec)
	if !runsMulti && !changesKeys(c.Spec) {
		return nil
	}
	copies, progress := w.engine.newCopies(memory.Writer), w.engine.Keyspace.SnapshotProgress()
	if runsMulti {
		w.multi.addCopies(c, s, &copies)
	} else {
		copies.Add(w.tx, w.engine.writeOf(c.Spec, c.Argv, c.Keys))
	}
	if !copies.TooMuch() {
		return nil
	}
	w.tx.Unlock()
	return &command.Wait{Reason: command.ForMemory, Until: progress}
}

// addCopies counts the queued commands of s. c is their EXEC.
func (x *multiExecutor) addCopies(c *command.Ctx, s *session.Session, copies *keyspace.Copies) {
	defer c.Tx.Select(s.DB)
	defer x.keys.Trim()
	for _, q := range s.Multi.Queue.Commands {
		if db, selects := selectedBy(q, c.Tx.Keyspace().Databases()); selects {
			c.Tx.Select(db)
		} else if changesKeys(q.Spec) && !copies.Done() {
			copies.Add(c.Tx, x.w.engine.writeOf(q.Spec, q.Argv, x.keys.Find(q.Spec, q.Argv)))
		}
	}
}

// admitCopies returns the first units of commands that may run now. If there are none, the error is a copiesWait. The
// caller keeps its worker lock until they have run, so that no snapshot begins meanwhile.
func (aw *applyWorker) admitCopies(commands []batch.Command, waited copiesWaits) ([]batch.Command, error) {
	e := aw.w.engine
	if e.Limiter.Limit() == 0 || !e.Keyspace.Snapshotting() && e.Keyspace.Space().Pins() == 0 {
		return commands, nil
	}
	copies, progress := e.newCopies(waited.caller()), e.Keyspace.SnapshotProgress()
	aw.w.tx.Begin(keyspace.Replay)
	for n := 0; n < len(commands); {
		unit := commands[n:][:batch.UnitLen(commands[n:])]
		for i := range unit {
			aw.addCopies(&copies, &unit[i])
		}
		switch {
		case !copies.TooMuch() && !e.Limiter.Matters(copies.ForReaders):
			n += len(unit)
		case n > 0:
			return commands[:n], nil
		case copies.TooMuch():
			return nil, copiesWait{until: progress}
		case waited.forPins >= 2*pollsPerGrace || e.Limiter.Fits(copies.ForReaders):
			return unit, nil
		default:
			return nil, copiesWait{pinned: copies.ForReaders}
		}
	}
	return commands, nil
}

func (aw *applyWorker) addCopies(copies *keyspace.Copies, c *batch.Command) {
	if c.Body != nil {
		for inner := range c.Body {
			if copies.Done() {
				break
			}
			aw.addCopies(copies, inner)
		}
	}
	tx := aw.w.tx
	if c.Kind != batch.Change || !c.Spec.Is(command.EditsString) && !tx.Keyspace().Snapshotting() {
		return
	}
	keys := aw.findKeys(c)
	if len(keys) == 0 || !changesKeys(c.Spec) {
		return
	}
	if !tx.Locks.Held() {
		tx.Locks.Lock(keys)
		defer tx.Unlock()
	}
	tx.Select(c.DB)
	copies.Add(tx, aw.w.engine.writeOf(c.Spec, c.Argv, keys))
}

// copiesWait is why the next unit of a stream has no room for its copies.
type copiesWait struct {
	until  event.Event // the progress of a snapshot
	pinned int64       // or else the bytes of strings that clients or the backlog still need
}

func (copiesWait) Error() string { return "the replication stream waits for room to copy old values" }

// copiesWaits is how long the next unit of a stream has waited.
type copiesWaits struct {
	since   clock.Mono // for a snapshot; 0 if it has not
	forPins int        // in polls
}

// pollsPerGrace is how often in a memory.GracePeriod a stream looks whether strings are still pinned.
const pollsPerGrace = 100

// caller lets a stream copy as much as a command if the snapshot is slow, as it is for a peer that does not read.
func (w copiesWaits) caller() memory.Caller {
	if w.since != 0 && clock.Real.Mono().Sub(w.since) >= memory.GracePeriod {
		return memory.Writer
	}
	return memory.Stream
}

// awaitCopies waits for w, or until changed fires. Clients get a grace period to read pinned strings, and are then
// closed. After a second one the unit runs anyway, since it cannot be refused.
func (s *Stream) awaitCopies(w copiesWait, changed event.Event) {
	if w.pinned == 0 {
		s.waited.since = cmp.Or(s.waited.since, clock.Real.Mono())
		event.Wait(context.Background(), w.until, changed, event.After(memory.GracePeriod))
		return
	}
	e := s.applier.engine
	e.Feed.Unpin(int(w.pinned))
	s.waited.forPins++
	if s.waited.forPins > pollsPerGrace {
		e.CloseReaders()
	}
	event.After(memory.GracePeriod / pollsPerGrace).Await()
}
