package exec

import (
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// In a quorum group an effect is durable when a majority has synced it, which takes a round trip. Under a steady load
// of writes the end of the feed is never committed, so a barrier at the end would add that round trip to every read.
//
// Most commands use only the keys that they name, and need to wait only for the last change of those keys. An offset in
// each record would cost memory for every key, and a deleted key has no record. So keyOffsets keeps the offsets in a
// table of fixed size, indexed by the key's hash. A write that may change keys it does not name raises the offset of
// all keys, and a command that may read such keys waits for the whole feed.

// QuorumGroup is the Raft group that decides, in place of the DurableStore, when output may be sent. By default, all
// output waits for the end of the feed; see netio.Server.SetGuard. Only StepDown may block.
type QuorumGroup interface {
	// Grown says that the feed may have grown.
	Grown()
	// Appended is called after each write, before its partitions are unlocked. It may set state.Throttled.
	Appended()
	// Confirm returns a barrier for the replies of a tick. Once that is released, the server is known to have been
	// the leader after their requests arrived. since is the end of the feed when the tick began. The barrier is 0 if
	// a lease proves it already.
	Confirm(since uint64) (barrier uint64)
	// Leased reports whether a lease proves that this server is the leader, so that Confirm would return 0.
	Leased() bool
	// Committed is the offset before which the feed is committed.
	Committed() uint64
	// IsLocal reports whether the command is addressed to this particular member, rather than to the group's current
	// leader.
	IsLocal(c *command.Ctx) bool
	// StepDown sends the output so far, and then ends this server's leadership. From its return on, scripts must end,
	// and nothing that enters the feed is committed. It blocks for a bounded time. The caller holds no worker lock.
	StepDown(reason string)
}

// keySlots is the size of the table in keyOffsets.
const keySlots = 1 << 16

// keyOffsets knows for each key an offset of the feed after which it has not changed. A reply about some keys need only
// wait for that. Keys share slots by their hash, so the offset may be later than necessary, but never earlier.
//
// A writer notes its keys before it unlocks their partitions. It is safe for concurrent use.
type keyOffsets struct {
	floor atomic.Uint64 // minimum offset for all keys; raised by noteAll
	slots [keySlots]atomic.Uint64
}

// of returns the offset after the last change of any of the keys.
func (o *keyOffsets) of(keys []keyspace.Key) uint64 {
	offset := o.floor.Load()
	for i := range keys {
		offset = max(offset, o.slots[keys[i].Hash%keySlots].Load())
	}
	return offset
}

// note records that the key with the given hash was changed by an effect that ends at feed offset end.
func (o *keyOffsets) note(hash, end uint64) { raise(&o.slots[hash%keySlots], end) }

// noteAll records a change that may concern any key.
func (o *keyOffsets) noteAll(end uint64) { raise(&o.floor, end) }

// raise sets at to n unless it is higher already. Writers that hold different partitions may get here in any order.
func raise(at *atomic.Uint64, n uint64) {
	for old := at.Load(); old < n && !at.CompareAndSwap(old, n); {
		old = at.Load()
	}
}

// usesOnlyItsKeys reports whether a command reads and changes nothing but the keys among its arguments. When in doubt
// it says no.
func usesOnlyItsKeys(c *command.Ctx) bool {
	const usesOthers = command.UndeclaredKeys | command.IndexedKeys | command.LinkedKeys | command.SideEffects
	spec := c.Spec
	return len(c.Keys) > 0 && spec.Any(command.ReadOnly|command.Write) && !spec.Any(usesOthers) &&
		!spec.NeedsAllPartitions(c.Argv)
}

// changedKeys is the keys of the effects that have yet to enter the feed.
type changedKeys struct {
	hashes []uint64
	all    bool
}

// maxChangedKeys is the most keys that are recorded individually for one command or transaction. Beyond that, all keys
// count as changed.
const maxChangedKeys = 4096

func (k *changedKeys) addCommand(c *command.Ctx) {
	switch {
	case c.Outcome.Changes == 0 && c.Spec.Is(command.PubSub): // a message changes no key
	case !usesOnlyItsKeys(c):
		k.all = true
	default:
		for i := range c.Keys {
			k.add(c.Keys[i].Hash)
		}
	}
}

func (k *changedKeys) add(hash uint64) {
	k.all = k.all || len(k.hashes) == maxChangedKeys
	if !k.all {
		k.hashes = append(k.hashes, hash)
	}
}

// appended records in offsets that the effects on these keys end at feed offset end, and then empties k.
func (k *changedKeys) appended(offsets *keyOffsets, end uint64) {
	for _, hash := range k.hashes {
		offsets.note(hash, end)
	}
	if k.all {
		offsets.noteAll(end)
	}
	k.hashes, k.all = k.hashes[:0], false
}
