package tier

import (
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/vfs"
)

// The file grows until it has twice the size of its live entries, or reaches its maximum. From then on, the writer
// cleans segments to get free ones. When entries are deleted and nothing is written, Compact shrinks the file back to
// twice the live size.
//
// At twice the size, the emptiest segment is at most half full, so cleaning writes less than the clients do. At the
// maximum it may be three quarters full, and cleaning writes up to three times as much.

// segmentStats summarizes the segments for the writer. Only the writer adds entries, so the summary stays safe to act
// on after mu is released.
type segmentStats struct {
	free                int // number of free segments
	firstFree, lastFree int
	victim              int // best segment to clean, or -1 if none is worth it
	surplus             int // segments above the file's target size; may be negative
}

// worthCleaning is the largest live share of a segment, in sixteenths, at which cleaning still frees space. The moved
// entries must take less than a segment, and up to an eighth of a segment is wasted where the next entry does not fit.
const worthCleaning = 13

func (s *Store) segmentStats() segmentStats {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, size := clock.Real.Mono(), int64(s.opt.SegmentSize)
	v := segmentStats{victim: -1, surplus: s.surplus()}
	least := int32(size/16*worthCleaning) + 1
	for i, seg := range slices.Backward(s.segments) {
		switch {
		case !seg.allocated || seg.open:
		case seg.live == 0:
			v.free++
			v.firstFree, v.lastFree = i, max(v.lastFree, i)
		case seg.live < least && seg.notBefore <= now:
			v.victim, least = i, seg.live
		}
	}
	return v
}

// makeFree grows the file or cleans until n segments are free.
func (s *Store) makeFree(n int) error {
	var cannotGrow error
	for {
		var err error
		switch v := s.segmentStats(); {
		case v.free >= n:
			return nil
		case cannotGrow == nil && (v.surplus < 0 || v.victim < 0):
			cannotGrow = s.grow(0)
			err = s.disk.ready()
		case v.victim >= 0:
			err = s.clean(v.victim)
		default:
			err = cannotGrow
		}
		if err != nil {
			return err
		}
	}
}

// grow allocates the first segment that is not allocated. The file may exceed its maximum size by excess segments.
func (s *Store) grow(excess int) error {
	s.mu.Lock()
	i := slices.IndexFunc(s.segments, func(seg segment) bool { return !seg.allocated })
	if i < 0 {
		i = len(s.segments)
	}
	full := s.allocated >= min(s.maxSegments()+excess, 1<<segmentBits)
	s.mu.Unlock()
	if full {
		return ErrFull
	}
	err := s.disk.do(func() error { return s.disk.file.Allocate(s.fileOffset(i, 0), int64(s.opt.SegmentSize)) })
	if err == nil {
		s.setAllocated(i, true)
	}
	return err
}

func (s *Store) setAllocated(i int, allocated bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i == len(s.segments) {
		s.segments = append(s.segments, segment{})
	}
	s.segments[i].allocated = allocated
	if allocated {
		s.allocated++
	} else {
		s.allocated--
	}
	s.Stats.FileBytes.Store(int64(s.allocated) * int64(s.opt.SegmentSize))
}

// Compact takes one step to shrink the file, and reports whether there may be more to do. It blocks on disk I/O. It
// does nothing if the file is not oversized.
func (s *Store) Compact() (more bool, err error) {
	if !s.needsCompaction() {
		return false, nil
	}
	err = s.asWriter(func() error {
		switch v := s.segmentStats(); {
		case s.Handles() == 0:
			return s.dropFile()
		case v.surplus <= 0:
		case v.free > 1: // keep one free segment for cleaning
			more = true
			return s.deallocate(v.lastFree)
		case v.victim >= 0:
			more = true
			return s.clean(v.victim)
		}
		return nil
	})
	return more && err == nil, err
}

// needsCompaction is a quick test whether Compact may have work.
func (s *Store) needsCompaction() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	emptied := s.table.used == 0 && s.allocated > 0
	return emptied || s.surplus() > 0 || s.writer.stale.Load()
}

// surplus is by how many segments the file is larger than it should be. It may be negative. The caller holds mu.
func (s *Store) surplus() int {
	return s.allocated - min(int(2*s.live/int64(s.opt.SegmentSize))+spareSegments, s.maxSegments())
}

// Handles returns the number of entries that have references. A nonzero result after all values are deleted indicates a
// leak.
func (s *Store) Handles() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.table.used
}

