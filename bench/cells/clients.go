package cells

import (
	"fmt"
	"net"
	"runtime"
	"slices"
	"time"

	"sigrun/bench/openloop"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/tools/loadgen"
	"sigrun/test/harness"
)

// This file has the measurement that most articles quote: many clients, each with one request at a time.

const (
	manyClients = 200
	clientsTime = 2 * time.Second // of each round
)

// fixedRates are in thousands of requests a second. The open loop has one thread, which cannot send many more.
var fixedRates = []int{20, 50, 100}

func clientCells(name, command string) []Cell {
	cell := func(suffix, unit string, higher bool, run rig.Runner, about string) Cell {
		return Cell{"clients-" + name + suffix, "clients", unit, higher, NoLimit, NoLimit, run, about}
	}
	all := rig.Once(func(r *rig.Rig) crowdFigures { return measureCrowd(r, command) })
	cells := []Cell{
		cell("", "op/s", high, func(r *rig.Rig) rig.Outcome { return all(r).rate.Medians() },
			fmt.Sprintf("%.3s from %d clients without pipelines, on half of the cores", command, manyClients)),
		cell("-p99", "µs", low, func(r *rig.Rig) rig.Outcome { return all(r).p99.Medians() }, "their 99th percentile"),
	}
	for i, rate := range fixedRates {
		run := func(r *rig.Rig) rig.Outcome { return all(r).p99AtRate[i].Medians() }
		about := fmt.Sprintf("the same at %d,000 requests a second", rate)
		cells = append(cells, cell(fmt.Sprintf("-%dk", rate), "µs", low, run, about))
	}
	return cells
}

// crowdFigures has the operations per second, and latencies in microseconds.
type crowdFigures struct {
	rate, p99 rig.Samples
	p99AtRate []rig.Samples // for each of fixedRates
}

func measureCrowd(r *rig.Rig, command string) (got crowdFigures) {
	cores, restore := r.Cores.Halves(1)
	defer restore()
	var servers [2]*server
	rig.ForBoth(func(who int) {
		servers[who] = startOn(r, who, cores.Server)
		dataSets["strings"](servers[who], r.Options)
	})
	for _, rate := range fixedRates { // these come first, while Sigrun has only the loops that it starts with
		got.p99AtRate = append(got.p99AtRate, rig.Sample(r.Rounds, func(who int) float64 {
			requests := traffic.Timed(command, traffic.NewUniform(traffic.Seed, r.Keys))
			load := cores.OpenLoopOf(manyClients, servers[who], float64(1000*rate), requests)
			defer load.Close()
			total := 1000 * float64(rate) * r.Shortened(clientsTime).Seconds()
			harness.Must(load.Run(max(int64(total), 1), func() bool { return false }))
			return float64(requests.Times.ValueAtQuantile(99))
		}))
	}
	got.rate = rig.Sample(r.Rounds, func(who int) float64 {
		rate, p99 := saturate(r, servers[who], command, warmUp(r, cores.Server))
		got.p99[who] = append(got.p99[who], p99)
		return rate
	})
	return got
}

// saturate lets each client send its next request as soon as it has a reply.
func saturate(r *rig.Rig, s *server, command string, warmUp time.Duration) (rate, p99 float64) {
	var waits [manyClients][]time.Duration // several threads share the clients
	keys := traffic.Random(r.Keys)
	g := rig.Checked(loadgen.Connect(loadgen.Plan{
		Conns: manyClients, Threads: min(manyClients, runtime.GOMAXPROCS(0)), Batch: 1,
		Connect: func(int) (net.Conn, error) { return net.Dial("tcp", s.Addr) },
		Source:  func(conn int) loadgen.Source { return traffic.Untimed(command, keys(conn)).Source() },
		Replied: func(conn, _ int, sent, now time.Duration) { waits[conn] = append(waits[conn], now-sent) },
	}))
	defer g.Close()
	rig.Checked(g.Run(loadgen.Limit{Duration: warmUp}))
	clear(waits[:])
	got := rig.Checked(g.Run(loadgen.Limit{Duration: r.Shortened(clientsTime)}))
	times := openloop.NewTimes()
	for _, wait := range slices.Concat(waits[:]...) {
		harness.Must(times.RecordValue(wait.Microseconds()))
	}
	return float64(got.Replies) / got.Elapsed.Seconds(), float64(times.ValueAtQuantile(99))
}
