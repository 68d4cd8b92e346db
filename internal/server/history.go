package server

import (
	"context"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/telemetry/history"
)

// sampler gives the history a sample each second. It has a goroutine of its own because it waits for each worker in
// turn, and a loop that is stuck must not hold up the housekeeper.
type sampler struct {
	s       *core
	running sync.WaitGroup

	activity history.Activity
	// These fields describe the previous sample.
	sampled         clock.Mono               // when the sample was taken
	totals          [history.Metrics]float64 // the server-wide counters from readTotals
	busy            []int64                  // the CPU time of each loop in nanoseconds
	saves, rewrites int64                    // the number of saves and AOF rewrites started
}

// run takes samples until ctx ends.
func (m *sampler) run(ctx context.Context) {
	m.sampled = clock.Real.Mono()
	m.totals = m.readTotals()
	m.busy = make([]int64, len(m.s.net.Loops()))
	for clock.SleepContext(ctx, time.Second-clock.Real.Mono().Sub(m.sampled)) {
		m.sample()
	}
}

func (m *sampler) sample() {
	a := &m.activity
	a.Reset()
	m.s.engine.DrainActivity(a)
	now := clock.Real.Mono()
	lasted := now.Sub(m.sampled)
	m.sampled = now
	m.s.ks.Forecast.Count(a.Values[history.Hits], a.Values[history.Misses], lasted)

	totals := m.readTotals()
	for metric, total := range totals {
		a.Values[metric] += max(total-m.totals[metric], 0) // CONFIG RESETSTAT lowers the totals
	}
	m.totals = totals
	for i, l := range m.s.net.Loops() {
		busy := l.BusyNanos()
		percent := 100 * float64(busy-m.busy[i]) / float64(lasted)
		a.Values[history.BusiestLoop] = max(a.Values[history.BusiestLoop], percent)
		m.busy[i] = busy
	}
	m.readGauges(&a.Values)
	m.noteSaves()
	m.s.engine.Stats.History.Record(m.s.opt.Clock.Wall().Unix(), lasted, a)
}

func (m *sampler) readTotals() (v [history.Metrics]float64) {
	counts, cpu := &m.s.engine.Sessions.Counts, m.s.host.Machine.CPU()
	v[history.Connections] = float64(counts.Accepted.Load())
	v[history.Rejected] = float64(counts.Rejected.Load())
	v[history.CPU] = float64(cpu.User+cpu.System) / 1e4
	for _, l := range m.s.net.Loops() {
		in, out := l.Traffic()
		v[history.NetIn] += float64(in)
		v[history.NetOut] += float64(out)
	}
	return v
}

func (m *sampler) readGauges(v *[history.Metrics]float64) {
	counts, memory := &m.s.engine.Sessions.Counts, m.s.host.Meter.Read()
	v[history.Clients] = float64(counts.Clients.Load() - counts.Replicas.Load())
	v[history.Blocked] = float64(m.s.engine.Sessions.Waits.Blocked.Load())
	v[history.Memory] = float64(memory.Used())
	v[history.MemoryData] = float64(memory.Data + memory.Modules)
	v[history.MemoryClients] = float64(memory.Clients)
	v[history.MemoryResident] = float64(memory.Resident)
	start := m.s.feed.Start() // read Start before End, because both advance
	v[history.MemoryFeed] = float64(m.s.feed.End() - start)
	keys, _ := m.s.host.KeyCounts.Sum()
	v[history.Keys] = float64(keys)
}

// noteSaves adds an event if a save or a rewrite has begun since the last sample.
func (m *sampler) noteSaves() {
	saves, rewrites := m.s.persist.Info().Saves, m.s.persist.AOF.Info().Rewrites
	if saves > m.saves {
		m.s.engine.Stats.Event(history.Save, "a snapshot began")
	}
	if rewrites > m.rewrites {
		m.s.engine.Stats.Event(history.AOFRewrite, "a rewrite of the AOF began")
	}
	m.saves, m.rewrites = saves, rewrites
}
