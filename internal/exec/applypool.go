package exec

import (
	"fmt"
	"time"

	"sigrun/internal/exec/internal/batch"
	"sigrun/internal/exec/internal/preempt"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// applyPool is the apply workers of an Applier. Usually the first of them, the lead, runs the commands alone. If more
// have arrived than it could run in the time that it takes to wake the others, those run them as a group
// (applygroup.go).
type applyPool struct {
	lead    *applyWorker
	members []*groupMember // empty until a group is first wanted
	cpus    int
	costs   commandCosts
	plan    plan
	routes  []route // a reused buffer
	group   applyGroup
	// alone is how many of the next commands a plan has already left to the lead.
	alone int
	// indexedShare is the share of the recent commands that have changed a search index.
	indexedShare float64
}

const (
	// soloBatch is the most commands that the lead takes in one turn. They fit into the L1 cache.
	soloBatch = 256
	// recentCommands is about how many commands indexedShare remembers.
	recentCommands = 4096
)

// newApplyPool returns a pool with only its lead. The caller has locked all partitions.
func newApplyPool(e *Engine, workerLock *keyspace.WorkerLock, cpus int) *applyPool {
	p := &applyPool{cpus: cpus, costs: newCommandCosts(e.Table)}
	p.lead = p.addWorker(e, workerLock)
	p.lead.announces = true
	return p
}

// addWorker returns a new apply worker. The caller holds the lead's worker lock.
func (p *applyPool) addWorker(e *Engine, workerLock *keyspace.WorkerLock) *applyWorker {
	aw := newApplyWorker(e.addWorker(session.NoWorker, workerLock), stopAtFailure)
	aw.s.Set(session.Primary, true)
	aw.costs = p.costs
	e.Slow.monitor.Watch(workerLock)
	return aw
}

// addMembers creates the apply workers for groups. Each has a worker lock, which makes stopping the world dearer, so a
// replica that keeps up without them has none. The lead's worker lock is released meanwhile.
func (p *applyPool) addMembers() {
	e := p.lead.w.engine
	for len(p.members) < p.cpus {
		var workerLock *keyspace.WorkerLock
		p.lead.w.tx.Locks.WithoutWorkerLock(func() { workerLock = e.Keyspace.NewWorkerLock() })
		m := &groupMember{applyWorker: p.addWorker(e, workerLock), group: &p.group}
		m.member = m
		p.members = append(p.members, m)
	}
}

func stopAtFailure(cmd *batch.Command, reply string) error {
	return cmd.Failed(fmt.Errorf("the command '%s' failed: %s", cmd.Spec.Name, reply))
}

// runPreemptibly is like run, but lets the monitor detach a slow command.
func (aw *applyWorker) runPreemptibly(commands []batch.Command) (done int, err error) {
	aw.w.turn.monitor = &aw.w.engine.Slow.monitor
	defer func() { aw.w.turn.monitor = nil }()
	defer aw.w.turn.monitor.Idle(aw.w.turn.workerLock)
	return aw.run(commands)
}

// finishTurn updates the counters after a turn of that many commands. The calls of all apply workers count for the link
// to the primary.
func (p *applyPool) finishTurn(commands int) {
	p.lead.w.publish()
	indexed := p.lead.indexed
	p.lead.indexed = 0
	for _, m := range p.group.members {
		p.lead.s.Calls, indexed = p.lead.s.Calls+m.calls, indexed+m.indexed
		m.calls, m.indexed = 0, 0
	}
	p.group.members = nil
	p.indexedShare = (p.indexedShare*recentCommands + float64(indexed)) / float64(recentCommands+commands)
	p.alone = max(p.alone-commands, 0)
}

// planTurn returns the first units of commands that the next turn should apply, and whether to do that in a group.
// routes has those of the commands, or is empty. The lead's worker lock may be released meanwhile.
func (p *applyPool) planTurn(commands []batch.Command, routes []route) (units []batch.Command, inGroup bool) {
	if p.alone > 0 || p.cpus == 1 || !p.allowsGroups() || !p.mayPay(commands) {
		return p.forLead(commands), false
	}
	p.addMembers()
	if len(routes) == 0 {
		p.routes = p.routes[:0]
		for i := range commands {
			p.routes = append(p.routes, p.routeOf(&commands[i]))
		}
		routes = p.routes
	}
	n := p.makePlan(commands, routes[:len(commands)])
	if n > 0 && p.plan.pays() {
		return commands[:n], true
	}
	p.alone = n
	return p.forLead(commands), false
}

// mayPay reports whether commands have enough work for two apply workers. It is cheaper than a plan.
func (p *applyPool) mayPay(commands []batch.Command) bool {
	total := time.Duration(len(commands)) * quickCost
	for i := 0; i < len(commands) && total <= 2*wakeCost; i++ {
		total += p.costOf(&commands[i]) - quickCost
	}
	return total > 2*wakeCost
}

func (p *applyPool) costOf(cmd *batch.Command) time.Duration {
	if !mayBeSlow(cmd) {
		return quickCost
	}
	return p.costs.of(route{spec: uint16(cmd.Spec.ID()), mayBeSlow: true})
}

// forLead returns the first units of commands that make one turn of the lead. A slow write ends the turn, so that the
// replica's offset moves and others can lock all partitions.
func (p *applyPool) forLead(commands []batch.Command) []batch.Command {
	var total time.Duration
	for start, unit := range batch.Units(commands) {
		for i := range unit {
			total += p.costOf(&unit[i])
		}
		if start >= soloBatch || start > 0 && total >= preempt.Limit {
			return commands[:start]
		}
	}
	return commands
}

// run applies what planTurn has returned, or its first units. If a command of a group fails, none counts as done.
func (p *applyPool) run(commands []batch.Command, inGroup bool) (done int, err error) {
	if !inGroup {
		return p.lead.runPreemptibly(commands)
	}
	switch ran, err := p.applyPlanned(commands); {
	case err != nil:
		return 0, err
	case ran:
		return len(commands), nil
	}
	p.alone = len(commands)
	return p.lead.runPreemptibly(p.forLead(commands))
}
