package exec

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/config"
	"sigrun/internal/exec/internal/batch"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/keyspace/locking"
)

// A primary runs writes to different partitions side by side, and a replica that is to keep up has to do the same. But
// its apply workers cannot simply lock and unlock as they go. A client would see a later write while an earlier one is
// still running, a state that the primary never had. Stopping the world would prevent that, but then even PING would
// wait for a slow write.
//
// So a replica applies a stretch of the stream, a group, as one transaction:
//
//  1. The plan gives each partition that the group needs to one apply worker (applyplan.go).
//  2. The lead detaches. It keeps a detached lock until the group's bytes are in the feed, so nobody can lock all
//     partitions while the data is ahead of the feed.
//  3. Each apply worker locks its partitions, and detaches too. Taken together, they do not lock in ascending order, so
//     waiting could deadlock. If a partition is stalled, the lead goes on alone instead.
//  4. The apply workers run, each under a worker lock of its own. They keep their messages.
//  5. When all are done, the messages leave in the order of the stream, and only then does anybody unlock.
//
// A client therefore sees either none or all of a group, and waits only if it needs one of the group's partitions.
// Some clients see changes without a partition:
//
//   - A subscriber gets the same messages in the same order as from one worker. The server's first subscriber hears no
//     keyspace event of a group that has passed step 3.
//   - A search reads only its index. So a write reaches the indexes only after all earlier commands have run, and a
//     transaction stays with one apply worker. Writes that no index covers never wait. A search may so find
//     a key that DBSIZE counts only when the group has ended.
//   - MONITOR and blocked clients need each command in its turn. While there are any, no group runs.
//
// This raises what a replica can apply, but does not bound its lag. Each server has its own hash seed, so writes that
// overlapped on the primary may share a partition here.

// applyGroup is the group that is running.
type applyGroup struct {
	members []*groupMember
	homes   []int16                       // from the plan
	owners  [keyspace.MaxPartitions]int16 // the index in members for each partition, or -1
	indexed bool                          // the server has search indexes

	publishers []*pubsub.Publisher // a reused buffer
}

// groupMember is an apply worker that runs shares of groups.
type groupMember struct {
	*applyWorker
	group      *applyGroup
	partitions []keyspace.Key
	err        error
	calls      uint64 // since the lead last collected them

	_ [64]byte
	// The member has run and indexed its commands before this offset of the input. Only a server with indexes keeps it
	// up to date.
	reached atomic.Int64
	moved   event.Signal
	_       [64]byte
}

// allowsGroups reports whether no client needs each command in its turn.
func (p *applyPool) allowsGroups() bool {
	return !p.lead.w.messages.monitor.active() && p.lead.w.engine.Keyspace.BlockingKeys() == 0
}

// applyPlanned applies the commands of p.plan, or the first of its units, as a group. If ran is false, nothing has
// changed. If a command fails, any of the others may have run.
func (p *applyPool) applyPlanned(commands []batch.Command) (ran bool, err error) {
	lead, g := p.lead.w, &p.group
	if lead.engine.Keyspace.HasIndexer() != p.plan.wholeUnits {
		return false, nil // the lead has released its worker lock since it made the plan
	}
	invariant.Assert(!lead.tx.Locks.Held(), "the lead holds partitions that a group may need")
	g.form(&p.plan, p.members[:p.plan.assign()])
	lead.turn.detach(locking.Working)
	defer g.unlock()
	defer lead.turn.endSection() // with the lead's worker lock, nobody can look at the server between two unlocks
	// Ask again, because a client may have blocked on a key before its partition was locked.
	if !g.lock() || !p.allowsGroups() {
		return false, nil
	}
	announces := lead.engine.Config.Int(config.NotifyKeyspaceEvents) != 0 && !lead.engine.Sessions.Hub.NoSubscribers()
	var running sync.WaitGroup
	for i, m := range g.members {
		m.announces = announces
		running.Go(func() { m.runShare(commands, int16(i)) })
	}
	running.Wait()
	lead.turn.endSection()
	// To a count of the keys, each member is a transaction, and a count that began meanwhile might take only some. This
	// waits until such a count has given up at one of the group's partitions.
	lead.engine.Keyspace.AwaitCount()
	g.publishers = g.publishers[:0]
	for _, m := range g.members {
		g.publishers, err = append(g.publishers, m.w.messages.publisher), cmp.Or(err, m.err)
	}
	pubsub.SendInOrder(g.publishers)
	return true, err
}

