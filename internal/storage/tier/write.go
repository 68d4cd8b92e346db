package tier

import (
	"sync"
	"sync/atomic"

	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/vfs"
)

// writer is the state shared by Write and Compact. mu serializes them.
type writer struct {
	mu sync.Mutex
	// New entries and those that have survived a cleaning go to different segments. Survivors tend to live long, and
	// would be copied again and again if they were mixed with entries that die young.
	fresh, survivors appender
	buf              []byte      // entries that an appender has yet to write; nil between calls
	stale            atomic.Bool // the file may hold the bytes of an earlier process
}

// appender is the end of the log in an open segment. The zero value has no segment.
type appender struct {
	open       bool
	segment    int
	generation uint32
	offset     int // segment offset at which writer.buf will be written; a multiple of vfs.BlockSize
}

// Write stores values, and appends a handle for each to dst. It waits for the disk, and cleans segments if it needs
// them. After an error it has stored nothing. A value has less than 4 GB.
func (s *Store) Write(dst []Handle, values [][]byte) ([]Handle, error) {
	first := len(dst)
	err := s.asWriter(func() error {
		for _, value := range values {
			t, err := s.appendValue(value)
			if t.ID != 0 {
				dst = append(dst, t)
			}
			if err != nil {
				return err
			}
		}
		return s.flush(&s.writer.fresh)
	})
	for _, t := range dst[first:] {
		if err == nil {
			s.count(t, 1)
		} else {
			s.Release(t)
		}
	}
	if err != nil {
		return dst[:first], err
	}
	return dst, nil
}

// asWriter calls f with the writer's lock and an empty buffer.
func (s *Store) asWriter(f func() error) error {
	w := &s.writer
	w.mu.Lock()
	defer w.mu.Unlock()
	err := s.disk.ready()
	if err == nil && w.stale.Load() {
		err = s.disk.do(func() error { return s.disk.file.Truncate(0) })
		w.stale.Store(err != nil)
	}
	if err == nil {
		w.buf = bigbuf.Alloc(s.maxEntry())
		err = f()
		s.freeAfterUse(w.buf)
		w.buf = nil
	}
	if err != nil && err != ErrFull {
		s.Stats.Errors.Add(1)
	}
	return err
}

// freeAfterUse frees a buffer of the writer, as soon as no abandoned operation can be using it.
func (s *Store) freeAfterUse(buf []byte) {
	abandoned := s.disk.abandoned
	if abandoned == nil {
		bigbuf.Free(buf)
		return
	}
	go func() {
		<-abandoned
		bigbuf.Free(buf)
	}()
}

// maxEntry is the size of the largest entry, and of the largest write.
func (s *Store) maxEntry() int { return entrySize(s.maxPiece) }

// appendValue appends the entries of a value. After an error, a handle that it returns has to be released.
func (s *Store) appendValue(value []byte) (t Handle, err error) {
	a := &s.writer.fresh
	t.Length = uint32(len(value))
	for i := range s.countPieces(t) {
		data := value[i*s.maxPiece : min((i+1)*s.maxPiece, len(value))]
		if err := s.makeRoom(a, len(data)); err != nil {
			return t, err
		}
		id := s.addEntry(t, s.nextLocation(a), len(data))
		if id == 0 {
			return t, ErrFull
		}
		if i == 0 {
			t.ID = id
		}
		s.writer.buf = appendEntry(s.writer.buf, a.generation, id, data)
	}
	return t, nil
}

// addEntry returns the id for the next entry of t, or 0 if all ids are taken.
func (s *Store) addEntry(t Handle, p location, length int) (id uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id = s.table.add(p)
	if id == 0 {
		return 0
	}
	s.addLive(p, Handle{id, uint32(length)}, 1)
	if t.ID != 0 {
		s.addPiece(t, id)
	}
	return id
}

func (s *Store) nextLocation(a *appender) location {
	return locationOf(a.segment, a.offset+len(s.writer.buf))
}

// fits reports whether an entry with length bytes of data fits into both the write buffer and a's segment.
func (s *Store) fits(a *appender, length int) bool {
	buffered := len(s.writer.buf) + entrySize(length)
	return a.open && buffered <= s.maxEntry() && a.offset+buffered <= s.opt.SegmentSize
}

// makeRoom writes the buffer and opens another segment, as far as necessary for an entry to fit.
func (s *Store) makeRoom(a *appender, length int) error {
	if s.fits(a, length) {
		return nil
	}
	if err := s.flush(a); err != nil || s.fits(a, length) {
		return err
	}
	s.closeSegment(a)
	if a == &s.writer.fresh {
		// Leave one segment free for cleaning. Otherwise a full disk could never reuse its dead space.
		if err := s.makeFree(2); err != nil {
			return err
		}
	}
	return s.openSegment(a)
}

// flush writes the buffer. Each write fills its last block with zeros, so that no block is ever written twice.
func (s *Store) flush(a *appender) error {
	w := &s.writer
	if len(w.buf) == 0 {
		return nil
	}
	blocks, off := w.buf[:roundUp(len(w.buf), vfs.BlockSize)], s.fileOffset(a.segment, a.offset)
	clear(blocks[len(w.buf):])
	w.buf = w.buf[:0]
	err := s.disk.do(func() error {
		_, err := s.disk.file.WriteAt(blocks, off)
		return err
	})
	if err != nil {
		// Some entries may have reached the disk, and their ids will be reused. Close the segment, so that nothing else
		// is written with its generation.
		s.closeSegment(a)
		return err
	}
	a.offset += len(blocks)
	s.Stats.WrittenBytes.Add(int64(len(blocks)))
	if a == &w.survivors {
		s.Stats.CleanedBytes.Add(int64(len(blocks)))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.segments[a.segment].end = int32(a.offset)
	return nil
}

func (s *Store) closeSegment(a *appender) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.open {
		s.segments[a.segment].open = false
	}
	*a = appender{}
}

// openSegment assigns the first free segment to the appender. There may be none if a failed write or an unreadable
// entry has left a cleaning unfinished. The file then grows even beyond its maximum, because cleaning could never
// resume otherwise.
func (s *Store) openSegment(a *appender) error {
	if s.segmentStats().free == 0 {
		if err := s.grow(spareSegments); err != nil {
			return err
		}
	}
	i := s.segmentStats().firstFree
	s.mu.Lock()
	defer s.mu.Unlock()
	s.generation++
	s.segments[i] = segment{allocated: true, open: true, generation: s.generation}
	*a = appender{open: true, segment: i, generation: s.generation}
	return nil
}
