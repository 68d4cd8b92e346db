package bus

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/repl"
)

const (
	// catchUpPoll is the pause between back-to-back updates. It sets how often a replica checks its replication offset
	// during a manual failover.
	catchUpPoll = 200 * time.Microsecond
	// hangLimit is how long command execution may hang before this node stops answering on the bus too.
	hangLimit = 300 * time.Millisecond
)

// SetSlotSince is the first major version of Valkey whose replicas accept CLUSTER SETSLOT from their primary.
const SetSlotSince = 8

// applier applies the state of the cluster.Machine to routing and replication, and reports the state of replication
// back to the machine.
type applier struct {
	d *driver

	stopMu sync.Mutex // lets one caller of stopTheWorld use waitingSince at a time
	// waitingSince is when the applier began waiting to stop the world, or 0 if it is not waiting.
	waitingSince clock.Atomic[clock.Mono]
	stoppedWorld event.Signal // fires when waitingSince has become 0
	viewChanged  event.Signal

	// The fields below change only while the world is stopped.
	view     *topology.View
	down     atomic.Bool   // view.Down, for readers that hold no worker lock
	started  bool          // the data is loaded, and replication has its first role
	informed []repl.PeerID // replicas that were told of the migrating and importing slots
}

// stopTheWorld records how long the bus has been waiting for the engine, and calls f with the world stopped.
func (a *applier) stopTheWorld(f func(w *exec.World)) {
	a.stopMu.Lock()
	defer a.stopMu.Unlock()
	a.waitingSince.Store(clock.Real.Mono())
	a.d.Background.StopTheWorld(func(w *exec.World) {
		a.waitingSince.Store(0)
		a.stoppedWorld.Fire()
		f(w)
	})
}

// engineHangs reports whether clients get no replies. As in Valkey, loading and slow scripts do not
// count, because clients get errors then. Nor does a slow command, during which other clients are served.
func (a *applier) engineHangs() bool {
	if a.d.State.Any(state.Busy|state.Loading) || a.d.Keyspace.Manager.Slow() {
		return false
	}
	since := a.waitingSince.Load()
	return since != 0 && clock.Real.Mono().Sub(since) >= hangLimit
}

// awaitEngine waits while the server hangs. A node that answers pings but no clients would never
// be replaced.
func (a *applier) awaitEngine() {
	for {
		stopped, changed, slow := a.stoppedWorld.Next(), a.d.State.Next().Change, a.d.Keyspace.Manager.NextSlow()
		if !a.engineHangs() || !event.Wait(a.d.ctx, stopped, changed, slow) {
			return
		}
	}
}

// run applies each update that the driver asks for, until Close.
func (a *applier) run() {
	d := a.d
	for d.mustApply.Wait(d.ctx) {
		a.stopTheWorld(func(w *exec.World) {
			if !d.State.Any(state.Stopping) { // the last save must see no change
				a.apply(w)
			}
		})
		d.Durability.Flush()
		if len(d.mustApply) > 0 {
			clock.Sleep(catchUpPoll) // let clients run between updates
		}
	}
}

// apply applies the machine's latest view and role to routing and replication.
func (a *applier) apply(w *exec.World) {
	update := a.d.nextUpdate(a.view == nil)
	update.Apply(lockedServer{a, w})
}

// lockedServer implements cluster.Server while the world is stopped.
type lockedServer struct {
	*applier
	w *exec.World
}

func (s lockedServer) View() *topology.View { return s.view }

func (s lockedServer) Save() error { return s.d.saveChanges() }

func (s lockedServer) SetView(v *topology.View) {
	s.view = v
	s.down.Store(v.Down)
	s.d.Keys.SetView(s.w, v)
	s.viewChanged.Fire()
}

func (s lockedServer) SetRole(old, role cluster.Role, v *topology.View) {
	if !s.started {
		return
	}

	var result repl.View
	s.d.Replication.Step(s.w, func(n *repl.Node) {
		n.Restrain(repl.Restraints{HoldWrites: role.HoldWrites, RefuseSync: role.RefuseSync})
		n.Replica.NodeID = v.Myself.ID
		// Promote and Follow fail only during a FAILOVER command, which is not allowed in cluster mode.
		switch {
		case role.Primary == "":
			_, _ = n.Promote()
		case role.Primary == old.Primary:
			n.Relocate(s.primaryAddr(v))
		default:
			_, _ = n.Follow(s.primaryAddr(v))
		}
		result = n.View()
		s.shareOpenSlots(n, result.Peers, v)
	})

	observed := cluster.Replication{
		Following:  role.Primary,
		WritesHeld: role.HoldWrites,
		Offset:     result.Offset,
		HasHistory: result.History.Shared,
		LinkUp:     result.Link.State == repl.Connected,
		Silence:    result.Link.Silence,
		Refusing:   result.Link.Refusing,
	}
	s.d.step(func(m *cluster.Machine) { m.Observe(observed) })
}

// primaryAddr returns where this node, a replica in v, finds its primary.
func (a *applier) primaryAddr(v *topology.View) repl.Addr {
	primary := v.Myself.Primary
	tls := a.d.Config.Bool(config.TLSReplication)
	return repl.Addr{Host: primary.IP, Port: primary.NodePort(tls)}
}

// shareOpenSlots sends the replicas a CLUSTER SETSLOT for each migrating or importing slot if a replica has just come
// online, because that replica may have missed the original commands.
func (a *applier) shareOpenSlots(n *repl.Node, peers []repl.PeerView, v *topology.View) {
	var online []repl.PeerID
	anyNew := false
	for _, p := range peers {
		if p.State == repl.Online {
			online = append(online, p.ID)
			anyNew = anyNew || !slices.Contains(a.informed, p.ID)
		}
	}
	a.informed = online
	if !anyNew || n.Listeners(SetSlotSince) == 0 {
		return
	}

	for slot, target := range v.Migrating {
		n.Instruct("CLUSTER", "SETSLOT", strconv.Itoa(slot), "MIGRATING", target.ID)
	}
	for slot, source := range v.Importing {
		n.Instruct("CLUSTER", "SETSLOT", strconv.Itoa(slot), "IMPORTING", source.ID)
	}
}
