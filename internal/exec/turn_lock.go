package exec

import (
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// Lock locks the partitions of the keys. A worker with a loop does not wait for a slow command. It gets
// the end of the stall instead, and has then locked nothing.
func (t *turn) Lock(keys []keyspace.Key) event.Event {
	if t.Loop == nil {
		t.Tx.Lock(keys)
		return event.Event{}
	}
	return t.Tx.Locks.LockUnlessStalled(keys)
}

// LockFor is Lock for commands with these flags. A write also locks the partitions that the clients need which are
// blocked on its keys. It can then serve them before it unlocks, so no other command comes in between.
func (t *turn) LockFor(flags command.Flag, keys []keyspace.Key) event.Event {
	stall := t.Lock(keys)
	for !stall.Exists() && flags&command.Write != 0 && t.Tx.Keyspace().WaitedFor() > 0 {
		missing := t.Tx.Waits().Missing(keys)
		if len(missing) == 0 {
			break
		}
		stall = t.relock(missing)
	}
	return stall
}

// relock is Lock for further keys. Other commands may run in between.
func (t *turn) relock(more []keyspace.Key) event.Event {
	if t.Loop == nil {
		t.Tx.Relock(more)
		return event.Event{}
	}
	return t.Tx.RelockUnlessStalled(more)
}

// LockAll is Lock for all partitions.
func (t *turn) LockAll() event.Event {
	if t.Loop == nil {
		t.Tx.LockAll()
		return event.Event{}
	}
	return t.Tx.Locks.LockAllUnlessStalled()
}

// PostAfter posts m to the worker's loop when e has fired. It is how work without a client waits.
func (t *turn) PostAfter(e event.Event, m any) {
	loop := t.Loop
	e.Subscribe(func() { loop.Post(m) })
}
