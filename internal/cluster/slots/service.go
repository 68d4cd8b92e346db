// Package slots keeps the data and routing of a cluster node in line with slot ownership. It drives package migration,
// whose Stepper makes the decisions. This package has the connections to targets (export.go) and from sources
// (import.go), and deletes the keys of lost slots (dirty.go).
//
// The state of a Service changes only while the world is stopped, so holding any worker lock is enough to read it.
package slots

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/cluster/route"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/peer"
	"sigrun/internal/persist"
	"sigrun/internal/repl/link"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/stats"
)

// Bus is the part of the cluster bus that transfers slot ownership at the end of a migration.
type Bus interface {
	// Reserve announces the config epoch for a later Claim. The reservation is complete once Reserving returns false.
	Reserve(source string, slots *hashslot.SlotSet)
	Reserving(slots *hashslot.SlotSet) bool
	// Claim takes ownership of slots, and Grant offers them to target. Both save nodes.conf and call SetView before
	// they return.
	Claim(w *exec.World, slots *hashslot.SlotSet)
	Grant(w *exec.World, target string, slots *hashslot.SlotSet)
	// EndMigration undoes Reserve or Grant, unless the slots were claimed.
	EndMigration(slots *hashslot.SlotSet)
	Reachable(id string) bool
	// NextChange returns an event that fires when Reserving or Reachable may have another result.
	NextChange() event.Event
}

// Options are what a Service needs.
type Options struct {
	Background *exec.Background
	Config     *config.Store
	Logf       logs.Func
	Feed       *feed.Feed
	State      *state.State
	Durability *exec.Durability
	Dirty      *atomic.Int64 // the server's changes since the last save
	Table      *command.Table
	Host       *stats.Host

	Persist     *persist.Manager
	Replication *link.Service
	Dialer      peer.Dialer // connects to the target of a migration
}

// Service manages routing, slot migrations and the cleanup of lost slots for one server.
type Service struct {
	Options
	Router *route.Router

	bus     Bus
	view    *topology.View
	stepper migration.Stepper
	sweeper Sweeper
	// loaded holds the unfinished imports of a newly loaded data set, until the next step picks them up.
	loaded atomic.Pointer[[]rdb.SlotImport]

	imported, exported atomic.Int64 // bytes received and sent by migrations

	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	running sync.WaitGroup
	wakeup  event.Wakeup // wakes the run goroutine

	dirtyKeys int64 // keys in lost slots as of the last Info; guarded by all worker locks
}

