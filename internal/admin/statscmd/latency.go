package statscmd

import (
	"cmp"
	"fmt"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/telemetry/stats"
)

// This file implements LATENCY. It reports the latency distribution of
// commands, and the events that exceeded latency-monitor-threshold.

// LatencyHandlers are the subcommands by full name.
func LatencyHandlers() map[string]command.Handler {
	return map[string]command.Handler{
		"latency|doctor":    latencyDoctor,
		"latency|graph":     graph,
		"latency|help":      latencyHelp,
		"latency|histogram": histogram,
		"latency|history":   latencyHistory,
		"latency|latest":    latest,
		"latency|reset":     latencyReset,
	}
}

func monitor(c *command.Ctx) *stats.LatencyMonitor { return &exec.EngineOf(c).Host.Delays }

// LATENCY HISTOGRAM [command ...]

// histogram replies with the latency distributions of the named commands, or of all. A command such as CONFIG includes
// its subcommands.
func histogram(c *command.Ctx) error {
	e := exec.EngineOf(c)
	var wanted []*command.Spec
	add := func(s *command.Spec) {
		wanted = append(wanted, s)
		if len(s.Sub) > 0 {
			wanted = append(wanted, s.Sub...)
		}
	}
	for _, name := range c.Argv[2:] {
		if s := e.Table.Find(name); s != nil {
			add(s)
		}
	}
	if len(c.Argv) == 2 {
		for _, s := range e.Table.Commands() {
			add(s)
		}
	}
	mark, n := c.W.Mark(), 0
	for _, s := range wanted {
		if total := e.Stats.Command(s.ID()); total.Timed() {
			c.W.BulkString(s.Name)
			appendHistogram(c, total.Latency, total.Tracked)
			n++
		}
	}
	c.W.PatchMap(mark, n)
	return nil
}

// appendHistogram writes the number of calls and their cumulative latency distribution, in microseconds. If only some
// calls were timed, the counts are scaled up.
func appendHistogram(c *command.Ctx, h *stats.Histogram, calls uint64) {
	c.W.Map(2)
	c.W.BulkString("calls")
	c.W.Int(int64(calls))
	c.W.BulkString("histogram_usec")
	mark, n := c.W.Mark(), 0
	h.Steps(func(nanos, count uint64) {
		c.W.Int(int64(nanos / 1000))
		c.W.Int(int64(float64(count) / float64(h.Total()) * float64(calls)))
		n++
	})
	c.W.PatchMap(mark, n)
}

// LATENCY LATEST

// latest replies with each event's latest latency spike, and the maximum, sum and count of its spikes.
func latest(c *command.Ctx) error {
	m := monitor(c)
	mark, n := c.W.Mark(), 0
	for _, name := range m.Events() {
		d, ok := m.Get(name)
		if !ok {
			continue
		}
		last := d.Recent[len(d.Recent)-1]
		c.W.Array(6)
		c.W.BulkString(name)
		for _, v := range []int64{last.Time, last.Millis, d.Max, d.Sum, d.Count} {
			c.W.Int(v)
		}
		n++
	}
	c.W.PatchArray(mark, n)
	return nil
}

// LATENCY HISTORY event

func latencyHistory(c *command.Ctx) error {
	d, _ := monitor(c).Get(string(c.Arg(2)))
	c.W.Array(len(d.Recent))
	for _, s := range d.Recent {
		c.W.Array(2)
		c.W.Int(s.Time)
		c.W.Int(s.Millis)
	}
	return nil
}

// LATENCY RESET [event ...]

// latencyReset forgets the named events, or all, and replies with how many there were.
func latencyReset(c *command.Ctx) error {
	m := monitor(c)
	var names []string
	for _, b := range c.Argv[2:] {
		names = append(names, string(b))
	}
	if len(names) == 0 {
		names = m.Events()
	}
	n := 0
	for _, name := range names {
		if m.Reset(name) {
			n++
		}
	}
	c.W.Int(int64(n))
	return nil
}

// LATENCY GRAPH event

func graph(c *command.Ctx) error {
	event := string(c.Arg(2))
	d, ok := monitor(c).Get(event)
	if !ok {
		return command.ReplyError("ERR No samples available for event '" + event + "'")
	}
	now := exec.EngineOf(c).Clock.Wall().Unix()
	least := slices.MinFunc(d.Recent, byLength).Millis
	most := slices.MaxFunc(d.Recent, byLength).Millis
	b := fmt.Appendf(nil, "%s - high %d ms, low %d ms (all time high %d ms)\n", event, most, least, d.Max)
	c.W.Verbatim("txt", appendGraph(b, d.Recent, least, most, now))
	return nil
}

func byLength(a, b stats.Delay) int { return cmp.Compare(a.Millis, b.Millis) }

func latencyHelp(c *command.Ctx) error {
	c.Help(
		"DOCTOR",
		"    Explain what was slow and what to do about it.",
		"GRAPH <event>",
		"    Draw a graph of an event's latency spikes.",
		"HISTOGRAM [<command> ...]",
		"    Show the latency distribution of these commands (default: all).",
		"HISTORY <event>",
		"    List an event's latency spikes, at most one per second.",
		"LATEST",
		"    Show each event's latest and worst spike, and the sum and count of its spikes.",
		"RESET [<event> ...]",
		"    Clear the recorded spikes of these events (default: all).",
	)
	return nil
}
