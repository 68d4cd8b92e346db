package offload

import (
	"sync"

	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
)

// The tier holds a compressed value as its frame, so a server's data may fit only if the values on the disk are
// compressed too. A replay is too fast for the background compressor, and fills the tier with plain values. Compressing
// them on their way would slow down every load, and would come before there is a dictionary. So a replay reads them
// back once nothing else is left to do.

// repacking is the state of that work.
type repacking struct {
	mu sync.Mutex
	keyspace.Repacker
	saved    int64 // in this lap
	inVainAt int64 // the size of the data after a lap that has saved less than a batch, or 0
}

// Repack compresses a batch of the plain values in a full tier, and reports whether more may be gained that way. Only
// replays call it, so that they have more room than the server that they repeat. The owner of tx holds its worker lock
// and no partition. Repack releases the worker lock while it waits.
func (s *Share) Repack(tx *keyspace.Txn, u *memory.Usage) (more bool) {
	m, r := s.measure(), &s.repacking
	if m.diskFree >= 2*m.batchSize() || u.Outgrown() {
		return false
	}
	tx.Locks.WithoutWorkerLock(r.mu.Lock)
	defer r.mu.Unlock()
	if max(u.Used-r.inVainAt, r.inVainAt-u.Used) < u.Headroom() {
		return false
	}
	saved, lapEnded := r.Step(tx, s.keys, m.batchSize())
	r.saved, r.inVainAt = r.saved+saved, 0
	if lapEnded {
		if r.saved < m.batchSize() {
			r.inVainAt = u.Used
		}
		r.saved = 0
	}
	return true
}
