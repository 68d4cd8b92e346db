package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"sigrun/bench/host"
	"sigrun/internal/base/rng"
)

const (
	saveKeys  = 2_000_000
	saveRate  = 20_000          // requests/s, every second one a write
	saveFor   = 3 * time.Second // of load without saves, and of saves at least; less on a small scale
	saveMax   = 5 * time.Minute
	lookEvery = 50 * time.Millisecond
)

// saveJob is a job in the background that writes all data.
type saveJob struct {
	command, busy, status string // and the fields of INFO persistence about it
	args                  []string
	file                  string // what it writes, below the server's folder
}

var (
	bgsave = saveJob{command: "BGSAVE", busy: "rdb_bgsave_in_progress", status: "rdb_last_bgsave_status", file: "dump.rdb"}
	// The append-only file of the load itself is not rewritten by anything else.
	rewrite = saveJob{command: "BGREWRITEAOF", busy: "aof_rewrite_in_progress", status: "aof_last_bgrewrite_status",
		args: []string{"--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"}, file: "appendonlydir/*.base.rdb"}
)

// saver is a server with many keys under a mixed load at a fixed rate, made to
// save while that goes on.
type saver struct {
	r   *rig
	s   *server
	job *saveJob
}

// spell is what the load saw, in milliseconds.
type spell struct {
	p99, longest float64
	stops        stops
}

func (a spell) least(b spell) spell {
	return spell{min(a.p99, b.p99), min(a.longest, b.longest), a.stops.and(b.stops)}
}

func (v saver) fill() error {
	return fillKeys(v.s, "key:############", value64, v.r.scaled(saveKeys))
}

// load returns GETs and SETs in turns over all keys; only GETs are timed.
func (v saver) load() (*openLoop, error) {
	n := uint64(v.r.scaled(saveKeys))
	return v.r.open(v.s.addr, saveRate,
		openKind{args: []string{"GET", "key:############"}, numbers: &uniform{rng.New(seed), n}, times: newTimes()},
		openKind{args: []string{"SET", "key:############", value64}, numbers: &uniform{rng.New(seed + 1), n}})
}

// under runs the load until done says so, and returns how GET fared.
func (v saver) under(done func() bool) (spell, error) {
	load, err := v.load()
	if err != nil {
		return spell{}, err
	}
	defer load.close()
	err = load.run(0, done)
	times := load.kinds[0].times
	return spell{millis(times.ValueAtQuantile(99)), millis(times.Max()), load.stops}, err
}

// during starts the job and runs the load until it has ended, looking at the
// server now and then.
func (v saver) during(look func()) (spell, error) {
	if _, err := v.s.control.do(v.job.command); err != nil {
		return spell{}, err
	}
	var saveErr error
	ended := v.job.watch(v.s, look)
	seen, err := v.under(func() bool {
		select {
		case saveErr = <-ended:
			return true
		default:
			return false
		}
	})
	return seen, errors.Join(saveErr, err)
}

// watch looks at the job until it has ended, and then says how it did.
func (j *saveJob) watch(s *server, look func()) <-chan error {
	ended := make(chan error, 1)
	go func() {
		for begin := time.Now(); ; time.Sleep(lookEvery) {
			look()
			busy, err := s.control.info("persistence", j.busy)
			switch {
			case err == nil && busy == "0":
				err = j.outcome(s)
			case err == nil && time.Since(begin) > saveMax:
				err = fmt.Errorf("%s not finished after %v", j.command, saveMax)
			case err == nil:
				continue
			}
			ended <- err
			return
		}
	}()
	return ended
}

// outcome is an error if the last job was one.
func (j *saveJob) outcome(s *server) error {
	status, err := s.control.info("persistence", j.status)
	if err == nil && status != "ok" {
		err = fmt.Errorf("%s ended with %q", j.command, status)
	}
	return err
}

// spells measures how the load fares without the job and, in the least disturbed of
// several, during it.
func (v saver) spells() (before, during spell, err error) {
	if err := v.fill(); err != nil {
		return before, during, err
	}
	enough := time.Duration(min(1, v.r.opts.scale*10) * float64(saveFor))
	for before.p99 == 0 { // nothing could be timed yet
		begin := time.Now()
		before, err = v.under(func() bool { return time.Since(begin) > enough })
		if err != nil {
			return before, during, err
		}
	}
	for begin := time.Now(); during.p99 == 0 || time.Since(begin) < enough; {
		seen, err := v.during(func() {})
		if err != nil {
			return before, during, err
		}
		if during.p99 == 0 {
			during = seen
		}
		during = during.least(seen)
	}
	return before, during, nil
}

// saveLatency compares the p99 of GET during the job with that before.
func saveLatency(job *saveJob) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		var before, during [2]spell
		out, err := r.each(1, job.args, func(s *server) (float64, error) {
			who := whose(s)
			var err error
			before[who], during[who], err = saver{r, s, job}.spells()
			return during[who].p99 / before[who].p99, err
		})
		out.note = fmt.Sprintf("%s → %s ms, %s → %s ms; %s", number(before[peer].p99), number(during[peer].p99),
			number(before[ours].p99), number(during[ours].p99), stopsNote([2]stops{during[peer].stops, during[ours].stops}))
		out.more = map[string]float64{"peer_idle_p99_ms": before[peer].p99, "peer_save_p99_ms": during[peer].p99,
			"ours_idle_p99_ms": before[ours].p99, "ours_save_p99_ms": during[ours].p99}
		return out, err
	}
}

