// Package bus drives the state machine of package cluster in a real server. It turns packets,
// commands and ticks into steps. It has the sockets, the file and the goroutines, and leaves the
// decisions to the machine and its cluster.Stepper.
//
// Any goroutine can run a step, and a step never blocks (driver.go). Slow work has its own goroutines: two for each
// connection (conn.go), one that saves nodes.conf, and one that stops the world to update routing and replication
// (apply.go).
//
// Locks are taken in this order: applier.stopMu, the worker locks, driver.saveMu, driver.mu.
package bus

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/peer"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/repl"
	"sigrun/internal/repl/link"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Keys is the part of a cluster node that routes commands and holds the slots' keys. Its methods
// run while all partitions are locked, and may call the Service.
type Keys interface {
	// SetView installs a view of the cluster. It is first called before the data is loaded, and again right afterwards.
	SetView(w *exec.World, v *topology.View)
	// CountKeys counts the keys of a slot in all databases.
	CountKeys(w *exec.World, slot int) int64
}

// Options are what a Service needs.
type Options struct {
	Background *exec.Background
	Config     *config.Store
	Clock      clock.Clock
	Logf       logs.Func
	ClientLog  *logs.Limited // rate-limited, for lines that remote hosts can trigger
	State      *state.State
	Durability *exec.Durability
	Keyspace   *keyspace.Keyspace
	Hub        *pubsub.Hub

	Net         *netio.Server // must use the same Clock
	Replication *link.Service
	Keys        Keys
	FS          vfs.FS
	Dialer      peer.Dialer // connects to other nodes
	// AcceptTLS returns the configuration of an incoming connection under tls-cluster.
	AcceptTLS func() (*tls.Config, error)
	// Fatal ends the server if nodes.conf cannot be saved.
	Fatal func(cause error)
}

// Service is the cluster membership of one server. It is safe for concurrent use.
type Service struct {
	d         *driver
	applier   *applier
	sockets   sockets
	port      int
	listeners []net.Listener
}

// Open locks nodes.conf, and loads or creates it. The server serves no clients yet.
func Open(o Options) (*Service, error) {
	cfg := o.Config
	file, err := lockConfigFile(o)
	if err != nil {
		return nil, err
	}
	saved, err := file.load(cfg.Bool(config.TLSCluster))
	if err != nil {
		file.unlock()
		return nil, err
	}

	d := &driver{Options: o, file: file, mustSave: event.NewWakeup(), mustApply: event.NewWakeup()}
	d.unidentified = peer.Pending{Limit: peer.MaxUnidentified, Timeout: untrustedTimeout}
	s := &Service{d: d, applier: &applier{d: d}, port: Port(cfg)}
	s.sockets = sockets{d, s.applier.awaitEngine}
	d.ctx, d.cancel = context.WithCancel(context.Background())

	newID := func() string { return rng.Hex(wire.IDLength) }
	machine := cluster.New(saved, settingsOf(cfg, s.port), newID, rng.NewRandom())
	d.stepper = cluster.NewStepper(machine, s.sockets)
	d.step(func(*cluster.Machine) {}) // an empty step emits the log lines from loading the file
	return s, nil
}

// Prepare installs the first view, and tells replication whom to follow once the data is loaded.
// The Service owns the listeners, which are TCP. The caller holds no worker lock.
func (s *Service) Prepare(listeners []net.Listener) error {
	s.listeners = listeners
	if err := s.Save(); err != nil && !s.d.mayStartUnsaved() {
		return fmt.Errorf("Fatal: can't update cluster config file: %w", err)
	}
	s.applier.stopTheWorld(s.applier.apply)
	if !s.applier.view.Myself.Replica {
		return nil
	}
	addr := s.applier.primaryAddr(s.applier.view)
	return s.d.Config.Assign(config.ReplicaOf, cmp.Or(addr.Host, "?"), strconv.Itoa(addr.Port))
}

// Start joins the cluster. The data is loaded, and the caller holds no worker lock.
func (s *Service) Start() {
	d, cfg := s.d, s.d.Config
	s.applier.stopTheWorld(func(w *exec.World) {
		keys := w.Tx.Global().Inventory().Keys
		foundNothing := keys == 0 && !d.Replication.Info(w).History.Shared
		dataLost := foundNothing && cfg.Bool(config.ReplicaRefuseEmptyPrimary)
		unassigned := s.unassignedWithKeys(w)

		s.applier.view = nil // forces another Keys.SetView, now that the data is loaded
		s.applier.started = true
		s.Change(w, func(m *cluster.Machine) {
			_ = m.Admin.AddSlots(unassigned) // unassigned is empty on a replica
			m.Start(dataLost)
		})
	})

	for _, ln := range s.listeners {
		d.running.Go(func() { s.sockets.accept(ln) })
	}
	d.running.Go(d.keepSaving)
	d.running.Go(s.applier.run)
	d.running.Go(s.keepTicking)
}

