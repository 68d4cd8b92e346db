package value

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// Builder receives a loaded value, exactly once.
type Builder interface {
	// String takes the bytes of a string; it copies them.
	String(b []byte)
	// Int takes a string that is the decimal text of n.
	Int(n int64)
	// Value takes a non-string value, as the kind and the payload word of its record. Its blocks must come from Heap. A
	// loader that fails must free them itself.
	Value(kind dict.Kind, word uint64)
	// Heap is where blocks of the value come from.
	Heap() *offheap.Heap
	// Limits returns the sizes at which values change their encoding.
	Limits() *Limits
	// Deadline returns the expiry cutoff: elements that expire by then are skipped. 0 keeps all elements.
	Deadline() clock.UnixMilli
}

// CompressingBuilder is a Builder that can compress the nodes of a value while that is still being loaded, because the
// value may only fit into memory that way.
type CompressingBuilder interface {
	Builder
	// Growing gets the unfinished value, and its PlainSize so far. Views of the value's contents become invalid.
	Growing(kind dict.Kind, word uint64, size int)
}

// Growing calls b.Growing if b is a CompressingBuilder. A loader of a type with Class.Nodes calls it between nodes.
func Growing(b Builder, kind dict.Kind, word uint64, size int) {
	if compressing, ok := b.(CompressingBuilder); ok {
		compressing.Growing(kind, word, size)
	}
}

// Loader decodes a value of an RDB file and hands it to b. The input may be damaged or
// hostile.
type Loader func(r *rdb.Reader, b Builder) error

// loaders decode the values of an RDB file by type byte.
var loaders [256]Loader

// RegisterLoader makes load the decoder of values of an RDB type; it is for init
// functions of types.
func RegisterLoader(typ byte, load Loader) { loaders[typ] = load }

// Load reads a value of type typ from r and hands it to b. If the type is not supported, ok is false and nothing is
// read.
func Load(typ byte, r *rdb.Reader, b Builder) (ok bool, err error) {
	load := loaders[typ]
	if load == nil {
		return false, nil
	}
	return true, load(r, b)
}

// Limits are the settings that decide when values convert to a larger encoding, and how
// large its nodes get. Entries count elements; sizes are in bytes.
type Limits struct {
	ListSize     int // list-max-listpack-size: entries, or if negative a class of sizes
	ListCompress int // list-compress-depth
	HashEntries  int // hash-max-listpack-entries
	HashValue    int // hash-max-listpack-value
	SetInts      int // set-max-intset-entries
	SetEntries   int // set-max-listpack-entries
	SetValue     int // set-max-listpack-value
	ZSetEntries  int // zset-max-listpack-entries
	ZSetValue    int // zset-max-listpack-value
	StreamBytes  int // stream-node-max-bytes
	StreamNodes  int // stream-node-max-entries
	IDMPSeconds  int // stream-idmp-duration
	IDMPRecords  int // stream-idmp-maxsize
	HLLSparse    int // hll-sparse-max-bytes
}
