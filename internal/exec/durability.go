package exec

import (
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/storage/feed"
)

// A client must not see a write that could still be lost, as far as the settings promise that. The obvious way is to
// write and sync each effect before its command unlocks the partitions. That costs a system call or two for each
// command, and everybody who needs those partitions waits for the disk.
//
// Instead, commands run at once and only their replies wait. At the end of a tick the loop calls Flush, so that one
// write and one sync serve all commands of the tick, and those of other loops too (group commit). If the feed is not
// durable when Flush returns, the loop puts the tick's output behind a barrier, which is an offset of the feed, and
// goes on with other requests. Package netio sends that output once the DurableStore has reached the offset.
//
// The barrier is the end of the whole feed, even for a tick that has only read. Changes are visible before they are
// durable, so a GET may have seen another loop's SET. That SET entered the feed before it unlocked the key, and so lies
// before the end.
//
// In a quorum group, a majority of the members takes the place of the DurableStore; see durability_group.go.

// DurableStore makes the feed durable. *aof.Writer is one.
type DurableStore interface {
	// Flush starts to make the feed durable up to an offset, and reports whether it
	// already is.
	Flush(upTo uint64) bool
	// Safe is the offset before which the feed is durable.
	Safe() uint64
}

// Durability ties the feed to its DurableStore, if it has one. It is safe for concurrent use.
type Durability struct {
	// Progress fires when the answer to WAIT or WAITAOF may have changed, usually because more of the feed has reached
	// a replica or the disk.
	Progress event.Signal

	feed  *feed.Feed
	store atomic.Pointer[DurableStore]
	group atomic.Pointer[grouped]
}

type grouped struct {
	QuorumGroup
	offsets keyOffsets
}

// SetGroup makes replies wait from now on until the quorum group g has committed the changes that they show. The caller
// has locked all partitions.
func (d *Durability) SetGroup(g QuorumGroup) {
	with := &grouped{QuorumGroup: g}
	with.offsets.noteAll(d.feed.End())
	d.group.Store(with)
}

// Grouped reports whether there is a QuorumGroup.
func (d *Durability) Grouped() bool { return d.group.Load() != nil }

// isExempt reports whether the reply to c can be sent without waiting for a commit, because the command only inspects
// this member. An operator needs such replies most when commits are stuck. The server must be in a quorum group.
func (d *Durability) isExempt(c *command.Ctx) bool {
	return c.Spec.Is(command.NoData) && !c.Nested() && d.group.Load().IsLocal(c)
}

// SetStore sets the store that makes the feed durable from now on.
func (d *Durability) SetStore(s DurableStore) { d.store.Store(&s) }

// enabled reports whether there is a store.
func (d *Durability) enabled() bool { return d.store.Load() != nil }

// Flush starts to make the whole feed durable. If that is not done yet, it returns false
// and the offset to wait for.
func (d *Durability) Flush() (end uint64, done bool) {
	if g := d.group.Load(); g != nil {
		g.Grown()
	}
	s := d.store.Load()
	if s == nil {
		return 0, true
	}
	end = d.feed.End()
	return end, (*s).Flush(end)
}

// reached reports whether the whole feed is as durable as the settings promise.
func (d *Durability) reached() bool {
	if g := d.group.Load(); g != nil {
		return g.Committed() >= d.feed.End() && g.Leased()
	}
	s := d.store.Load()
	return s == nil || (*s).Safe() >= d.feed.End()
}
