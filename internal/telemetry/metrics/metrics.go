// Package metrics serves the server's statistics over HTTP in the Prometheus text
// format, along with liveness and readiness probes.
//
// Metrics have redis_exporter's names, including the prefix redis_, so existing
// dashboards and alerts work unchanged. Sigrun's own metrics start with sigrun_. The
// report is gathered on request and costs nothing between scrapes.
package metrics

// Report is the data of one scrape. Its parts belong to the code that gathered it until Append returns.
type Report struct {
	Info      string                     // text of INFO everything
	Setting   func(name string) string   // returns a value as CONFIG GET shows it
	Latencies []Latency                  // one histogram per command
	Delays    []Delay                    // the latest latency spike of each event
	Logs      map[string]int             // length of each COMMANDLOG, keyed by metric name
	Slow      struct{ ID, Micros int64 } // the newest entry of the slow log
	Watched   []Watched                  // the primaries that a Sentinel monitors
	Commits   Commits                    // commit latencies of a quorum group

	// DiskAvailable is the free space for the data directory in bytes, or nil if that is unknown.
	DiskAvailable *int64
}

// Latency is how long the calls of a command took.
type Latency struct {
	Command string // full name, such as "config|get"
	Calls   uint64
	Steps   []Step // ascending
}

// Step is a cumulative histogram bucket: Calls calls took at most Micros microseconds.
type Step struct{ Micros, Calls uint64 }

// Delay is the last delay of an event, as LATENCY LATEST tells it.
type Delay struct {
	Event        string
	Time, Millis int64 // Time in Unix seconds; Millis is the duration
}

// Append appends the report as Prometheus text, version 0.0.4.
func Append(dst []byte, r *Report) []byte {
	p := page{byName: map[string]*family{}, fields: map[string]string{}}
	p.one("redis_up", gauge, 1)
	p.info(r.Info)
	p.instance()
	p.databases(r.Setting("databases"))
	if p.fields["redis_mode"] == "sentinel" { // a Sentinel lacks the commands behind the remaining metrics
		for _, w := range r.Watched {
			p.watched(w)
		}
		return p.append(dst)
	}
	p.settings(r.Setting)
	p.users()
	p.latencies(r.Latencies)
	p.group(r.Commits)
	if r.DiskAvailable != nil {
		const text = "Free space on the file system of the data directory."
		p.described("sigrun_disk_available_bytes", text, gauge, float64(*r.DiskAvailable))
	}
	for _, d := range r.Delays {
		p.add("redis_latency_spike_last", gauge, labels("event_name", d.Event), float64(d.Time))
		p.add("redis_latency_spike_duration_seconds", gauge, labels("event_name", d.Event), float64(d.Millis)/1e3)
	}
	for name, n := range r.Logs {
		p.described("redis_"+name, "Entries in this command log.", gauge, float64(n))
	}
	p.one("redis_slowlog_length", gauge, float64(r.Logs["commandlog_slow_length"]))
	p.one("redis_slowlog_last_id", gauge, float64(r.Slow.ID))
	p.one("redis_last_slow_execution_duration_seconds", gauge, float64(r.Slow.Micros)/1e6)
	return p.append(dst)
}

// latencies adds the histograms of commands; their sums are those of INFO.
func (p *page) latencies(all []Latency) {
	for _, l := range all {
		f := p.family("redis_commands_latencies_usec", histogram)
		for _, s := range l.Steps {
			f.sample("_bucket", labels("cmd", l.Command, "le", formatFloat(float64(s.Micros))), float64(s.Calls))
		}
		f.sample("_bucket", labels("cmd", l.Command, "le", "+Inf"), float64(l.Calls))
		micros := number(part(p.fields["cmdstat_"+l.Command], "usec"))
		f.totals(labels("cmd", l.Command), micros, float64(l.Calls))
	}
}
