package benchmark

import (
	"cmp"
	"fmt"
	"io"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// printFull prints valkey-benchmark's long report. What Sigrun adds stands in its first paragraph,
// because scripts cut the summary from the end.
func (p *program) printFull(m *measurement, s *summary) {
	w, load := p.stdout, &p.opts.load
	fmt.Fprintf(w, "====== %s ======\n  %d requests completed in %.2f seconds\n", s.Test, s.Requests, s.Seconds)
	fmt.Fprintf(w, "  %d parallel clients\n  %d bytes payload\n  keep alive: %d\n",
		s.Clients, m.payload, load.keepAlive)
	p.printServers(m.target)
	if threads := load.threadsFor(m.target); threads > 0 {
		fmt.Fprintf(w, "  multi-thread: yes\n  threads: %d\n", threads)
	} else {
		fmt.Fprintln(w, "  multi-thread: no")
	}

	if load.rate > 0 {
		fmt.Fprintln(w, "  open loop: latency counts from the time a request was due")
	}
	if s.ServerCPU > 0 {
		fmt.Fprintf(w, "  server CPU: %.3f usec per request\n", s.ServerCPU)
	}

	if rate := cmp.Or(load.rate, load.rps); rate > 0 {
		fmt.Fprintf(w, "\nRPS Summary:\n  target RPS: %d.00\n  RPS distribution (reqs/sec):\n", rate)
		printDistribution(w, distributionOf(m.rates, 1))
	}
	steps := stepsOf(m.latencies)
	fmt.Fprintln(w, "\nLatency by percentile distribution:")
	printByPercentile(w, steps)
	fmt.Fprintln(w, "\nCumulative distribution of latencies:")
	printByLatency(w, steps)
	fmt.Fprintf(w, "\nSummary:\n  throughput summary: %.2f requests per second\n  latency summary (msec):\n", s.RPS)
	printDistribution(w, s.Latency)
}

func (p *program) printServers(t *target) {
	if t.cluster != nil {
		fmt.Fprintf(p.stdout, "  cluster mode: yes (%d %s)\n", len(t.nodes), nodeKinds[p.opts.server.readFrom])
	}
	for i, n := range t.nodes {
		switch {
		case !n.configKnown:
		case t.cluster != nil:
			fmt.Fprintf(p.stdout, "  node [%d] configuration:\n    save: %s\n    appendonly: %s\n",
				i, cmp.Or(n.save, "NONE"), n.appendOnly)
		default:
			fmt.Fprintf(p.stdout, "  host configuration \"save\": %s\n", n.save)
			fmt.Fprintf(p.stdout, "  host configuration \"appendonly\": %s\n", n.appendOnly)
		}
	}
}

func printDistribution(w io.Writer, s distribution) {
	fmt.Fprintln(w, "          avg       min       p50       p95       p99       max")
	fmt.Fprintf(w, "    %9.3f %9.3f %9.3f %9.3f %9.3f %9.3f\n", s.columns()...)
}

// step is a point of the cumulative distribution: count requests took at most micros.
type step struct {
	micros, count int64
	percent       float64
}

func stepsOf(h *hdrhistogram.Histogram) (steps []step) {
	count := int64(0)
	for _, bar := range h.Distribution() {
		if bar.Count > 0 {
			count += bar.Count
			steps = append(steps, step{bar.To, count, 100 * float64(count) / float64(h.TotalCount())})
		}
	}
	return steps
}

func (s step) print(w io.Writer) {
	fmt.Fprintf(w, "%.3f%% <= %.3f milliseconds (cumulative count %d)\n", s.percent, float64(s.micros)/1000, s.count)
}

// printByPercentile prints the percentiles 0, 50, 75, 87.5 and so on, and last 100.
func printByPercentile(w io.Writer, steps []step) {
	next := 0.0
	for i, s := range steps {
		if s.percent >= next {
			step{s.micros, s.count, next}.print(w)
		}
		if i == len(steps)-1 {
			s.print(w)
			return
		}
		for next <= s.percent {
			next = (next + 100) / 2
		}
	}
}

// printByLatency prints the share of requests within each tenth of a millisecond up to 2 ms, and
// within each millisecond from there on. It leaves out the lines that add nothing.
func printByLatency(w io.Writer, steps []step) {
	line := step{micros: 100}
	for _, s := range steps {
		if s.micros > line.micros {
			line.print(w)
			width := int64(100)
			if s.micros > 2000 {
				width = 1000
			}
			line.micros = (s.micros + width - 1) / width * width
		}
		line.count, line.percent = s.count, s.percent
	}
	line.print(w)
}
