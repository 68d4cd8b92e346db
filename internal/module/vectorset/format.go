package vectorset

import (
	"math"

	"sigrun/internal/ds/vec"
	"sigrun/internal/storage/rdb"
)

// A set in an RDB file is a sequence of integers and strings, as Redis defines it. Strings are in quotes here:
//
//	set      dimension, count, quantization + M<<8, flags, [input dimension, "matrix"], element...
//	element  "name", ["attributes"], "vector", number of integers in the node, node
//	node     ID, top level + version<<24, level..., scale
//	level    number of links, room for links, ID..., [in version 1: the longest link]
//
// The flags say whether the parts in brackets are there. The levels of a node start with 0. We write nodes of version
// 0, for which Redis finds the longest links itself.
const (
	encodingVersion = 0 // module encoding version; each node has its own version too

	hasProjection = 1 << 0
	hasAttributes = 1 << 1

	mShift           = 8
	nodeVersionShift = 24
	maxNodeVersion   = 1
)

var moduleID = rdb.NewModuleID(typeName, encodingVersion)

// packScale puts the bits of the range above those of the length.
func packScale(s vec.Scale) uint64 {
	return uint64(math.Float32bits(s.Range))<<32 | uint64(math.Float32bits(s.Length))
}

func unpackScale(n uint64) vec.Scale {
	return vec.Scale{
		Length: math.Float32frombits(uint32(n)),
		Range:  math.Float32frombits(uint32(n >> 32)),
	}
}
