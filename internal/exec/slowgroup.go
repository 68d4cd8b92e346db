package exec

import (
	"cmp"
	"slices"
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/internal/batch"
	"sigrun/internal/exec/internal/preempt"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/keyspace/locking"
)

// A primary runs slow writes on different partitions side by side. A replica that applies them one after the other
// needs several seconds for each second of the primary, and falls ever further behind.
//
// The obvious remedy is to divide the batch as applypool.go does for quick writes. But that stops all loops until the
// last apply worker is done, so even PING would wait for the slow writes. Nor can each apply worker simply lock and
// unlock as it goes: a client would see a later write while an earlier one is still running, a state that the primary
// never had.
//
// So a replica applies a group of slow writes as one transaction. A group is a stretch of the stream that begins and
// ends with a slow write, and includes the quick writes in between.
//
//  1. planGroup gives each slow write an apply worker. A quick write goes to the apply worker that has its partitions.
//  2. The lead detaches. It keeps a detached lock until the group's bytes are in the feed, so nobody can lock all
//     partitions while the data is ahead of the feed.
//  3. Each apply worker locks all partitions of its share, and detaches too. Taken together, the apply workers do not
//     lock in ascending order, so waiting could deadlock. If a partition is stalled, the lead applies the first write
//     alone instead.
//  4. The apply workers run. They share one worker lock, as the workers of a loop do, and leave it while a slow handler
//     runs.
//  5. Only when all apply workers are done does any of them unlock.
//
// A client therefore sees either none or all of a group. It waits only if it needs one of the group's partitions, and
// for about the time of the slowest write, since an apply worker takes only one.
//
// Keyspace events, MONITOR, blocked clients and search indexes show changes to clients that hold no partition. While
// any of those is in use, no group runs. A client that subscribes after step 3 hears nothing of the group, as if the
// whole group had run at that step.
//
// This raises what a replica can apply, but does not bound its lag. Each server has its own hash seed, so writes that
// overlapped on the primary may share a partition here.

// slowCommands predicts which writes will be slow, since the stream does not say. It maps each recently slow command to
// the number of quick calls left until its entry is removed. The worker lock of the pool guards it.
type slowCommands map[*command.Spec]int

// forgetAfter is how many consecutive quick calls it takes until a command is no longer predicted to be slow. A wrong
// prediction costs a few microseconds for waking an apply worker.
const forgetAfter = 16

// record notes how long a command has taken. A nil map records nothing.
func (s slowCommands) record(cmd *batch.Command, elapsed time.Duration) {
	switch {
	case s == nil || !mayBeSlow(cmd):
	case elapsed >= preempt.Limit:
		s[cmd.Spec] = forgetAfter
	case s[cmd.Spec] > 1:
		s[cmd.Spec]--
	default:
		delete(s, cmd.Spec)
	}
}

func mayBeSlow(cmd *batch.Command) bool {
	return cmd.Kind == batch.Change && cmd.Spec.Preemptible(len(cmd.Argv))
}

func (s slowCommands) expects(cmd *batch.Command) bool { return mayBeSlow(cmd) && s[cmd.Spec] > 0 }

// quickPrefix returns the number of commands before the first command or transaction that is expected to be slow.
func (s slowCommands) quickPrefix(commands []batch.Command) int {
	if len(s) == 0 {
		return len(commands)
	}
	for start, unit := range batch.Units(commands) {
		for i := range unit {
			if s.expects(&unit[i]) {
				return start
			}
		}
	}
	return len(commands)
}

// partitionSets is a union-find structure of the partitions that have to go to the same apply worker, because a unit
// uses them together. The zero value has each partition in a set of its own.
type partitionSets [keyspace.MaxPartitions]partitionSet

type partitionSet struct {
	parent *partitionSet // nil for the root, which stands for the set
	worker *applyWorker  // in a root: the apply worker of the set's slow write, or nil
}

// join unites the sets of the keys' partitions, and returns the result. It returns nil if two of those sets have a slow
// write. Without keys it returns a new set.
func (sets *partitionSets) join(ks *keyspace.Keyspace, keys []keyspace.Key) (root *partitionSet) {
	if len(keys) == 0 {
		return new(partitionSet)
	}
	for _, k := range keys {
		other := &sets[ks.WorkerFor(k, ks.Partitions())]
		for other.parent != nil {
			other = other.parent
		}
		switch {
		case root == nil || root == other:
			root = other
		case other.worker == nil:
			other.parent = root
		case root.worker == nil:
			root.parent, root = other, other
		default:
			return nil
		}
	}
	return root
}

