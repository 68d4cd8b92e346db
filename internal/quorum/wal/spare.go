package wal

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"sigrun/internal/sys/vfs"
)

// spare is the file of zeros that becomes the next segment.
type spare struct {
	dir  directory
	size int64

	mu     sync.Mutex  // held during I/O, and to change the flags
	wanted atomic.Bool // a log exists, so a spare segment is needed
	ready  atomic.Bool
	full   atomic.Bool // the last fill found the disk full
}

func (s *spare) missing() bool { return s.wanted.Load() && !s.ready.Load() }

func (s *spare) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wanted.Store(true)
}

// stop gives up the file. Nothing is written after it returns.
func (s *spare) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ready.Swap(false) {
		s.dir.discard(spareName)
	}
	s.wanted.Store(false)
	s.full.Store(false)
}

// replenish fills the file if it is missing.
func (s *spare) replenish() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.missing() {
		return nil
	}
	return s.fill()
}

// fill writes the zeros. REQUIRES: s.mu.
func (s *spare) fill() error {
	var err error
	if s.dir.fs.Available(s.dir.root) < s.size {
		// Do not even try: each retry, once a second, would take the last free bytes from other writers.
		err = fmt.Errorf("%w: %s needs %d bytes", ErrNoSpace, s.dir.path(spareName), s.size)
	} else {
		err = s.dir.write(spareName, vfs.MakeNew|vfs.Trunc, func(w io.Writer) error { return writeZeros(w, s.size) })
	}
	s.ready.Store(err == nil)
	s.full.Store(errors.Is(err, ErrNoSpace))
	return err
}

// turnInto durably makes the file a segment that begins with head. It fills the file first if it has to.
func (s *spare) turnInto(name string, head []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ready.Load() {
		if err := s.fill(); err != nil {
			return err
		}
	}
	s.ready.Store(false)
	if err := s.dir.write(spareName, 0, func(w io.Writer) error { return writeAll(w, head) }); err != nil {
		return err
	}
	if err := s.dir.publish(spareName, name); err != nil {
		s.dir.discard(spareName)
		return err
	}
	return nil
}
