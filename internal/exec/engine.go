package exec

import (
	"sync/atomic"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/exec/waits"
	"sigrun/internal/net/netio"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/history"
	"sigrun/internal/telemetry/stats"
)

// Options configure an Engine.
type Options struct {
	Keyspace   *keyspace.Keyspace
	Table      *command.Table
	Config     *config.Store
	Feed       *feed.Feed
	Clock      clock.Clock
	ACL        *acl.Users   // nil for the default user alone
	Host       *stats.Host  // may be nil
	Memory     *budget.Pool // for the budgets of commands; nil for no limit
	Loops      int
	SlowLimits SlowLimits
	Logf       func(level logs.Level, format string, args ...any) // writes to the server's log; may be nil
	Hooks      Hooks
	Panics     *contain.Panics // nil if every panic ends the process
}

// Hooks are the calls from the engine into the rest of the server.
type Hooks struct {
	// Evict makes room before a command and reports whether there is enough. If not, it may return a wait after
	// which there can be more. No partition is locked. It is needed while the state has MemoryLimit.
	Evict func(w *Worker) (enough bool, wait *command.Wait)
	// EvictFirst is command.Settings.EvictFirst.
	EvictFirst func(*command.Reservation) event.Event
	// DiskError returns the reply to a write. It is needed while the state has DiskError.
	DiskError func() error
	// AOFBroken reports whether the AOF cannot be written. A replica needs it while the state
	// has DiskError.
	AOFBroken func() bool
	// RoleChanged, unless nil, follows a promotion or demotion. All partitions are locked.
	RoleChanged func(replica bool)
	// ScriptAccess is admission.Checker.ScriptAccess. It may be nil.
	ScriptAccess func(spec *command.Spec, argv [][]byte) command.Flag
	// RunsClosed reports whether a client's script needs only its declared keys. If it is nil, scripts lock all
	// partitions.
	RunsClosed func(c *command.Ctx) bool
	// Active, unless nil, is called within a cron period of any command. It must not block.
	Active func()
	// Published, unless nil, takes each message that a client has published to other servers. Outside of a quorum
	// group, that replaces the replication stream. It must not block or keep the slices.
	Published func(k pubsub.Kind, channel, message []byte)
	// Flushing, unless nil, precedes FLUSHALL and FLUSHDB. Its error refuses them. All partitions are locked.
	Flushing func(w *Worker) error
	// OneSlot is command.Settings.OneSlot.
	OneSlot func() bool
	// DropsEmptyJSON is command.Settings.DropsEmptyJSON.
	DropsEmptyJSON func() bool
	// Reconcile is call.Runner.Reconcile, for replays.
	Reconcile func(c *command.Ctx, err error) (again bool)
	// Opened, unless nil, sees each accepted session before its first command.
	Opened func(w *Worker, s *session.Session)
}

// Engine is what all workers share. It is the netio.Handler of the server.
type Engine struct {
	Options
	State      *state.State
	Admission  admission.Services
	Sessions   session.Registry
	Stats      measure.Server
	Durability Durability
	Local      LocalChanges
	ClientLog  *logs.Limited // for the lines that any client can cause at will
	Dirty      atomic.Int64  // changes since the last save; see PublishChanges
	Slow       Slow

	loops       []*loop
	workers     []*Worker // all of them, also those without a loop; Slow.mu guards additions
	valueLimits atomic.Pointer[value.Limits]
}

var _ netio.Handler = (*Engine)(nil)

// NewEngine returns an engine without connections. The caller must close it.
func NewEngine(o Options) *Engine {
	if o.Logf == nil {
		o.Logf = func(logs.Level, string, ...any) {}
	}
	if o.Host == nil {
		o.Host = &stats.Host{}
	}
	if o.ACL == nil {
		o.ACL = acl.New(acl.Options{Rows: o.Table.Commands(), Databases: o.Config.DatabaseCount()})
	}
	o.ACL.Commands().Bind(o.Table)
	e := &Engine{
		Options:    o,
		ClientLog:  logs.NewLimited(o.Clock, o.Logf),
		State:      state.New(o.Keyspace.KeepExpired),
		Stats:      measure.Server{Config: o.Config, Clock: o.Clock, Table: o.Table, Delays: &o.Host.Delays},
		Durability: Durability{Feed: o.Feed},
	}
	e.Sessions = session.Registry{
		Config: o.Config, Users: o.ACL, Host: o.Host, ByLoop: make([]session.LoopSessions, o.Loops),
		Hub:      pubsub.New(o.Loops, func(loop int) { e.loops[loop].post(deliverMessages) }),
		Tracking: tracking.New(o.Keyspace.NewHeap, o.Keyspace.AddUsed),
		Waits:    waits.Registry{AfterFunc: waits.TimersOf(o.Clock), Aging: &o.Keyspace.Manager.Aging},
	}
	e.ConfigureValues()
	e.Slow.init(e)
	manager := &e.Keyspace.Manager
	manager.LoopsResumed = e.loopsResumed
	for i := range o.Loops {
		e.loops = append(e.loops, &loop{workerLock: manager.NewLoopLock()})
		e.loops[i].worker = e.addWorker(i, e.loops[i].workerLock.Sibling())
	}
	return e
}

