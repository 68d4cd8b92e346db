package bloom

import (
	"encoding/binary"

	"sigrun/internal/base/num"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// saving saves a large sketch in parts, while writes go on. It takes the arrays chunk by chunk from a snapshot, and
// puts the pieces of the outline around them. It does not compress: that would take two passes, and a filter in use is
// nearly random.
type saving struct {
	snapshot *sketch.Snapshot
	outline  [][]byte // remaining RDB bytes before, between and after the arrays
	chunk    []byte   // the array bytes most recently read from the snapshot
	taken    int      // total bytes read from the snapshot so far
	last     bool     // chunk ends an array

	loader  string // the command that loads chunks, if the type has one
	header  []byte // the header chunk for loader
	payload []byte // RESTORE payload so far, for types without a loader
}

func freeze(o value.Object) value.Saving {
	s := Of(o)
	if s.ArrayBytes() < value.FreezeFrom {
		return nil
	}
	v := &saving{snapshot: s.Freeze(), outline: outline(s)}
	switch s.Type() {
	case sketch.TypeBloom:
		v.loader = "BF.LOADCHUNK"
		v.header = BloomHeader(sketch.Bloom{Sketch: s})
	case sketch.TypeCuckoo:
		v.loader = "CF.LOADCHUNK"
		v.header = CuckooHeader(sketch.Cuckoo{Sketch: s})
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
func (s *saving) Skip(h *offheap.Heap, _ int) bool {
	const bytesPerCall = 256 << 10
	return s.TakeRDB(h, bytesPerCall)
}

// TakeRDB implements value.Saving.
func (s *saving) TakeRDB(h *offheap.Heap, n int) bool {
	s.chunk, s.last = s.snapshot.Next(s.chunk[:0], h, n)
	s.taken += len(s.chunk)
	return s.snapshot.Done()
}

// TakeCommands implements value.Saving.
func (s *saving) TakeCommands(_ []byte, h *offheap.Heap, n int) bool { return s.TakeRDB(h, n) }

// first reports whether chunk is the first one.
func (s *saving) first() bool { return s.taken == len(s.chunk) }

// AppendRDB implements value.Saving.
func (s *saving) AppendRDB(dst []byte, _ *rdb.Compressor) []byte {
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
		return value.AppendRestore(dst, key, s.payload)
	}

	// The cursors are those of SCANDUMP.
	if s.first() {
		dst = resp.AppendCommand(dst, []byte(s.loader), key, []byte("1"), s.header)
	}
	cursor := num.AppendInt(nil, int64(1+s.taken))
	return resp.AppendCommand(dst, []byte(s.loader), key, cursor, s.chunk)
}

// encoder writes the RDB form of a sketch.
type encoder struct {
	rdb.ModuleWriter
	outlining bool     // arrays are left out
	parts     [][]byte // what precedes each array that was left out
}

func (e *encoder) encode(dst []byte, s sketch.Sketch, p *rdb.Compressor) []byte {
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
		e.Buf = append(e.Buf, prefix...)
		e.parts = append(e.parts, e.Buf)
		e.Buf = nil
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

var le = binary.LittleEndian

// pack appends the fields of a struct in little-endian order, without padding.
func pack(dst []byte, fields any) []byte {
	dst, err := binary.Append(dst, le, fields)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return dst
}

// unpack is the reverse of pack. It consumes the start of src, and reports whether that was long enough.
func unpack(src *[]byte, fields any) bool {
	n, err := binary.Decode(*src, le, fields)
	*src = (*src)[n:]
	return err == nil
}
