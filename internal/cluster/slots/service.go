// Package slots makes the data of a cluster node follow the owners of the slots. It keeps routing
// up to date, deletes the keys of lost slots (dirty.go), and drives package migration: the
// connections to targets (export.go) and from sources (import.go).
//
// The state of a Service changes only while all shards are entered, so whoever holds a gate may
// read it. A method that takes a worker needs that worker to have entered all shards.
package slots

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/cluster/route"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/peer"
	"sigrun/internal/net/resp"
	"sigrun/internal/persist"
	"sigrun/internal/repl/link"
	"sigrun/internal/storage/rdb"
)

// Bus is the node's membership in the cluster.
type Bus interface {
	// Reserve prepares Claim, which takes as long as Reserving says.
	Reserve(source string, slots *hashslot.SlotSet)
	Reserving(slots *hashslot.SlotSet) bool
	// Claim takes slots over, and Grant offers them. Both save that and call SetView before they return.
	Claim(w *exec.Worker, slots *hashslot.SlotSet)
	Grant(w *exec.Worker, target string, slots *hashslot.SlotSet)
	// EndMigration undoes Reserve or Grant, unless the slots were claimed.
	EndMigration(slots *hashslot.SlotSet)
	Reachable(id string) bool
}

// Options are what a Service needs.
type Options struct {
	Engine      *exec.Engine
	Persist     *persist.Manager
	Replication *link.Service
	Dialer      peer.Dialer // connects to the target of a migration
}

// Service is the slots of one server.
type Service struct {
	Options
	Router *route.Router

	bus     Bus
	view    *topology.View
	machine migration.Machine
	links   map[*migration.Job]connection
	dirty   dirty
	loaded  atomic.Pointer[[]rdb.SlotImport] // of a new data set, until the next step

	imported, exported atomic.Int64 // bytes

	workerMu sync.Mutex // guards worker; it comes before the gates
	worker   *exec.Worker
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	running  sync.WaitGroup
	wakeup   chan struct{}
}

// connection is the link of a running job. Its methods are called with all shards entered, and
// do not wait for the network.
type connection interface {
	send(command []byte)
	// observe tells the machine what has happened without an event.
	observe(m *migration.Machine)
	close()
}

