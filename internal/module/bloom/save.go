package bloom

import (
	"sigrun/internal/base/num"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// encoder writes the RDB form of a sketch.
type encoder struct {
	rdb.ModuleWriter
	outlining bool     // arrays are left out
	parts     [][]byte // what precedes each array that was left out
}

func (e *encoder) encode(dst []byte, s sketch.Sketch, p *rdb.Packer) []byte {
	f := &formats[s.Type()]
	e.ModuleWriter = rdb.BeginModule(dst, rdb.NewModuleID(f.name, f.version), p)
	f.encode(e, s)
	return e.End()
}

func (e *encoder) uints(all ...uint64) {
	for _, n := range all {
		e.Uint(n)
	}
}

// array writes a prefix and the sketch's next array as one string.
func (e *encoder) array(prefix, array []byte) {
	switch {
	case e.outlining:
		e.StringHead(len(prefix) + len(array))
		e.parts, e.Buf = append(e.parts, append(e.Buf, prefix...)), nil
	case prefix == nil:
		e.String(array)
	default:
		e.String(append(prefix, array...))
	}
}

// outline returns the parts of the RDB form of s before, between and after its arrays.
func outline(s sketch.Sketch) [][]byte {
	e := encoder{outlining: true}
	end := e.encode(nil, s, nil)
	return append(e.parts, end)
}

// saving implements value.Saving. It does not compress: that would take two passes, and a
// filter in use is nearly random.
type saving struct {
	snapshot *sketch.Snapshot
	outline  [][]byte // what is left of it
	chunk    []byte   // the bytes that were taken last
	taken    int      // all bytes taken so far
	last     bool     // chunk ends an array

	loader  string // the command that loads chunks, if the type has one
	header  []byte // its first chunk
	payload []byte // for RESTORE otherwise
}

func freeze(o value.Object) value.Saving {
	s := Of(o)
	if s.ArrayBytes() < value.FreezeFrom {
		return nil
	}
	v := &saving{snapshot: s.Freeze(), outline: outline(s)}
	switch s.Type() {
	case sketch.TypeBloom:
		v.loader, v.header = "BF.LOADCHUNK", BloomHeader(sketch.Bloom{Sketch: s})
	case sketch.TypeCuckoo:
		v.loader, v.header = "CF.LOADCHUNK", CuckooHeader(sketch.Cuckoo{Sketch: s})
	default:
		v.payload = []byte{rdb.TypeModule2}
	}
	return v
}

// State implements value.Saving.
func (s *saving) State() any { return s.snapshot }

// Gone implements value.Saving.
func (s *saving) Gone() bool { return false }

// Skip implements value.Saving.
func (s *saving) Skip(h *offheap.Heap, _ int) bool { return s.TakeRDB(h, 256<<10) }

// TakeRDB implements value.Saving.
func (s *saving) TakeRDB(h *offheap.Heap, n int) bool {
	s.chunk, s.last = s.snapshot.Next(s.chunk[:0], h, n)
	s.taken += len(s.chunk)
	return s.snapshot.Done()
}

// TakeCommands implements value.Saving.
func (s *saving) TakeCommands(_ []byte, h *offheap.Heap, n int) bool { return s.TakeRDB(h, n) }

func (s *saving) first() bool { return s.taken == len(s.chunk) }

// AppendRDB implements value.Saving.
func (s *saving) AppendRDB(dst []byte, _ *rdb.Packer) []byte {
	if s.first() {
		dst = append(dst, s.outline[0]...)
	}
	dst = append(dst, s.chunk...)
	if s.last {
		s.outline = s.outline[1:]
		dst = append(dst, s.outline[0]...)
	}
	return dst
}

// AppendCommands implements value.Saving.
func (s *saving) AppendCommands(dst, key []byte) []byte {
	if s.loader == "" {
		s.payload = s.AppendRDB(s.payload, nil)
		if !s.snapshot.Done() {
			return dst
		}
		return resp.AppendCommand(dst, []byte("RESTORE"), key, []byte("0"), rdb.AppendDumpFooter(s.payload, 0), []byte("REPLACE"))
	}
	if s.first() {
		dst = resp.AppendCommand(dst, []byte(s.loader), key, []byte("1"), s.header)
	}
	return resp.AppendCommand(dst, []byte(s.loader), key, num.AppendInt(nil, int64(1+s.taken)), s.chunk)
}
