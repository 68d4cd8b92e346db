package benchmark

import (
	"encoding/json"
	"fmt"
	"text/tabwriter"

	"github.com/HdrHistogram/hdrhistogram-go"

	"sigrun/internal/base/csvtext"
)

// summary is a measurement in numbers, and the form of --json. docs/tools/benchmark.md explains it.
type summary struct {
	Test      string             `json:"test"`
	Server    string             `json:"server"`
	Clients   int                `json:"clients"`
	Pipeline  int                `json:"pipeline"`
	DataSize  int                `json:"data_size"`
	Rate      int                `json:"rate,omitempty"`
	Requests  int64              `json:"requests"`
	Unserved  int64              `json:"unserved,omitempty"`
	Seconds   float64            `json:"seconds"`
	RPS       float64            `json:"rps"`
	Latency   distribution       `json:"latency_ms"`
	ServerCPU float64            `json:"server_cpu_us,omitempty"`
	Other     *summary           `json:"other,omitempty"`
	Ratios    map[string]float64 `json:"ratios,omitempty"`
}

// distribution summarizes a histogram.
type distribution struct {
	Avg   float64 `json:"avg"`
	Min   float64 `json:"min"`
	P50   float64 `json:"p50"`
	P95   float64 `json:"p95"`
	P99   float64 `json:"p99"`
	P999  float64 `json:"p99.9"`
	P9999 float64 `json:"p99.99"`
	Max   float64 `json:"max"`
}

// distributionOf divides all values by unit.
func distributionOf(h *hdrhistogram.Histogram, unit float64) distribution {
	at := func(percent float64) float64 { return float64(h.ValueAtPercentile(percent)) / unit }
	return distribution{
		Avg:   h.Mean() / unit,
		Min:   float64(h.Min()) / unit,
		P50:   at(50),
		P95:   at(95),
		P99:   at(99),
		P999:  at(99.9),
		P9999: at(99.99),
		Max:   float64(h.Max()) / unit,
	}
}

// columns returns the values in the column order of valkey-benchmark's tables.
func (s distribution) columns() []any { return []any{s.Avg, s.Min, s.P50, s.P95, s.P99, s.Max} }

func (p *program) summarize(m *measurement) *summary {
	const microsPerMilli = 1000
	s := &summary{
		Test:     m.test.title,
		Server:   m.target.name,
		Clients:  p.opts.load.clients,
		Pipeline: p.opts.work.pipeline,
		DataSize: p.opts.work.dataSize,
		Rate:     p.opts.load.rate,
		Requests: m.requests,
		Unserved: m.unserved,
		Seconds:  m.elapsed.Seconds(),
		RPS:      float64(m.requests) / m.elapsed.Seconds(),
		Latency:  distributionOf(m.latencies, microsPerMilli),
	}

	if !m.cpuUnknown && m.requests > 0 {
		s.ServerCPU = m.cpuSeconds * 1e6 / float64(m.requests)
	}
	if m.unserved > 0 {
		p.warn(fmt.Sprintf("%s: the cluster redirected or refused %d of %d requests. "+
			"Slots changed, a replica got writes, or keys lack {tag}.", s.Test, m.unserved, m.requests))
	}
	return s
}

// compared are the figures of a comparison.
var compared = []struct {
	name, label string
	of          func(*summary) float64
}{
	{"rps", "requests per second", func(s *summary) float64 { return s.RPS }},
	{"p50", "p50 (msec)", func(s *summary) float64 { return s.Latency.P50 }},
	{"p99", "p99 (msec)", func(s *summary) float64 { return s.Latency.P99 }},
	{"p99.9", "p99.9 (msec)", func(s *summary) float64 { return s.Latency.P999 }},
	{"max", "max (msec)", func(s *summary) float64 { return s.Latency.Max }},
	{"server_cpu_us", "server CPU per request (usec)", func(s *summary) float64 { return s.ServerCPU }},
}

func (s *summary) compareWith(other *summary) {
	s.Other = other
	s.Ratios = map[string]float64{}
	for _, figure := range compared {
		if a, b := figure.of(s), figure.of(other); a > 0 && b > 0 {
			s.Ratios[figure.name] = a / b
		}
	}
}

// report prints the results of one test: one measurement, or the two of a comparison.
func (p *program) report(results []*measurement) error {
	s := p.summarize(results[0])
	if len(results) > 1 {
		s.compareWith(p.summarize(results[1]))
	}
	switch {
	case p.opts.json:
		return json.NewEncoder(p.stdout).Encode(s)
	case s.Other != nil:
		return p.printComparison(s)
	case p.opts.csv:
		fmt.Fprintf(p.stdout, `%s,"%.2f"`, csvtext.Quote(s.Test), s.RPS)
		fmt.Fprintf(p.stdout, `,"%.3f","%.3f","%.3f","%.3f","%.3f","%.3f"`+"\n", s.Latency.columns()...)
	case p.opts.quiet:
		fmt.Fprintf(p.stdout, "%s: %.2f requests per second, p50=%.3f msec\n", s.Test, s.RPS, s.Latency.P50)
	default:
		p.printFull(results[0], s)
	}
	return nil
}

func (p *program) printCSVHeader() {
	header := `"test","rps","avg_latency_ms","min_latency_ms",` +
		`"p50_latency_ms","p95_latency_ms","p99_latency_ms","max_latency_ms"`
	if p.opts.compare != "" {
		header = `"test","figure","server","other","ratio"`
	}
	fmt.Fprintln(p.stdout, header)
}

func (p *program) printComparison(s *summary) error {
	table := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	if !p.opts.csv {
		fmt.Fprintf(p.stdout, "====== %s ======\n", s.Test)
		fmt.Fprintf(table, "\t%s\t%s\tratio\t\n", s.Server, s.Other.Server)
	}

	for _, figure := range compared {
		ratio, known := s.Ratios[figure.name]
		if !known {
			continue
		}
		a, b := figure.of(s), figure.of(s.Other)
		if p.opts.csv {
			fmt.Fprintf(p.stdout, `%s,"%s","%.3f","%.3f","%.3f"`+"\n", csvtext.Quote(s.Test), figure.name, a, b, ratio)
		} else {
			fmt.Fprintf(table, "%s\t%.3f\t%.3f\t%.2f\t\n", figure.label, a, b, ratio)
		}
	}
	return table.Flush()
}
