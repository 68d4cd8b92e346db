package blocking

import (
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/exec/state"
	"sigrun/internal/exec/waits"
	"sigrun/internal/storage/keyspace"
)

// holdsWrites are the states in which data must not change. A command that has begun does not pass admission again, so
// this package has to look.
const holdsWrites = state.Busy | state.Exclusive | state.Stopping | state.Paused | state.WritesHeld

// Continue implements waits.Executor. No partition is locked.
func (b *Clients) Continue(r *waits.Request) {
	w := savedOf(r)
	if r.Reason.ReplyOnly {
		b.reply(w)
		return
	}
	if blockedReason := b.lockToWrite(w.keys, r.AllPartitions); blockedReason.Exists() {
		r.WakeAt(blockedReason)
		return
	}
	if r.Waiting() { // others may have run while this worker waited for all partitions
		b.runAgain(w, r.Then)
		b.Serve()
	}
	if b.Turn.Tx.Locks.Held() {
		b.Turn.Tx.Unlock()
	}
}

// lockToWrite locks the partitions of the keys, or all partitions, for a write outside of a tick. If a slow command or
// the state of the server is in the way, it locks nothing and returns when to try again.
func (b *Clients) lockToWrite(keys []keyspace.Key, all bool) (blockedReason event.Event) {
	switch {
	case b.State.Any(holdsWrites):
		return b.Turn.Next.Change
	case all:
		blockedReason = b.Turn.LockAll()
		if !blockedReason.Exists() && b.State.Any(holdsWrites) { // the worker gave up its worker lock on the way
			b.Turn.Tx.Unlock()
			return b.Turn.Next.Change
		}
	case len(keys) > 0:
		blockedReason = b.Turn.LockFor(command.Write, keys)
	}
	b.Turn.ReadClock()
	return blockedReason
}

// reply runs a Then that uses no data.
func (b *Clients) reply(w *saved) {
	r, c := w.request, b.load(w)
	err := r.Then(c)
	if next := command.WaitOf(err); next != nil {
		r.WaitAgain(next)
		return
	}
	if err != nil {
		c.W.Error(err.Error())
	}
	// Answer within this message. Whoever fired the event may have posted more behind it, such as a Quit.
	r.End()
	b.answer(w, result{reply: c.W.Buf, uncounted: !r.Reason.Accepted})
}
