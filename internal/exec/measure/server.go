package measure

import (
	"sync/atomic"

	"sigrun/internal/clock"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/turn"
	"sigrun/internal/keyspace"
	"sigrun/internal/stats"
)

// Server is the measurements of all workers.
type Server struct {
	Config     *config.Store
	Clock      clock.Clock
	Table      *command.Table
	Delays     *stats.LatencyMonitor
	CommandLog stats.CommandLog

	included atomic.Pointer[[]*Recorder]
	auditor  atomic.Pointer[auditor]
}

// Init prepares r for the worker of t.
func (m *Server) Init(r *Recorder, t *turn.Turn) {
	r.server, r.config, r.turn = m, m.Config, t
	r.Commands = make([]stats.Command, m.Table.Len())
	r.latencies = newLatencies(m.Table.Len())
	r.latencies.setTracking(m.Config.Bool(config.LatencyTracking), r.Commands)
}

// Include makes r count toward all sums. The caller has entered all shards, or no client is
// served yet.
func (m *Server) Include(r *Recorder) {
	all := append(m.recorders(), r)
	m.included.Store(&all)
}

func (m *Server) recorders() []*Recorder {
	if all := m.included.Load(); all != nil {
		return *all
	}
	return nil
}

// Totals is the counts of all workers together.
type Totals struct {
	Keys     keyspace.Stats
	Commands []stats.Command // by Spec.ID
	Errors   map[string]uint64
	ErrorSum uint64
	Calls    uint64
}

// Totals adds up the counts. The caller has entered all shards.
func (m *Server) Totals() Totals {
	t := Totals{Commands: make([]stats.Command, m.Table.Len()), Errors: map[string]uint64{}}
	for _, r := range m.recorders() {
		keys := &r.turn.Tx.Stats
		t.Keys.Hits += keys.Hits
		t.Keys.Misses += keys.Misses
		t.Keys.Expired += keys.Expired
		t.Keys.Parts += keys.Parts
		t.Keys.Evicted += keys.Evicted
		for i := range r.Commands {
			t.Commands[i].Add(r.Commands[i])
		}
		r.Errors.AddTo(t.Errors)
		t.ErrorSum += r.Errors.Total
		t.Calls += r.Calls
	}
	return t
}

// RecentCalls is the number of commands that had run at the last cron of each loop. Any
// goroutine may call it.
func (m *Server) RecentCalls() (n uint64) {
	for _, r := range m.recorders() {
		n += r.publishedCalls.Load()
	}
	return n
}

// Reset clears what CONFIG RESETSTAT clears. The caller has entered all shards.
func (m *Server) Reset() {
	for _, r := range m.recorders() {
		clear(r.Commands)
		r.latencies.reset()
		r.cycles.reset()
		r.Errors.Reset()
		r.turn.Tx.Stats = keyspace.Stats{}
		r.Calls = 0
	}
}
