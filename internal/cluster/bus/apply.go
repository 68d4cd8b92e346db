package bus

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/repl"
)

const (
	// catchUpPoll is how often a replica looks at its offset during a manual failover.
	catchUpPoll = 200 * time.Microsecond
	// hangLimit is how long the engine may hang before the bus falls silent too.
	hangLimit = 300 * time.Millisecond
	hangPoll  = 10 * time.Millisecond
)

// SetSlotSince is the major version of Valkey from which replicas take CLUSTER SETSLOT.
const SetSlotSince = 8

// applier makes routing and replication follow the machine, and reports back.
type applier struct {
	d *driver

	workerMu     sync.Mutex // guards worker
	worker       *exec.Worker
	waitingSince atomic.Int64 // for all shards, in monotonic nanoseconds; 0 if it is not

	// These change only while all shards are entered.
	view     *topology.View
	down     atomic.Bool   // view.Down, for readers that hold no gate
	started  bool          // the data is loaded, and replication has its first role
	informed []repl.PeerID // the replicas that know the open slots
}

// exclusively calls f with a worker that has entered all shards. The caller holds no gate.
func (a *applier) exclusively(f func(w *exec.Worker)) {
	a.workerMu.Lock()
	defer a.workerMu.Unlock()
	a.waitingSince.Store(clock.Real.Mono())
	a.worker.Do(func() {
		a.worker.Tx.LockAll()
		defer a.worker.Tx.Unlock()
		a.waitingSince.Store(0)
		f(a.worker)
	})
}

// awaitEngine waits while the server hangs. A node that answers pings but no clients would never
// be replaced. As in Valkey, loading and slow scripts do not count, because clients get errors.
func (a *applier) awaitEngine() {
	for a.d.ctx.Err() == nil && !a.d.Engine.State.Any(state.Busy|state.Loading) {
		if since := a.waitingSince.Load(); since == 0 || time.Duration(clock.Real.Mono()-since) < hangLimit {
			return
		}
		clock.Sleep(hangPoll)
	}
}

func (a *applier) run() {
	for d := a.d; d.mustApply.Wait(d.ctx); {
		a.exclusively(func(w *exec.Worker) {
			if !d.Engine.State.Any(state.Stopping) { // the last save must see no change
				a.apply(w)
			}
		})
		d.Engine.Durability.Flush()
		if len(d.mustApply) > 0 {
			clock.Sleep(catchUpPoll) // let others have the shards
		}
	}
}

// apply brings the server up to date. w has entered all shards.
func (a *applier) apply(w *exec.Worker) {
	d, old, view := a.d, a.view, a.view
	d.mu.Lock()
	before, now := d.applied, toApply(d.machine)
	if old == nil || now.view != before.view {
		view = d.machine.View()
	}
	d.applied = now
	d.publishLease()
	d.mu.Unlock()
	// After a crash the node must still know that it has taken writes for new slots.
	if old != nil && view != old && !view.Myself.Slots.Without(&old.Myself.Slots).Empty() && d.save(false) != nil {
		return
	}
	a.down.Store(view.Down)
	// Clients are redirected before a demotion, and served only after a promotion.
	a.view = view
	if view != old && view.Myself.Replica {
		d.Keys.SetView(w, view)
	}
	if a.started {
		a.replicate(w, before.role, now.role)
	}
	if view != old && !view.Myself.Replica {
		d.Keys.SetView(w, view)
	}
}

func (a *applier) primaryAddr() repl.Addr {
	p := a.view.Myself.Primary
	return repl.Addr{Host: p.IP, Port: p.NodePort(a.d.Engine.Config.Bool(config.TLSReplication))}
}

func (a *applier) replicate(w *exec.Worker, before, role cluster.Role) {
	var v repl.View
	a.d.Replication.Step(w, func(n *repl.Node) {
		n.Restrain(repl.Restraints{HoldWrites: role.HoldWrites, RefuseSync: role.RefuseSync})
		n.Replica.NodeID = a.view.Myself.ID
		// These fail only during the command FAILOVER, which a cluster refuses.
		switch {
		case role.Primary == "":
			_, _ = n.Promote()
		case role.Primary == before.Primary:
			n.Relocate(a.primaryAddr())
		default:
			_, _ = n.Follow(a.primaryAddr())
		}
		v = n.View()
		a.shareOpenSlots(n, v.Peers)
	})
	a.d.step(func(m *cluster.Machine) {
		m.Observe(cluster.Replication{Following: role.Primary, WritesHeld: role.HoldWrites, Offset: v.Offset,
			HasHistory: v.History.Shared, LinkUp: v.Link.State == repl.Connected, Silence: v.Link.Silence, Refusing: v.Link.Refusing})
	})
}

// shareOpenSlots repeats CLUSTER SETSLOT when a replica has come online, which may have missed it.
func (a *applier) shareOpenSlots(n *repl.Node, peers []repl.PeerView) {
	var online []repl.PeerID
	news := false
	for _, p := range peers {
		if p.State == repl.Online {
			online, news = append(online, p.ID), news || !slices.Contains(a.informed, p.ID)
		}
	}
	a.informed = online
	if !news || n.Listeners(SetSlotSince) == 0 {
		return
	}
	for action, open := range map[string]map[int]*topology.Node{"MIGRATING": a.view.Migrating, "IMPORTING": a.view.Importing} {
		for slot, peer := range open {
			n.Instruct("CLUSTER", "SETSLOT", strconv.Itoa(slot), action, peer.ID)
		}
	}
}