func (s *Store) deallocate(i int) error {
	err := s.disk.do(func() error { return s.disk.file.Deallocate(s.fileOffset(i, 0), int64(s.opt.SegmentSize)) })
	if err == nil {
		s.setAllocated(i, false)
	}
	return err
}

// dropFile empties a file that has no live entries.
func (s *Store) dropFile() error {
	s.forgetSegments()
	return s.disk.do(func() error { return s.disk.file.Truncate(0) })
}

func (s *Store) forgetSegments() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.segments, s.allocated = nil, 0
	s.writer.fresh, s.writer.survivors = appender{}, appender{}
	s.Stats.FileBytes.Store(0)
}

// cleaning is the state of moving the live entries out of one segment, the victim.
type cleaning struct {
	*Store
	victim     int
	generation uint32
	moves      []move // pending relocations of the entries in the writer's buffer
}

type move struct {
	piece    Handle
	from, to location
}

// damagedPause is how long a segment is left alone after some of its entries could not be read.
const damagedPause = time.Minute

// clean moves the live entries of a segment to the end of the log. The writer's buffer is empty.
//
// An entry that cannot be read stays where it is, and so keeps the segment from being reused. Its readers get errors
// until its value is deleted, or the disk recovers.
func (s *Store) clean(victim int) error {
	s.mu.Lock()
	seg := s.segments[victim]
	s.mu.Unlock()
	c := cleaning{Store: s, victim: victim, generation: seg.generation}
	// The extra block lets the largest entry fit wherever it begins in the first block.
	window := bigbuf.Alloc(s.maxEntry() + vfs.BlockSize)
	defer s.freeAfterUse(window)

	for next := 0; next+headerSize <= int(seg.end); {
		from := next &^ (vfs.BlockSize - 1)
		window := window[:min(s.maxEntry()+vfs.BlockSize, int(seg.end)-from)]
		readErr := s.disk.do(func() error {
			_, err := s.disk.file.ReadAt(window, s.fileOffset(victim, from))
			return err
		})
		err := s.disk.ready()
		switch {
		case err != nil:
		case readErr != nil:
			next = from + len(window)
		default:
			next, err = c.copyLive(window, from, next, int(seg.end))
		}
		if err != nil {
			return err
		}
	}
	if err := c.commit(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// The delay matters only if unreadable entries remain in the segment.
	s.segments[victim].notBefore = clock.Real.Mono().Add(damagedPause)
	return nil
}

// copyLive copies the live entries in window, starting at next, and returns the offset at which to continue. from is
// where window begins, and end is where the segment's data ends. All offsets are relative to the segment.
//
// Bytes that are not a valid entry, such as zero padding or damage, are skipped in steps of entryAlignment.
func (c *cleaning) copyLive(window []byte, from, next, end int) (int, error) {
	for next+headerSize <= from+len(window) {
		rest := window[next-from:]
		piece := headerOf(rest)
		size := entrySize(int(piece.Length))
		if piece.ID == 0 || size > min(c.maxEntry(), end-next) {
			next += entryAlignment
			continue
		}
		if size > len(rest) {
			break
		}
		data, sound := verifyEntry(rest, c.generation, piece)
		if !sound {
			next += entryAlignment
			continue
		}
		if err := c.copyIfLive(piece, locationOf(c.victim, next), data); err != nil {
			return next, err
		}
		next += size
	}
	return next, nil
}

func (c *cleaning) copyIfLive(piece Handle, from location, data []byte) error {
	c.mu.Lock()
	live := c.liesAt(piece.ID, from)
	c.mu.Unlock()
	if !live {
		return nil
	}
	a := &c.writer.survivors
	if !c.fits(a, len(data)) {
		if err := c.commit(); err != nil {
			return err
		}
		if err := c.makeRoom(a, len(data)); err != nil {
			return err
		}
	}
	c.moves = append(c.moves, move{piece, from, c.nextLocation(a)})
	c.writer.buf = appendEntry(c.writer.buf, a.generation, piece.ID, data)
	return nil
}

func (x *index) liesAt(id uint32, p location) bool {
	return x.table.inUse(id) && x.table.location(id) == p
}

// commit writes the copies, and then directs readers to them.
func (c *cleaning) commit() error {
	if err := c.flush(&c.writer.survivors); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.moves {
		if c.liesAt(m.piece.ID, m.from) { // the entry may have been deleted meanwhile
			c.table.move(m.piece.ID, m.to)
			c.addLive(m.from, m.piece, -1)
			c.addLive(m.to, m.piece, 1)
		}
	}
	c.moves = c.moves[:0]
	return nil
}
