package quorum

import (
	"fmt"
	"math"
	"slices"

	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/wal"
)

// founding bootstraps a new group with this server as the only voter. The first snapshot comes from the server's data
// files, from the keyspace that it is serving, or in a recovery from its whole log. The other members then join as
// empty servers.
//
// The methods that other parts of the node call accept a nil receiver, except for recovers.
type founding struct {
	n        *Node
	done     func(error) // Node.Recover's callback; nil unless this is a recovery
	prepared bool        // in a recovery: the whole log counts as committed
	limit    uint64      // in a recovery: the log offset at which replay has failed; later writes are dropped
	identity wal.Identity
	writing  bool
}

func newFounding(n *Node, done func(error)) *founding {
	r := n.cfg.Random
	group := fmt.Sprintf("%016x%016x%08x", r.Uint64(), r.Uint64(), r.Uint64()>>32)
	f := &founding{n: n, done: done, limit: math.MaxUint64, identity: wal.Identity{Group: group, Member: uint64(n.id)}}
	if f.recovers() {
		f.identity.Member = uint64(n.cfg.newID())
	}
	n.noticef("Creating the group %.8s.", group)
	return f
}

func (f *founding) recovers() bool { return f.done != nil }

// loadsFiles reports whether the data have to come from the server's own files.
func (f *founding) loadsFiles() bool { return f != nil && !f.recovers() }

func (f *founding) cancel() {
	if f == nil {
		return
	}
	f.n.founding = nil
	if f.recovers() {
		f.n.do(Answer{f.done, ErrNoData})
	}
}

// snapshotFailed aborts a recovery, because the other members are blocked until it ends. This server then returns to
// the old group. An ordinary bootstrap keeps retrying instead.
func (f *founding) snapshotFailed(cause error) {
	if f == nil || !f.recovers() {
		return
	}
	n := f.n
	n.founding = nil
	n.do(Answer{f.done, fmt.Errorf("nothing has changed, because the new group's snapshot has failed: %w", cause)})
	n.data.discard() // the keyspace may hold writes that were never committed
	if err := n.resume(); err != nil {
		n.repairs.readFailed(err)
	}
}

func (f *founding) advance() {
	if f == nil || f.writing {
		return
	}
	n := f.n
	switch {
	case f.recovers() && !f.prepared:
		f.takeWholeLog()
	case !f.hasData():
	case n.snapshots.own != nil:
		f.write()
	case !n.snapshots.busy():
		meta := snapshotMeta{Metadata: f.metadata()}
		n.snapshots.take(wal.Snapshot{Index: n.committed.index + 1, Term: n.log.State().Term + 1, Meta: mustJSON(meta)})
	}
}

// takeWholeLog treats every entry as committed, because the old group may have acknowledged it to a client.
func (f *founding) takeWholeLog() {
	n := f.n
	if !n.disk.idle() {
		return
	}
	f.prepared = true
	last, _ := n.log.LastIndex() // LastIndex never fails
	if err := n.committed.replay(n.log, last); err != nil {
		n.repairs.readFailed(err)
	}
}

// replayLimit is the offset from which on effects must not be applied.
func (f *founding) replayLimit() uint64 {
	if f == nil {
		return math.MaxUint64
	}
	return f.limit
}

// replayFailed makes the next replay end before the effect that has failed.
func (f *founding) replayFailed(r Result) {
	if !f.prepared { // a snapshot from the leader may still be being written, and cover the failed effect
		return
	}
	f.limit = r.Offset
	f.n.warnf("The write at offset %d cannot be replayed: %v. The new group starts with the data before that offset, "+
		"and loses %d bytes of writes.", r.Offset, r.Err, f.n.committed.end-r.Offset)
}

// hasData reports whether the keyspace holds all that the new group begins with.
func (f *founding) hasData() bool {
	d := &f.n.data
	if f.recovers() {
		return d.job == nil && d.state == following && d.read.index >= f.n.committed.index
	}
	return d.state == clean || d.state == standalone
}

func (f *founding) metadata() *Metadata {
	n := f.n
	meta := &Metadata{Layout: n.cfg.Layout, Serves: n.data.state == standalone, Index: n.committed.index + 1}
	meta.Level = n.cfg.Level
	if f.recovers() {
		old := n.committed.meta
		meta.Level = old.Level
		meta.Shared = n.recoverer.sharedForNewGroup(meta.Index)
		meta.Replaces = append(slices.Clone(old.Replaces), recovery.Origin(n.group))
		meta.Serves = true // the other machines may be gone for long
		for _, m := range old.Members {
			meta.put(Member{Addr: m.Addr})
		}
	} else {
		for _, addr := range n.cfg.Members {
			meta.put(Member{Addr: addr})
		}
	}
	meta.put(Member{Addr: n.self, ID: ID(f.identity.Member), Voter: true})
	return meta
}

// write replaces the log by the first snapshot, in one atomic step.
func (f *founding) write() {
	n, staged, log := f.n, f.n.snapshots.own, f.n.log
	n.snapshots.own, f.writing = nil, true
	state := wal.State{Term: staged.Term, Commit: staged.Index}
	n.disk.run(staged, func() error { return log.Restart(f.identity, state, staged) }, func() {
		if err := n.resume(); err != nil {
			n.repairs.readFailed(err)
			return
		}
		n.snapshots.reset()
		n.data.restartAt(n.committed.position, staged.Offset)
		if n.data.state == following {
			n.data.state = clean // triggers a Follow job for the new group
		}
		n.founding, n.data.recovery = nil, f.done
	})
}
