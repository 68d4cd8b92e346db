package search

import (
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/budget"
)

// An index takes memory in three ways, and each has its own bound.
//
//   - A scan stays below maxmemory. A full cache has nothing free, so there it may evict a small share.
//   - A write may go as far beyond maxmemory as any command. Eviction then follows.
//   - A load may go a little beyond it, so that a full cache gets its indexes back.
//
// If a large document does not fit, that is its own failure, like a value of the wrong type. If an
// ordinary one does not, the server is out of memory. Then a scan halts and a write defers the
// document, and queries say that the index is incomplete.

const (
	// A scan leaves this part of maxmemory, and at least minReserve bytes, to the buffers of clients.
	reservePart = 64
	minReserve  = 256 << 10
	// loadPart is the part of maxmemory by which a load may exceed it.
	loadPart = 16
	// minWriteRoom is what the documents of a transaction may take however full the server is.
	minWriteRoom = 2 << 20
	// evictionPart is the part of maxmemory, at least minReserve bytes, that a scan gets in a full cache.
	evictionPart = 32
	// An ordinary document keeps at most this part of the capacity, or minWriteRoom. While it is being
	// indexed, it takes up to peakFactor times that.
	ordinaryPart = 16
	peakFactor   = 4
	// The names of all deferred keys may take this part of the capacity, and minDeferred bytes more.
	deferredPart = 16
	minDeferred  = 4 << 20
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
func (m Memory) reserve() int64 { return max(m.MaxMemory/reservePart, minReserve) }

// tight reports whether the server is close to maxmemory.
func (m Memory) tight() bool { return m.MaxMemory > 0 && m.free() < 2*m.reserve() }

// capacity is how much the server can hold, or 0 if that is not known.
func (m Memory) capacity() int64 {
	if m.MaxMemory == 0 || m.Machine == 0 {
		return max(m.MaxMemory, m.Machine)
	}
	return min(m.MaxMemory, m.Machine)
}

// ordinaryRoom tells ordinary documents from large ones. It does not depend on what is in use.
func (m Memory) ordinaryRoom() index.Room {
	kept := max(m.capacity()/ordinaryPart, minWriteRoom)
	return index.Room{Kept: kept, Peak: peakFactor * kept}
}

// writeRoom is the room for the documents of one transaction. A replica takes whatever a primary
// with the same maxmemory can have taken.
func (m Memory) writeRoom() index.Room {
	room := max(m.Spare(), minWriteRoom)
	if m.Ignored {
		m.Used = 0
		room = max(room, m.Spare())
	}
	return index.Room{Kept: room, Peak: room}
}

// scanShare is by how many bytes a scan may make its index grow, however full the server is.
func (m Memory) scanShare() int64 {
	if !m.Evicts && !m.Ignored {
		return 0
	}
	return max(m.MaxMemory/evictionPart, minReserve)
}

// scanRoom is the room for the next document of a scan that has no share left.
func (m Memory) scanRoom() index.Room {
	room := m.writeRoom()
	switch {
	case m.MaxMemory == 0:
	case !m.Ignored:
		room.Kept = min(room.Kept, m.free()-m.reserve())
	case -m.free() < m.MaxMemory/2: // beyond that, the primary evidently has a higher limit
		room.Kept = min(room.Kept, m.free()+m.MaxMemory/loadPart)
	}
	return room
}

// deferredRoom is the room for the next document that a write has deferred. In a cache it reaches just
// far enough beyond maxmemory for one document, and eviction makes room for the next. What that frees
// in other indexes stays resident, so those stranded bytes count against the budget.
func (m Memory) deferredRoom(stranded int64) index.Room {
	room := m.scanRoom()
	if m.Evicts && m.MaxMemory > 0 {
		room.Kept = max(room.Kept, min(m.free()+m.ordinaryRoom().Kept, m.Spare()-stranded))
	}
	return room
}

// loadRoom is the room for the next document of a load.
func (m Memory) loadRoom() index.Room {
	room := m.writeRoom()
	if m.MaxMemory > 0 && !m.Ignored {
		room.Kept = min(room.Kept, m.free()+m.MaxMemory/loadPart)
	}
	return room
}
