package server

import (
	"net"
	"strconv"
	"strings"

	"sigrun/internal/admin/infocmd"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/measure"
	"sigrun/internal/quorum/member"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/metrics"
	"sigrun/internal/telemetry/stats"
)

// metricsSource gives the HTTP endpoints their view of the server.
type metricsSource struct {
	s         *core
	info      infocmd.Server
	inspector *exec.Background
	http      *metrics.Server
}

func newMetricsSource(s *core, info infocmd.Server) *metricsSource {
	m := &metricsSource{s: s, info: info, inspector: s.engine.NewInspector()}
	m.http = metrics.NewServer(m)
	return m
}

// listen opens the listeners of metrics-port. An address with a leading minus
// may be missing on this machine.
func (m *metricsSource) listen() error {
	if m == nil {
		return nil
	}
	port := strconv.FormatInt(m.s.opt.Config.Int(config.MetricsPort), 10)
	for _, addr := range m.s.opt.Config.Words(config.MetricsBind) {
		name, optional := strings.CutPrefix(addr, "-")
		network, host := networkOf(name)
		ln, err := net.Listen(network, net.JoinHostPort(host, port))
		switch {
		case err == nil:
			m.http.Serve(ln)
		case !optional:
			m.s.opt.Logf(logs.Warning, "Failed listening on port %s (metrics), aborting: %s", port, vfs.Reason(err))
			return err
		}
	}
	return nil
}

func (m *metricsSource) close() error {
	if m == nil {
		return nil
	}
	return m.http.Close()
}

// Profiling implements metrics.Source.
func (m *metricsSource) Profiling() bool { return m.s.opt.Config.Bool(config.MetricsPprof) }

// Ready implements metrics.Source.
func (m *metricsSource) Ready() error { return checkReadiness(m.s) }

// Report implements metrics.Source.
func (m *metricsSource) Report() *metrics.Report {
	r := &metrics.Report{Setting: m.setting, Logs: map[string]int{}, Watched: watchedBy(m.info.Sentinel())}
	var commands []measure.CommandTotal
	m.inspector.Inspect(func(in exec.Inspection) { r.Info, commands = infocmd.Everything(m.s.engine, in, m.info) })
	r.Latencies = m.latencies(commands)
	if status, inGroup := m.s.group.Status(); inGroup {
		t := status.CommitTimes
		r.Commits = metrics.Commits{Bounds: member.CommitBounds[:], Buckets: t.Buckets[:], Count: t.Count, Sum: t.Sum}
	}
	// Free disk space is not a field of INFO, because a network file system could block the event loop that asks.
	if available := m.s.opt.FS.Available(m.s.opt.Config.String(config.Dir)); available != vfs.Unlimited {
		r.DiskAvailable = &available
	}
	h := m.s.host
	for _, event := range h.Delays.Events() {
		if d, ok := h.Delays.Get(event); ok {
			last := d.Recent[len(d.Recent)-1]
			r.Delays = append(r.Delays, metrics.Delay{Event: event, Time: last.Time, Millis: last.Millis})
		}
	}
	for kind, name := range logNames {
		r.Logs[name] = m.s.engine.Stats.CommandLog.Len(stats.LogKind(kind))
	}
	if newest := m.s.engine.Stats.CommandLog.Get(stats.Slow, 1); len(newest) > 0 {
		r.Slow.ID, r.Slow.Micros = newest[0].ID, newest[0].Value
	}
	return r
}

// logNames holds the metric name for the length of each command log.
var logNames = [stats.LogKinds]string{
	stats.Slow: "commandlog_slow_length", stats.LargeRequest: "commandlog_large_request_length",
	stats.LargeReply: "commandlog_large_reply_length",
}

func (m *metricsSource) setting(name string) string {
	if pairs := m.s.opt.Config.Get(name); len(pairs) > 0 {
		return pairs[0].Value
	}
	return ""
}

// latencies returns the latency histograms of all commands that were called. totals is indexed by Spec.ID.
func (m *metricsSource) latencies(totals []measure.CommandTotal) (all []metrics.Latency) {
	add := func(spec *command.Spec) {
		total := &totals[spec.ID()]
		if !total.Timed() {
			return
		}
		h, calls := total.Latency, total.Tracked
		l := metrics.Latency{Command: spec.Name, Calls: calls}
		h.Steps(func(nanos, count uint64) {
			l.Steps = append(l.Steps, metrics.Step{
				Micros: nanos / 1000, Calls: uint64(float64(count) / float64(h.Total()) * float64(calls)),
			})
		})
		all = append(all, l)
	}
	for _, spec := range m.s.table.Commands() {
		add(spec)
		for _, sub := range spec.Sub {
			add(sub)
		}
	}
	return all
}
