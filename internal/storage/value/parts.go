package value

import (
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// This file saves large values of module types incrementally. A type only has to write
// its RDB form a little at a time.

// PartSource produces the RDB form of a value incrementally, as the value was when a snapshot froze it.
type PartSource interface {
	// Take writes about the next n bytes of the value, which is in heap h now. With the
	// last ones it thaws the value and returns true.
	Take(w *rdb.ModuleWriter, h *offheap.Heap, n int) (done bool)
}

// SaveInParts returns a Saving that saves src as a module value of type id. Its State is src.
//
// In command form, the value is a single RESTORE, whose payload is buffered in memory.
func SaveInParts(id rdb.ModuleID, src PartSource) Saving {
	return &partsSaving{src: src, w: rdb.BeginModule(nil, id, nil)}
}

type partsSaving struct {
	src     PartSource
	w       rdb.ModuleWriter
	payload []byte // RESTORE payload collected so far
	done    bool
}

// State implements Saving.
func (s *partsSaving) State() any { return s.src }

// Gone implements Saving.
func (s *partsSaving) Gone() bool { return false }

// TakeRDB implements Saving.
func (s *partsSaving) TakeRDB(h *offheap.Heap, n int) (done bool) {
	s.done = s.src.Take(&s.w, h, n)
	if s.done {
		s.w.Buf = s.w.End()
	}
	return s.done
}

// AppendRDB implements Saving.
func (s *partsSaving) AppendRDB(dst []byte, _ *rdb.Compressor) []byte {
	dst = append(dst, s.w.Buf...)
	s.w.Buf = s.w.Buf[:0]
	return dst
}

// TakeCommands implements Saving.
func (s *partsSaving) TakeCommands(_ []byte, h *offheap.Heap, n int) (done bool) {
	return s.TakeRDB(h, n)
}

// AppendCommands implements Saving.
func (s *partsSaving) AppendCommands(dst, key []byte) []byte {
	if s.payload == nil {
		s.payload = []byte{rdb.TypeModule2}
	}
	s.payload = s.AppendRDB(s.payload, nil)
	if !s.done {
		return dst
	}
	return AppendRestore(dst, key, s.payload)
}

// Skip implements Saving.
func (s *partsSaving) Skip(h *offheap.Heap, n int) (done bool) {
	const bytesPerPart = 64
	s.w.Buf = s.w.Buf[:0]
	return s.TakeRDB(h, n*bytesPerPart)
}
