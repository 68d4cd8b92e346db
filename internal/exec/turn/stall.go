package turn

import (
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// Lock locks the shards of the keys. A worker with a loop does not wait for a slow command. It gets
// the stall instead, and can pass that to Parking.
func (t *Turn) Lock(keys []keyspace.Key) thread.Stall {
	if t.Parking == nil {
		t.Tx.Lock(keys)
		return thread.Stall{}
	}
	return t.Tx.Locks.LockUnlessStalled(keys)
}

// LockAll is Lock for all shards.
func (t *Turn) LockAll() thread.Stall {
	if t.Parking == nil {
		t.Tx.LockAll()
		return thread.Stall{}
	}
	return t.Tx.Locks.LockAllUnlessStalled()
}
