package zsetcmd

import (
	"bytes"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/zset"
)

// This file builds the effects of commands that another server lacks, or might execute differently.

var wordUnlink, wordZAdd, wordZRem = []byte("UNLINK"), []byte("ZADD"), []byte("ZREM")

// effectMembers is the most members that one effect names.
const effectMembers = 512

// copyMembers returns n members from a rank on, which in reverse is counted from the last one. They stay valid when s
// changes. No score is -0, which only some forms of a set can hold.
func copyMembers(s *zset.Set, from, n int, reverse bool) []zset.Element {
	members := make([]zset.Element, 0, n)
	for it := s.Iter(from, n, reverse); it.Next(); {
		members = append(members, zset.Element{Member: bytes.Clone(it.Member()), Score: shown(it.Score())})
	}
	return members
}

// PropagateStored records that s, which may be empty, replaces the value of key. The command itself is not recorded.
func PropagateStored(c *command.Ctx, key []byte, s *zset.Set) {
	if !c.Propagating() {
		return
	}
	c.Effect(wordUnlink, key)
	for from := 0; from < s.Len(); from += effectMembers {
		propagateAdded(c, key, copyMembers(s, from, min(effectMembers, s.Len()-from), false))
	}
}

// propagateAdded records that key has got these members, with their scores.
func propagateAdded(c *command.Ctx, key []byte, members []zset.Element) {
	for part := range slices.Chunk(members, effectMembers) {
		line := [][]byte{wordZAdd, key}
		for _, e := range part {
			line = append(line, num.AppendDouble(nil, e.Score), e.Member)
		}
		c.Effect(line...)
	}
}

// propagateRemoved records that key has lost these members.
func propagateRemoved(c *command.Ctx, key []byte, members []zset.Element) {
	for part := range slices.Chunk(members, effectMembers) {
		line := [][]byte{wordZRem, key}
		for _, e := range part {
			line = append(line, e.Member)
		}
		c.Effect(line...)
	}
}
