package exec

import (
	"fmt"

	"sigrun/internal/config"
	"sigrun/internal/exec/internal/batch"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// applyPool is the apply workers of an Applier. Usually the first apply worker, the lead, runs a batch alone.
//
// A long batch of quick writes means that the replica has fallen behind, so the pool divides it among several apply
// workers. Clients must not see the writes out of order, and the cheapest way to ensure that is to stop all loops for
// the fraction of a millisecond that the batch takes. Doing so all the time would starve the clients, so each of their
// commands postpones the next division. Slow writes need another way: see slowgroup.go.
type applyPool struct {
	lead    *applyWorker
	workers applyWorkers // all apply workers, lead first; they share one worker lock
	quick   applyWorkers // the fixed subset of workers that runs quick writes
	cpus    int
	slow    slowCommands

	clientCalls uint64 // total client commands when a batch was last split
	cooldown    uint64 // commands that the lead runs alone before the next split
}

// Batch sizes and cooldowns, in commands.
const (
	soloBatch = 256 // batch size for a single worker; fits in the L1 cache
	// parallelBatch is the batch size for several workers. It stops the loops for a fraction of a millisecond.
	parallelBatch    = 2048
	minParallelBatch = 1024 // smallest batch that is worth waking other threads for
	cooldownPerCall  = 64   // added to the cooldown for each command of a client
	maxCooldown      = 64 * parallelBatch
)

// maxApplyWorkers is how many apply workers one decoder can keep busy.
const maxApplyWorkers = 4

// newApplyPool returns a pool that takes up to half of the CPUs for quick writes, and all for slow ones. The caller has
// locked all partitions.
func newApplyPool(e *Engine, workerLock *keyspace.WorkerLock, cpus int) *applyPool {
	p := &applyPool{cpus: cpus, slow: slowCommands{}}
	p.lead = p.addWorker(e, workerLock)
	p.lead.announces = true
	for i := range min(max(cpus/2, 1), maxApplyWorkers) {
		p.quick = append(p.quick, p.worker(i))
	}
	return p
}

// worker returns apply worker i, and creates it if i == len(p.workers). The caller holds the worker lock.
func (p *applyPool) worker(i int) *applyWorker {
	if i == len(p.workers) {
		return p.addWorker(p.lead.w.engine, p.lead.w.turn.workerLock.Sibling())
	}
	return p.workers[i]
}

func (p *applyPool) addWorker(e *Engine, workerLock *keyspace.WorkerLock) *applyWorker {
	aw := newApplyWorker(e.addWorker(session.NoWorker, workerLock), stopAtFailure)
	aw.s.Set(session.Primary, true)
	aw.slow = p.slow
	e.Slow.monitor.Watch(workerLock)
	p.workers = append(p.workers, aw)
	return aw
}

func stopAtFailure(cmd *batch.Command, reply string) error {
	return cmd.Failed(fmt.Errorf("the command '%s' failed: %s", cmd.Spec.Name, reply))
}

// runPreemptibly is like run, but lets the monitor detach a slow command. No other apply worker may be running under
// the same hold of the worker lock.
func (aw *applyWorker) runPreemptibly(commands []batch.Command) (done int, err error) {
	aw.w.turn.monitor = &aw.w.engine.Slow.monitor
	defer func() { aw.w.turn.monitor = nil }()
	defer aw.w.turn.monitor.Idle(aw.w.turn.workerLock)
	return aw.run(commands)
}

// publish updates the server's counters after a turn. The calls of all apply workers count for the link to the primary.
func (p *applyPool) publish() {
	p.lead.w.publish()
	for _, aw := range p.workers[1:] {
		aw.w.publish()
		p.lead.s.Calls += aw.s.Calls
		aw.s.Calls = 0
	}
}

func (p *applyPool) batchSize() int {
	if len(p.quick) == 1 {
		return soloBatch
	}
	return parallelBatch
}

// worthSplitting reports whether to divide a batch among the apply workers. It also counts down the cooldown.
func (p *applyPool) worthSplitting(commands []batch.Command) bool {
	p.cooldown -= min(p.cooldown, uint64(len(commands)))
	if len(p.quick) == 1 || len(commands) < minParallelBatch || p.cooldown > 0 || p.orderVisible() {
		return false
	}
	for i := range commands {
		if !fitsAnyWorker(&commands[i]) {
			return false
		}
	}
	return true
}

// fitsAnyWorker reports whether a command may be part of a divided batch. One that can take long may not, because the
// loops wait for such a batch.
func fitsAnyWorker(cmd *batch.Command) bool {
	if cmd.Kind != batch.Change {
		return cmd.Kind != batch.Multi
	}
	return onlyKey(cmd.Spec, cmd.Argv) != 0 && !mayBeSlow(cmd)
}

// orderVisible reports whether a client could observe the order of the commands.
func (p *applyPool) orderVisible() bool {
	e := p.lead.w.engine
	return p.lead.w.messages.monitor.active() || e.Keyspace.BlockingKeys() > 0 ||
		e.Config.Int(config.NotifyKeyspaceEvents) != 0 && !e.Sessions.Hub.NoSubscribers()
}

// run splits a batch of quick writes among the apply workers and runs the parts in parallel. If clients could observe
// the order, the lead runs the batch alone. The caller holds all worker locks.
func (p *applyPool) run(commands []batch.Command) (done int, err error) {
	p.countClients()
	if p.orderVisible() {
		return p.lead.run(commands)
	}
	for _, cmd := range commands {
		p.quick.add(cmd)
	}
	if err := p.quick.runShares((*applyWorker).run); err != nil {
		return 0, err
	}
	return len(commands), nil
}

// countClients sets the cooldown: the busier the clients were, the later the next split.
func (p *applyPool) countClients() {
	var calls uint64
	for _, w := range p.lead.w.engine.workers.Load() {
		if w.loop != nil {
			calls += w.stats.Calls
		}
	}
	p.cooldown = min(calls-p.clientCalls, maxCooldown/cooldownPerCall) * cooldownPerCall
	p.clientCalls = calls
}
