package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/telemetry/stats"
)

// Sessions and counters belong to their loops, but CLIENT LIST and INFO commandstats have to read those of all loops.
//
// Taking all worker locks would stop the whole server for a time that grows with the clients and the loops. Asking each
// loop by a message would wake them all, and would make the command wait, which it cannot do in a transaction.
//
// So the reader visits the loops: it unlocks its own worker lock, and then takes one worker lock at a time for a short
// while. It holds nothing else, so it cannot deadlock, and slow commands do not hold it up, because they give up their
// worker locks. The price is that the result does not show one instant. In a transaction the reader has all worker
// locks, and just keeps them.

// withoutWorkerLock releases the worker lock while it calls f, so that f can visit other loops. If w has locked all
// partitions, it keeps its locks instead. w must hold either all partitions or none.
func (w *worker) withoutWorkerLock(f func()) {
	if w.tx.Locks.All() {
		f()
		return
	}
	w.tx.Locks.WithoutWorkerLock(f)
}

// visit calls f under the worker lock of a loop.
func (w *worker) visit(loop int, f func()) {
	if !w.tx.Locks.All() {
		workerLock := w.engine.loops[loop].workerLock
		workerLock.Lock()
		defer workerLock.Unlock()
	}
	f()
}

// Inspection gives access to the server while all workers are paused, except for slow commands. It is for reports such
// as INFO, which have to answer during a slow command. Until Resume, the holder may read sessions and counters, but no
// keys.
type Inspection struct {
	Tx     *keyspace.Txn
	worker *worker
	nested bool // the command is part of a transaction or a script
}

// InspectionOf returns the Inspection for the handler of a command with the flag command.AllPartitions.
func InspectionOf(c *command.Ctx) Inspection {
	return Inspection{Tx: c.Tx, worker: workerOf(c), nested: c.Nested()}
}

// World returns the stopped world, or nil if a slow command is running.
func (in Inspection) World() *World {
	if !in.Tx.Locks.All() {
		return nil
	}
	return &in.worker.world
}

// Resume lets the other workers go on. Within a transaction or a script it does nothing.
func (in Inspection) Resume() {
	if !in.nested {
		in.Tx.Unlock()
	}
}

// VisitLoops calls f with the index of each loop, under that loop's worker lock. Call it after Resume.
func (in Inspection) VisitLoops(f func(loop int)) {
	w := in.worker
	w.withoutWorkerLock(func() {
		for i := range w.engine.loops {
			w.visit(i, func() { f(i) })
		}
	})
}

// sessionsPerVisit is how many sessions are read under a worker lock in one go. That takes some tens of microseconds.
const sessionsPerVisit = 128

// VisitSessions lets a command with the flag VisitsLoops read sessions of any loop. It calls read for each session that
// is not closing, in order and under the session's worker lock. After each batch, it calls process without any worker
// lock; last marks the final batch. process may write the reply. With many sessions the command detaches, like a slow
// command.
func VisitSessions(
	c *command.Ctx, sessions []*session.Session, read func(session.View, *session.Session), process func(last bool),
) {
	w := workerOf(c)
	if len(sessions) > sessionsPerVisit && w.turn.mayPreempt() && !c.Nested() {
		w.turn.detach(locking.InSlices)
	}
	w.withoutWorkerLock(func() {
		loop, view := w.turn.loopIndex, w.turn.view()
		readOne := func(s *session.Session) { read(view, s) }
		for last := false; !last; {
			w.visit(loop, func() { sessions, loop = readSome(sessions, loop, readOne) })
			last = len(sessions) == 0
			process(last)
		}
	})
}

// readSome calls read for up to sessionsPerVisit leading sessions that belong to loop, whose worker lock the caller
// holds. It returns the rest, and the loop to visit next. Moving a session takes all worker locks, so any one of them
// is enough to read Session.Worker.
func readSome(sessions []*session.Session, loop int, read func(*session.Session)) (rest []*session.Session, next int) {
	for i, s := range sessions {
		if s.Worker != loop || i == sessionsPerVisit {
			return sessions[i:], s.Worker
		}
		if !s.Is(session.Closing) {
			read(s)
		}
	}
	return nil, loop
}

// CountKeys returns the number of keys in the selected database at one instant, for a command with the flag
// VisitsLoops. Mostly nothing stops for that. It pauses the loops, as INFO does, to count beside a slow command.
func CountKeys(c *command.Ctx) (int, error) {
	tx := c.Tx
	if tx.Locks.All() {
		return tx.Database().Len(), nil
	}
	if n, ok := tx.CountKeys(); ok {
		return n, nil
	}
	w := workerOf(c)
	tx.Locks.Observe()
	defer tx.Unlock()
	w.countStop(stats.Stopper{Cause: stats.StopByReport, Name: c.Spec.Name}, "")
	if n, ok := tx.SettledKeys(); ok && !tx.Locks.All() {
		return n, w.admission.AdmitAfterWait(SessionOf(c), c.Spec, c.Argv)
	}
	if !tx.Locks.All() {
		tx.Unlock()
		if stall := w.stopWorld(stats.Stopper{Cause: stats.StopByCommand, Name: c.Spec.Name}, ""); stall.Exists() {
			return 0, command.WaitForStall(stall)
		}
	}
	return tx.Database().Len(), w.admission.AdmitAfterWait(SessionOf(c), c.Spec, c.Argv)
}
