// Package pathhash implements the path hash type: a map from paths, which are any bytes, to hashes.
//
// A radix tree orders the paths, and answers the questions about prefixes. The value of each path names an ordinary
// hash, whose fields never expire.
//
//	root: | radix.Tree | bytes u64 | largest u64 | frozen u64 |
//
// Invariants: (1) each path has a field; (2) bytes is the sum of hashSize over all paths, and none of them
// exceeds largest; (3) while frozen is set, preserve is called before a path is added, changed or removed.
package pathhash

import (
	"bytes"
	"encoding/binary"
	"iter"

	"sigrun/internal/datatype/hash"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/radix"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// MaxPath is the length of the longest path, in bytes.
const MaxPath = radix.MaxKey

// Offsets in the root.
const (
	atBytes   = radix.HeaderSize
	atLargest = atBytes + 8
	atFrozen  = atLargest + 8
	rootSize  = atFrozen + 8
)

// PathHash is a view of a path hash. The hashes that it returns are for reading, and valid until its next change.
type PathHash struct {
	heap *offheap.Heap
	root offheap.Ref
}

// Is reports whether o is a path hash.
func Is(o value.Object) bool { return o.Rec.Kind() == value.KindPathHash }

// Of is the path hash that o holds.
func Of(o value.Object) PathHash { return at(o.Heap, o.Root()) }

func at(h *offheap.Heap, root offheap.Ref) PathHash { return PathHash{h, root} }

// New returns an empty path hash, which the caller has to store or free.
func New(h *offheap.Heap) PathHash {
	p := PathHash{h, h.Alloc(rootSize, offheap.Values)}
	clear(p.header())
	return p
}

// Word returns the reference to the path hash that is stored in its key's record.
func (p PathHash) Word() uint64 { return uint64(p.root) }

func (p PathHash) header() []byte { return p.heap.Space().Bytes(p.root, rootSize) }

func (p PathHash) tree() *radix.Tree { return radix.Open(p.heap, p.root) }

func (p PathHash) hashBytes() int { return int(binary.LittleEndian.Uint64(p.header()[atBytes:])) }

func (p PathHash) largest() int { return int(binary.LittleEndian.Uint64(p.header()[atLargest:])) }

// resize counts a path whose hashSize has changed. That is 0 for a path that does not exist.
func (p PathHash) resize(from, to int) {
	others := p.hashBytes() - from
	binary.LittleEndian.PutUint64(p.header()[atBytes:], uint64(others+to))
	p.setLargest(max(min(p.largest(), others), to))
}

// setLargest also tells the heap, since a path is saved whole.
func (p PathHash) setLargest(size int) {
	p.heap.ResizePiece(p.largest(), size)
	binary.LittleEndian.PutUint64(p.header()[atLargest:], uint64(size))
}

// pack makes a value of the tree out of a hash's kind and block.
func pack(h hash.Hash) uint64 { return uint64(h.Kind)<<offheap.RefBits | h.Word }

func (p PathHash) unpack(v uint64) hash.Hash {
	return hash.Hash{Heap: p.heap, Kind: dict.Kind(v >> offheap.RefBits), Word: v & (1<<offheap.RefBits - 1)}
}

// hashSize estimates the bytes of h in constant time.
func hashSize(h hash.Hash) int {
	const slotSize = 8 // what a field takes in a table, on average
	size := h.Heap.Size(offheap.Ref(h.Word))
	if h.Kind != value.KindHashPack {
		size += h.TextSize() + h.Len()*slotSize
	}
	return size
}

// Count returns the number of paths that begin with prefix.
func (p PathHash) Count(prefix []byte) int { return p.tree().Count(p.heap, prefix) }

// Fields returns the hash of a path.
func (p PathHash) Fields(path []byte) (h hash.Hash, ok bool) {
	v := p.tree().Get(p.heap, path)
	return p.unpack(v), v != 0
}

// Prefixes yields the lengths and the hashes of the paths that are prefixes of query, shortest first.
func (p PathHash) Prefixes(query []byte) iter.Seq2[int, hash.Hash] {
	return func(yield func(int, hash.Hash) bool) {
		for length, v := range p.tree().Prefixes(p.heap, query) {
			if !yield(length, p.unpack(v)) {
				return
			}
		}
	}
}

// Paths yields the paths that begin with prefix in order, with their hashes. It starts at start, which begins with
// prefix too. A path is valid until the next one.
func (p PathHash) Paths(prefix, start []byte) iter.Seq2[[]byte, hash.Hash] {
	return func(yield func([]byte, hash.Hash) bool) {
		for path, v := range p.tree().From(p.heap, start) {
			if !bytes.HasPrefix(path, prefix) || !yield(path, p.unpack(v)) {
				return
			}
		}
	}
}

// Successor returns the least path that is greater than path, whether or not it exists.
func Successor(path []byte) []byte { return append(bytes.Clone(path), 0) }

// Set sets fields of a path. pairs has at least one field, each followed by its value. The path has at most MaxPath
// bytes.
func (p PathHash) Set(limits *value.Limits, path []byte, pairs [][]byte) {
	p.edit(path, func(h hash.Hash) hash.Hash {
		h.Prepare(limits, pairs)
		for i := 0; i < len(pairs); i += 2 {
			h.Set(limits, pairs[i], pairs[i+1], hash.NoExpiry)
		}
		return h
	})
}

// Remove removes fields of a path, and the path with its last field. It returns how many fields it has found.
func (p PathHash) Remove(path []byte, fields [][]byte) (n int) {
	p.edit(path, func(h hash.Hash) hash.Hash {
		for _, field := range fields {
			if h.Remove(field) {
				n++
			}
		}
		return h
	})
	return n
}

// edit lets change work on the hash of a path, which is empty if the path is new. The path exists afterwards if the
// hash has fields.
func (p PathHash) edit(path []byte, change func(hash.Hash) hash.Hash) {
	p.preserve(path)
	h, existed := p.Fields(path)
	var size int
	if existed {
		size = hashSize(h)
	} else {
		h = hash.New(p.heap)
	}
	before := pack(h)
	h = change(h)

	if h.Len() == 0 {
		h.Free()
		p.resize(size, 0)
		if existed {
			p.tree().Delete(p.heap, path)
		}
		return
	}
	p.resize(size, hashSize(h))
	if !existed || pack(h) != before {
		p.tree().Put(p.heap, path, pack(h))
	}
}

// Delete removes a path. It returns 1, or 0 if there is none.
func (p PathHash) Delete(path []byte) int {
	h, ok := p.Fields(path)
	if !ok {
		return 0
	}
	p.preserve(path)
	p.tree().Delete(p.heap, path)
	p.free(h)
	return 1
}

// DeletePrefix removes the paths that begin with prefix, and returns their number.
func (p PathHash) DeletePrefix(prefix []byte) int {
	if p.frozen() {
		for path := range p.Paths(prefix, prefix) {
			p.preserve(path)
		}
	}
	return p.tree().DeletePrefix(p.heap, prefix, func(v uint64) (done bool) {
		p.free(p.unpack(v))
		return true
	})
}

func (p PathHash) free(h hash.Hash) {
	p.resize(hashSize(h), 0)
	h.Free()
}
