package exec

import (
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/exec/state"
	"sigrun/internal/exec/waits"
	"sigrun/internal/storage/keyspace"
)

// holdsWrites are the server states in which data must not change. A command that continues after a wait skips
// admission, so lockToWrite checks these states itself.
const holdsWrites = state.Busy | state.Exclusive | state.Stopping | state.Paused | state.WritesHeld

// Continue implements waits.Executor. No partition is locked.
func (b *blockedClients) Continue(r *waits.Request) {
	cmd := blockedCommandOf(r)
	if r.Reason.ReplyOnly {
		b.reply(cmd)
		return
	}
	if retry := b.lockToWrite(cmd.keys, r.AllPartitions); retry.Exists() {
		r.WakeAt(retry)
		return
	}
	if r.Waiting() { // others may have run while this worker waited for all partitions
		b.runAgain(cmd, r.Then)
		b.serve()
	}
	if b.w.tx.Locks.Held() {
		b.w.tx.Unlock()
	}
}

// lockToWrite locks the partitions of the keys, or all partitions, for a write outside of a tick. If a slow command or
// the state of the server is in the way, it locks nothing and returns when to try again.
func (b *blockedClients) lockToWrite(keys []keyspace.Key, all bool) (retry event.Event) {
	switch {
	case b.w.engine.State.Any(holdsWrites):
		return b.w.turn.next.Change
	case all:
		retry = b.w.turn.lockAll()
		if !retry.Exists() && b.w.engine.State.Any(holdsWrites) { // lockAll briefly released the worker lock
			b.w.tx.Unlock()
			return b.w.turn.next.Change
		}
	case len(keys) > 0:
		retry = b.w.turn.lockFor(command.Write, keys)
	}
	b.w.turn.readClock()
	return retry
}

// reply runs the continuation (Wait.Then) of a command that needs no keys to finish, and sends its reply unless it
// waits again.
func (b *blockedClients) reply(cmd *blockedCommand) {
	r, c := cmd.request, b.load(cmd)
	err := r.Then(c)
	if next := command.WaitOf(err); next != nil {
		r.WaitAgain(next)
		return
	}
	if err != nil {
		c.W.Error(err.Error())
	}
	// Answer now instead of posting the reply. The goroutine that fired the event may already have posted more to this
	// connection, such as a Quit.
	r.End()
	b.answer(cmd, waitResult{reply: c.W.Buf, uncounted: !r.Reason.Accepted})
}
