// Package bloom is the data type of the structures in ds/sketch: its class, and the formats
// in which RedisBloom and valkey-bloom save and send them.
package bloom

import (
	"encoding/binary"
	"fmt"

	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

var le = binary.LittleEndian

// format is a module type of RDB files.
type format struct {
	name    string // as TYPE answers
	version int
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
		AppendRDB:    func(dst []byte, o value.Object, p *rdb.Packer) []byte { return new(encoder).encode(dst, Of(o), p) },
		Digest:       digest,
		StableDigest: stableDigest,
		Freeze:       freeze,
	}, value.KindSketch, sketch.At)
	for _, f := range formats {
		value.RegisterModuleLoader(f.name, f.version, f.load)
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

// Is reports whether o is a sketch of type t. Valkey's Bloom filters count as TypeBloom too.
func Is(o value.Object, t sketch.Type) bool {
	if o.Rec.Kind() != value.KindSketch {
		return false
	}
	has := Of(o).Type()
	return has == t || has == sketch.TypeValkeyBloom && t == sketch.TypeBloom
}

// Of is the sketch that o is.
func Of(o value.Object) sketch.Sketch {
	return sketch.At(o.Heap, o.Root())
}

func digest(d value.Digester, o value.Object) {
	s := Of(o)
	for i, part := range outline(s) {
		d.Part(part)
		if i < s.Arrays() {
			d.Part(s.Array(i))
		}
	}
}

func (f format) load(r *rdb.ModuleReader, b value.Builder) {
	s, err := f.decode(r, b.Heap())
	if err != nil {
		r.Corruptf("Invalid value of the module type '%s'", f.name)
	}
	value.FinishLoad(r, b, value.KindSketch, s.Ref)
}

// quotaFor allows an array of at most the size of data.
func quotaFor(data []byte) *sketch.Quota { return &sketch.Quota{Bytes: uint64(len(data))} }

// fill copies data into the last array of s, unless err says that there is none.
func fill(s sketch.Sketch, data []byte, err error) error {
	if err != nil || len(s.Array(s.Arrays()-1)) != len(data) {
		return sketch.ErrInvalid
	}
	s.Write(s.Arrays()-1, 0, data)
	return nil
}
