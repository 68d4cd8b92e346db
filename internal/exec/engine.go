package exec

import (
	"sync/atomic"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/ds/cowlist"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/quota"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/exec/waits"
	"sigrun/internal/memory"
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/netio"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/thread"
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
	ACL        *acl.Users      // if nil, only the default user exists
	Host       *stats.Host     // may be nil
	Memory     *budget.Pool    // the pool for commands' memory budgets; nil for no limit
	Limiter    *memory.Limiter // nil for no limit
	Loops      int
	SlowLimits SlowLimits
	Logf       logs.Func       // writes to the server's log; may be nil
	Panics     *contain.Panics // nil if every panic ends the process

	// Removals has the writes whose command.Spec.Parts only the value can tell, by the names of their rows.
	Removals map[string]keyspace.Removal

	Evictor     Evictor     // needed while the server is in state.MemoryLimit
	Persistence Persistence // needed while the server is in state.DiskError
	Scripts     Scripts     // if nil, every script stops the world and counts as a write
	Hooks       Hooks
}

// Evictor keeps the server within maxmemory.
type Evictor interface {
	// Evict frees memory in the selected database before c runs, and reports whether there is enough. If not, it may
	// return a wait after which more memory may be free. No partition is locked. sampler holds the worker's eviction
	// candidates. need is the size of a large request that stores its arguments, or 0. slowed says that its user is
	// above a rate.
	Evict(c *command.Ctx, sampler *keyspace.Evictor, need int64, slowed bool) (enough bool, wait *command.Wait)
	// EvictFirst starts to make room for a large write; see command.Settings.EvictFirst.
	EvictFirst(*command.Reservation) event.Event
}

// Persistence tells the engine about the server's files.
type Persistence interface {
	// DiskError returns the reply to a write while saving fails.
	DiskError() error
	// AOFBroken reports whether the AOF cannot be written.
	AOFBroken() bool
	// DropsEmptyJSON reports whether replayed commands come from a server that deletes emptied JSON keys.
	DropsEmptyJSON() bool
}

// Scripts tells the engine what a script will do, before the script runs.
type Scripts interface {
	// ScriptAccess returns what the script of a command line declares: ReadOnly, Write with or without DenyOOM, or 0.
	ScriptAccess(spec *command.Spec, argv [][]byte) command.Flag
	// RunsClosed reports whether the keys of a command line's script are known beforehand, and fills in scope. The line
	// is that of the request c, or is queued in its transaction.
	RunsClosed(c *command.Ctx, spec *command.Spec, argv [][]byte, scope *ScriptScope) bool
}

// Cluster connects the engine to the other nodes of a cluster.
type Cluster interface {
	// Publish takes a client's message to the other nodes. Outside of a quorum group, that replaces the replication
	// stream. It must not block or keep the slices.
	Publish(k pubsub.Kind, channel, message []byte)
	// BeforeFlush is called before a command of s deletes keys without naming them. An error refuses the command.
	BeforeFlush(world *World, s *session.Session) error
	// OneSlot reports whether a command must stay within one hash slot.
	OneSlot() bool
}

// Hooks are optional calls from the engine into the rest of the server. Each may be nil.
type Hooks struct {
	// Active signals that the server is not idle. It is called at most one cron period after any command, and must not
	// block.
	Active func()
	// Opened is called for each accepted session, before its first command.
	Opened func(s *session.Session)
	// Local reports whether a session is for administering this member of a quorum group, and not for applications.
	Local func(s *session.Session) bool
	// Reconcile is called with a command from an AOF or a primary that has changed nothing, and with its error. It may
	// adjust the keys to what the original server had, and then return true to have the command run again. A
	// failure becomes the error of the command.
	Reconcile func(c *command.Ctx, err error) (again bool, failure error)
}

