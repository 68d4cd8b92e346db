package exec

import (
	"cmp"
	"context"
	"time"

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
	return keyspace.Copies{Allowed: e.Limiter.CopiesAllowed(caller), Step: e.Limiter.Step()}
}

func changesKeys(spec *command.Spec) bool {
	return spec.Is(command.Write) || spec.RunsScript() && !spec.Is(command.ReadOnly)
}

func writeOf(spec *command.Spec, argv [][]byte, keys []keyspace.Key) keyspace.Write {
	return keyspace.Write{Keys: keys, Words: len(argv), Edits: spec.Is(command.DenyOOM) || spec.RunsScript()}
}

// admitCopies returns a wait if the request in the frame would copy too much. It has then unlocked the partitions.
func (w *worker) admitCopies(c *command.Ctx, s *session.Session) error {
	if !w.engine.Keyspace.Snapshotting() || w.engine.Limiter.Limit() == 0 || !w.tx.Locks.Held() {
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
		copies.Add(w.tx, writeOf(c.Spec, c.Argv, c.Keys))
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
			copies.Add(c.Tx, writeOf(q.Spec, q.Argv, x.keys.Find(q.Spec, q.Argv)))
		}
	}
}

// admitCopies returns the first units of commands that may run now. If there are none, the error is a copiesWait. The
// caller keeps its worker lock until they have run, so that no snapshot begins meanwhile. anyway says that no reader is
// worth waiting for.
func (aw *applyWorker) admitCopies(commands []batch.Command, anyway bool) ([]batch.Command, error) {
	e := aw.w.engine
	if e.Limiter.Limit() == 0 || !e.Keyspace.Snapshotting() && e.Keyspace.Space().Pins() == 0 {
		return commands, nil
	}
	copies, progress := e.newCopies(memory.Stream), e.Keyspace.SnapshotProgress()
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
		case anyway || e.Limiter.Fits(copies.ForReaders):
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
	tx, keys := aw.w.tx, aw.findKeys(c)
	if len(keys) == 0 || !changesKeys(c.Spec) {
		return
	}
	if !tx.Locks.Held() {
		tx.Locks.Lock(keys)
		defer tx.Unlock()
	}
	tx.Select(c.DB)
	copies.Add(tx, writeOf(c.Spec, c.Argv, keys))
}

// copiesWait is why the next unit of a stream has no room for its copies.
type copiesWait struct {
	until  event.Event // the progress of a snapshot
	pinned int64       // or else the bytes of strings that clients or the backlog still need
}

func (copiesWait) Error() string { return "the replication stream waits for room to copy old values" }

// awaitCopies waits for w, or until changed fires. Clients get a grace period to read pinned strings, and are then
// closed. After a second one the unit runs anyway, since it cannot be refused.
func (s *Stream) awaitCopies(w copiesWait, changed event.Event) {
	e := s.applier.engine
	if w.pinned > 0 {
		e.Feed.Expect(int(w.pinned))
		s.pinnedSince = cmp.Or(s.pinnedSince, clock.Real.Mono())
		if s.hasWaited(memory.GracePeriod) {
			e.CloseReaders()
		}
		w.until = event.After(memory.GracePeriod / 100)
	}
	event.Wait(context.Background(), w.until, changed)
}

// hasWaited reports whether the stream has been waiting so long for pinned strings.
func (s *Stream) hasWaited(d time.Duration) bool {
	return s.pinnedSince != 0 && clock.Real.Mono().Sub(s.pinnedSince) >= d
}