// form divides the partitions of a plan among members.
func (g *applyGroup) form(pl *plan, members []*groupMember) {
	g.members, g.homes, g.indexed = members, pl.homes, pl.wholeUnits
	for _, m := range members {
		m.partitions, m.err = m.partitions[:0], nil
		m.reached.Store(0)
	}
	for i := range pl.sets {
		g.owners[i] = int16(pl.workerOf(i))
		if owner := g.owners[i]; owner >= 0 {
			m := members[owner]
			m.partitions = append(m.partitions, keyspace.Key{Hash: m.w.tx.Locks.PartitionHash(i)})
		}
	}
}

// lock makes each member lock its partitions and detach. It reports whether no slow command was in the way.
func (g *applyGroup) lock() (all bool) {
	all = true
	for _, m := range g.members {
		m.w.turn.workerLock.Lock()
		all = all && !m.w.tx.Locks.LockUnlessStalled(m.partitions).Exists()
		m.w.turn.detach(locking.Working)
	}
	return all
}

// unlock undoes lock.
func (g *applyGroup) unlock() {
	for _, m := range g.members {
		m.w.turn.endSection()
		m.w.tx.Unlock()
		m.w.publish()
		m.calls, m.s.Calls = m.calls+m.s.Calls, 0
		m.w.turn.workerLock.Unlock()
	}
}

// runShare applies those of commands that belong to the member with that index. The member is detached and holds its
// partitions, both before and after the call.
func (m *groupMember) runShare(commands []batch.Command, index int16) {
	g := m.group
	for i, home := range g.homes[:len(commands)] {
		if home == noKey && index == 0 || home != noKey && g.owners[home] == index {
			m.share = append(m.share, commands[i])
			if c := &m.share[len(m.share)-1]; c.Kind == batch.Multi && !g.indexed {
				c.Kind = batch.Inert // the rest of the transaction may be in other shares
			}
		}
	}
	m.w.turn.endSection()
	m.w.messages.publisher.Postpone(false) // nobody reads the replies of PUBLISH, so it need not pin its channel
	for rest := m.share; len(rest) > 0 && m.err == nil; {
		var done int
		done, m.err = m.runPreemptibly(rest)
		rest = rest[done:]
	}
	invariant.Assert(m.w.tx.Locks.Held(), "an apply worker has unlocked its partitions before the end of its group")
	m.dropShare()
	m.reach(math.MaxInt64)
	m.w.turn.detach(locking.Working)
}

// beforeUnit is called before each command or transaction, which begins with first.
func (m *groupMember) beforeUnit(first *batch.Command) {
	m.w.messages.publisher.SetOrder(first.End)
	if m.group.indexed {
		m.reach(int64(first.End))
	}
}

func (m *groupMember) reach(offset int64) {
	m.reached.Store(offset)
	m.moved.Fire()
}

// indexInTurn brings the indexes up to date with the member's last unit, once all earlier units of the group have got
// that far. The earliest unit never waits, so the members cannot deadlock.
func (m *groupMember) indexInTurn() {
	own := m.reached.Load()
	isBehind := func(other *groupMember) bool { return other.reached.Load() < own }
	if slices.ContainsFunc(m.group.members, isBehind) {
		m.w.turn.detach(locking.Working) // the others may be slow
		for _, other := range m.group.members {
			other.moved.WaitFor(context.Background(), func() bool { return !isBehind(other) })
		}
		m.w.turn.endSection()
	}
	m.w.tx.FlushJournal()
}
