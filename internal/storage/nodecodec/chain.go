package nodecodec

import "sigrun/internal/storage/codec"

// State says how a node is stored, and whether it is in use. It takes StateBits bits.
//
// Used and Idle are the reference bit of the CLOCK algorithm: a pass over the nodes turns Used into Idle, each access
// turns Idle into Used, and the next pass compresses the nodes that are still Idle.
type State uint8

// The values of State. Any change of a node makes it Used.
const (
	Used State = iota
	Idle
	Incompressible // plain, and known not to shrink
	Compressed

	StateBits = 2
)

// Position identifies a node of a Chain, in a way that the Chain chooses. The zero Position stands for no node. Only
// the hand in Status stays valid when the value changes.
type Position [2]uint64

// Node is a view of one node, which is valid until the value changes.
type Node struct {
	State State
	Plain []byte           // the contents, unless the node is compressed
	Frame codec.Frame      // the contents, if the node is compressed
	Reads *codec.ReadCount // nil unless the node is compressed
}

// Length returns the length in bytes of the uncompressed contents.
func (n Node) Length() int { return len(n.Plain) + n.Frame.Length }

// Status is the part of a value's root that concerns its compressed nodes. The zero value is ready. The structure
// maintains Saved, and keeps Hand valid. The rest belongs to the code that compresses.
type Status struct {
	Saved int64    // the sum of Saved over the compressed nodes
	Hand  Position // the node that was visited last; may be zero

	Left      uint32 // how many more nodes the present pass visits; 0 between passes
	PassEnded uint32 // when the last pass ended, in Unix milliseconds modulo 2^32

	InUse    bool // a node was needed again after it had been compressed
	Gaps     bool // there may be plain nodes between compressed ones, which only a pass finds
	Thorough bool // the present pass has spared no node, so it ends the gaps
}

// Chain is the sequence of nodes of one value. None of its methods counts as an access to a node, or changes what the
// value holds.
type Chain interface {
	// Len returns the number of nodes.
	Len() int
	// PlainSize returns about how many bytes the value would take if no node were compressed.
	PlainSize() int
	// Status returns the value's status, to read and to change.
	Status() *Status
	// End returns the first node, or the last one if back is set. It returns zero if there is no node.
	End(back bool) Position
	// Beside returns the node after p, or the one before p if back is set. It returns zero if there is none.
	Beside(p Position, back bool) Position
	// Node returns the node at p.
	Node(p Position) Node
	// Mark sets the state of a plain node to one that is not Compressed.
	Mark(p Position, s State)
	// Compress replaces the block of a plain or compressed node with a copy of f, a frame of the same contents.
	Compress(p Position, f codec.Frame)
	// Expand makes a compressed node plain.
	Expand(p Position)
}

// MaxShort is the size in bytes up to which a collection is short. It is then compressed as a whole if it has a flat
// form, and otherwise in all its nodes. Reading one element of a flat form takes up to about 100 µs at this size.
const MaxShort = 64 << 10

// IsEnd reports whether p is the first or the last node of c.
func IsEnd(c Chain, p Position) bool { return p == c.End(false) || p == c.End(true) }

// mayCompress reports whether the node at p is plain, and may be compressed. The ends of a long value may not.
func mayCompress(c Chain, p Position) bool {
	n := c.Node(p)
	isEndOfLong := c.PlainSize() > MaxShort && IsEnd(c, p)
	return n.State != Compressed && 0 < n.Length() && n.Length() <= codec.MaxLength && !isEndOfLong
}

// CompressAll compresses all nodes of c that may be compressed, even if that saves nothing. It is for tests.
func CompressAll(c Chain, e *codec.Encoder, a codec.Audience) {
	for p := c.End(false); p != (Position{}); p = c.Beside(p, false) {
		if mayCompress(c, p) {
			c.Compress(p, e.EncodeAnyway(a, c.Node(p).Plain))
		}
	}
}
