package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
)

// worker executes commands for an event loop, a background service or a replay. It holds its own state for each stage
// of a request. During a slow command it hands its loop to a spare worker.
type worker struct {
	tx    *keyspace.Txn
	turn  turn
	world World

	// The stages of a request, in order.
	window    window
	admission admission.Checker
	frame     frame
	effects   effectWriter
	messages  messages
	output    output
	stats     measure.Recorder

	// The components that run nested commands, each in its own frame.
	multi   multiExecutor
	script  Script
	blocked blockedClients

	// What the running request has locked.
	scope       ScriptScope
	interpreter uint8         // its bit of loop.interpreters, or 0 if it has no closed script
	stopper     stats.Stopper // valid if it has stopped the world

	acl      aclChecker
	sampler  *keyspace.Evictor
	limits   clientLimits
	users    userLimits
	settings command.Settings
	batch    budget.Tally // see command.Ctx.Batch

	engine   *Engine
	loop     *loop // nil for a background worker
	tick     tick
	idle     idleness
	longRead longRead
	fetched  []keyspace.Fetch // the cold values for this tick; see cold.go
}

// beginTurn takes the worker lock, and reads the clock and the settings. The caller unlocks the worker lock.
func (w *worker) beginTurn(l *netio.Loop) {
	w.turn.workerLock.Lock()
	w.prepareTurn(l)
}

// prepareTurn starts a turn on l by reading the clock and the settings. The caller already holds the worker lock.
func (w *worker) prepareTurn(l *netio.Loop) {
	if w.turn.loop != l {
		w.loop.net.Store(l)
	}
	w.turn.next = w.engine.State.Next()
	w.turn.begin(l)
	w.admission.BeginTurn(w.turn.began, w.turn.next)
	w.configure()
	w.interpreter = 0 // another worker of the loop may have taken it meanwhile
}

// configure reads the settings that commands obey. Each turn begins with it, and a command
// that changes settings calls it again.
func (w *worker) configure() {
	e, s := w.engine, &w.settings
	s.MaxBulk = e.Config.Int(config.ProtoMaxBulkLen)
	s.Limits, s.Cluster = e.valueLimits.Load(), e.cluster
	s.InGroup = e.Durability.Grouped()
	s.RedisVersion = e.Config.String(config.RedisVersion)
	s.Memory, s.MaxSteps = e.Memory, e.Config.Int(config.CommandWorkLimit)
	s.Dump.Relaxed = e.Config.Int(config.RDBVersionCheck) == config.RDBVersionRelaxed
	s.Dump.SkipChecksum = e.Host.Knobs.NoChecksum.Load()
	s.Dump.Version = int(e.Config.Int(config.RDBVersion))
	s.Dump.Plain = !e.Config.Bool(config.RDBCompression)
	s.Events = w.messages.events.configure(e.Config.Int(config.NotifyKeyspaceEvents))
	w.stats.Configure()
}

// loopSessions returns the sessions of the worker's loop.
func (w *worker) loopSessions() *session.LoopSessions {
	return &w.engine.Sessions.ByLoop[w.turn.loopIndex]
}

// verbose reports whether the server's log takes verbose lines.
func (w *worker) verbose() bool { return w.engine.Config.Int(config.LogLevel) <= config.LevelVerbose }
