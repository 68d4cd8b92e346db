package wal

import (
	"math"

	pb "go.etcd.io/raft/v3/raftpb"
)

// entryOverhead is about how many bytes of memory an entry takes beside its data.
const entryOverhead = 128

// cache holds the last entries of the log.
type cache struct {
	entries []*pb.Entry
	size    int    // in bytes
	limit   int    // in bytes
	applied uint64 // entries after this index are never evicted
}

// first is the index of the oldest entry, or higher than any index if there is none.
func (c *cache) first() uint64 {
	if len(c.entries) == 0 {
		return math.MaxUint64
	}
	return c.entries[0].GetIndex()
}

// add appends consecutive entries, in place of those with the same or a higher index.
func (c *cache) add(entries []*pb.Entry) {
	if len(entries) == 0 {
		return
	}
	for n := len(c.entries) - 1; n >= 0 && c.entries[n].GetIndex() >= entries[0].GetIndex(); n-- {
		c.release(n)
		c.entries = c.entries[:n]
	}
	for _, e := range entries {
		c.size += entryOverhead + len(e.Data)
	}
	c.entries = append(c.entries, entries...)
	c.evict()
}

func (c *cache) evict() {
	for c.size > c.limit && c.first() <= c.applied && len(c.entries) > 0 {
		c.dropOldest()
	}
}

func (c *cache) dropThrough(i uint64) {
	for c.first() <= i {
		c.dropOldest()
	}
}

func (c *cache) dropOldest() {
	c.release(0)
	c.entries = c.entries[1:]
}

func (c *cache) release(n int) {
	c.size -= entryOverhead + len(c.entries[n].Data)
	c.entries[n] = nil
}
