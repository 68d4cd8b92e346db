// Package measure records what commands do: call counts, errors, latencies, hot
// keys, the command log, traces, the history, the audit file and the duration of ticks.
//
// Each worker writes to its own Recorder without locks. Server adds the recorders
// up for a reader that has locked all partitions.
//
// To add a measurement, give it a file and a field in Recorder, and feed it from one
// of the hooks in this file. Called sees every command that ran, Took only the timed
// ones. Add it up in Server.Totals and clear it in Server.Reset. A row in admin/infocmd
// then shows it in INFO.
package measure

import (
	"errors"
	"sync/atomic"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
)

// Recorder holds the measurements of one worker.
type Recorder struct {
	Commands []stats.Command // indexed by Spec.ID
	Errors   stats.Errors
	Calls    uint64
	Scripts  ScriptRuns
	timer    timer

	server         *Server
	config         *config.Store
	loop           int
	tx             *keyspace.Txn
	keyStats       func() keyspace.Stats
	nanos          uint64 // the sum of Commands[i].Nanos
	heartbeats     uint64 // the commands that Calls leaves out
	latencies      latencies
	hotKeys        hotKeys
	cycles         cycles
	activity       activity
	tracing        tracing
	auditor        *auditor                 // nil without an audit file
	slots          *[hashslot.Slots]SlotUse // per-slot statistics; nil if disabled
	auditKeys      command.KeyFinder
	publishedCalls atomic.Uint64
}

// Called counts a command of s that has run, whether or not it failed.
func (r *Recorder) Called(s *session.Session, spec *command.Spec) {
	r.Commands[spec.ID()].Calls++
	r.Calls++
	if !s.Is(session.Held) { // a blocked client may belong to another loop, which counts the call when it replies
		s.Calls++
	}
}

// NoteHeartbeat leaves the running command out of total_commands_processed, so that heartbeats between servers do not
// keep a server from counting as idle.
func (r *Recorder) NoteHeartbeat() {
	r.Calls--
	r.heartbeats++
}

// unused reports whether r has counted no command since the last reset. That is true of most workers.
func (r *Recorder) unused() bool { return r.Calls|r.heartbeats|r.nanos|r.Errors.Total == 0 }

// Failed counts the error that a handler returned.
func (r *Recorder) Failed(spec *command.Spec, err error) {
	r.Commands[spec.ID()].Failed++
	if !errors.Is(err, command.ErrNoReply) {
		r.Errors.Count(err.Error())
	}
}

// Rejected counts a command that did not run, with its error reply. spec may be nil.
func (r *Recorder) Rejected(spec *command.Spec, text string) {
	if spec != nil {
		r.Commands[spec.ID()].Rejected++
	}
	r.Errors.Count(text)
}

// Took records how long a command of s took. Most quick commands are not timed individually and never get here; see
// timer.
func (r *Recorder) Took(c *command.Ctx, s *session.Session, elapsed time.Duration) {
	if c.Origin != command.FromScript && c.Origin != command.FromTransaction { // EVAL and EXEC include this time
		r.timer.timedTotal += elapsed
	}
	r.Commands[c.Spec.ID()].Nanos += uint64(elapsed)
	r.nanos += uint64(elapsed)
	r.latencies.record(c.Spec.ID(), uint64(elapsed))
	r.activity.of(c.Spec.ID()).durations.Record(uint64(elapsed), 1)
	r.tracing.elapsed = elapsed
	r.server.Delayed(delayEvent(c.Spec), elapsed)
	r.logIfOver(&slowLog, c, s, elapsed.Microseconds())
}

// Received records the size in bytes of a request that has run.
func (r *Recorder) Received(c *command.Ctx, s *session.Session, size int) {
	r.logIfOver(&largeRequestLog, c, s, int64(size))
}

// Replied records the size in bytes of the reply to a command that has run.
func (r *Recorder) Replied(c *command.Ctx, s *session.Session, size int) {
	r.logIfOver(&largeReplyLog, c, s, int64(size))
}

// Configure applies the current settings.
func (r *Recorder) Configure() { r.auditor, r.slots = r.server.auditor.Load(), r.server.Slots() }

// Init prepares r for the worker that owns tx. loop is the index of its loop, or session.NoWorker. keyStats returns the
// counters of tx, and has to be safe for any holder of the worker's lock, even while a slow command is using tx.
func (m *Server) Init(r *Recorder, loop int, tx *keyspace.Txn, keyStats func() keyspace.Stats) {
	r.server, r.config = m, m.Config
	r.loop, r.tx, r.keyStats = loop, tx, keyStats
	r.Commands = make([]stats.Command, m.Table.Len())
	r.activity.commands = make([]*commandActivity, m.Table.Len())
	r.latencies = newLatencies(m.Table.Len())
	r.latencies.setTracking(m.Config.Bool(config.LatencyTracking), r.Commands)
}