// saveLongest is the longest GET during the job.
func saveLongest(job *saveJob) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		var before, during [2]spell
		out, err := r.each(1, job.args, func(s *server) (float64, error) {
			who := whose(s)
			var err error
			before[who], during[who], err = saver{r, s, job}.spells()
			return during[who].longest, err
		})
		out.note = fmt.Sprintf("before %s, %s ms; %s", number(before[peer].longest), number(before[ours].longest), stopsNote([2]stops{during[peer].stops, during[ours].stops}))
		return out, err
	}
}

// savePeak compares the most memory that the server and its children held during
// the job with what it held before.
func savePeak(job *saveJob) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		return r.each(1, job.args, func(s *server) (float64, error) {
			v := saver{r, s, job}
			if err := v.fill(); err != nil {
				return 0, err
			}
			if _, err := settled(s); err != nil {
				return 0, err
			}
			before, err := footprint(s.pid)
			if err != nil {
				return 0, err
			}
			peak := before
			if _, err = v.during(func() {
				// It fails only when the server is gone, which the load notices, too.
				if now, err := footprint(s.pid); err == nil {
					peak = max(peak, now)
				}
			}); err != nil {
				return 0, err
			}
			return peak / before, v.wrote()
		})
	}
}

// wrote is an error unless the job's file is there and as large as the keys make it.
func (v saver) wrote() error {
	found, err := filepath.Glob(filepath.Join(v.s.dir, v.job.file))
	if err != nil || len(found) == 0 {
		return fmt.Errorf("%s wrote no file", v.job.command)
	}
	file, err := os.Stat(slices.Max(found))
	if err == nil && file.Size() < v.r.scaled(saveKeys)*10 {
		err = fmt.Errorf("the file of %s has only %d bytes", v.job.command, file.Size())
	}
	return err
}

// mixedSave measures BGSAVE of as many mixed keys as loading reads: the time that it
// takes, or the CPU time of the server and its children.
func mixedSave(cpu bool) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		return r.each(1, nil, func(s *server) (float64, error) {
			if err := r.fillMixture(s); err != nil {
				return 0, err
			}
			best := float64(none)
			for range r.opts.rounds {
				took, used, err := bgsave.alone(s)
				if err != nil {
					return 0, err
				}
				if cpu {
					took = used
				}
				if best == none || took < best {
					best = took
				}
			}
			return best, nil
		})
	}
}

// alone runs the job without load and returns its seconds and those of CPU.
func (j *saveJob) alone(s *server) (took, used float64, err error) {
	before, err := cpuSeconds(s)
	if err != nil {
		return 0, 0, err
	}
	begin := time.Now()
	if _, err := s.control.do(j.command); err != nil {
		return 0, 0, err
	}
	if err := <-j.watch(s, func() {}); err != nil {
		return 0, 0, err
	}
	took = time.Since(begin).Seconds()
	after, err := cpuSeconds(s)
	return took, after - before, err
}

// cpuSeconds is the CPU time that s says it and its children have taken.
func cpuSeconds(s *server) (sum float64, err error) {
	for _, field := range []string{"used_cpu_sys", "used_cpu_user", "used_cpu_sys_children", "used_cpu_user_children"} {
		text, err := s.control.info("cpu", field)
		if err != nil {
			return 0, err
		}
		seconds, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", field, err)
		}
		sum += seconds
	}
	return sum, nil
}

// logged measures the CPU time of a load per operation while an append-only file is
// written.
func logged(policy, name string) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		args := []string{"--appendonly", "yes", "--appendfsync", policy, "--auto-aof-rewrite-percentage", "0"}
		return r.each(r.opts.rounds, args, func(s *server) (float64, error) {
			l := loads[name]
			if err := dataSets[l.needs](r, s); err != nil {
				return 0, err
			}
			micros, _, err := cpuPerOp(s, r.loop(l))
			return micros, err
		})
	}
}

// durable measures how many SETs of 50 clients a second are on disk before their
// replies, with the generator free on all cores, as the servers are. Each write is
// delayed by nap, as on a disk that takes longer than the machine's own. If it is not,
// the note tells what the same clients reach when nothing is synced.
func durable(nap time.Duration) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		if err := host.PinSelf(r.all); err != nil {
			return outcome{}, err
		}
		defer host.PinSelf(r.client)
		var synced, free [2]float64
		err := inTurns(r.opts.rounds, func(who int) error {
			rate, err := r.setRate(who, "always", nap)
			synced[who] = max(synced[who], rate)
			if err != nil || nap > 0 {
				return err
			}
			rate, err = r.setRate(who, "no", nap)
			free[who] = max(free[who], rate)
			return err
		})
		out := outcome{peer: synced[peer], ours: synced[ours]}
		if nap == 0 {
			out.note = fmt.Sprintf("without syncs %.0f and %.0f", free[peer], free[ours])
		}
		return out, err
	}
}

// setRate is how many SETs of 50 clients a server answers per second.
func (r *rig) setRate(who int, policy string, nap time.Duration) (float64, error) {
	m := *r.makers[who]
	m.cores = r.all
	s, err := m.start("--appendonly", "yes", "--appendfsync", policy, "--auto-aof-rewrite-percentage", "0",
		"--enable-debug-command", "yes")
	if err != nil {
		return 0, err
	}
	defer s.stop()
	if _, err := s.control.do("DEBUG", "AOF-FLUSH-SLEEP", strconv.FormatInt(nap.Microseconds(), 10)); err != nil {
		return 0, err
	}
	l := loads["set-p1"]
	if nap > 0 {
		l.ops /= 10
	}
	ops, took, err := r.loop(l).run(s.addr, func() {})
	return float64(ops) / took.Seconds(), err
}
