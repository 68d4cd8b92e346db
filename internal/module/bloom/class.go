// Package bloom is the data type of sketches: its class, and the formats in which RedisBloom and valkey-bloom save and
// send them. Package sketch has the structures, and package bloomcmd the commands.
//
// All sketches share one class and one kind of record. RDB files and TYPE know six types.
package bloom

import (
	"fmt"

	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// format is a module type of RDB files.
type format struct {
	name    string // the name that TYPE returns
	version int    // encoding version to write; older versions still load
	encode  func(*encoder, sketch.Sketch)
	// decode allocates only for bytes that it has read. With an error, it returns what it has
	// built so far, or the zero Sketch.
	decode func(*rdb.ModuleReader, *offheap.Heap) (sketch.Sketch, error)
}

var formats = [...]format{
	sketch.TypeBloom:       {"MBbloom--", 4, encodeBloom, decodeBloom},
	sketch.TypeValkeyBloom: {"bloomfltr", 1, encodeValkeyBloom, decodeValkeyBloom},
	sketch.TypeCuckoo:      {"MBbloomCF", 4, encodeCuckoo, decodeCuckoo},
	sketch.TypeCountMin:    {"CMSk-TYPE", 0, encodeCountMin, decodeCountMin},
	sketch.TypeTopK:        {"TopK-TYPE", 0, encodeTopK, decodeTopK},
	sketch.TypeTDigest:     {"TDIS-TYPE", 0, encodeTDigest, decodeTDigest},
}

func init() {
	value.RegisterStructure(&value.Class{
		Name:         "sketch",
		NameOf:       func(o value.Object) string { return formats[Of(o).Type()].name },
		AppendRDB:    appendRDB,
		Digest:       digest,
		StableDigest: stableDigest,
		Freeze:       freeze,
		PartSize:     func(o value.Object) int { return Of(o).CopiedPerItem() },
	}, value.KindSketch, sketch.At)
	for _, f := range formats {
		value.RegisterModuleLoader(f.name, f.version, f.load)
	}
}

// Is reports whether o is a sketch of type t. Valkey's Bloom filters count as TypeBloom too.
func Is(o value.Object, t sketch.Type) bool {
	if o.Rec.Kind() != value.KindSketch {
		return false
	}
	actual := Of(o).Type()
	return actual == t || actual == sketch.TypeValkeyBloom && t == sketch.TypeBloom
}

// Of returns the sketch stored in o.
func Of(o value.Object) sketch.Sketch {
	return sketch.At(o.Heap, o.Root())
}

func appendRDB(dst []byte, o value.Object, p *rdb.Compressor) []byte {
	return new(encoder).encode(dst, Of(o), p)
}

// digest covers the RDB form, without a copy of the arrays.
func digest(d value.Digester, o value.Object) {
	s := Of(o)
	for i, part := range outline(s) {
		d.Part(part)
		if i < s.Arrays() {
			d.Part(s.Array(i))
		}
	}
}

// stableDigest leaves out how often a t-digest was compressed, because reads compress it too.
func stableDigest(d value.Digester, o value.Object) {
	if !Is(o, sketch.TypeTDigest) {
		digest(d, o)
		return
	}
	t := sketch.TDigest{Sketch: Of(o)}
	d.Part(fmt.Append(nil, t.State().Compression, t.Centroids()))
}

func (f format) load(r *rdb.ModuleReader, b value.Builder) {
	s, err := f.decode(r, b.Heap())
	if err != nil {
		r.Corruptf("Invalid value of the module type '%s'", f.name)
	}
	value.FinishLoad(r, b, value.KindSketch, s.Ref)
}

// quotaFor allows an array of at most the size of data. So a header cannot claim memory that the input does not fill.
func quotaFor(data []byte) *sketch.Quota { return &sketch.Quota{Bytes: uint64(len(data))} }

// fillLast moves data into the last array of the new sketch s, which must have the same size. r has read data, or is
// nil.
func fillLast(r *rdb.ModuleReader, s sketch.Sketch, data []byte) error {
	last := s.Array(s.Arrays() - 1)
	if len(last) != len(data) {
		return sketch.ErrInvalid
	}
	r.Move(last, data)
	return nil
}

// addLayerWith adds a layer that has the given bits to b.
func addLayerWith(r *rdb.ModuleReader, b sketch.Bloom, l sketch.Layer, bits []byte) error {
	if err := b.AddLayer(l, quotaFor(bits)); err != nil {
		return err
	}
	return fillLast(r, b.Sketch, bits)
}
