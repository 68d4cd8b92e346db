package statscmd

import (
	"fmt"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/telemetry/stats"
)

// advice lists the tips of LATENCY DOCTOR, each with the latency events that trigger it.
var advice = []struct {
	text   string
	events []string
}{
	{"Check the slow log (SLOWLOG GET) to find the slow commands.", []string{"command", "fast-command"}},
	{"Deleting or expiring a large value takes time. Free it in the background with UNLINK and the lazyfree-* settings.",
		[]string{"command", "expire-cycle", "eviction-cycle"}},
	{"Many keys expire at the same time: spread out their expiry times.", []string{"expire-cycle"}},
	{"Memory is at its limit: raise maxmemory, or lower maxmemory-eviction-tenacity.", []string{"eviction-cycle"}},
	{
		"The disk is slow or busy: see what else writes to it, and whether appendfsync everysec is enough.",
		[]string{"aof-write", "aof-fsync-always"},
	},
}

// LATENCY DOCTOR

// latencyDoctor replies with a readable analysis of the latency spikes.
func latencyDoctor(c *command.Ctx) error {
	m := monitor(c)
	limit := c.Config.Int(config.LatencyMonitorThreshold)
	events := m.Events()
	switch {
	case len(events) == 0 && limit == 0:
		c.W.Verbatim("txt",
			[]byte("Latency monitoring is off. Turn it on with CONFIG SET latency-monitor-threshold <milliseconds>.\n"))
		return nil
	case len(events) == 0:
		c.W.Verbatim("txt", fmt.Appendf(nil, "Nothing has taken %d ms or more.\n", limit))
		return nil
	}
	b := []byte("Some events were slow:\n\n")
	for i, name := range events {
		if d, ok := m.Get(name); ok {
			b = fmt.Appendf(b, "%d. %s\n", i+1, describe(name, &d))
		}
	}
	b = append(b, "\nWhat may help:\n\n"...)
	slow := c.Config.Int(config.CommandLogExecutionSlowerThan)
	if limit > 0 && (slow < 0 || slow > limit*1000) {
		b = fmt.Appendf(b,
			"- The slow log may miss these commands. To catch them, use CONFIG SET slowlog-log-slower-than %d.\n",
			limit*1000)
	}
	for _, a := range advice {
		for _, name := range a.events {
			if _, ok := m.Get(name); ok {
				b = append(append(append(b, "- "...), a.text...), '\n')
				break
			}
		}
	}
	c.W.Verbatim("txt", b)
	return nil
}

// describe summarizes the latency spikes of an event in one line.
func describe(name string, d *stats.Delays) string {
	n := int64(len(d.Recent))
	sum, deviation := int64(0), int64(0)
	for _, s := range d.Recent {
		sum += s.Millis
	}
	for _, s := range d.Recent {
		deviation += max(s.Millis-sum/n, sum/n-s.Millis)
	}
	period := float64(d.Recent[n-1].Time-d.Recent[0].Time) / float64(n)
	return fmt.Sprintf(
		"%s: %d latency spikes (average %d ms, mean deviation %d ms, one every %.2f s). The worst took %d ms.",
		name, n, sum/n, deviation/n, period, d.Max)
}
