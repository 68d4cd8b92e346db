package bloom

import (
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

func (f format) load(r *rdb.ModuleReader, b value.Builder) {
	s, err := f.decode(r, b.Heap())
	if err != nil {
		r.Corruptf("Invalid value of the module type '%s'", f.name)
	}
	value.FinishLoad(r, b, value.KindSketch, s.Ref)
}

// quotaFor allows an array of at most the size of data. So a header cannot claim memory that the input does not fill.
func quotaFor(data []byte) *sketch.Quota { return &sketch.Quota{Bytes: uint64(len(data))} }

// fillLast copies data into the last array of s, which must have the same size.
func fillLast(s sketch.Sketch, data []byte) error {
	last := s.Arrays() - 1
	if len(s.Array(last)) != len(data) {
		return sketch.ErrInvalid
	}
	s.Write(last, 0, data)
	return nil
}

// addLayerWith adds a layer that has the given bits to b.
func addLayerWith(b sketch.Bloom, l sketch.Layer, bits []byte) error {
	if err := b.AddLayer(l, quotaFor(bits)); err != nil {
		return err
	}
	return fillLast(b.Sketch, bits)
}
