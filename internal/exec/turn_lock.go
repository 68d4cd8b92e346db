package exec

import (
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// lock locks the partitions of the keys. If a slow command holds one, a background worker blocks. A loop's worker
// instead locks nothing, and returns an event that fires when it should retry.
func (t *turn) lock(keys []keyspace.Key) event.Event {
	if t.loop == nil {
		t.tx.Lock(keys)
		return event.Event{}
	}
	return t.tx.Locks.LockUnlessStalled(keys)
}

// lockFor is like lock, but if flags include command.Write, it also locks the partitions needed by clients that are
// blocked on the keys. The write can then serve those clients before it unlocks, so no other command comes in between.
func (t *turn) lockFor(flags command.Flag, keys []keyspace.Key) event.Event {
	stall := t.lock(keys)
	for !stall.Exists() && flags&command.Write != 0 && t.tx.Keyspace().BlockingKeys() > 0 {
		missing := t.tx.Waits().Missing(keys)
		if len(missing) == 0 {
			break
		}
		stall = t.relock(missing)
	}
	return stall
}

// relock adds the partitions of more keys to those already locked. It may unlock first, so other commands may run in
// between. Like lock, it may return an event instead of waiting for a slow command.
func (t *turn) relock(more []keyspace.Key) event.Event {
	if t.loop == nil {
		t.tx.Relock(more)
		return event.Event{}
	}
	return t.tx.RelockUnlessStalled(more)
}

// lockAll locks all partitions. Like lock, it may return an event instead of waiting for a slow command.
func (t *turn) lockAll() event.Event {
	if t.loop == nil {
		t.tx.LockAll()
		return event.Event{}
	}
	return t.tx.Locks.LockAllUnlessStalled()
}

// postAfter posts f to the worker's loop when e has fired. Work that belongs to no request uses it to retry later.
func (t *turn) postAfter(e event.Event, f func(*worker)) {
	loop := t.loop
	e.Subscribe(func() { loop.Post(f) })
}
