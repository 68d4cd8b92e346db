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
// If a document above ordinaryLimit does not fit, it counts as an indexing failure, like a value of the wrong type. If
// a smaller ("ordinary") document does not fit, the server is out of memory. Then a backfill halts, a write defers the
// document, and queries report that the index is incomplete.

// Memory limits for indexing. A divisor d stands for the fraction 1/d.
const (
	// A backfill leaves maxmemory/reserveDivisor, and at least minReserve bytes, free for writes.
	reserveDivisor = 64
	minReserve     = 256 << 10
	// loadDivisor lets a load exceed maxmemory by maxmemory/loadDivisor.
	loadDivisor = 16
	// minWriteLimit is how many bytes a transaction may use for indexing, however full the server is.
	minWriteLimit = 2 << 20
	// evictionDivisor lets a backfill in a full cache use maxmemory/evictionDivisor, and at least minReserve bytes.
	evictionDivisor = 32
	// A document is ordinary (not large) if it adds at most max(capacity/ordinaryDivisor, minWriteLimit) bytes to the
	// index, and needs at most peakFactor times that while being indexed.
	ordinaryDivisor = 16
	peakFactor      = 4
	// The names of all deferred keys may take capacity/deferredDivisor + minDeferred bytes.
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
	Evicts  bool // maxmemory-policy evicts keys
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

// ordinaryLimit returns the size above which a document counts as large. It does not depend on current memory use.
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

// backfillLimit is the limit for the next document of a backfill that has used up its backfillShare.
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

// deferredLimit is the limit for the next document that a write has deferred. With eviction enabled, it exceeds
// maxmemory by just enough for one document, and eviction then frees memory for the next. Memory that eviction frees
// inside other indexes stays resident, so those stranded bytes count against the limit.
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
