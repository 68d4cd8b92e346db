package main

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

func init() {
	const group = "replication"
	cells = append(cells, []cell{
		{"repl-set-1", group, "µs CPU/op", false, times(0.65), times(0.5), streaming{replicas: 1}.run, "primary's CPU per SET in pipelines of 16, with one replica"},
		{"repl-set-3", group, "µs CPU/op", false, times(0.65), times(0.5), streaming{replicas: 3}.run, "the same with three"},
		{"repl-set-2m", group, "µs CPU/op", false, times(1), times(0.7), streaming{replicas: 1, large: true}.run, "the same with one replica and values of 2 MB"},
		{"repl-apply", group, "µs CPU/op", false, times(0.6), times(0.4), streaming{replicas: 1, ofReplica: true}.run, "replica's CPU per SET"},
		{"repl-apply-2m", group, "µs CPU/op", false, times(1), times(0.7), streaming{replicas: 1, ofReplica: true, large: true}.run, "the same with values of 2 MB"},
		{"sync-writes", group, "× before", true, flat(0.9), flat(0.97), syncWrites, "SET/s of 50 clients during a full sync of 2 M keys ÷ before, without a replica"},
		{"sync-p99", group, "× before", false, flat(1.5), flat(1.2), syncLatency, "p99 of 20,000 SET/s during that sync ÷ before"},
		{"sync-peak", group, "× before", false, flat(1.1), flat(1.03), syncPeak, "primary's peak memory under that load while the replica reads 10 MB/s ÷ before"},
		{"sync-time", group, "s", false, times(0.7), times(0.4), syncTime, "full sync of 5 M mixed keys, both ends on all cores"},
		{"wait-1", group, "µs", false, times(1), times(0.8), waitTime, "median time of a SET and then WAIT 1"},
		{"failover-gap", group, "ms", false, flat(100), flat(20), failoverGap, "longest time without an acknowledged SET around FAILOVER, 8 clients with pipelines of 16"},
		{"sentinel-crash", "sentinel", "ms", false, times(1), times(0.5), sentinelCrash, "from the primary's death until three Sentinels name a new one that takes a write; down-after is 1 s"},
		{"sentinel-planned", "sentinel", "ms", false, times(1), times(0.5), sentinelPlanned, "the same from SENTINEL FAILOVER COORDINATED"},
	}...)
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

func (c streaming) run(r *rig) (outcome, error) {
	t := trial{replicas: c.replicas}
	var load closedLoop
	if c.large {
		load = repeated("SET k## V", streamedLarge, largeConns, r.scaled(largeTraffic/2/streamedLarge))
	} else {
		keys := r.scaled(r.opts.keys)
		load = r.loop(loadSpec{command: loads["set-p16"].command, keys: keys, pipeline: 16, ops: streamedOps})
		t.fill = func(s *server) error { return fillWith(s, loads["set-p16"].command, keys) }
	}
	t.measure = func(f *fleet) (float64, error) {
		pid := f.primary.pid
		if c.ofReplica {
			pid = f.replicas[0].pid
		}
		var before int64
		var beforeErr error
		ops, _, err := load.run(f.primary.addr, func() { before, beforeErr = cpuNanos(pid) })
		if err := errors.Join(err, beforeErr, f.catchUp()); err != nil {
			return 0, err
		}
		after, err := cpuNanos(pid)
		return float64(after-before) / float64(ops) / 1000, err
	}
	return t.best(r)
}

// writeLoad sends SETs to s until done, which any goroutine may call. It returns a figure.
type writeLoad func(s *server, done func() bool) (float64, error)

// writeRate is a writeLoad that returns the most SETs per second that s answers.
func (r *rig) writeRate(s *server, done func() bool) (float64, error) {
	load := r.loop(loads["set-p1"])
	load.total, load.numbers, load.done = math.MaxInt64, random(r.scaled(saveKeys)), done
	ops, took, err := load.run(s.addr, func() {})
	return float64(ops) / took.Seconds(), err
}

// writeLatency is a writeLoad at a fixed rate that returns the p99 in microseconds.
func (r *rig) writeLatency(s *server, done func() bool) (float64, error) {
	sets := openKind{args: strings.Fields(loads["set-p1"].command), numbers: random(r.scaled(saveKeys))(0), times: newTimes()}
	load, err := r.open(s.addr, saveRate, sets)
	if err != nil {
		return 0, err
	}
	defer load.close()
	err = load.run(0, func() bool { return load.timed() > 0 && done() })
	return float64(sets.times.ValueAtQuantile(99)), err
}

// duringSync runs the load while a sink reads a full sync at rate. The sync starts only when
// the load is running, so that a stall at its beginning counts.
func (load writeLoad) duringSync(s *server, rate float64) (float64, error) {
	var syncing sync.WaitGroup
	var ended atomic.Bool
	var syncErr error
	start := sync.OnceFunc(func() {
		syncing.Go(func() {
			syncErr = fullSync(s.addr, rate)
			ended.Store(true)
		})
	})
	figure, err := load(s, func() bool {
		start()
		return ended.Load()
	})
	syncing.Wait()
	return figure, errors.Join(err, syncErr, s.awaitInfo("persistence", bgsave.busy, "0"))
}

// syncEffect divides the load's figure during a full sync by the one just before.
func (r *rig) syncEffect(load writeLoad, unit string) (outcome, error) {
	var last [2]string
	out, err := trial{
		fill: func(s *server) error { return saver{r: r, s: s}.fill() },
		measure: func(f *fleet) (float64, error) {
			begin := time.Now()
			before, err := load(f.primary, func() bool { return time.Since(begin).Seconds() > min(1, 2*r.opts.scale) })
			if err != nil {
				return 0, err
			}
			begin = time.Now()
			during, err := load.duringSync(f.primary, 0)
			last[whose(f.primary)] = fmt.Sprintf("%.0f → %.0f %s for %.1f s", before, during, unit, time.Since(begin).Seconds())
			return during / before, err
		},
	}.median(r)
	out.note += fmt.Sprintf("; last %s, %s", last[peer], last[ours])
	return out, err
}

func syncWrites(r *rig) (outcome, error)  { return r.syncEffect(r.writeRate, "op/s") }
func syncLatency(r *rig) (outcome, error) { return r.syncEffect(r.writeLatency, "µs") }

// syncPeak counts child processes and the backlog, which the first replica brings about. It
// does not count temporary files in the page cache.
func syncPeak(r *rig) (outcome, error) {
	return r.each(1, replicationArgs, func(s *server) (float64, error) {
		if err := (saver{r: r, s: s}).fill(); err != nil {
			return 0, err
		}
		if _, err := settled(s); err != nil {
			return 0, err
		}
		before, err := footprint(s.pid)
		if err != nil {
			return 0, err
		}
		ended := make(chan error, 1)
		go func() {
			_, err := writeLoad(r.writeLatency).duringSync(s, slowReplica)
			ended <- err
		}()
		peak := before
		for len(ended) == 0 {
			time.Sleep(lookEvery)
			if now, err := footprint(s.pid); err == nil { // the load notices a server that is gone
				peak = max(peak, now)
			}
		}
		return peak / before, <-ended
	})
}

// syncTime measures with the default, under which a replica also writes the snapshot to disk.
// The note gives one sync without that file.
func syncTime(r *rig) (outcome, error) {
	var diskless [2]float64
	out, err := trial{allCores: true, fill: r.fillMixture, measure: func(f *fleet) (_ float64, err error) {
		if who := whose(f.primary); diskless[who] == 0 {
			if diskless[who], err = timeSync(f, "swapdb"); err != nil {
				return 0, err
			}
		}
		return timeSync(f, "disabled")
	}}.best(r)
	out.note = fmt.Sprintf("with repl-diskless-load swapdb %s, %s s", number(diskless[peer]), number(diskless[ours]))
	out.more = map[string]float64{"peer_diskless_s": diskless[peer], "ours_diskless_s": diskless[ours]}
	return out, err
}

// timeSync returns the seconds that a new replica needs to get all keys.
func timeSync(f *fleet, disklessLoad string) (float64, error) {
	defer f.stopReplicas()
	took, err := f.addReplica("--repl-diskless-load", disklessLoad)
	if err != nil {
		return 0, err
	}
	want, wantErr := f.primary.control.do("DBSIZE")
	got, err := f.replicas[0].control.do("DBSIZE")
	if err = errors.Join(err, wantErr); err == nil && got.Int() != want.Int() {
		err = fmt.Errorf("the replica has %d of %d keys", got.Int(), want.Int())
	}
	return took.Seconds(), errors.Join(err, f.primary.awaitInfo("persistence", bgsave.busy, "0"))
}

// waitTime includes the SET, so that work which merely moves there gains nothing.
func waitTime(r *rig) (outcome, error) {
	return trial{replicas: 1, measure: func(f *fleet) (float64, error) {
		took := make([]time.Duration, r.scaled(waits))
		for i := range took {
			begin := time.Now()
			if _, err := f.primary.control.do("SET", "key", value64); err != nil {
				return 0, err
			}
			if _, err := f.primary.control.do("WAIT", "1", "0"); err != nil {
				return 0, err
			}
			took[i] = time.Since(begin)
		}
		slices.Sort(took)
		return took[len(took)/2].Seconds() * 1e6, nil
	}}.best(r)
}
