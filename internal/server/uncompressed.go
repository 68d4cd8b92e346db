package server

import (
	"sync/atomic"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// uncompressedLimit is the state of maxmemory-uncompressed, which keeps the data small enough for a Valkey or Redis
// replica. Compressing and offloading do not lower sigrun_uncompressed_bytes, so only maxmemory-policy applies.
type uncompressedLimit struct {
	bytes  atomic.Int64 // the setting; 0 for no limit
	logged atomic.Bool  // the log has said that the data is over this value of the setting

	// entryBytes caches stats.Host.EntryBytes, which is too slow for each command. countedAt is the result of
	// stats.Host.PlainBytes at that time.
	entryBytes, countedAt atomic.Int64
}

// recountPart makes a command count the entries again when the data has changed by 1/recountPart of the limit. Fast
// writers would otherwise overshoot a small limit between two rounds of the housekeeper.
const recountPart = 128

// configureUncompressed applies a value of maxmemory-uncompressed.
func (v *evictor) configureUncompressed(limit int64) {
	if u := &v.uncompressed; u.bytes.Swap(limit) != limit {
		u.logged.Store(false)
		v.watchUncompressed()
	}
}

// watchUncompressed refreshes the cached part of the estimate, and has the housekeeper evict if no command does.
func (v *evictor) watchUncompressed() {
	if limit := v.uncompressed.bytes.Load(); limit > 0 && v.countEntries() > limit {
		v.wake()
	}
}

// countEntries refreshes the cached part of sigrun_uncompressed_bytes, and returns the whole estimate.
func (v *evictor) countEntries() int64 {
	plain, entries := v.s.host.PlainBytes(), v.s.host.EntryBytes()
	v.uncompressed.countedAt.Store(plain)
	v.uncompressed.entryBytes.Store(entries)
	return plain + entries
}

// usedUncompressed returns sigrun_uncompressed_bytes, with the changes that tx has not published yet. The owner of tx
// holds its worker lock and has no partition locked.
func (v *evictor) usedUncompressed(tx *keyspace.Txn) int64 {
	u := &v.uncompressed
	plain := v.s.host.PlainBytes()
	if change := plain - u.countedAt.Load(); max(change, -change) > u.bytes.Load()/recountPart {
		v.s.host.KeyCounts.Update(tx)
		v.countEntries()
	}
	return plain + u.entryBytes.Load() + tx.Usage.Unpublished()
}

// enforceUncompressed is the part of Evict for maxmemory-uncompressed.
func (v *evictor) enforceUncompressed(tx *keyspace.Txn, sampler *keyspace.Evictor) (enough bool, wait *command.Wait) {
	switch v.freeUncompressed(tx, sampler, v.tenacity()) {
	case freedNothing:
		return false, nil
	case stalled:
		return false, command.WaitForStall(sampler.Stall)
	case outOfTime:
		v.wake()
	}
	return true, nil
}

// freeUncompressed evicts keys for up to about maxTime, if the data is over maxmemory-uncompressed.
func (v *evictor) freeUncompressed(tx *keyspace.Txn, sampler *keyspace.Evictor, maxTime time.Duration) outcome {
	u := &v.uncompressed
	limit := u.bytes.Load()
	if limit == 0 || v.usedUncompressed(tx) <= limit {
		return freedEnough
	}
	// Values count until the background has freed them, so each command would evict another key meanwhile.
	if v.s.ks.PendingFrees() > 0 {
		return freedEnough
	}
	if !u.logged.Load() && !u.logged.Swap(true) {
		v.s.opt.Logf(logs.Warning, "The data has reached maxmemory-uncompressed, %d bytes, so this server evicts keys "+
			"or refuses writes, as maxmemory-policy says. That keeps the data small enough for a Valkey or Redis "+
			"server. To lift the limit, run CONFIG SET maxmemory-uncompressed 0.", limit)
	}
	return v.free(pressure{tx: tx, sampler: sampler, limit: limit, maxTime: maxTime, uncompressed: true})
}
