package cells

import (
	"fmt"
	"math"
	"sync"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/test/harness"
)

var replicationCells = []Cell{
	streamingCell("repl-set-1", 0.65, 0.5, streaming{replicas: 1},
		"primary's CPU per SET in pipelines of 16, with one replica"),
	streamingCell("repl-set-3", 0.65, 0.5, streaming{replicas: 3}, "the same with three"),
	streamingCell("repl-set-2m", 1, 0.7, streaming{replicas: 1, large: true},
		"the same with one replica and values of 2 MB"),
	streamingCell("repl-set-single", 0.8, 0.7, streaming{replicas: 1, single: true},
		"the same with one replica, and one client that sends one small SET at a time"),
	streamingCell("repl-apply", 0.6, 0.4, streaming{replicas: 1, ofReplica: true}, "replica's CPU per SET"),
	streamingCell("repl-apply-2m", 1, 0.7, streaming{replicas: 1, ofReplica: true, large: true},
		"the same with values of 2 MB"),
	{"sync-writes", "replication", "× before", high, Flat(0.9), Flat(0.97), syncEffect(writeRate, "op/s"),
		"SET/s of 50 clients during a full sync of 2 M keys ÷ before, without a replica"},
	{"sync-p99", "replication", "× before", low, Flat(1.5), Flat(1.2), syncEffect(writeLatency, "µs"),
		"p99 of 20,000 SET/s during that sync ÷ before"},
	{"sync-peak", "replication", "× before", low, Flat(1.1), Flat(1.03), syncPeak,
		"primary's peak memory under that load while the replica reads 10 MB/s ÷ before"},
	{"sync-time", "replication", "s", low, Times(0.7), Times(0.4), syncTime,
		"full sync of 5 M mixed keys, both ends on all cores"},
	{"wait-1", "replication", "µs", low, Times(1), Times(0.8), waitTime, "median time of a SET and then WAIT 1"},
	{"failover-gap", "replication", "ms", low, Flat(100), Flat(20), failoverGap,
		"longest time without an acknowledged SET around FAILOVER, 8 clients with pipelines of 16"},
}

const (
	streamedOps    = 1_000_000
	streamedSingly = 30_000
	streamedLarge  = 2e6  // bytes of a large value
	slowReplica    = 10e6 // bytes per second
	waits          = 10_000
)

// streaming measures the CPU time per SET until all replicas have applied it.
type streaming struct {
	replicas  int
	ofReplica bool // or else of the primary
	large     bool
	single    bool // one client without pipelines
}

func streamingCell(name string, bar, goal float64, c streaming, about string) Cell {
	return Cell{name, "replication", CPUPerOpUnit, low, Times(bar), Times(goal), c.run, about}
}

func (c streaming) run(r *rig.Rig) rig.Outcome {
	t := rig.Trial{Replicas: c.replicas}
	var load traffic.ClosedLoop
	if c.large {
		load = repeated("SET k## V", streamedLarge, largeConns, r.Scaled(largeTraffic/2/streamedLarge))
	} else {
		sets := loadSpec{command: setKey, keys: r.Scaled(r.Keys), pipeline: 16, ops: streamedOps}
		load = sets.loop(r.Options)
		t.Fill = func(s *server) { fillWith(s, setKey, sets.keys) }
	}
	if c.single {
		load.Conns, load.Pipeline, load.Total = 1, 1, r.Scaled(streamedSingly)
	}
	t.Measure = func(_ int, f *harness.Fleet) float64 {
		measured := f.Primary
		if c.ofReplica {
			measured = f.Replicas[0]
		}
		var before int64
		ops, _, err := load.Run(f.Primary.Addr, func() { before = rig.CPUNanos(measured) })
		harness.Must(err)
		rig.CatchUp(f)
		return float64(rig.CPUNanos(measured)-before) / float64(ops) / 1000
	}
	return t.Run(r).Least()
}

// writeLoad sends SETs to s until done, which any goroutine may call. It returns a figure.
type writeLoad func(r *rig.Rig, s *server, done func() bool) float64

// writeRate is a writeLoad that returns the most SETs per second that s answers.
func writeRate(r *rig.Rig, s *server, done func() bool) float64 {
	load := loads["set-p1"].loop(r.Options)
	load.Total = math.MaxInt64
	load.Numbers = traffic.Random(r.Scaled(saveKeys))
	load.Done = done
	return load.Rate(s)
}

