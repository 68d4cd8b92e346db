package tier

import (
	"encoding/binary"
	"errors"
	"slices"

	"sigrun/internal/base/invariant"
)

// A process can leave the tier's file to the next process. It calls Keep, and saves the returned description and the
// address of each value in a separate file. The next process calls Resume with the description, and Adopt with each
// address.
//
// Write and Compact must not be called after Keep, or between Resume and Adoption.End.

// errAddress is returned by Resume and Adopt for malformed input.
var errAddress = errors.New("the description of the tier's file is malformed")

var errLost = errors.New("some of its values could not be read")

// segmentRecord is what Keep says about a segment. End is negative if the segment is not allocated.
type segmentRecord struct {
	Generation uint32
	End        int32
}

// Keep syncs the file, makes Close leave it on disk, and returns a description of its segments. Discard undoes Keep.
// Keep fails if the file has ever lost a value, so that the next process loads that value from elsewhere.
func (s *Store) Keep() (description []byte, err error) {
	if s.lost.Load() {
		return nil, errLost
	}
	if err := s.asWriter(func() error { return s.disk.do(s.disk.file.Sync) }); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept = true
	// The first record describes the whole file: the latest generation and the segment size.
	records := []segmentRecord{{s.generation, int32(s.opt.SegmentSize)}}
	for _, seg := range s.segments {
		if !seg.allocated {
			seg.end = -1
		}
		records = append(records, segmentRecord{seg.generation, seg.end})
	}
	return binary.Append(nil, binary.LittleEndian, records)
}

// Discard undoes Keep, so that Close removes the file.
func (s *Store) Discard() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept = false
}

// AppendAddress appends where a value is: the id and the location of each of its entries.
func (s *Store) AppendAddress(dst []byte, t Handle) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.countPieces(t) {
		id := s.piece(t, i).ID
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(id)), uint64(s.table.location(id)))
	}
	return dst
}

// Adoption makes the values of an earlier process valid again. One goroutine uses it, and must call End.
type Adoption struct{ s *Store }

// Resume takes over the content that an earlier process left in the file. description comes from Keep. s must not have
// written anything yet.
func (s *Store) Resume(description []byte) (Adoption, error) {
	records := make([]segmentRecord, len(description)/binary.Size(segmentRecord{}))
	_, err := binary.Decode(description, binary.LittleEndian, records)
	tooLong := func(r segmentRecord) bool { return int(r.End) > s.opt.SegmentSize }
	if err != nil || len(records) == 0 || int(records[0].End) != s.opt.SegmentSize ||
		slices.ContainsFunc(records, tooLong) {
		return Adoption{}, errAddress
	}

	s.writer.mu.Lock() // unlocked by Adoption.End
	s.mu.Lock()
	defer s.mu.Unlock()
	invariant.Assert(s.writer.stale.Load() && len(s.segments) == 0, "tier: resuming a file that has been written")
	s.writer.stale.Store(false)
	s.generation = records[0].Generation
	for _, r := range records[1:] {
		s.segments = append(s.segments, segment{allocated: r.End >= 0, generation: r.Generation, end: max(r.End, 0)})
		if r.End >= 0 {
			s.allocated++
		}
	}
	s.Stats.FileBytes.Store(int64(s.allocated) * int64(s.opt.SegmentSize))
	return Adoption{s}, nil
}

// Adopt makes a handle valid, as if Write had returned it. Nobody may delete the value before End.
func (a Adoption) Adopt(t Handle, address []byte) error {
	s := a.s
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.countPieces(t) {
		id, idLen := binary.Uvarint(address)
		p, locationLen := binary.Uvarint(address[max(idLen, 0):])
		piece := Handle{uint32(id), uint32(min(int(t.Length)-i*s.maxPiece, s.maxPiece))}
		wellFormed := idLen > 0 && locationLen > 0 && (i > 0 || piece.ID == t.ID)
		if !wellFormed || !s.mayAdopt(piece, location(p)) {
			if i > 0 {
				s.release(t)
			}
			return errAddress
		}
		s.table.put(piece.ID, location(p))
		s.addLive(location(p), piece, 1)
		if i > 0 {
			s.addPiece(t, piece.ID)
		}
		address = address[idLen+locationLen:]
	}
	s.count(t, 1)
	return nil
}

func (x *index) mayAdopt(piece Handle, p location) bool {
	if piece.ID == 0 || x.table.inUse(piece.ID) || p.segment() >= len(x.segments) {
		return false
	}
	return p.offset()+entrySize(int(piece.Length)) <= int(x.segments[p.segment()].end)
}

// End frees the ids that nobody has adopted, and lets writes begin.
func (a Adoption) End() {
	s := a.s
	defer s.writer.mu.Unlock()
	s.Extend(0)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.table.nextFree = 0
	for id := s.table.lastID; id > 0; id-- {
		if !s.table.inUse(id) {
			s.table.pushFree(id)
		}
	}
}