// New returns the Service for a server that accepts no clients yet. The keyspace must be organized by hash slot.
func New(o Options) *Service {
	s := &Service{
		Options: o,
		Router:  route.New(o.Config, o.State),
		wakeup:  event.NewWakeup(),
	}
	s.sweeper = Sweeper{
		Background: o.Background, State: o.State, Feed: o.Feed, Durability: o.Durability, Dirty: o.Dirty,
		Next: s.stepper.Dirty.NextToDelete,
	}
	o.Persist.Replication.SetSlotImports(s)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Attach starts the service. Call it before the first SetView.
func (s *Service) Attach(bus Bus) {
	s.bus = bus
	s.stepper.Machine = migration.Machine{Logf: s.Logf, Reachable: bus.Reachable, Reserving: bus.Reserving}
	s.running.Go(s.run)
}

// Close ends all exports and waits for the background work. The caller holds no worker lock.
func (s *Service) Close() {
	s.cancel()
	s.Background.StopTheWorld(func(*exec.World) {}) // no later step starts a goroutine
	s.running.Wait()
}

// View returns the cluster as routing sees it. The caller holds a worker lock.
func (s *Service) View() *topology.View { return s.view }

// SetView puts a new view of the cluster into effect.
func (s *Service) SetView(w *exec.World, v *topology.View) {
	before := s.view
	s.view = v
	s.Step(w, func(*migration.Machine) {
		s.stepper.SetView(host{s, w}, v)
		if before != nil {
			w.ResetSlotStats(before.ShardSlots().Without(v.ShardSlots()))
			if gone := abandoned(before, v); !gone.Empty() {
				w.Tx.HashSlots().Abandon(gone)
			}
		}
	})
}

// abandoned returns the slots that clients could read here, and that another shard may write from now on. Deleting
// their keys would not invalidate enough, because clients also cache and WATCH keys that do not exist.
func abandoned(before, now *topology.View) *hashslot.SlotSet {
	slots := readable(before).Without(readable(now))
	for slot := range now.Migrating {
		if before.Migrating[slot] == nil { // the target creates all new keys, long before it owns the slot
			slots.Add(slot)
		}
	}
	return slots
}

// readable returns the slots in which this node may answer reads.
func readable(v *topology.View) *hashslot.SlotSet {
	slots := *v.ShardSlots()
	for slot := range v.Importing {
		slots.Add(slot)
	}
	return &slots
}

// Configure wakes the service after a change of settings, which it would not notice while idle. The caller has stopped
// the world.
func (s *Service) Configure() {
	if s.view != nil {
		s.wakeup.Raise()
	}
}

// CountKeys returns the number of keys in a slot, in all databases. Hidden keys do not count.
func (s *Service) CountKeys(w *exec.World, slot int) int64 {
	if keys := w.Tx.HashSlots(); !keys.Hidden(slot) {
		return int64(keys.Total(slot))
	}
	return 0
}

// Uncounted reports whether the keys of a slot are scheduled for deletion. The caller holds a worker lock.
func (s *Service) Uncounted(slot int) bool { return s.stepper.Dirty.Condemned(slot) }

// Info holds the slot migration statistics for the INFO command.
type Info struct {
	DirtyKeys                  int64 // keys left in slots that this node has lost
	Imported, Exported         int64 // bytes received and sent by migrations
	ImportMemory, ExportMemory int64 // bytes that the connections hold

	HandingOver  bool          // writers wait because an export is about to end
	HandoverLeft time.Duration // time until the last export that pauses writes times out
	Unsettled    bool          // writers wait until most primaries have confirmed who owns a slot
}

// Info returns the current statistics, or zeros if s is nil. The caller holds an exec.Inspection, and passes its World
// as w. If w is nil, DirtyKeys is stale.
func (s *Service) Info(w *exec.World) (i Info) {
	if s == nil {
		return i
	}
	if w != nil {
		s.dirtyKeys = int64(migration.CountKeys(host{s, w}, s.stepper.Dirty.All()))
	}
	i.DirtyKeys = s.dirtyKeys
	i.Imported = s.imported.Load()
	i.Exported = s.exported.Load()
	i.Unsettled = s.view != nil && !s.view.Unsettled.Intersect(&s.view.Myself.Slots).Empty()
	for _, j := range s.stepper.Machine.Jobs() {
		if migration.Paused(j) {
			i.HandingOver = true
			i.HandoverLeft = max(i.HandoverLeft, j.Deadline()-monotonic())
		}
		switch link := j.Link().(type) {
		case *exporter:
			i.ExportMemory += j.Backlog
		case *importer:
			i.ImportMemory += int64(link.session.Usage.Memory)
		}
	}
	return i
}

// ResetStats zeroes the byte counters, for CONFIG RESETSTAT.
func (s *Service) ResetStats() {
	s.imported.Store(0)
	s.exported.Store(0)
}

// Moving returns the slots of the unfinished migration jobs for which match is true. The caller holds a worker lock.
func (s *Service) Moving(match func(*migration.Job) bool) *hashslot.SlotSet {
	return s.stepper.Machine.Slots(match)
}

// CheckImport returns why this node cannot import slots from the node source, or nil. The caller holds a worker lock.
func (s *Service) CheckImport(source string, slots *hashslot.SlotSet) error {
	return s.stepper.Machine.CheckImport(source, slots)
}

// Jobs returns the migrations, oldest first, and the present time on their clock. The caller holds a worker lock.
func (s *Service) Jobs() ([]*migration.Job, time.Duration) {
	return s.stepper.Machine.Jobs(), monotonic()
}

// BeforeFlush is called before FLUSHALL and FLUSHDB. It fails all running migrations.
func (s *Service) BeforeFlush(w *exec.World, _ *session.Session) error {
	s.Step(w, func(m *migration.Machine) { m.Flushed(nil) })
	return nil
}

// Step calls event on the migration state machine, carries out the resulting actions, and updates routing.
func (s *Service) Step(w *exec.World, event func(m *migration.Machine)) {
	s.step(w, event)
	s.wakeup.Raise()
}

func (s *Service) step(w *exec.World, event func(m *migration.Machine)) {
	s.stepper.Machine.Conditions = s.conditions()
	s.trackLoaded()
	r := s.stepper.Step(host{s, w}, event)

	s.sweeper.Rewind()
	w.Tx.HashSlots().Hide(*r.Hidden)
	s.Router.Set(w, route.State{View: s.view, Exported: *r.Exported, Paused: *r.Paused})
}

// event stops the world and calls Step. The caller holds no worker lock.
func (s *Service) event(event func(m *migration.Machine)) {
	s.Background.StopTheWorld(func(w *exec.World) { s.Step(w, event) })
}

const tickPeriod = 100 * time.Millisecond

// run ticks the migration state machine and deletes the keys of lost slots. It sleeps while there is nothing to do.
func (s *Service) run() {
	timer := clock.NewTimer(tickPeriod)
	timer.Stop() // the first step wakes us
	defer timer.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.wakeup:
		case <-timer.C:
		}
		s.Background.StopTheWorld(func(w *exec.World) {
			s.step(w, (*migration.Machine).Tick)
			if !s.stepper.Idle() {
				timer.Reset(tickPeriod)
			}
		})
		if more := s.sweeper.Sweep(); more {
			s.wakeup.Raise()
		}
	}
}

// OneSlot implements exec.Cluster.
func (s *Service) OneSlot() bool { return !s.Router.CrossSlot() }
