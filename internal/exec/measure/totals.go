package measure

import (
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
)

// Totals is the counts of all workers together.
type Totals struct {
	Keys     keyspace.Stats
	Commands []stats.Command // by Spec.ID
	Errors   map[string]uint64
	ErrorSum uint64
	Calls    uint64
	Scripts  ScriptRuns
}

// ScriptRuns counts the runs of scripts and functions by what they had locked in the end.
type ScriptRuns struct {
	Closed uint64 // only the shards of their declared keys
	Open   uint64 // the token and some shards
	Global uint64 // all shards
}

// Totals adds up the counts. The caller holds all gates.
func (m *Server) Totals() Totals {
	t := Totals{Commands: make([]stats.Command, m.Table.Len()), Errors: map[string]uint64{}}
	for _, r := range m.recorders() {
		keys := r.turn.KeyStats()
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
		t.Scripts.Closed += r.Scripts.Closed
		t.Scripts.Open += r.Scripts.Open
		t.Scripts.Global += r.Scripts.Global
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

// Reset clears what CONFIG RESETSTAT clears. The caller has locked all shards.
func (m *Server) Reset() {
	if all := m.slots.Load(); all != nil {
		clear(all[:])
	}
	for _, r := range m.recorders() {
		clear(r.Commands)
		r.latencies.reset()
		r.cycles.reset()
		r.activity.reset()
		r.Errors.Reset()
		r.turn.ResetKeyStats()
		r.Calls, r.Scripts = 0, ScriptRuns{}
	}
}
