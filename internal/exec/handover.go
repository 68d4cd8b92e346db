package exec

import (
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/exec/internal/preempt"
	"sigrun/internal/exec/session"
)

// A loop runs its clients' commands one after the other, so one SMEMBERS of a huge set would delay them all.
//
// The obvious remedy is to send slow commands to a pool of threads. But the time of a command depends on its data, so
// nobody knows beforehand which ones are slow. And sending all that might be costs more than most of them take.
//
// So every command starts on its loop, and if it turns out to be slow, the loop moves to another goroutine. When
// package preempt finds a command that has run for too long, the command is detached: its worker and its goroutine stay
// with it, and a spare worker on a new goroutine serves the loop's other connections. When the command has committed
// and unlocked its partitions, its worker takes the loop back and replies as usual. Go's scheduler treats a thread in a
// system call in the same way.
//
// Moving the connections to another loop instead would take two system calls for each. Handing the whole loop over
// takes the same time for any number of them. And being preemptive, it needs no help from hundreds of handlers.
//
// A detached command needs only the worker lock to commit, and never its loop. Waiting for the loop while holding
// partitions could deadlock, because the loop may be waiting for one of them.
//
// So a slow command delays only these others:
//
//   - If it has locked some partitions: commands on keys in those partitions, writes whose blocked clients need them,
//     and commands that stop the world. In a full cache also writes, once memory is a sixteenth above maxmemory, or at
//     once under a volatile-* policy.
//   - If it has stopped the world, as KEYS does: all commands on data, and PUBLISH. Commands with the flag
//     command.NoData, such as PING and INFO, go on. So do /metrics and the heartbeats between servers.
//   - If it reads in slices, as a search does (longread.go): any command, for one slice of about 100 µs at most.
//
// A loop can still be held up for longer in these cases (the exceptions to invariant I7):
//
//   - Some work is never preempted: a command of constant time, even with a huge value; a blocked command that is being
//     served; the indexing of changed documents; a transaction with an administrative command.
//   - A snapshot copies one path of a path hash in one step, however many fields it has.
//   - At maxmemory, a command may compress values for about 10 ms during its admission, and a write may defragment for
//     as long. After maxmemory was lowered below data that does not compress, the first command may take 100 ms.
//   - A cold value that no request has named is read with the partitions locked, and the command detaches only if it
//     can. DEBUG DIGEST and DEBUG TIER COLD wait for the disk with the world stopped.
//   - DEBUG RELOAD and CONFIG SET appendonly no wait for the disk. So does any loop once 256 MB of the feed are
//     unwritten, and any goroutine that writes a line to the log.
//   - A heap that needs more memory asks the operating system while its partition is locked.
//   - A loop that sends a message waits while another loop matches its own messages against all patterns.

// SlowThreshold is how long a command runs before it counts as slow, and may be preempted.
const SlowThreshold = preempt.Limit

// SlowLimits limits how many slow commands run detached from the event loops.
type SlowLimits struct {
	CPUs    int // how many long reads run at once; 0 means 1
	Threads int // how many commands may be detached in all; negative for no limit
}

// Slow is what the workers share about slow commands. The counts are for INFO.
type Slow struct {
	Running   atomic.Int64 // commands that are detached now
	HandOvers atomic.Int64 // total commands that have been detached
	Yields    atomic.Int64 // how often a client has used up its share of a tick

	monitor   preempt.Monitor
	longReads chan struct{}
}

const (
	// maxDetached is the most detached commands per loop. Each has a worker, and may have a thread.
	maxDetached = 128
	// maxLongReads is the number of detached commands at which a loop makes further potentially long reads wait.
	maxLongReads = maxDetached / 2
)

// mayHandOver reports whether the running request may hand its loop to a spare worker. The limits do not apply to a
// command that has locked all partitions (global), because only one runs at a time. Nor do they apply to a script,
// which must not block SCRIPT KILL; a loop runs at most two scripts.
func (w *worker) mayHandOver(global bool) bool {
	if !w.turn.ticking {
		return false
	}
	limit := w.engine.SlowLimits.Threads
	hasThread := limit < 0 || w.engine.Slow.Running.Load() < int64(limit)
	return global || w.script.running() || hasThread && w.loop.detached < maxDetached
}

// handOver gives the loop to a spare worker, if mayHandOver allows it. It is the locking.WorkerLock.Preempted callback.
// It can run on the monitor's goroutine while the handler continues, so it must not touch the frames, the Txn or the
// reply buffer.
func (w *worker) handOver(global bool) {
	if !w.mayHandOver(global) {
		return
	}
	net, running := w.turn.loop, w.turn.session
	invariant.Assert(w.loop.worker == w && !running.Is(session.Detached),
		"a worker hands over a loop that it does not serve")
	// The requests that were parsed but have not run go back into their inputs, where the spare worker finds them.
	w.window.dropWaiting()
	w.output.handOver()
	for _, c := range w.tick.ready {
		if s := session.Of(c); s != running {
			s.Set(session.Yielded, false)
			s.DiscardParsed()
		}
	}
	w.tick.detached = net.Detach(running.Conn)
	running.Set(session.Detached, true)

	// End the tick for the commands before this one, so that their replies can leave.
	w.turn.endTick()
	w.messages.flushForHandOver()
	w.messages.endTurn()
	w.output.awaitTick()
	w.publish()
	w.engine.Keyspace.Tier.SubmitReads()
	w.turn.handedOver = true

	w.loop.worker = w.loop.takeSpare(w)
	w.loop.detached++
	w.loop.interpreters |= w.interpreter
	w.engine.Slow.Running.Add(1)
	w.engine.Slow.HandOvers.Add(1)
	net.HandOver(w.tick.detached)
}

// rejoin takes the loop back from the spare worker after a detached command, in order to send the reply. No further
// request runs in this tick. No partition is locked.
func (w *worker) rejoin() {
	s := w.turn.session
	invariant.Assert(!w.tx.Locks.Held(), "a command waits for its loop while it holds partitions")
	invariant.Assert(s.Is(session.Detached) && w.loop.detached > 0, "a command rejoins a loop that it has not left")
	w.longRead.end()
	w.loop.detached--
	w.loop.interpreters &^= w.interpreter
	w.loop.rejoined.Fire()     // fire early, so a waiting read runs before this client's next one
	w.turn.workerLock.Unlock() // the other worker needs the lock to finish its turn
	ready := w.turn.loop.Rejoin(w.tick.detached)
	w.turn.workerLock.Lock()
	w.tick = tick{ready: ready}

	other := w.loop.worker
	other.publish()
	w.tx.Waits().Adopt(other.tx.Waits())
	w.loop.worker, w.loop.spares = w, append(w.loop.spares, other)
	w.engine.Slow.Running.Add(-1)

	w.prepareTurn(w.turn.loop)
	w.turn.rejoin()
	w.output.rejoin()
	s.Attach()
	s.Active = w.turn.now
	s.Set(session.Yielded, true) // serve the other clients before this one's next request
}