// Close ends the monitor of slow commands. Call it once, after the last command.
func (e *Engine) Close() { e.Slow.monitor.Close() }

// deliverMessages has nothing to do, because every turn delivers messages first.
var deliverMessages = func() {}

// NewBackground returns a worker without a loop, for work that no client asked for; see
// Worker.Do. No client is served yet.
func (e *Engine) NewBackground() *Worker {
	return e.addWorker(session.NoWorker, e.Keyspace.NewWorkerLock())
}

// NewObserver is NewBackground for a worker that only looks at the server, with locking.Locks.Observe.
// Like the loops, it goes on while a slow command has all partitions.
func (e *Engine) NewObserver() *Worker {
	return e.addWorker(session.NoWorker, e.Keyspace.Manager.NewLoopLock())
}

// addWorker returns a new worker. The caller holds a worker lock, or no client is served yet.
func (e *Engine) addWorker(index int, workerLock *keyspace.WorkerLock) *Worker {
	w := newWorker(e, index, workerLock)
	e.Slow.mu.Lock()
	defer e.Slow.mu.Unlock()
	e.workers = append(e.workers, w)
	e.Stats.Include(&w.Stats)
	return w
}

// Workers returns the workers that serve the loops now, by index. The caller holds all worker locks.
func (e *Engine) Workers() (all []*Worker) {
	for _, l := range e.loops {
		all = append(all, l.worker)
	}
	return all
}

// DrainActivity adds what all workers have done since the last call to sum. It takes one worker lock at a time, so a
// worker that is stuck delays only the caller. The caller holds no worker lock.
func (e *Engine) DrainActivity(sum *history.Activity) {
	e.Slow.mu.Lock()
	workers := e.workers
	e.Slow.mu.Unlock()
	for _, w := range workers {
		workerLock := w.workerLock.Sibling()
		if !workerLock.LockUnlessWithheld() {
			continue // its counts come with a later call
		}
		w.Stats.Drain(sum)
		workerLock.Unlock()
	}
}

// ConfigureValues applies the settings about the encodings of values.
func (e *Engine) ConfigureValues() { e.valueLimits.Store(e.Config.Limits()) }

// PublishChanges brings Dirty up to date. The caller holds all worker locks.
func (e *Engine) PublishChanges() {
	for _, w := range e.workers {
		w.effects.Publish()
	}
}

// ResetStats clears what CONFIG RESETSTAT clears. The caller has locked all partitions.
func (e *Engine) ResetStats() {
	e.Stats.Reset()
	for _, w := range e.workers {
		w.Turn.ResetKeyStats()
	}
	e.Keyspace.Forecast.ResetCounts()
	e.Keyspace.Tier.ResetCounts()
	e.Sessions.Counts.Reset()
	e.Slow.HandOvers.Store(0)
	e.Slow.Yields.Store(0)
	e.Sessions.Waits.Parkings.Store(0)
}

// Pause is state.State.Pause, and ends the pause when its time is over. The caller has locked all partitions.
func (e *Engine) Pause(until int64, all bool) {
	e.State.Pause(until, all)
	e.postToAll((*Worker).endPauseWhenDue)
}

// endPauseWhenDue needs a worker lock, so that no new pause begins while it ends the old one.
func (w *Worker) endPauseWhenDue() {
	e, l := w.engine, w.loop
	if l.stopPauseTimer != nil {
		l.stopPauseTimer()
	}
	until, _ := e.State.PausedUntil()
	if w.Turn.Now >= until {
		e.State.EndPause()
		return
	}
	// The timer looks again, because the pause may have been extended, or the wall clock set back.
	l.stopPauseTimer = e.Sessions.Waits.CallAt(until, w.Turn.Now, func() { l.post((*Worker).endPauseWhenDue) })
}

// Track is messages.invalidator.Enable for all workers. The caller has locked all partitions.
func (e *Engine) Track(s *session.Session, mode tracking.Mode, prefixes []string, target *session.Session) {
	e.loops[s.Worker].worker.Messages.Tracker.Enable(s, mode, prefixes, target)
	for _, w := range e.workers {
		w.Messages.Tracker.Attach()
	}
}

// EvictClients makes the loops apply maxmemory-clients soon. Any goroutine may call it.
func (e *Engine) EvictClients() { e.postToAll(func(w *Worker) { w.limits.EvictClients() }) }
