package exec

import (
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// lock locks the partitions of the keys. A worker with a loop does not wait for a slow command. It gets
// the end of the stall instead, and has then locked nothing.
func (t *turn) lock(keys []keyspace.Key) event.Event {
	if t.loop == nil {
		t.tx.Lock(keys)
		return event.Event{}
	}
	return t.tx.Locks.LockUnlessStalled(keys)
}

// lockFor is lock for commands with these flags. A write also locks the partitions that the clients need which are
// blocked on its keys. It can then serve them before it unlocks, so no other command comes in between.
func (t *turn) lockFor(flags command.Flag, keys []keyspace.Key) event.Event {
	stall := t.lock(keys)
	for !stall.Exists() && flags&command.Write != 0 && t.tx.Keyspace().WaitedFor() > 0 {
		missing := t.tx.Waits().Missing(keys)
		if len(missing) == 0 {
			break
		}
		stall = t.relock(missing)
	}
	return stall
}

// relock is lock for further keys. Other commands may run in between.
func (t *turn) relock(more []keyspace.Key) event.Event {
	if t.loop == nil {
		t.tx.Relock(more)
		return event.Event{}
	}
	return t.tx.RelockUnlessStalled(more)
}

// lockAll is lock for all partitions.
func (t *turn) lockAll() event.Event {
	if t.loop == nil {
		t.tx.LockAll()
		return event.Event{}
	}
	return t.tx.Locks.LockAllUnlessStalled()
}

// postAfter posts m to the worker's loop when e has fired. It is how work without a client waits.
func (t *turn) postAfter(e event.Event, m any) {
	loop := t.loop
	e.Subscribe(func() { loop.Post(m) })
}