// New returns the slots of a server that serves no clients yet. Its keyspace is slotted.
func New(o Options) *Service {
	s := &Service{Options: o, Router: route.New(o.Engine), links: map[*migration.Job]connection{},
		worker: o.Engine.NewBackground(), wakeup: make(chan struct{}, 1)}
	s.dirty = dirty{engine: o.Engine, kept: map[int]time.Duration{}}
	o.Persist.Replication.SetSlotImports(s)
	o.Engine.Hooks.Flushing = s.flushing
	o.Engine.Hooks.OneSlot = func() bool { return !s.Router.CrossSlot() }
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Attach starts the service. It precedes the first SetView.
func (s *Service) Attach(bus Bus) {
	s.bus, s.machine = bus, migration.Machine{Logf: s.Engine.Logf, Reachable: bus.Reachable}
	s.running.Go(s.run)
}

// Close ends all exports and waits for the background work. The caller holds no gate.
func (s *Service) Close() {
	s.cancel()
	s.exclusively(func(*exec.Worker) {}) // no later step starts a goroutine
	s.running.Wait()
}

// View returns the cluster as routing sees it. The caller holds a gate.
func (s *Service) View() *topology.View { return s.view }

// SetView puts a new view of the cluster into effect.
func (s *Service) SetView(w *exec.Worker, v *topology.View) {
	before := s.view
	s.view = v
	s.Step(w, func(m *migration.Machine) {
		m.SetView(v)
		if before != nil {
			s.dirty.follow(w, before, v, m.Slots(migration.Hidden))
			s.Engine.Stats.ResetSlots(before.ShardSlots().Without(v.ShardSlots()))
		}
	})
}

// CountKeys returns the number of keys in a slot, in all databases. Hidden keys do not count.
func (s *Service) CountKeys(w *exec.Worker, slot int) int64 {
	if keys := w.Tx.HashSlots(); !keys.Hidden(slot) {
		return int64(keys.Total(slot))
	}
	return 0
}

// Deleted reports whether the keys of a slot are as good as deleted. The caller holds a gate.
func (s *Service) Deleted(slot int) bool { return s.dirty.doomed.Has(slot) }

// Info is what INFO shows.
type Info struct {
	DirtyKeys                  int64 // in slots that this node has lost
	Imported, Exported         int64 // bytes
	ImportMemory, ExportMemory int64 // bytes that the connections hold
}

// Info returns the present figures. They are zero if s is nil.
func (s *Service) Info(w *exec.Worker) (i Info) {
	if s == nil {
		return i
	}
	i = Info{DirtyKeys: int64(countKeys(w, s.dirty.all())), Imported: s.imported.Load(), Exported: s.exported.Load()}
	for j, c := range s.links {
		i.ExportMemory += j.Backlog
		if im, ok := c.(*importer); ok {
			i.ImportMemory += int64(im.session.Usage.Memory)
		}
	}
	return i
}

// ResetStats clears what CONFIG RESETSTAT clears.
func (s *Service) ResetStats() {
	s.imported.Store(0)
	s.exported.Store(0)
}

// Migrations reports whether atomic migrations are under way. The caller holds a gate.
func (s *Service) Migrations() (importing, exporting bool) {
	return !s.Moving(migration.Hidden).Empty(), !s.Moving(migration.Exported).Empty()
}

// Moving is migration.Machine.Slots. The caller holds a gate.
func (s *Service) Moving(match func(*migration.Job) bool) *hashslot.SlotSet {
	return s.machine.Slots(match)
}

// Jobs returns the migrations, oldest first, and the present time on their clock. The caller holds a gate.
func (s *Service) Jobs() ([]*migration.Job, time.Duration) { return s.machine.Jobs(), monotonic() }

// flushing precedes FLUSHALL and FLUSHDB.
func (s *Service) flushing(w *exec.Worker) { s.Step(w, func(m *migration.Machine) { m.Flushed(nil) }) }

// Step reports an event to the machine, and carries out all that follows from it.
func (s *Service) Step(w *exec.Worker, event func(m *migration.Machine)) {
	s.step(w, event)
	s.wake()
}

func (s *Service) step(w *exec.Worker, event func(m *migration.Machine)) {
	m := &s.machine
	m.Conditions = conditionsOf(s.Engine)
	s.trackLoaded()
	for _, c := range s.links {
		c.observe(m)
	}
	event(m)
	s.cleanUp(w)
	for a, ok := m.Next(); ok; a, ok = m.Next() {
		s.perform(w, a)
	}
	hidden := m.Slots(migration.Hidden).Union(s.dirty.all())
	w.Tx.HashSlots().Hide(*hidden.Without(&s.view.Myself.Slots))
	paused := m.Slots(migration.Paused).Union(s.view.Unsettled.Intersect(&s.view.Myself.Slots))
	s.Router.Set(w, route.State{View: s.view, Exported: *m.Slots(migration.Exported), Paused: *paused})
}

func monotonic() time.Duration { return time.Duration(clock.Real.Mono()) }

func conditionsOf(e *exec.Engine) migration.Conditions {
	c := migration.Conditions{
		Now:             monotonic(),
		Timeout:         time.Duration(e.Config.Int(config.ReplTimeout)) * time.Second,
		HandoverTimeout: time.Duration(e.Config.Int(config.ClusterManualFailoverTimeout)) * time.Millisecond,
		NodeTimeout:     time.Duration(min(e.Config.Int(config.ClusterNodeTimeout), math.MaxInt32)) * time.Millisecond,
		MaxBacklog:      e.Config.Int(config.SlotMigrationMaxFailoverReplBytes),
		MaxJobs:         int(e.Config.Int(config.ClusterSlotMigrationLogMaxLen)),
		Loading:         e.State.Any(state.Loading),
		WritesHeld:      e.State.Any(state.WritesHeld | state.Stopping),
		PreventPause:    e.Host.Knobs.NoSlotPause.Load(),
		PreventFailover: e.Host.Knobs.NoSlotFailover.Load(),
	}
	switch user, password := e.Config.String(config.PrimaryUser), e.Config.String(config.PrimaryAuth); {
	case password == "":
	case user == "":
		c.Auth = []string{password}
	default:
		c.Auth = []string{user, password}
	}
	return c
}

func (s *Service) perform(w *exec.Worker, a migration.Action) {
	j, c := a.Job, s.links[a.Job]
	switch {
	case a.Kind == migration.Propagate:
		s.Engine.Feed.AppendControl(resp.AppendCommand(nil, a.Command...))
	case s.ctx.Err() != nil:
	case a.Kind == migration.Dial:
		s.links[j] = newExport(s, j)
	case c == nil:
	case a.Kind == migration.Send:
		c.send(resp.AppendCommand(nil, a.Command...))
	case a.Kind == migration.Snapshot:
		c.(*export).snapshot(w)
	case a.Kind == migration.AwaitReplicas:
		c.(*importer).awaitReplicas(w)
	case a.Kind == migration.Grant:
		s.bus.Grant(w, j.Target, j.Slots)
	case a.Kind == migration.Reserve:
		s.bus.Reserve(j.Source, j.Slots)
	case a.Kind == migration.Claim:
		s.bus.Claim(w, j.Slots)
	case a.Kind == migration.Close:
		delete(s.links, j)
		c.close()
		s.bus.EndMigration(j.Slots)
	}
}

// cleanUp has the keys of failed imports deleted, and ends these jobs afterwards.
func (s *Service) cleanUp(w *exec.Worker) {
	for _, j := range s.machine.Jobs() {
		if j.State != migration.CleaningUp {
			continue
		}
		foreign := j.Slots.Without(&s.view.Myself.Slots)
		s.dirty.doom(foreign)
		if countKeys(w, foreign) == 0 && s.dirty.mayDelete() {
			s.machine.CleanedUp(j)
		}
	}
	s.dirty.review(w)
}

// withWorker calls f in a turn of the background worker. The caller holds no gate.
func (s *Service) withWorker(f func(w *exec.Worker)) {
	s.workerMu.Lock()
	defer s.workerMu.Unlock()
	s.worker.Do(func() { f(s.worker) })
}

// exclusively is withWorker with all shards entered.
func (s *Service) exclusively(f func(w *exec.Worker)) {
	s.withWorker(func(w *exec.Worker) {
		w.Tx.LockAll()
		defer w.Tx.Unlock()
		f(w)
	})
}

// event is Step for a goroutine that holds no gate.
func (s *Service) event(event func(m *migration.Machine)) {
	s.exclusively(func(w *exec.Worker) { s.Step(w, event) })
}

func (s *Service) wake() {
	select {
	case s.wakeup <- struct{}{}:
	default:
	}
}

const tickPeriod = 100 * time.Millisecond

// run ticks the machine and deletes dirty keys. It sleeps while there is nothing to do.
func (s *Service) run() {
	timer := clock.NewTimer(tickPeriod)
	defer timer.Stop()
	for timer.Stop(); ; {
		select {
		case <-s.ctx.Done():
			return
		case <-s.wakeup:
		case <-timer.C:
		}
		s.exclusively(func(w *exec.Worker) {
			s.step(w, (*migration.Machine).Tick)
			if importing, exporting := s.Migrations(); importing || exporting || !s.dirty.all().Empty() {
				timer.Reset(tickPeriod)
			}
		})
		s.sweep()
	}
}

// sweep deletes dirty keys until the next tick is due.
func (s *Service) sweep() {
	end := monotonic() + tickPeriod
	for slices, more := 1, true; more && monotonic() < end; slices++ {
		s.withWorker(func(w *exec.Worker) { more = s.dirty.deleteSome(w) })
		if more {
			s.wake()
			s.dirty.pacer.Yield()
		}
		if slices%slicesPerFlush == 0 {
			s.Engine.Durability.Flush()
		}
	}
	s.Engine.Durability.Flush()
}

// slicesPerFlush is how many slices of deletions go to the AOF and the replicas together.
const slicesPerFlush = 32
