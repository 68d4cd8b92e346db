package main

import (
	"fmt"
	"math"
	"sync"
	"time"

	"sigrun/test/harness"
)

var replicationCells = []cell{
	streamingCell("repl-set-1", 0.65, 0.5, streaming{replicas: 1},
		"primary's CPU per SET in pipelines of 16, with one replica"),
	streamingCell("repl-set-3", 0.65, 0.5, streaming{replicas: 3}, "the same with three"),
	streamingCell("repl-set-2m", 1, 0.7, streaming{replicas: 1, large: true},
		"the same with one replica and values of 2 MB"),
	streamingCell("repl-apply", 0.6, 0.4, streaming{replicas: 1, ofReplica: true}, "replica's CPU per SET"),
	streamingCell("repl-apply-2m", 1, 0.7, streaming{replicas: 1, ofReplica: true, large: true},
		"the same with values of 2 MB"),
	{"sync-writes", "replication", "× before", high, flat(0.9), flat(0.97), syncEffect(writeRate, "op/s"),
		"SET/s of 50 clients during a full sync of 2 M keys ÷ before, without a replica"},
	{"sync-p99", "replication", "× before", low, flat(1.5), flat(1.2), syncEffect(writeLatency, "µs"),
		"p99 of 20,000 SET/s during that sync ÷ before"},
	{"sync-peak", "replication", "× before", low, flat(1.1), flat(1.03), syncPeak,
		"primary's peak memory under that load while the replica reads 10 MB/s ÷ before"},
	{"sync-time", "replication", "s", low, times(0.7), times(0.4), syncTime,
		"full sync of 5 M mixed keys, both ends on all cores"},
	{"wait-1", "replication", "µs", low, times(1), times(0.8), waitTime, "median time of a SET and then WAIT 1"},
	{"failover-gap", "replication", "ms", low, flat(100), flat(20), failoverGap,
		"longest time without an acknowledged SET around FAILOVER, 8 clients with pipelines of 16"},
}

const (
	streamedOps   = 1_000_000
	streamedLarge = 2e6  // bytes of a large value
	slowReplica   = 10e6 // bytes per second
	waits         = 10_000
)

// streaming measures the CPU time per SET until all replicas have applied it.
type streaming struct {
	replicas  int
	ofReplica bool // or else of the primary
	large     bool
}

func streamingCell(name string, bar, goal float64, c streaming, about string) cell {
	return cell{name, "replication", cpuPerOpUnit, low, times(bar), times(goal), c.run, about}
}

func (c streaming) run(r *rig) outcome {
	t := trial{replicas: c.replicas}
	var load closedLoop
	if c.large {
		load = repeated("SET k## V", streamedLarge, largeConns, r.scaled(largeTraffic/2/streamedLarge))
	} else {
		sets := loadSpec{command: setKey, keys: r.scaled(r.keys), pipeline: 16, ops: streamedOps}
		load = sets.loop(r.options)
		t.fill = func(s *server) { fillWith(s, setKey, sets.keys) }
	}
	t.measure = func(_ int, f *harness.Fleet) float64 {
		measured := f.Primary
		if c.ofReplica {
			measured = f.Replicas[0]
		}
		var before int64
		ops, _, err := load.run(f.Primary.Addr, func() { before = cpuNanos(measured) })
		harness.Must(err)
		catchUp(f)
		return float64(cpuNanos(measured)-before) / float64(ops) / 1000
	}
	return t.run(r).least()
}

// writeLoad sends SETs to s until done, which any goroutine may call. It returns a figure.
type writeLoad func(r *rig, s *server, done func() bool) float64

// writeRate is a writeLoad that returns the most SETs per second that s answers.
func writeRate(r *rig, s *server, done func() bool) float64 {
	load := loads["set-p1"].loop(r.options)
	load.total = math.MaxInt64
	load.numbers = random(r.scaled(saveKeys))
	load.done = done
	return load.rate(s)
}

