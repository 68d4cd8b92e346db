package exec

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/exec/internal/batch"
	"sigrun/internal/exec/internal/preempt"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/keyspace"
)

// This file decides how long a group of writes is (applygroup.go), and which apply worker gets which partitions.
//
// The commands of a transaction are planned one by one, since a group appears as a whole anyway. Only a command with
// several keys ties their partitions to one apply worker. Many such commands tie all partitions together, and the
// lead then applies them alone.

// The costs that a plan reckons with.
const (
	// quickCost is the time of a command that is too quick to be timed.
	quickCost = 250 * time.Nanosecond
	// untriedCost is the time of any other command, until it has run.
	untriedCost = preempt.Limit / 20
	// wakeCost is the delay until a sleeping apply worker has begun its share, with room to spare.
	wakeCost = 100 * time.Microsecond
	// indexTurnCost is the delay until an apply worker goes on after it has waited for its turn at the indexes.
	indexTurnCost = 20 * time.Microsecond
)

// commandCosts predicts how long each command takes, since the stream does not say. It is safe for concurrent use.
type commandCosts []atomic.Int64

func newCommandCosts(table *command.Table) commandCosts {
	costs := make(commandCosts, table.Len())
	for i := range costs {
		costs[i].Store(int64(untriedCost))
	}
	return costs
}

// record notes how long a command has taken. A prediction rises at once, and falls slowly. It stays as it is while it
// is about right, so that the apply workers seldom write to a shared cache line. Nil records nothing.
func (costs commandCosts) record(cmd *batch.Command, elapsed time.Duration) {
	if costs == nil || !mayBeSlow(cmd) {
		return
	}
	cost := &costs[cmd.Spec.ID()]
	switch old := time.Duration(cost.Load()); {
	case elapsed > 2*old || elapsed >= preempt.Limit && old < preempt.Limit:
		cost.Store(int64(elapsed))
	case elapsed < old/2:
		cost.Store(int64(old - old/8))
	}
}

// of returns the time to reckon with for a command. All slow commands count as preempt.Limit.
func (costs commandCosts) of(r route) time.Duration {
	if !r.mayBeSlow {
		return quickCost
	}
	return min(max(time.Duration(costs[r.spec].Load()), quickCost), preempt.Limit)
}

// route is what a plan needs to know of a command. It is small, because one goroutine reads those of the whole stream.
type route struct {
	partition int16 // that of the command's only key, or one of the constants below
	spec      uint16
	kind      batch.Kind
	mayBeSlow bool
	mayGrow   bool // it may add far more data than its arguments hold, as SETRANGE or COPY can
}

const (
	noKey      = -1 - iota // the command uses no key, and any apply worker can run it
	manyKeys               // it uses the keys that it names, which may be several
	beyondKeys             // it may use anything, and cannot be part of a group
)

func (p *applyPool) routeOf(cmd *batch.Command) route {
	r := route{partition: noKey, kind: cmd.Kind}
	if cmd.Kind != batch.Change {
		return r
	}
	r.spec, r.mayBeSlow = uint16(cmd.Spec.ID()), mayBeSlow(cmd)
	r.mayGrow = r.mayBeSlow && cmd.Spec.Is(command.DenyOOM)
	isMessage := cmd.Spec.Is(command.PubSub)
	switch i := onlyKey(cmd.Spec, cmd.Argv); {
	case i != 0:
		r.partition = int16(p.lead.w.engine.Keyspace.PartitionOf(keyspace.KeyOf(cmd.Argv[i]).Hash))
	case len(cmd.Spec.Keys) > 0 && (isMessage || writesOnlyItsKeys(cmd.Spec, cmd.Argv)):
		r.partition = manyKeys
	case !isMessage:
		r.partition = beyondKeys
	}
	return r
}

// plan is a stretch of the stream that may become a group.
type plan struct {
	// homes has a partition for each command of the stretch, whose apply worker runs it. It may have noKey for commands
	// before the first key.
	homes []int16
	// wholeUnits says that each transaction goes to one apply worker.
	wholeUnits bool
	slowUnits  []stretch

	// sets is a union-find structure of the partitions that have to go to the same apply worker.
	sets            []partitionTie
	total, heaviest time.Duration // of all commands, and of those of one set
	workers         int
	extraCost       time.Duration // what each command costs more in a group

	roots []int16 // a reused buffer
}

// stretch is a range of commands.
type stretch struct{ start, end int }

type partitionTie struct {
	parent int16         // the partition's own number for the root, which stands for the set
	load   time.Duration // in a root: the time of the set's commands, or 0 if it has none
	worker int           // in a root: the result of assign
}

func (pl *plan) reset(partitions, workers int) {
	pl.homes, pl.sets, pl.slowUnits = pl.homes[:0], pl.sets[:0], pl.slowUnits[:0]
	for i := range partitions {
		pl.sets = append(pl.sets, partitionTie{parent: int16(i)})
	}
	pl.total, pl.heaviest, pl.workers = 0, 0, workers
}

func (pl *plan) root(partition int16) int16 {
	for pl.sets[partition].parent != partition {
		partition = pl.sets[partition].parent
	}
	return partition
}

// pays reports whether a group would be done sooner than the lead alone.
func (pl *plan) pays() bool {
	longestShare := max(pl.heaviest, pl.total/time.Duration(pl.workers))
	return longestShare+wakeCost+time.Duration(len(pl.homes))*pl.extraCost < pl.total
}

