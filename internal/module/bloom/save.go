package bloom

import (
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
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
