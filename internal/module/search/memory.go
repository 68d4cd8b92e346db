package search

import (
	"sigrun/internal/memory"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
)

// An index takes memory in three ways, and each has its own bound.
//
//   - A backfill stays below maxmemory. A full cache has nothing free, so there it may evict a small share.
//   - A write may go as far beyond maxmemory as any command. Eviction then follows.
//   - A load may go a little beyond it, so that a full cache gets its indexes back. It also stops where the
//     load of the keys would, at the limit of the process.
//
// If a document does not fit, a backfill halts, a write defers the document, and queries report that the index is
// incomplete. A document above ordinaryLimit may not fit for a long time, so a backfill or a load defers it too, and
// goes on with the smaller ("ordinary") ones.

const (
	// minWriteLimit is how many bytes a transaction may use for indexing, however full the server is.
	minWriteLimit = 4 * memory.FreeBytes
	// peakFactor is how many times its final size an ordinary document may need while it is being indexed.
	peakFactor = 4
)

// Resident is what n live bytes on the Go heap cost. The heap doubles between two collections.
func Resident(n int) int64 { return memory.GarbageFactor * int64(n) }

// DefinitionBytes is about how many resident bytes an empty index with that definition takes.
func DefinitionBytes(def *schema.Schema) int64 { return Resident(def.Bytes()) }

// Memory is the memory of a database as its indexes see it, in bytes.
type Memory struct{ memory.Usage }

// memoryIn measures the data under the limit of a Share.
func (s *Service) memoryIn(share *keyspace.Share) Memory {
	if !s.Keyspace.Split() {
		return s.Memory()
	}
	return Memory{share.Room.Usage()}
}

func (ix *Index) memory() Memory { return ix.service.memoryIn(ix.account.Share()) }

// reserve is what a backfill leaves free for writes.
func (m Memory) reserve() int64 { return m.Headroom() / 2 }

// tight reports whether the server is close to maxmemory.
func (m Memory) tight() bool { return m.MaxMemory > 0 && m.Full() }

// share is a small part of what the server can hold, whatever it holds now. It is the most that an ordinary document
// adds to an index, that the names of deferred keys take, and by which a load exceeds maxmemory.
func (m Memory) share() int64 { return max(m.Margin(), minWriteLimit) }

// ordinaryLimit returns the size above which a document counts as large.
func (m Memory) ordinaryLimit() index.MemoryLimit {
	return index.MemoryLimit{Kept: m.share(), Peak: peakFactor * m.share()}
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
	if !m.Cache && !m.Ignored {
		return 0
	}
	return m.Headroom()
}

// backfillLimit is the limit for the next document of a backfill that has used up its backfillShare.
func (m Memory) backfillLimit() index.MemoryLimit {
	limit := m.writeLimit()
	switch {
	case m.MaxMemory == 0:
	case !m.Ignored:
		limit.Kept = min(limit.Kept, m.Free()-m.reserve())
	case !m.Outgrown():
		limit.Kept = min(limit.Kept, m.Free()+m.share())
	}
	return limit
}

// deferredLimit is the limit for the next document that a write has deferred. With eviction enabled, it exceeds
// maxmemory by just enough for one document, and eviction then frees memory for the next.
func (m Memory) deferredLimit() index.MemoryLimit {
	limit := m.backfillLimit()
	if m.Evicts() && m.MaxMemory > 0 {
		limit.Kept = max(limit.Kept, min(m.Free()+m.share(), m.Spare()))
	}
	return limit
}

// loadLimit is the limit for the next document of a load.
func (m Memory) loadLimit() index.MemoryLimit {
	limit := m.writeLimit()
	if m.MaxMemory > 0 && !m.Ignored {
		limit.Kept = min(limit.Kept, m.Free()+m.share())
	}
	return limit
}
