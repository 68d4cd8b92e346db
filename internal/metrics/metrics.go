// Package metrics serves the server's statistics over HTTP in the Prometheus text
// format, along with liveness and readiness probes.
//
// Metrics have redis_exporter's names, including the prefix redis_, so existing
// dashboards and alerts work unchanged. Sigrun's own metrics start with sigrun_. The
// report is gathered on request and costs nothing between scrapes.
package metrics

import (
	"strconv"
	"strings"
)

// Report is what is told. Its parts belong to who gathered it until Append returns.
type Report struct {
	Info      string                     // text of INFO everything
	Setting   func(name string) string   // as CONFIG GET tells it
	Latencies []Latency                  // by command
	Delays    []Delay                    // by event
	Logs      map[string]int             // entries of COMMANDLOG, by metric name
	Slow      struct{ ID, Micros int64 } // the newest entry of the slow log
}

// Latency is how long the calls of a command took.
type Latency struct {
	Command string // as "config|get"
	Calls   uint64
	Steps   []Step // ascending
}

// Step is how many calls took up to so many microseconds.
type Step struct{ Micros, Calls uint64 }

// Delay is the last delay of an event, as LATENCY LATEST tells it.
type Delay struct {
	Event        string
	Time, Millis int64 // Unix seconds
}

// The two types of single values.
const (
	gauge   = "gauge"
	counter = "counter"
)

// Append appends the report as Prometheus text, version 0.0.4.
func Append(dst []byte, r *Report) []byte {
	p := page{at: map[string]int{}, fields: map[string]string{}}
	p.one("redis_up", gauge, 1)
	p.info(r.Info)
	p.instance()
	p.databases(r.Setting("databases"))
	p.settings(r.Setting)
	p.latencies(r.Latencies)
	for _, d := range r.Delays {
		p.add("redis_latency_spike_last", gauge, labels("event_name", d.Event), float64(d.Time))
		p.add("redis_latency_spike_duration_seconds", gauge, labels("event_name", d.Event), float64(d.Millis)/1e3)
	}
	for name, n := range r.Logs {
		p.one("redis_"+name, gauge, float64(n))
	}
	p.one("redis_slowlog_length", gauge, float64(r.Logs["commandlog_slow_length"]))
	p.one("redis_slowlog_last_id", gauge, float64(r.Slow.ID))
	p.one("redis_last_slow_execution_duration_seconds", gauge, float64(r.Slow.Micros)/1e6)
	return p.append(dst)
}

// page is metrics in the making: the samples of one must stand together.
type page struct {
	metrics []metric
	at      map[string]int    // by name
	fields  map[string]string // of INFO
}

type metric struct {
	name, kind string
	samples    []byte // lines
}

func (p *page) metric(name, kind string) *metric {
	i, ok := p.at[name]
	if !ok {
		i = len(p.metrics)
		p.at[name] = i
		p.metrics = append(p.metrics, metric{name: name, kind: kind})
	}
	return &p.metrics[i]
}

func (p *page) one(name, kind string, v float64) { p.add(name, kind, "", v) }

// add adds a sample with labels as labels makes them.
func (p *page) add(name, kind, labels string, v float64) {
	p.metric(name, kind).sample("", labels, v)
}

// sample adds a line; suffix is behind the metric's name.
func (m *metric) sample(suffix, labels string, v float64) {
	b := append(append(m.samples, m.name...), suffix...)
	if labels != "" {
		b = append(append(append(b, '{'), labels...), '}')
	}
	b = strconv.AppendFloat(append(b, ' '), v, 'f', -1, 64)
	m.samples = append(b, '\n')
}

func (p *page) append(dst []byte) []byte {
	for _, m := range p.metrics {
		dst = append(append(append(dst, "# TYPE "...), m.name...), ' ')
		dst = append(append(dst, m.kind...), '\n')
		dst = append(dst, m.samples...)
	}
	return dst
}

var escapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// labels puts names and values, in turn, into the form of a sample's labels.
func labels(pairs ...string) string {
	var b strings.Builder
	for i := 0; i+1 < len(pairs); i += 2 {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(pairs[i] + `="` + escapes.Replace(pairs[i+1]) + `"`)
	}
	return b.String()
}

// latencies has histograms of commands; their sums are those of INFO.
func (p *page) latencies(all []Latency) {
	const name = "redis_commands_latencies_usec"
	for _, l := range all {
		m := p.metric(name, "histogram")
		cmd := labels("cmd", l.Command)
		for _, s := range l.Steps {
			m.sample("_bucket", cmd+`,le="`+strconv.FormatUint(s.Micros, 10)+`"`, float64(s.Calls))
		}
		m.sample("_bucket", cmd+`,le="+Inf"`, float64(l.Calls))
		m.sample("_sum", cmd, number(part(p.fields["cmdstat_"+l.Command], "usec")))
		m.sample("_count", cmd, float64(l.Calls))
	}
}
