package search

import (
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/budget"
)

// An index takes memory in three ways, and each has its own bound.
//
//   - A backfill stays below maxmemory. A full cache has nothing free, so there it may evict a small share.
//   - A write may go as far beyond maxmemory as any command. Eviction then follows.
//   - A load may go a little beyond it, so that a full cache gets its indexes back.
//
// If a large document does not fit, that is its own failure, like a value of the wrong type. If an
// ordinary one does not, the server is out of memory. Then a backfill halts and a write defers the
// document, and queries say that the index is incomplete.

// A divisor d stands for the part 1/d.
const (
	// A backfill leaves this part of maxmemory, and at least minReserve bytes, to the buffers of clients.
	reserveDivisor = 64
	minReserve     = 256 << 10
	// loadDivisor is the part of maxmemory by which a load may exceed it.
	loadDivisor = 16
	// minWriteLimit is what the documents of a transaction may take however full the server is.
	minWriteLimit = 2 << 20
	// evictionDivisor is the part of maxmemory, at least minReserve bytes, that a backfill gets in a full cache.
	evictionDivisor = 32
	// An ordinary document keeps at most this part of the capacity, or minWriteLimit. While it is being
	// indexed, it takes up to peakFactor times that.
	ordinaryDivisor = 16
	peakFactor      = 4
	// The names of all deferred keys may take this part of the capacity, and minDeferred bytes more.
	deferredDivisor = 16
	minDeferred     = 4 << 20
)

// Resident is what n live bytes on the Go heap cost. The heap doubles between two collections.
func Resident(n int) int64 { return 2 * int64(n) }

// DefinitionBytes is about how many resident bytes an empty index with that definition takes.
func DefinitionBytes(def *schema.Schema) int64 { return Resident(def.Bytes()) }

// Memory is the server's memory as indexes see it, in bytes.
type Memory struct {
	budget.Usage
	Ignored bool // the server is a replica that does not enforce MaxMemory
	Evicts  bool // its policy is to evict keys
}

func (m Memory) free() int64    { return m.MaxMemory - m.Used }
func (m Memory) reserve() int64 { return max(m.MaxMemory/reserveDivisor, minReserve) }

// tight reports whether the server is close to maxmemory.
func (m Memory) tight() bool { return m.MaxMemory > 0 && m.free() < 2*m.reserve() }

// capacity is how much the server can hold, or 0 if that is not known.
func (m Memory) capacity() int64 {
	if m.MaxMemory == 0 || m.Machine == 0 {
		return max(m.MaxMemory, m.Machine)
	}
	return min(m.MaxMemory, m.Machine)
}

// ordinaryLimit tells ordinary documents from large ones. It does not depend on what is in use.
func (m Memory) ordinaryLimit() index.MemoryLimit {
	kept := max(m.capacity()/ordinaryDivisor, minWriteLimit)
	return index.MemoryLimit{Kept: kept, Peak: peakFactor * kept}
}

// writeLimit is the limit for the documents of one transaction. A replica takes whatever a primary
// with the same maxmemory can have taken.
func (m Memory) writeLimit() index.MemoryLimit {
	limit := max(m.Spare(), minWriteLimit)
	if m.Ignored {
		m.Used = 0
		limit = max(limit, m.Spare())
	}
	return index.MemoryLimit{Kept: limit, Peak: limit}
}

// backfillShare is by how many bytes a backfill may make its index grow, however full the server is.
func (m Memory) backfillShare() int64 {
	if !m.Evicts && !m.Ignored {
		return 0
	}
	return max(m.MaxMemory/evictionDivisor, minReserve)
}

// backfillLimit is the limit for the next document of a backfill that has no share left.
func (m Memory) backfillLimit() index.MemoryLimit {
	limit := m.writeLimit()
	switch {
	case m.MaxMemory == 0:
	case !m.Ignored:
		limit.Kept = min(limit.Kept, m.free()-m.reserve())
	case -m.free() < m.MaxMemory/2: // beyond that, the primary evidently has a higher limit
		limit.Kept = min(limit.Kept, m.free()+m.MaxMemory/loadDivisor)
	}
	return limit
}

// deferredLimit is the limit for the next document that a write has deferred. In a cache it reaches just
// far enough beyond maxmemory for one document, and eviction makes room for the next. What that frees
// in other indexes stays resident, so those stranded bytes count against the budget.
func (m Memory) deferredLimit(stranded int64) index.MemoryLimit {
	limit := m.backfillLimit()
	if m.Evicts && m.MaxMemory > 0 {
		limit.Kept = max(limit.Kept, min(m.free()+m.ordinaryLimit().Kept, m.Spare()-stranded))
	}
	return limit
}

// loadLimit is the limit for the next document of a load.
func (m Memory) loadLimit() index.MemoryLimit {
	limit := m.writeLimit()
	if m.MaxMemory > 0 && !m.Ignored {
		limit.Kept = min(limit.Kept, m.free()+m.MaxMemory/loadDivisor)
	}
	return limit
}
