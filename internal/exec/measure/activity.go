package measure

import (
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/history"
	"sigrun/internal/telemetry/stats"
)

// activity holds what Recorder.Drain needs to report a worker's activity since the previous Drain.
type activity struct {
	commands []*commandActivity // indexed by Spec.ID; nil for a command that has not run
	keys     keyspace.Stats     // the keyspace counters at the last Drain
}

type commandActivity struct {
	drained   stats.Command // the command's counters at the last Drain
	durations history.Durations
}

func (a *activity) of(id int) *commandActivity {
	if a.commands[id] == nil {
		a.commands[id] = new(commandActivity)
	}
	return a.commands[id]
}

// reset clears the saved counters. Call it when the Recorder's own counters are reset.
func (a *activity) reset() {
	clear(a.commands)
	a.keys = keyspace.Stats{}
}

// Drain adds what the worker has done since the last call to sum. The caller holds the worker's worker lock.
func (r *Recorder) Drain(sum *history.Activity) {
	for id, now := range r.Commands {
		if now == (stats.Command{}) {
			continue
		}
		a := r.activity.of(id)
		if now == a.drained {
			continue
		}
		calls := now.Calls - a.drained.Calls
		failures := now.Failed + now.Rejected - a.drained.Failed - a.drained.Rejected
		c := sum.Command(id)
		c.Calls += calls
		c.Errors += failures
		c.Nanos += now.Nanos - a.drained.Nanos
		c.Durations.Add(&a.durations)
		sum.Values[classOf(r.server.Table.ByID(id))] += float64(calls)
		sum.Values[history.Errors] += float64(failures)
		*a = commandActivity{drained: now}
	}

	now, before := r.keyStats(), r.activity.keys
	sum.Values[history.Hits] += increase(before.Hits, now.Hits)
	sum.Values[history.Misses] += increase(before.Misses, now.Misses)
	sum.Values[history.Expired] += increase(before.Expired, now.Expired)
	sum.Values[history.Evicted] += increase(before.Evicted, now.Evicted)
	r.activity.keys = now
}

// increase returns now - before, or 0 if the counter has fallen. Hits can fall because WithoutHits subtracts those of
// the console.
func increase(before, now uint64) float64 { return float64(now - min(before, now)) }

func classOf(spec *command.Spec) history.Metric {
	switch {
	case spec.Is(command.Write):
		return history.Writes
	case spec.Is(command.ReadOnly):
		return history.Reads
	}
	return history.OtherCommands
}

// Event adds an event to the history. Any goroutine may call it.
func (m *Server) Event(kind history.Kind, detail string) {
	m.History.Events.Add(m.Clock.Wall().Unix(), kind, detail)
}
