// Package nodecodec compresses single nodes of a long list or stream, with the codec that compresses whole values.
//
// A structure keeps a State and the ref of a block for each node. The block of a compressed node holds a frame, and
// only this package looks into it. The structure reads such a node with Read, and calls Expand before it changes the
// node. It also implements Chain, through which package server/compress finds and compresses the idle nodes.
//
// All functions need exclusive use of the heap that they are given.
package nodecodec

import (
	"encoding/binary"
	"sync"
	"weak"

	"sigrun/internal/storage/codec"
	"sigrun/internal/sys/offheap"
)

// Shared is what the compressed nodes of one offheap.Space share. It is safe for concurrent use.
type Shared struct {
	Codec  *codec.Codec
	Policy Policy
}

// Policy decides when a node may be plain again.
type Policy interface {
	// AdmitNode counts a read or an edit that has to decode f, and reports whether the node may become plain.
	AdmitNode(h *offheap.Heap, f codec.Frame, uses *codec.ReadCount, edit bool) bool
}

func sharedOf(h *offheap.Heap) *Shared { return h.Space().CompressedNodes.(*Shared) }

// The block of a compressed node is a header of these fields, and then the frame's body.
const (
	atLength     = 0 // uncompressed length, u32
	atBodyLength = 4 // u32
	atDictionary = 8
	atReads      = 9 // a codec.ReadCount
	headerSize   = 11
)

func headerOf(h *offheap.Heap, block offheap.Ref) []byte { return h.Space().Bytes(block, headerSize) }

// Store returns a new block that holds a copy of f. The caller must pass it to Free or Expand in the end.
func Store(h *offheap.Heap, f codec.Frame) (block offheap.Ref) {
	size := headerSize + len(f.Body)
	block = h.AllocString(size)
	b := h.Space().Bytes(block, size)
	binary.LittleEndian.PutUint32(b[atLength:], uint32(f.Length))
	binary.LittleEndian.PutUint32(b[atBodyLength:], uint32(len(f.Body)))
	b[atDictionary] = f.Dictionary
	clear(b[atReads:headerSize])
	copy(b[headerSize:], f.Body)
	sharedOf(h).Codec.Retain(f)
	h.Account.Add(offheap.Saved, f.Saved())
	return block
}

// Frame returns a view of the frame in a block from Store.
func Frame(h *offheap.Heap, block offheap.Ref) codec.Frame {
	header := headerOf(h, block)
	size := headerSize + int(binary.LittleEndian.Uint32(header[atBodyLength:]))
	return codec.Frame{
		Body:       h.Space().Bytes(block, size)[headerSize:],
		Length:     int(binary.LittleEndian.Uint32(header[atLength:])),
		Dictionary: header[atDictionary],
	}
}

// CompressedNode returns a view of the node in a block from Store.
func CompressedNode(h *offheap.Heap, block offheap.Ref) Node {
	return Node{State: Compressed, Frame: Frame(h, block), Reads: (*codec.ReadCount)(headerOf(h, block)[atReads:])}
}

// Saved returns by how many bytes a block from Store is smaller than the node's contents.
func Saved(h *offheap.Heap, block offheap.Ref) int64 {
	return int64(Frame(h, block).Length - h.Size(block))
}

// Free frees a block from Store.
func Free(h *offheap.Heap, block offheap.Ref) {
	f := Frame(h, block)
	sharedOf(h).Codec.Release(f)
	h.Account.Add(offheap.Saved, -f.Saved())
	h.Free(block, offheap.Values)
}

// cacheOf returns the cache of h. The heap holds it weakly, so the garbage collector frees an unused cache.
func cacheOf(h *offheap.Heap) *codec.Cache {
	if held, ok := h.DecodedNodes.(weak.Pointer[codec.Cache]); ok {
		if cache := held.Value(); cache != nil {
			return cache
		}
	}
	cache := new(codec.Cache)
	h.DecodedNodes = weak.Make(cache)
	return cache
}

// Read returns the contents of a compressed node for a command. They must not be changed, and are valid until Read is
// called for another node of the same heap. If ok is false, the node is read so often that the caller should expand it
// instead. status is that of the node's value.
func Read(h *offheap.Heap, block offheap.Ref, status *Status) (contents []byte, ok bool) {
	s, cache, f := sharedOf(h), cacheOf(h), Frame(h, block)
	if cached := cache.Find(s.Codec, f); cached != nil {
		return cached, true
	}
	if !h.Peeking && s.Policy.AdmitNode(h, f, CompressedNode(h, block).Reads, false) {
		status.InUse = true
		return nil, false
	}
	return cache.Decode(s.Codec, f), true
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// With calls use with the contents of a compressed node, which are valid until use returns and must not be changed. It
// does not count as a read, so it suits snapshots. use must not call Read.
func With(h *offheap.Heap, block offheap.Ref, use func(contents []byte)) {
	c, f := sharedOf(h).Codec, Frame(h, block)
	if contents := cacheOf(h).Find(c, f); contents != nil {
		use(contents)
		return
	}
	buf := buffers.Get().(*[]byte)
	*buf = c.Decode((*buf)[:0], f)
	use(*buf)
	buffers.Put(buf)
}

// Expand frees the block of a compressed node, and returns the plain block that store has made of its contents.
func Expand(h *offheap.Heap, block offheap.Ref, store func(contents []byte) offheap.Ref) (plain offheap.Ref) {
	With(h, block, func(contents []byte) { plain = store(contents) })
	Free(h, block)
	return plain
}

// Edit covers a change of a compressed node, which is compressed again afterwards unless there is room. The zero value
// needs no End.
type Edit struct {
	recompress bool
	uses       codec.ReadCount // what the node has counted, so that steady use is noticed
}

// BeginEdit is called before the compressed node in block is expanded. status is that of the node's value.
func BeginEdit(h *offheap.Heap, block offheap.Ref, status *Status) Edit {
	n := CompressedNode(h, block)
	mayStay := sharedOf(h).Policy.AdmitNode(h, n.Frame, n.Reads, true)
	status.InUse = status.InUse || mayStay
	return Edit{!mayStay, *n.Reads}
}

// NeedsEnd reports whether the caller has to call End.
func (e Edit) NeedsEnd() bool { return e.recompress }

// End is called after the change, if NeedsEnd is true, for each node that now holds a part of the edited one. That is
// the node at p of c, whose heap is h. The keyspace has set h.EditedAudience.
func (e Edit) End(h *offheap.Heap, c Chain, p Position) {
	if !mayCompress(c, p) {
		return
	}
	sharedOf(h).Codec.EncodeOne(codec.Audience(h.EditedAudience), c.Node(p).Plain, func(f codec.Frame) {
		c.Compress(p, f)
		*c.Node(p).Reads = e.uses
	})
}

// CompressNodes compresses the nodes of c that shrink. h is the heap of c.
func CompressNodes(h *offheap.Heap, c Chain) {
	for p := c.End(false); p != (Position{}); p = c.Beside(p, false) {
		Edit{}.End(h, c, p)
	}
}
