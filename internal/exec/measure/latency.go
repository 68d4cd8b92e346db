package measure

import (
	"time"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/telemetry/stats"
)

// latencies is one histogram per command. All slices are indexed by Spec.ID.
//
// Only some calls of a quick command are timed, and they stand for the rest. The number
// that they stand for is all calls minus those made while latency-tracking was off.
type latencies struct {
	histograms  []*stats.Histogram // nil until a call is timed
	needsFirst  []bool             // no call was timed yet, so the next one must be
	untracked   []uint64           // calls during earlier periods without tracking
	callsAtStop []uint64           // calls when tracking was turned off; nil while it is on
}

// newLatencies returns latencies with tracking off.
func newLatencies(commands int) latencies {
	return latencies{
		histograms: make([]*stats.Histogram, commands), needsFirst: make([]bool, commands),
		untracked: make([]uint64, commands), callsAtStop: make([]uint64, commands),
	}
}

func (l *latencies) tracking() bool { return l.callsAtStop == nil }

func (l *latencies) record(id int, nanos uint64) {
	if !l.tracking() {
		return
	}
	h := l.histograms[id]
	if h == nil {
		h = new(stats.Histogram)
		l.histograms[id], l.needsFirst[id] = h, false
	}
	h.Record(nanos, 1)
}

// setTracking turns tracking on or off. calls is the counts so far.
func (l *latencies) setTracking(on bool, calls []stats.Command) {
	switch {
	case on == l.tracking():
	case on:
		for id := range calls {
			l.needsFirst[id] = l.histograms[id] == nil
			l.untracked[id] += calls[id].Calls - l.callsAtStop[id]
		}
		l.callsAtStop = nil
	default:
		clear(l.needsFirst)
		l.callsAtStop = make([]uint64, len(calls))
		for id := range calls {
			l.callsAtStop[id] = calls[id].Calls
		}
	}
}

// reset forgets everything. The counts of calls restart from zero at the same time.
func (l *latencies) reset() {
	clear(l.histograms)
	clear(l.untracked)
	clear(l.callsAtStop)
	for id := range l.needsFirst {
		l.needsFirst[id] = l.tracking()
	}
}

// tracked returns how many of a command's calls ran while tracking was on.
func (l *latencies) tracked(id int, calls uint64) uint64 {
	if !l.tracking() {
		calls = l.callsAtStop[id]
	}
	return calls - l.untracked[id]
}

// ConfigureLatency applies latency-tracking. The caller has locked all partitions.
func (m *Server) ConfigureLatency() {
	for _, r := range m.recorders.Load() {
		r.latencies.setTracking(m.Config.Bool(config.LatencyTracking), r.Commands)
	}
}

// Delayed gives the latency monitor the duration of an event, if that reaches
// latency-monitor-threshold. Any goroutine may call it.
func (m *Server) Delayed(event string, elapsed time.Duration) {
	limit := m.Config.Int(config.LatencyMonitorThreshold)
	if millis := elapsed.Milliseconds(); limit > 0 && millis >= limit {
		m.Delays.Note(event, m.Clock.Wall().Unix(), millis)
	}
}

// delayEvent is the latency monitor's name for a slow call of a command.
func delayEvent(spec *command.Spec) string {
	if spec.Is(command.Fast) {
		return "fast-command"
	}
	return "command"
}
