// Package value is the common interface of all data types. Each type has a Class that names, frees, copies, saves,
// loads and digests its values. The keyspace knows no type: it holds records and calls the class for each record's kind
// and residency (plain, compressed or cold).
//
// A short string is stored inside its record (dict.Rec). Longer strings and all other types are
// stored in blocks that the record refers to. A new type gets a folder under datatype or module,
// with its structure, a package that registers its Class, and a cmd package.
package value

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
)

// Object gives access to the value in a record. It is valid until the record changes.
//
// If Cold is true, the value is in the disk tier, and the record holds only a stub. The key, expiry, type, encoding and
// length are still available, but methods that read the content, such as Bytes, must not be called. Integers are never
// cold.
type Object struct {
	Heap *offheap.Heap
	Rec  dict.Rec
}

// ObjectAt returns the view of a record in h.
func ObjectAt(h *offheap.Heap, record offheap.Ref) Object { return Object{h, dict.At(h, record)} }

// Digester computes a digest from the parts of a value, for DEBUG DIGEST.
type Digester interface {
	// Part mixes b into the digest. The order of calls matters.
	Part(b []byte)
	// Unordered mixes the digest of the joined parts in a way that does not
	// depend on the order of calls.
	Unordered(parts ...[]byte)
}

// Class holds the operations of one data type.
type Class struct {
	Name string // the reply of TYPE
	// NameOf replaces Name if several types share the class.
	NameOf func(o Object) string
	// Len is the number of elements of a value, in constant time. It may be nil.
	Len func(o Object) int

	// Encoding is the name that OBJECT ENCODING answers.
	Encoding func(o Object) string
	// Free frees the memory outside the record. If it is nil, Register supplies a default that uses FreeSome.
	Free func(o Object)
	// Effort estimates how many blocks Free frees. It and FreeSome are nil for strings.
	Effort func(o Object) int
	// FreeSome frees about n blocks of a value that no record holds any more. Unless done, pass rest as word to the
	// next call.
	FreeSome func(h *offheap.Heap, kind dict.Kind, word uint64, n int) (rest uint64, done bool)
	// Outside is the number of bytes outside the record.
	Outside func(o Object) int
	// OutsideError, unless nil, is by how much Outside is too low where that is an estimate; see Object.ExactOutside.
	OutsideError func(o Object) int
	// Copy makes a deep copy of o in heap h and writes it to dst, the value part of a new
	// record of the same kind and shape.
	Copy func(h *offheap.Heap, dst []byte, o Object)
	// Defrag relocates the blocks of a value for Object.Defrag, except for the root block that the record points to. A
	// cursor must hold no Ref, and may come from another value of any type. Defrag is nil for strings.
	Defrag func(m *offheap.Mover, o Object, cursor any) (next any)
	// RDBType is the type byte of the value in an RDB file or DUMP.
	RDBType func(o Object) byte
	// AppendRDB appends the RDB encoding of the value, without its type and key. Strings in it are compressed unless p
	// is nil.
	AppendRDB func(dst []byte, o Object, p *rdb.Compressor) []byte
	// AppendDump, unless nil, replaces AppendRDB in DUMP. It leaves out references to other keys.
	AppendDump func(dst []byte, o Object, p *rdb.Compressor) []byte
	// AppendCommands appends the commands that make key hold the value, for an
	// append-only file without an RDB base.
	AppendCommands func(dst []byte, key []byte, o Object) []byte
	// Digest passes the value's parts to d.
	Digest func(d Digester, o Object)
	// StableDigest, unless nil, is Digest without the parts that mere reads change.
	StableDigest func(d Digester, o Object)
	// Tags returns the hashes by which the keyspace can find the key. See HasTags.
	Tags func(o Object) []uint64
	// Listing is nil unless the keyspace has to find some values of the type without a scan.
	Listing *Listing
	// LinksKeys says that a value may refer to other keys, which must be updated when its key is renamed.
	LinksKeys bool
	// Elements is set for types whose large values are saved incrementally, in any order.
	Elements *Elements
	// Freeze is set for types whose values are saved incrementally and in order. The record of such a value points to
	// its first block. Freeze starts saving o, or returns nil if o is better saved in one go. From then on,
	// offheap.Heap.Saving must map that block's address to the result's State.
	Freeze func(o Object) Saving
	// PartSize returns about how many bytes a change of any one element copies while o is frozen. It is nil if the
	// parts are of a similar size, which is the size of o divided by the Effort.
	PartSize func(o Object) int
	// Nodes is set for types whose long values are compressed node by node. It returns nil if o has no nodes.
	Nodes func(o Object) nodecodec.Chain

	// Due returns a time before which no part of o expires. Due and Expire are set only for dict.KindTimed, whose parts
	// (hash fields) can expire.
	Due func(o Object) clock.UnixMilli
	// Expire removes about n parts that expire before now, and returns the value's new
	// kind. It calls gone for each part, with a view that is valid only during the call.
	// If no part is left, the value may only be freed.
	Expire func(o Object, now clock.UnixMilli, n int, gone func(part []byte)) (kind dict.Kind, left int)

	module bool // set by RegisterModule
}

