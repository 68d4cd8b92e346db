package measure

import (
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
)

// Totals is the counts of all workers together.
type Totals struct {
	Keys     keyspace.Stats
	Errors   map[string]uint64
	ErrorSum uint64
	Calls    uint64
	Nanos    uint64 // the time of all commands
	Scripts  ScriptRuns
}

// ScriptRuns counts the runs of scripts and functions by what they have locked.
type ScriptRuns struct {
	Closed uint64 // runs that locked only the partitions of their keys
	Open   uint64 // runs that locked all partitions
}

// Totals adds up the counts. The caller holds all worker locks.
func (m *Server) Totals() Totals {
	t := Totals{Errors: map[string]uint64{}}
	for _, r := range m.recorders.Load() {
		keys := r.keyStats()
		t.Keys.Hits += keys.Hits
		t.Keys.Misses += keys.Misses
		t.Keys.Expired += keys.Expired
		t.Keys.Parts += keys.Parts
		t.Keys.Evicted += keys.Evicted
		r.Errors.AddTo(t.Errors)
		t.ErrorSum += r.Errors.Total
		t.Calls += r.Calls
		t.Scripts.Closed += r.Scripts.Closed
		t.Scripts.Open += r.Scripts.Open
		t.Nanos += r.nanos
	}
	return t
}

// CommandTotal is the counts of one command, over several workers.
type CommandTotal struct {
	stats.Command
	Latency *stats.Histogram // durations of the timed calls; nil or empty if there are none
	Tracked uint64           // number of calls that the samples in Latency represent
}

// Timed reports whether Latency holds any durations.
func (t *CommandTotal) Timed() bool { return t.Latency != nil && t.Latency.Total() > 0 }

// Reset sets t to zero, and keeps the memory of its histogram for reuse.
func (t *CommandTotal) Reset() {
	t.Command, t.Tracked = stats.Command{}, 0
	if t.Timed() {
		t.Latency.Reset()
	}
}

// addLatency adds r's histogram of a command, which must exist.
func (t *CommandTotal) addLatency(r *Recorder, id int) {
	if t.Latency == nil {
		t.Latency = new(stats.Histogram)
	}
	t.Latency.Add(r.latencies.histograms[id])
	t.Tracked += r.latencies.tracked(id, r.Commands[id].Calls)
}

// Command returns the counts of the command with this Spec.ID. The caller holds all worker locks.
func (m *Server) Command(id int) (t CommandTotal) {
	for _, r := range m.recorders.Load() {
		t.Add(r.Commands[id])
		if r.latencies.histograms[id] != nil {
			t.addLatency(r, id)
		}
	}
	return t
}

// AddCommands adds the counts of one loop's workers to totals, which is indexed by Spec.ID, but not their latencies.
// The caller holds that loop's worker lock. session.NoWorker stands for the workers without a loop, and needs all
// worker locks.
func (m *Server) AddCommands(totals []CommandTotal, loop int) {
	for _, r := range m.recorders.Load() {
		if r.loop != loop || r.unused() {
			continue
		}
		for id := range r.Commands {
			if n := &r.Commands[id]; !n.IsZero() {
				totals[id].Add(*n)
			}
		}
	}
}

// AddLatencies is like AddCommands, but adds only the latencies.
func (m *Server) AddLatencies(totals []CommandTotal, loop int) {
	for _, r := range m.recorders.Load() {
		if r.loop != loop || r.unused() {
			continue
		}
		for id, h := range r.latencies.histograms {
			if h != nil {
				totals[id].addLatency(r, id)
			}
		}
	}
}

// RecentCalls is the number of commands that had run at the last cron of each loop. Any
// goroutine may call it.
func (m *Server) RecentCalls() (n uint64) {
	for _, r := range m.recorders.Load() {
		n += r.publishedCalls.Load()
	}
	return n
}

// Reset clears what CONFIG RESETSTAT clears. The caller has locked all partitions.
func (m *Server) Reset() {
	m.Stops.Reset()
	if all := m.slots.Load(); all != nil {
		clear(all[:])
	}
	for _, r := range m.recorders.Load() {
		clear(r.Commands)
		r.latencies.reset()
		r.cycles.reset()
		r.activity.reset()
		r.Errors.Reset()
		r.Calls, r.heartbeats, r.nanos, r.Scripts = 0, 0, 0, ScriptRuns{}
	}
}
