// Package parts saves large values of module types incrementally. A type only has to write
// its RDB form a little at a time.
package parts

import (
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Source is a value as it was when it was frozen.
type Source interface {
	// Take writes about the next n bytes of the value, which is in heap h now. With the
	// last ones it thaws the value and returns true.
	Take(w *rdb.ModuleWriter, h *offheap.Heap, n int) (done bool)
}

// Saving saves src as a value of type id. The heap's Saving answers src.
//
// As commands, the value is one RESTORE. Its payload is gathered in memory.
func Saving(id rdb.ModuleID, src Source) value.Saving {
	return &saving{src: src, w: rdb.BeginModule(nil, id, nil)}
}

type saving struct {
	src     Source
	w       rdb.ModuleWriter
	payload []byte
	done    bool
}

// State implements value.Saving.
func (s *saving) State() any { return s.src }

// Gone implements value.Saving.
func (s *saving) Gone() bool { return false }

// TakeRDB implements value.Saving.
func (s *saving) TakeRDB(h *offheap.Heap, n int) (done bool) {
	if s.done = s.src.Take(&s.w, h, n); s.done {
		s.w.Buf = s.w.End()
	}
	return s.done
}

// AppendRDB implements value.Saving.
func (s *saving) AppendRDB(dst []byte, _ *rdb.Packer) []byte {
	dst, s.w.Buf = append(dst, s.w.Buf...), s.w.Buf[:0]
	return dst
}

// TakeCommands implements value.Saving.
func (s *saving) TakeCommands(_ []byte, h *offheap.Heap, n int) (done bool) { return s.TakeRDB(h, n) }

// AppendCommands implements value.Saving.
func (s *saving) AppendCommands(dst, key []byte) []byte {
	if s.payload == nil {
		s.payload = []byte{rdb.TypeModule2}
	}
	if s.payload = s.AppendRDB(s.payload, nil); !s.done {
		return dst
	}
	return resp.AppendCommand(dst, []byte("RESTORE"), key, []byte("0"), rdb.AppendDumpFooter(s.payload, 0), []byte("REPLACE"))
}

// Skip implements value.Saving.
func (s *saving) Skip(h *offheap.Heap, n int) (done bool) {
	const bytesPerPart = 64
	s.w.Buf = s.w.Buf[:0]
	return s.TakeRDB(h, n*bytesPerPart)
}