// writeLatency is a writeLoad at a fixed rate that returns the p99 in microseconds.
func writeLatency(r *rig, s *server, done func() bool) float64 {
	sets := timed(setKey, newUniform(seed, r.scaled(saveKeys)))
	load := r.cores.openLoop(s, saveRate, sets)
	defer load.Close()
	harness.Must(load.Run(0, func() bool { return load.Timed() > 0 && done() }))
	return float64(sets.Times.ValueAtQuantile(99))
}

// duringSync runs the load while a sink reads a full sync at rate. The sync starts only when
// the load is running, so that a stall at its beginning counts.
func (load writeLoad) duringSync(r *rig, s *server, rate float64) float64 {
	syncing := sync.OnceValue(func() *job { return inBackground(func() { fullSync(s, rate) }) })
	figure := load(r, s, func() bool { return syncing().ended() })
	syncing().wait()
	s.AwaitSaves()
	return figure
}

// syncEffect divides the load's figure during a full sync by the one just before.
func syncEffect(load writeLoad, unit string) runner {
	return func(r *rig) outcome {
		var last [2]string
		t := trial{fill: func(s *server) { fillSaved(s, r.options) }}
		t.measure = func(who int, f *harness.Fleet) float64 {
			begin := time.Now()
			before := load(r, f.Primary, func() bool { return time.Since(begin).Seconds() > min(1, 2*r.scale) })
			begin = time.Now()
			during := load.duringSync(r, f.Primary, 0)
			last[who] = fmt.Sprintf("%.0f → %.0f %s for %.1f s", before, during, unit, time.Since(begin).Seconds())
			return during / before
		}
		out := t.run(r).medians()
		out.note += fmt.Sprintf("; last %s, %s", last[peer], last[ours])
		return out
	}
}

// syncPeak counts child processes and the backlog, which the first replica brings about. It
// does not count temporary files in the page cache.
func syncPeak(r *rig) outcome {
	return r.each(1, replicationSettings, func(_ int, s *server) float64 {
		fillSaved(s, r.options)
		settled(s, r.options)
		before := footprint(s)

		load := inBackground(func() { writeLoad(writeLatency).duringSync(r, s, slowReplica) })
		peak := before
		for !load.ended() {
			time.Sleep(lookEvery)
			peak = max(peak, footprint(s))
		}
		load.wait()
		return peak / before
	})
}

// syncTime measures with the default, under which a replica also writes the snapshot to disk.
// The note gives one sync without that file.
func syncTime(r *rig) outcome {
	var diskless [2]float64
	t := trial{allCores: true, fill: func(s *server) { fillMixture(s, r.options) }}
	t.measure = func(who int, f *harness.Fleet) float64 {
		if diskless[who] == 0 {
			diskless[who] = timeSync(f.Primary, r.start(f.Primary.Kind, "repl-diskless-load swapdb"))
		}
		return timeSync(f.Primary, r.start(f.Primary.Kind, "repl-diskless-load disabled"))
	}
	out := t.run(r).least()
	out.note = fmt.Sprintf("with repl-diskless-load swapdb %s, %s s", number(diskless[peer]), number(diskless[ours]))
	out.add("diskless_s", diskless)
	return out
}

// timeSync returns the seconds that a new replica needs to get all keys, and stops it.
func timeSync(primary, replica *server) float64 {
	defer stop(replica)
	begin := time.Now()
	replica.ReplicaOf(primary.Port)
	pollUntil(infoEvery, replyTimeout, "the full sync", func() bool { return replica.Replicates(primary) })
	took := time.Since(begin)

	if got, want := replica.Do("DBSIZE").Int(), primary.Do("DBSIZE").Int(); got != want {
		failf("the replica has %d of %d keys", got, want)
	}
	primary.AwaitSaves()
	return took.Seconds()
}

// waitTime includes the SET, so that work which merely moves there gains nothing.
func waitTime(r *rig) outcome {
	measure := func(_ int, f *harness.Fleet) float64 {
		micros := make([]float64, r.scaled(waits))
		for i := range micros {
			begin := time.Now()
			f.Primary.Do("SET", "key", value64)
			f.Primary.Do("WAIT", "1", "0")
			micros[i] = time.Since(begin).Seconds() * 1e6
		}
		return median(micros)
	}
	return trial{replicas: 1, measure: measure}.run(r).least()
}