// Listing selects the few values of a type that need periodic maintenance. The keyspace keeps a list of their keys.
type Listing struct {
	// Has reports whether o belongs in the list. Code that changes a value so that this may become true must call
	// keyspace.Mutable.List.
	Has func(o Object) bool
	// Maintain does about n steps of the periodic work on a listed value, and reports whether the work is done. Each
	// server does this independently: it does not count as a change, and is not propagated.
	Maintain func(o Object, now clock.UnixMilli, n int) (done bool)
}

// Elements describes how to save a large value incrementally: first the number of elements, then the elements in any
// order. A type that uses it must change its tables only through dict's methods, or call Dict.BeforeChange first.
type Elements struct {
	// Table returns the hash table of a value's elements, or nil if its encoding has none.
	Table func(h *offheap.Heap, kind dict.Kind, word uint64) *dict.Dict
	// AppendRDB appends an element of a value of RDB type typ.
	AppendRDB func(dst []byte, h *offheap.Heap, r offheap.Ref, typ byte, p *rdb.Compressor) []byte
	// AppendCommands appends commands that add some elements to the value of key.
	AppendCommands func(dst, key []byte, h *offheap.Heap, refs []offheap.Ref) []byte
}

// Saving is a large value as it was when frozen. It is saved incrementally while the
// value keeps changing. Its methods take the heap of the value's current owner.
type Saving interface {
	// State returns the snapshot state that writers get from offheap.Heap.Saving, in which they preserve old contents.
	State() any
	// TakeRDB copies about the next n bytes of the value's RDB form, and reports whether
	// it reached the end.
	TakeRDB(h *offheap.Heap, n int) (done bool)
	// AppendRDB appends what TakeRDB has copied, in RDB format. The value need not be locked.
	AppendRDB(dst []byte, p *rdb.Compressor) []byte
	// TakeCommands and AppendCommands are like TakeRDB and AppendRDB, but produce the commands that recreate the value
	// at key. key must stay valid until AppendCommands returns.
	TakeCommands(key []byte, h *offheap.Heap, n int) (done bool)
	AppendCommands(dst, key []byte) []byte
	// Skip advances by about n parts without saving them.
	Skip(h *offheap.Heap, n int) (done bool)
	// Gone reports whether the live value no longer uses the frozen structure, as when a list has been converted to a
	// listpack. Only the frozen state then remains to be saved, and the saver frees it.
	Gone() bool
}

// FreezeFrom is the minimum size in bytes at which values that have Freeze are saved
// incrementally.
const FreezeFrom = 32 << 10

// Table is the table of o's elements; nil if it has none.
func (o Object) Table() *dict.Dict {
	if o.IsString() {
		return nil
	}
	e := o.Class().Elements
	if e == nil {
		return nil
	}
	return e.Table(o.Heap, o.Rec.Kind(), o.Rec.Word())
}

// classes holds the Class for each residency and kind.
var classes [dict.Residencies][256]*Class

// Kinds of the types whose values are stored outside their records. Each type decides which structure a kind stands
// for. This list only keeps the numbers distinct; 241 are available.
const (
	KindListPack dict.Kind = dict.KindOther + iota
	KindList
	KindHashPack
	KindHash
	KindSetInts
	KindSetPack
	KindSet
	KindZSetPack
	KindZSet
	KindStream

	KindJSON
	KindSeries
	KindSketch // all probabilistic types; the value's block identifies the type
	KindVectorSet
	KindSuggestions

	KindArray
	KindPathHash

	KindHashTimed = dict.KindTimed // a KindHash with fields that expire
)

// HasTags reports whether the class of o has Tags.
func (o Object) HasTags() bool { return o.Class().Tags != nil }

// Listed reports whether o belongs in the keyspace's list; see Listing.
func (o Object) Listed() bool { return o.Class().Listing != nil && o.Class().Listing.Has(o) }

// Register makes c the class of the given kinds. Data types call it from their init functions.
func Register(c *Class, kinds ...dict.Kind) {
	if c.Free == nil {
		c.Free = func(o Object) { Discard(o.Heap, o.Rec.Kind(), o.Rec.Word()) }
	}
	for _, k := range kinds {
		classes[dict.Plain][k], classes[dict.Incompressible][k] = c, c
	}
}

// ClassOf is the class of the plain values of a kind.
func ClassOf(kind dict.Kind) *Class { return classes[dict.Plain][kind] }

// Class is the class of o's value.
func (o Object) Class() *Class { return classes[o.Rec.Residency()][o.Rec.Kind()] }

// FreeSome frees about n blocks of a value that no record holds any more: see
// Class.FreeSome.
func FreeSome(h *offheap.Heap, kind dict.Kind, word uint64, n int) (rest uint64, done bool) {
	return ClassOf(kind).FreeSome(h, kind, word, n)
}

// Discard frees a value that no record holds.
func Discard(h *offheap.Heap, kind dict.Kind, word uint64) {
	for done := false; !done; {
		word, done = FreeSome(h, kind, word, 1<<30)
	}
}

// ExactOutside is Class.Outside without its estimates, and so may take time in proportion to the value.
func (o Object) ExactOutside() int {
	class := o.Class()
	n := class.Outside(o)
	if class.OutsideError != nil {
		n += class.OutsideError(o)
	} else if table := o.Table(); table != nil {
		n += table.TableError(o.Heap)
	}
	return n
}