// planGroup finds the longest group that commands begins with, and fills the shares of its apply workers. It returns
// those apply workers and the number of commands, or nil and 0 if it finds no two slow writes that can run side by
// side.
func (p *applyPool) planGroup(commands []batch.Command) (group applyWorkers, n int) {
	ks := p.lead.w.engine.Keyspace
	var sets partitionSets
	for start, unit := range batch.Units(commands) {
		if len(group) == p.cpus || slices.ContainsFunc(unit, p.reachesBeyondKeys) {
			break
		}
		set := sets.join(ks, p.lead.keysOf(unit))
		isSlow := p.slow.quickPrefix(unit) == 0
		if set == nil || isSlow && set.worker != nil {
			break
		}
		if isSlow {
			set.worker = p.worker(1 + len(group)) // skip the lead, which has to keep its detached lock
			group, n = append(group, set.worker), start+len(unit)
		}
	}
	if len(group) < 2 {
		return nil, 0
	}
	// Only now is the apply worker of a quick write known: a later slow write may need its partition.
	for _, unit := range batch.Units(commands[:n]) {
		set := sets.join(ks, p.lead.keysOf(unit))
		invariant.Assert(set != nil, "a unit of a group needs the partitions of two apply workers")
		aw := cmp.Or(set.worker, group[0])
		aw.share = append(aw.share, unit...)
	}
	return group, n
}

// reachesBeyondKeys reports whether a command has effects that the partitions of its keys do not cover, as PUBLISH has.
func (p *applyPool) reachesBeyondKeys(cmd batch.Command) bool {
	if cmd.Kind != batch.Change {
		return false
	}
	return !writesOnlyItsKeys(cmd.Spec, cmd.Argv) || len(p.lead.findKeys(&cmd)) == 0
}

// runSlow applies the start of commands, whose first command or transaction is expected to be slow. It runs one group
// of slow writes in parallel if it can, and otherwise only that command or transaction. If a command of a group fails,
// none counts as done.
func (p *applyPool) runSlow(commands []batch.Command) (done int, err error) {
	if p.mayGroup() {
		group, n := p.planGroup(commands)
		switch ran, err := p.runGroup(group); {
		case err != nil:
			return 0, err
		case ran:
			return n, nil
		}
	}
	return p.lead.runPreemptibly(commands[:batch.UnitLen(commands)])
}

func (p *applyPool) mayGroup() bool {
	return !p.orderVisible() && !p.lead.w.engine.Keyspace.HasIndexer()
}

// runGroup locks the partitions of all workers in group, runs their commands in parallel, and then unlocks (steps 2 to
// 5 at the top of this file). If ran is false, nothing has changed.
func (p *applyPool) runGroup(group applyWorkers) (ran bool, err error) {
	if len(group) == 0 {
		return false, nil
	}
	invariant.Assert(!p.lead.w.tx.Locks.Held(), "the lead holds partitions that a group may need")
	p.lead.w.turn.detach(locking.Working)
	defer p.lead.w.turn.endSection()
	group.lockShares()
	// Ask mayGroup again, because a client may have blocked on a key before its partition was locked.
	ran = !slices.ContainsFunc(group, (*applyWorker).lacksPartitions) && p.mayGroup()
	if ran {
		err = group.runShares((*applyWorker).runInGroup)
	}
	group.unlockShares()
	return ran, err
}

// runInGroup applies one worker's share of a group of slow writes. The worker is detached and holds its partitions,
// both before and after the call.
func (aw *applyWorker) runInGroup(share []batch.Command) (done int, err error) {
	aw.w.turn.endSection()
	aw.inGroup = true
	done, err = aw.runPreemptibly(share)
	aw.inGroup = false
	invariant.Assert(!aw.lacksPartitions(), "an apply worker has unlocked its partitions before the end of its group")
	aw.w.turn.detach(locking.Working)
	return done, err
}

// lockShares makes each apply worker lock the partitions for its commands and detach. A worker locks nothing if a slow
// command holds one of its partitions.
func (all applyWorkers) lockShares() {
	for _, aw := range all {
		aw.w.turn.workerLock.Lock()
		aw.w.tx.Locks.LockUnlessStalled(aw.keysOf(aw.share))
		aw.w.turn.detach(locking.Working)
	}
}

func (aw *applyWorker) lacksPartitions() bool { return !aw.w.tx.Locks.Held() }

// unlockShares undoes lockShares, and drops the shares that have not run.
func (all applyWorkers) unlockShares() {
	for _, aw := range all {
		aw.w.turn.endSection()
		aw.w.tx.Unlock()
		aw.w.turn.workerLock.Unlock()
		aw.dropShare()
	}
}
