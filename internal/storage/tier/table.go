package tier

import (
	"encoding/binary"
	"math"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/bigbuf"
)

// location is where an entry begins. The high bits are its segment number, and the low bits its offset in units of
// entryAlignment. Locations sort in file order.
type location uint64

const (
	offsetBits   = 20
	segmentBits  = 21
	locationBits = segmentBits + offsetBits
)

func locationOf(segment, offset int) location {
	return location(segment<<offsetBits | offset/entryAlignment)
}

func (p location) segment() int { return int(p >> offsetBits) }
func (p location) offset() int  { return int(p&(1<<offsetBits-1)) * entryAlignment }

// table has a 64-bit word for each entry id, with the location in the low bits and the reference count in the high
// bits. An id without references is free, and its word holds the next free id instead of a location. The id 0 is never
// used.
//
// The table is as large as the keys themselves, so it lies outside the Go heap and grows without being copied.
type table struct {
	chunks   [][]byte
	lastID   uint32 // highest id allocated so far
	nextFree uint32
	used     int
	grew     func(bytes int64)
}

const (
	wordSize     = 8
	chunkSize    = 256 << 10
	idsPerChunk  = chunkSize / wordSize
	oneReference = 1 << locationBits
)

func (t *table) word(id uint32) []byte { return t.chunks[id/idsPerChunk][id%idsPerChunk*wordSize:] }

func (t *table) get(id uint32) uint64       { return binary.LittleEndian.Uint64(t.word(id)) }
func (t *table) set(id uint32, word uint64) { binary.LittleEndian.PutUint64(t.word(id), word) }

func (t *table) inUse(id uint32) bool { return id != 0 && id <= t.lastID && t.get(id) >= oneReference }

func (t *table) location(id uint32) location { return location(t.get(id) % oneReference) }

func (t *table) move(id uint32, to location) { t.set(id, t.get(id)&^(oneReference-1)|uint64(to)) }

// add returns an id with one reference, or 0 if all are taken.
func (t *table) add(p location) (id uint32) {
	switch {
	case t.nextFree != 0:
		id, t.nextFree = t.nextFree, uint32(t.get(t.nextFree))
	case t.lastID == math.MaxUint32:
		return 0
	default:
		id = t.lastID + 1
	}
	t.put(id, p)
	return id
}

// put sets the location of id and gives it one reference. id must be neither in use nor on the free list.
func (t *table) put(id uint32, p location) {
	for int(id/idsPerChunk) >= len(t.chunks) {
		chunk := bigbuf.Alloc(chunkSize)[:chunkSize]
		clear(chunk)
		t.chunks = append(t.chunks, chunk)
		t.grew(chunkSize)
	}
	t.lastID = max(t.lastID, id)
	t.set(id, oneReference|uint64(p))
	t.used++
}

func (t *table) retain(id uint32) {
	invariant.Assert(t.inUse(id), "tier: retaining a handle that is not valid")
	t.set(id, t.get(id)+oneReference)
}

// release drops a reference, and reports whether it was the last. The id is then free.
func (t *table) release(id uint32) (last bool) {
	invariant.Assert(t.inUse(id), "tier: a handle is released twice")
	if word := t.get(id) - oneReference; word >= oneReference {
		t.set(id, word)
		return false
	}
	t.pushFree(id)
	t.used--
	if t.used == 0 {
		t.free()
	}
	return true
}

func (t *table) pushFree(id uint32) {
	t.set(id, uint64(t.nextFree))
	t.nextFree = id
}

// free empties the table, and gives its memory back.
func (t *table) free() {
	for _, chunk := range t.chunks {
		bigbuf.Free(chunk)
	}
	t.grew(-int64(len(t.chunks)) * chunkSize)
	*t = table{grew: t.grew}
}

// segment is a part of the file. It is free if it is allocated, not open, and has no live bytes.
type segment struct {
	allocated  bool   // disk space is allocated for the segment
	open       bool   // an appender is writing to the segment
	generation uint32 // checksum seed, new each time the segment is opened
	end        int32  // bytes written so far
	live       int32  // bytes of the entries that have references
	// notBefore is the earliest time to clean the segment again after part of it could not be read.
	notBefore clock.Mono
}

// index is the in-memory map of the file: where each entry is, and how full each segment is.
type index struct {
	table table
	// pieces maps the id of a long value's first entry to the ids of its remaining entries.
	pieces     map[uint32][]uint32
	maxPiece   int // maximum data bytes per entry; never changes
	segments   []segment
	allocated  int    // number of allocated segments
	live       int64  // live bytes in all segments
	generation uint32 // generation of the most recently opened segment
	closed     bool
}

// countPieces returns the number of entries of a value. It needs no lock.
func (x *index) countPieces(t Handle) int { return max((int(t.Length)+x.maxPiece-1)/x.maxPiece, 1) }

// Footprint is the size of a value's entries, in bytes. It needs no lock.
func (x *index) Footprint(t Handle) int64 {
	full := x.countPieces(t) - 1
	return int64(full*entrySize(x.maxPiece) + entrySize(int(t.Length)-full*x.maxPiece))
}

// piece returns the id and the length of entry i of a value.
func (x *index) piece(t Handle, i int) Handle {
	piece := Handle{ID: t.ID, Length: uint32(min(int(t.Length)-i*x.maxPiece, x.maxPiece))}
	if i > 0 {
		piece.ID = x.pieces[t.ID][i-1]
	}
	return piece
}

// addPiece notes that id is the next entry of the value t.
func (x *index) addPiece(t Handle, id uint32) {
	x.pieces[t.ID] = append(x.pieces[t.ID], id)
}

// addLive updates the live byte counts when an entry is added at p (n = 1) or removed from p (n = -1).
func (x *index) addLive(p location, piece Handle, n int) {
	size := n * entrySize(int(piece.Length))
	x.segments[p.segment()].live += int32(size)
	x.live += int64(size)
}

// release drops a reference to a value, and frees its entries if that was the last reference.
func (x *index) release(t Handle) {
	if x.closed || !x.releasePiece(x.piece(t, 0)) || int(t.Length) <= x.maxPiece {
		return
	}
	for i := range x.pieces[t.ID] { // a failed write may have left fewer pieces than the length implies
		x.releasePiece(x.piece(t, 1+i))
	}
	delete(x.pieces, t.ID)
}

func (x *index) releasePiece(piece Handle) (last bool) {
	p := x.table.location(piece.ID)
	last = x.table.release(piece.ID)
	if last {
		x.addLive(p, piece, -1)
	}
	return last
}

// resolved is all that a reader needs to fetch and verify an entry.
type resolved struct {
	piece      Handle
	location   location
	generation uint32
}

// locate returns where entry i of a retained value is now. Cleaning may move it at any time after the lock is released,
// and the segment may be reused. The reader then finds that the entry fails its checks, and asks again.
func (s *Store) locate(t Handle, i int) resolved {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return resolved{piece: t}
	}
	piece := s.piece(t, i)
	p := s.table.location(piece.ID)
	return resolved{piece, p, s.segments[p.segment()].generation}
}

// fileOffset is the offset in the file of an offset in a segment.
func (s *Store) fileOffset(segment, offset int) int64 {
	return int64(segment)*int64(s.opt.SegmentSize) + int64(offset)
}