// unassignedWithKeys returns the ownerless slots in which this primary has loaded keys. As in Valkey, the primary takes
// these slots over at startup.
func (s *Service) unassignedWithKeys(w *exec.World) *topology.SlotSet {
	var slots topology.SlotSet
	v := s.applier.view
	if v.Myself.Replica {
		return &slots
	}
	for slot := range hashslot.Slots {
		if v.Owner(slot) == nil && v.Importing[slot] == nil && s.d.Keys.CountKeys(w, slot) > 0 {
			s.d.Logf(logs.Notice, "I have keys for unassigned slot %d. Taking responsibility for it.", slot)
			slots.Add(slot)
		}
	}
	return &slots
}

func (s *Service) keepTicking() {
	ticker := clock.NewTicker(cluster.TickPeriod)
	defer ticker.Stop()
	for {
		s.applier.awaitEngine()
		s.d.step((*cluster.Machine).Tick)
		s.d.mustApply.Raise()
		s.d.mustSave.Raise()
		select {
		case <-s.d.ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// Close ends all links, saves nodes.conf and unlocks it. The caller holds no worker lock.
func (s *Service) Close() {
	s.d.step(func(*cluster.Machine) { s.d.cancel() }) // no later step starts a goroutine
	for _, ln := range s.listeners {
		_ = ln.Close()
	}
	s.d.running.Wait()
	if s.applier.started {
		_ = s.d.saveChanges() // saveChanges logs any failure
	}
	s.d.file.unlock()
}

// Step calls event, which may read or change the state machine and must not block. Routing, replication and nodes.conf
// are updated asynchronously.
func (s *Service) Step(event func(m *cluster.Machine)) { s.d.step(event) }

// Change calls event on the state machine. Unlike Step, it updates nodes.conf, routing and replication before it
// returns.
func (s *Service) Change(w *exec.World, event func(m *cluster.Machine)) {
	s.d.step(event)
	if err := s.d.saveChanges(); err == nil {
		s.applier.apply(w)
	}
}

// Configure applies changed settings.
func (s *Service) Configure(w *exec.World) {
	settings := settingsOf(s.d.Config, s.port)
	s.Change(w, func(m *cluster.Machine) { m.Configure(settings) })
}

// Save writes nodes.conf even if nothing has changed, as CLUSTER SAVECONFIG requires.
func (s *Service) Save() error { return s.d.save(true) }

// Publish sends a message to the subscribers on other nodes. It copies channel and message.
func (s *Service) Publish(k pubsub.Kind, channel, message []byte) {
	kind := wire.Publish
	if k == pubsub.Shard {
		kind = wire.PublishShard
	}
	s.d.step(func(m *cluster.Machine) { m.Publish(kind, channel, message) })
}

// Reachable reports whether a node is known, and neither PFAIL nor FAIL.
func (s *Service) Reachable(id string) (reachable bool) {
	s.d.quietStep(func(m *cluster.Machine) { reachable = m.Reachable(id) })
	return reachable
}

// Myself describes this node.
func (s *Service) Myself() (me cluster.Member) {
	s.d.step(func(m *cluster.Machine) { me = m.Myself() })
	return me
}

// FailOverOnShutdown implements SHUTDOWN FAILOVER. It waits for a replica to take over, so that this node can vote for
// the replica and redirect the waiting clients. The caller holds no worker lock.
func (s *Service) FailOverOnShutdown() {
	waiting := false
	s.applier.stopTheWorld(func(w *exec.World) {
		s.d.Replication.Step(w, func(n *repl.Node) { waiting = n.FailOverOnShutdown() })
	})
	s.d.Durability.Flush()
	if !waiting {
		return
	}

	ctx, cancel := context.WithTimeout(s.d.ctx, settingsOf(s.d.Config, s.port).ManualTimeout)
	defer cancel()
	s.applier.viewChanged.WaitFor(ctx, func() (replaced bool) {
		s.applier.stopTheWorld(func(*exec.World) { replaced = s.applier.view.Myself.Replica })
		return replaced
	})
}

// InheritOpenSlots marks slots as migrating or importing, according to the list in a Valkey primary's snapshot.
func (s *Service) InheritOpenSlots(list string) {
	for _, change := range parseOpenSlots(list) {
		s.ApplyFromPrimary(func(a *cluster.Admin) error { return a.SetSlot(change) })
	}
}

// parseOpenSlots reads "slot>target,slot<source,". It skips an entry without a valid slot.
func parseOpenSlots(list string) (changes []cluster.SlotChange) {
	for entry := range strings.SplitSeq(list, ",") {
		action := cluster.Migrating
		number, node, found := strings.Cut(entry, ">")
		if !found {
			action = cluster.Importing
			number, node, _ = strings.Cut(entry, "<")
		}
		if slot, err := strconv.Atoi(number); err == nil && slot >= 0 && slot < hashslot.Slots {
			changes = append(changes, cluster.SlotChange{Slot: slot, Action: action, Node: node})
		}
	}
	return changes
}

// ApplyFromPrimary runs a cluster command that this replica's primary has sent. An error from event is only logged: it
// says nothing about the data, so it must not end replication.
func (s *Service) ApplyFromPrimary(event func(a *cluster.Admin) error) {
	s.d.step(func(m *cluster.Machine) {
		if m.Role().Primary == "" {
			return // this node has just been promoted
		}
		if err := event(&m.Admin); err != nil {
			s.d.Logf(logs.Warning, "Ignoring a cluster command of the primary: %v", err)
		}
	})
}