// Engine is what all workers share. It is the netio.Handler of the server.
type Engine struct {
	Options
	State      *state.State
	Sessions   session.Registry
	Stats      measure.Server
	Durability Durability
	Local      LocalChanges
	ClientLog  *logs.Limited // rate-limited log for lines that any client can trigger
	Dirty      atomic.Int64  // changes since the last save; see PublishChanges
	Slow       Slow
	// CloseReaders calls Inspection.CloseReaders. It is needed while the Limiter has a limit.
	CloseReaders func()

	admission   admission.Services
	pins        channelPins
	cluster     Cluster // nil without cluster-enabled
	loops       []*loop
	workers     cowlist.List[*worker]         // all workers, with or without a loop
	httpWarned  clock.Atomic[clock.UnixMicro] // when any worker last logged an HTTP request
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
	if o.Limiter == nil {
		o.Limiter = &memory.Limiter{}
	}
	if o.ACL == nil {
		o.ACL = acl.New(acl.Options{Rows: o.Table.Commands(), Databases: o.Config.DatabaseCount()})
	}
	o.ACL.Commands().Bind(o.Table)
	e := &Engine{
		Options:   o,
		ClientLog: logs.NewLimited(o.Clock, o.Logf),
		State:     state.New(o.Keyspace.KeepExpired),
		Stats: measure.Server{
			Config: o.Config, Clock: o.Clock, Table: o.Table, Delays: &o.Host.Delays, Limiter: o.Limiter,
		},
		Durability: Durability{feed: o.Feed},
	}
	e.Sessions = session.Registry{
		Config: o.Config, Users: o.ACL, Host: o.Host, ByLoop: make([]session.LoopSessions, o.Loops),
		Hub:      pubsub.New(o.Loops, func(loop int) { e.loops[loop].post(deliverMessages) }),
		Tracking: tracking.New(o.Keyspace.NewHeap, o.Keyspace.AddTrackingBytes),
		Waits:    waits.Registry{AtFunc: waits.TimersOf(o.Clock), Aging: &o.Keyspace.Manager.Aging},
		Accounts: quota.New(o.Config, o.Clock),
	}
	e.ConfigureValues()
	e.Slow.monitor.Clock, e.Slow.monitor.MayBlock = e.Clock, e.Durability.enabled
	e.Slow.monitor.Start(thread.NewTimer())
	e.Slow.longReads = make(chan struct{}, max(o.SlowLimits.CPUs, 1))
	manager := &e.Keyspace.Manager
	// state.Exclusive is set while the loops run alongside a slow command that holds all partitions.
	manager.LoopsResumed = func(on bool) { e.State.Set(state.Exclusive, on) }
	for i := range o.Loops {
		e.loops = append(e.loops, &loop{workerLock: manager.NewLoopLock()})
		e.loops[i].worker = e.addWorker(i, e.loops[i].workerLock.Sibling())
	}
	return e
}

// SetCluster makes the engine a node of a cluster. Call it before the server accepts clients.
func (e *Engine) SetCluster(c Cluster) { e.cluster = c }

// Close ends the monitor of slow commands. Call it once, after the last command.
func (e *Engine) Close() { e.Slow.monitor.Close() }

// deliverMessages is posted to wake a loop that has pending pub/sub messages. It is empty because Engine.Message
// delivers those messages before it calls a posted function.
var deliverMessages = func() {}

// addWorker returns a new worker. The caller holds a worker lock, or no client is served yet.
func (e *Engine) addWorker(index int, workerLock *keyspace.WorkerLock) *worker {
	w := newWorker(e, index, workerLock)
	e.workers.Add(w)
	e.Stats.Include(&w.stats)
	return w
}

// DrainActivity adds what all workers have done since the last call to sum. It takes one worker lock at a time, so a
// worker that is stuck delays only the caller. The caller holds no worker lock.
func (e *Engine) DrainActivity(sum *history.Activity) {
	for _, w := range e.workers.Load() {
		workerLock := w.turn.workerLock.Sibling()
		if !workerLock.LockUnlessWithheld() {
			continue // a later call collects this worker's counts
		}
		w.stats.Drain(sum)
		workerLock.Unlock()
	}
}

// ConfigureValues applies the settings about the encodings of values.
func (e *Engine) ConfigureValues() { e.valueLimits.Store(e.Config.Limits()) }

// PublishChanges brings Dirty up to date. The caller holds all worker locks.
func (e *Engine) PublishChanges() {
	for _, w := range e.workers.Load() {
		w.effects.publish()
	}
}

// endPauseWhenDue ends CLIENT PAUSE if its time is up, and otherwise sets a timer that has l check again. The caller
// holds the worker lock of l, so that no new pause can begin meanwhile.
func (e *Engine) endPauseWhenDue(l *loop) {
	if l.stopPauseTimer != nil {
		l.stopPauseTimer()
	}
	until, _ := e.State.PausedUntil()
	now := e.Keyspace.Time.Read().Milli()
	if now >= until {
		e.State.EndPause()
		return
	}
	// Check again when the timer fires, because the pause may have been extended, or the wall clock set back.
	checkAgain := func(*worker) { e.endPauseWhenDue(l) }
	l.stopPauseTimer = e.Sessions.Waits.CallAt(until, now, func() { l.post(checkAgain) })
}

// EvictClients makes the loops apply maxmemory-clients soon. Any goroutine may call it.
func (e *Engine) EvictClients() { e.postToAll(func(w *worker) { w.limits.evictClients() }) }
