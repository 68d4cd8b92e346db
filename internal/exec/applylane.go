package exec

import (
	"bytes"
	"fmt"

	"sigrun/internal/command"
	"sigrun/internal/exec/batch"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// applyLane runs commands of the primary in their order, without admission and without replies.
type applyLane struct {
	w *Worker
	s *session.Session

	finder command.KeyFinder
	keys   []keyspace.Key // of a transaction
}

// newApplyLane returns a lane that works while gate is held. The caller has locked all shards.
func newApplyLane(e *Engine, gate *keyspace.Gate) *applyLane {
	f := &applyLane{w: e.addWorker(session.NoWorker, gate), s: e.Sessions.NewInternal()}
	f.w.becomeReplayer()
	f.w.output.W.Large = func(b []byte, end string) int { return len(b) + len(end) }
	f.s.Set(session.Primary, true)
	return f
}

// run runs whole units. It returns the number of commands before the first unit that failed.
func (f *applyLane) run(commands []batch.Command) (done int, err error) {
	w := f.w
	w.prepareTurn(nil)
	w.trustInput()
	for done < len(commands) && err == nil {
		run := f.runWindow
		if commands[done].Kind == batch.Multi {
			run = f.runTransaction
		}
		var n int
		n, err = run(commands[done:])
		done += n
	}
	w.Messages.Tracker.Broadcast()
	w.publish()
	f.trim()
	return done, err
}

// runAlone is run for a lane that has the gate to itself, and so can step aside during a slow command.
func (f *applyLane) runAlone(commands []batch.Command) (done int, err error) {
	f.w.Turn.Monitor = &f.w.engine.Slow.monitor
	defer func() { f.w.Turn.Monitor = nil }()
	return f.run(commands)
}

// runWindow runs as many single commands as fit into a window.
func (f *applyLane) runWindow(commands []batch.Command) (done int, err error) {
	w := f.w
	w.window.Clear()
	for i := 0; i < len(commands) && commands[i].Kind != batch.Multi && !w.window.Full(); i++ {
		w.window.Add(f.s, commands[i].Spec, commands[i].Argv)
	}
	f.s.DB = commands[0].DB
	w.window.Prefetch()
	w.Stats.BeginWindow(&w.window)
	defer w.Stats.EndWindow()
	for i := range w.window.Requests {
		r, c := &w.window.Requests[i], &commands[i]
		w.window.Advance(i)
		keys := w.window.Keys(r)
		if !r.Hashed {
			keys = f.findKeys(c)
		}
		f.lock(keys)
		err := f.call(c, keys)
		f.unlock()
		if err != nil {
			return i, err
		}
	}
	return len(w.window.Requests), nil
}

// runTransaction runs the transaction that commands begins with.
func (f *applyLane) runTransaction(commands []batch.Command) (done int, err error) {
	unit := commands[:batch.UnitLen(commands)]
	f.keys = f.keys[:0]
	for i := range unit {
		for _, k := range f.findKeys(&unit[i]) {
			f.w.engine.Keyspace.Prefetcher().Bucket(unit[i].DB, k.Hash)
			f.keys = append(f.keys, keyspace.Key{Hash: k.Hash})
		}
	}
	f.lock(f.keys)
	defer f.unlock()
	for i := range unit {
		if err := f.call(&unit[i], f.findKeys(&unit[i])); err != nil {
			return 0, err
		}
	}
	return len(unit), nil
}

// findKeys returns the keys that c changes or reads. They are valid until the next call.
func (f *applyLane) findKeys(c *batch.Command) []keyspace.Key {
	if c.Kind != batch.Change {
		return nil
	}
	return f.finder.Find(c.Spec, c.Argv)
}

// lock locks the shards of a unit, unless the batch has locked all.
func (f *applyLane) lock(keys []keyspace.Key) {
	if !f.w.Tx.Locks.All() {
		f.w.Turn.LockFor(command.Write, keys) // without a loop it meets no stall
	}
}

// unlock serves the clients that waited for the unit's keys, and undoes lock.
func (f *applyLane) unlock() {
	w := f.w
	w.Blocking.Serve()
	if !w.Tx.Locks.All() {
		w.Tx.Unlock()
	}
}

// call runs a command whose shards are locked. An error reply becomes its error.
func (f *applyLane) call(cmd *batch.Command, keys []keyspace.Key) error {
	if cmd.Spec == nil {
		return nil
	}
	w, s, c := f.w, f.s, &f.w.frame.Ctx
	s.DB, s.Last = cmd.DB, cmd.Spec
	w.frame.Begin(s, cmd.Spec, cmd.Argv)
	c.Keys, c.W.Buf = keys, c.W.Buf[:0]
	began := w.Stats.Start(c.Spec, len(c.Argv))
	if cmd.Kind == batch.Change {
		w.Turn.Since = began
		w.Tx.Select(s.DB)
		w.Tx.NoTouch, w.Tx.SeeExpired = false, true
		w.runner.Run(&w.frame)
		w.effects.Commit(c, s)
	} else {
		w.Stats.Called(s, c.Spec)
	}
	if began != 0 {
		w.Stats.Finished(c, s, w.Stats.Since(began))
	}
	w.Messages.Monitor.Ran(c, s)
	if reply := c.W.Buf; len(reply) > 0 && reply[0] == '-' {
		return cmd.Failed(fmt.Errorf("the command '%s' failed: %s", c.Spec.Name, bytes.TrimSpace(reply[1:])))
	}
	return nil
}

// trim frees the room that a huge unit needed.
func (f *applyLane) trim() {
	const maxKept = 16 << 10
	if out := &f.w.output.W; cap(out.Buf) > maxKept || cap(f.keys) > maxKept {
		out.Buf, f.keys = nil, nil
	}
	f.finder.Trim()
	f.w.window.Trim()
	f.w.frame.Trim()
}