// makePlan plans a stretch at the start of commands that may be one group, and returns its length. Clients wait for a
// group, and should not wait for a slow write needlessly. So a group has none or several, and then ends with one.
func (p *applyPool) makePlan(commands []batch.Command, routes []route) int {
	n := p.planLongest(commands, routes)
	slow := p.plan.slowUnits
	switch len(slow) {
	case 0:
		return n
	case 1:
		n = slow[0].start
	default:
		n = slow[len(slow)-1].end
	}
	return p.planLongest(commands[:n], routes[:n])
}

// planLongest plans until there is one slow write for each apply worker, or as much other work.
func (p *applyPool) planLongest(commands []batch.Command, routes []route) (n int) {
	pl, ks := &p.plan, p.lead.w.engine.Keyspace
	pl.reset(ks.Partitions(), p.cpus)
	pl.wholeUnits, pl.extraCost = ks.HasIndexer(), time.Duration(p.indexedShare*float64(indexTurnCost))
	home, inUnit, isSlow := int16(noKey), false, false
	limited := p.lead.w.engine.State.Any(state.MemoryLimit)
	for i, r := range routes {
		cost, fits := p.costs.of(r), true
		switch {
		case !inUnit && pl.total >= time.Duration(p.cpus)*preempt.Limit, r.partition == beyondKeys:
			fits = false
		case limited && r.mayGrow && cost < preempt.Limit:
			fits = false // nobody can make room during a group, and only of slow writes does it have few
		case inUnit && pl.wholeUnits:
		case r.partition >= 0:
			home = pl.root(r.partition)
		case r.partition == manyKeys:
			home, fits = pl.tie(ks, p.lead.keysOf(commands[i:i+1]), home)
		case r.kind == batch.Multi && pl.wholeUnits:
			home, fits = pl.tie(ks, p.lead.keysOf(commands[i:][:batch.UnitLen(commands[i:])]), home)
		}
		if !fits || !pl.add(home, cost) {
			break
		}
		inUnit = r.kind == batch.Multi || inUnit && r.kind != batch.Exec
		isSlow = isSlow || cost == preempt.Limit
		if inUnit {
			continue
		}
		if isSlow {
			pl.slowUnits = append(pl.slowUnits, stretch{n, i + 1})
		}
		n, isSlow = i+1, false
	}
	pl.homes = pl.homes[:n]
	return n
}

// add gives the next command to the set whose root is home, unless that set has enough to do.
func (pl *plan) add(home int16, cost time.Duration) bool {
	if home == noKey {
		pl.heaviest = pl.total + cost // all commands before the first key go to one apply worker
	} else {
		load := pl.sets[home].load + cost
		if load >= 2*preempt.Limit {
			return false
		}
		pl.sets[home].load, pl.heaviest = load, max(pl.heaviest, load)
	}
	pl.homes, pl.total = append(pl.homes, home), pl.total+cost
	return true
}

// tie unites the sets of the keys' partitions, and returns the new root, or otherwise if there are no keys. It refuses
// to spoil a plan that pays by a set with twice an even share.
func (pl *plan) tie(ks *keyspace.Keyspace, keys []keyspace.Key, otherwise int16) (root int16, fits bool) {
	pl.roots = pl.roots[:0]
	var load time.Duration
	for _, k := range keys {
		if r := pl.root(int16(ks.PartitionOf(k.Hash))); !slices.Contains(pl.roots, r) {
			pl.roots, load = append(pl.roots, r), load+pl.sets[r].load
		}
	}
	switch {
	case len(pl.roots) == 0:
		return otherwise, true
	case len(pl.roots) > 1 && load > max(pl.heaviest, 2*pl.total/time.Duration(pl.workers+1)) && pl.pays():
		return otherwise, false
	}
	root = slices.Min(pl.roots)
	for _, r := range pl.roots {
		pl.sets[r] = partitionTie{parent: root}
	}
	pl.sets[root].load = load
	return root, true
}

// assign gives each set that has commands to an apply worker: the heaviest first, and each to the one with the least to
// do. It returns how many apply workers have got any.
func (pl *plan) assign() (workers int) {
	pl.roots = pl.roots[:0]
	for i := range pl.sets {
		if pl.sets[i].load > 0 {
			pl.roots = append(pl.roots, int16(i))
		}
	}
	slices.SortFunc(pl.roots, func(a, b int16) int { return cmp.Compare(pl.sets[b].load, pl.sets[a].load) })
	loads := make([]time.Duration, min(pl.workers, len(pl.roots), 1+int(pl.total/wakeCost)))
	for _, r := range pl.roots {
		idlest := slices.Index(loads, slices.Min(loads))
		pl.sets[r].worker = idlest
		loads[idlest] += pl.sets[r].load
	}
	return len(loads)
}

// workerOf returns the apply worker of a partition after assign, or -1 if no command needs that partition.
func (pl *plan) workerOf(partition int) int {
	if set := &pl.sets[pl.root(int16(partition))]; set.load > 0 {
		return set.worker
	}
	return -1
}

func mayBeSlow(cmd *batch.Command) bool {
	return cmd.Kind == batch.Change && cmd.Spec.Preemptible(len(cmd.Argv))
}