// writeLatency is a writeLoad at a fixed rate that returns the p99 in microseconds.
func writeLatency(r *rig.Rig, s *server, done func() bool) float64 {
	sets := traffic.Timed(setKey, traffic.NewUniform(traffic.Seed, r.Scaled(saveKeys)))
	load := r.Cores.OpenLoop(s, saveRate, sets)
	defer load.Close()
	harness.Must(load.Run(0, func() bool { return load.Timed() > 0 && done() }))
	return float64(sets.Times.ValueAtQuantile(99))
}

// duringSync runs the load while a sink reads a full sync at rate. The sync starts only when
// the load is running, so that a stall at its beginning counts.
func (load writeLoad) duringSync(r *rig.Rig, s *server, rate float64) float64 {
	syncing := sync.OnceValue(func() *rig.Job { return rig.InBackground(func() { fullSync(s, rate) }) })
	figure := load(r, s, func() bool { return syncing().Ended() })
	syncing().Wait()
	s.AwaitSaves()
	return figure
}

// syncEffect divides the load's figure during a full sync by the one just before.
func syncEffect(load writeLoad, unit string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		var last [2]string
		t := rig.Trial{Fill: func(s *server) { fillSaved(s, r.Options) }}
		t.Measure = func(who int, f *harness.Fleet) float64 {
			begin := time.Now()
			before := load(r, f.Primary, func() bool { return time.Since(begin).Seconds() > min(1, 2*r.Scale) })
			begin = time.Now()
			during := load.duringSync(r, f.Primary, 0)
			last[who] = fmt.Sprintf("%.0f → %.0f %s for %.1f s", before, during, unit, time.Since(begin).Seconds())
			return during / before
		}
		out := t.Run(r).Medians()
		out.Note += fmt.Sprintf("; last %s, %s", last[peer], last[ours])
		return out
	}
}

// syncPeak counts child processes and the backlog, which the first replica brings about. It
// does not count temporary files in the page cache.
func syncPeak(r *rig.Rig) rig.Outcome {
	return r.Each(1, rig.ReplicationSettings, func(_ int, s *server) float64 {
		fillSaved(s, r.Options)
		settled(s, r.Options)
		before := rig.Footprint(s)

		load := rig.InBackground(func() { writeLoad(writeLatency).duringSync(r, s, slowReplica) })
		peak := before
		for !load.Ended() {
			time.Sleep(lookEvery)
			peak = max(peak, rig.Footprint(s))
		}
		load.Wait()
		return peak / before
	})
}

// syncTime measures with the default, under which a replica also writes the snapshot to disk.
// The note gives one sync without that file.
func syncTime(r *rig.Rig) rig.Outcome {
	var diskless [2]float64
	t := rig.Trial{AllCores: true, Fill: func(s *server) { fillMixture(s, r.Options) }}
	t.Measure = func(who int, f *harness.Fleet) float64 {
		if diskless[who] == 0 {
			diskless[who] = timeSync(f.Primary, r.Start(f.Primary.Kind, "repl-diskless-load swapdb"))
		}
		return timeSync(f.Primary, r.Start(f.Primary.Kind, "repl-diskless-load disabled"))
	}
	out := t.Run(r).Least()
	out.Note = fmt.Sprintf("with repl-diskless-load swapdb %s, %s s",
		rig.Number(diskless[peer]), rig.Number(diskless[ours]))
	out.Add("diskless_s", diskless)
	return out
}

// timeSync returns the seconds that a new replica needs to get all keys, and stops it.
func timeSync(primary, replica *server) float64 {
	defer rig.Stop(replica)
	begin := time.Now()
	replica.ReplicaOf(primary.Port)
	rig.PollUntil(rig.InfoEvery, rig.ReplyTimeout, "the full sync", func() bool { return replica.Replicates(primary) })
	took := time.Since(begin)

	if got, want := replica.Do("DBSIZE").Int(), primary.Do("DBSIZE").Int(); got != want {
		rig.Failf("the replica has %d of %d keys", got, want)
	}
	primary.AwaitSaves()
	return took.Seconds()
}

// waitTime includes the SET, so that work which merely moves there gains nothing.
func waitTime(r *rig.Rig) rig.Outcome {
	measure := func(_ int, f *harness.Fleet) float64 {
		micros := make([]float64, r.Scaled(waits))
		for i := range micros {
			begin := time.Now()
			f.Primary.Do("SET", "key", value64)
			f.Primary.Do("WAIT", "1", "0")
			micros[i] = time.Since(begin).Seconds() * 1e6
		}
		return rig.Median(micros)
	}
	return rig.Trial{Replicas: 1, Measure: measure}.Run(r).Least()
}
