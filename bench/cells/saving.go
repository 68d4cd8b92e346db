package cells

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"sigrun/bench/host"
	"sigrun/bench/openloop"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	saveKeys  = 2_000_000
	saveRate  = 20_000          // requests/s, every second one a write
	saveFor   = 3 * time.Second // of load without saves, and of saves at least; less on a small scale
	saveMax   = 5 * time.Minute
	lookEvery = 50 * time.Millisecond
)

// withAOF returns the settings for an AOF that only a command rewrites.
func withAOF(policy string) []string {
	return []string{"appendonly yes", "appendfsync " + policy, "auto-aof-rewrite-percentage 0"}
}

// saveJob is a job in the background that writes all data.
type saveJob struct {
	command      string
	busy, status string // the fields of INFO about it
	settings     []string
	file         string // what it writes, below the server's folder
}

var (
	bgsave = &saveJob{
		command: "BGSAVE",
		busy:    "rdb_bgsave_in_progress",
		status:  "rdb_last_bgsave_status",
		file:    "dump.rdb",
	}
	rewrite = &saveJob{
		command:  "BGREWRITEAOF",
		busy:     "aof_rewrite_in_progress",
		status:   "aof_last_bgrewrite_status",
		settings: withAOF("everysec"),
		file:     "appendonlydir/*.base.rdb",
	}
)

// await waits until the job has ended well, and calls look now and then meanwhile.
func (j *saveJob) await(s *server, look func()) {
	var info testkit.Info
	rig.PollUntil(lookEvery, saveMax, "the end of "+j.command, func() bool {
		look()
		info = s.Info("persistence")
		return info[j.busy] == "0"
	})
	if info[j.status] != "ok" {
		rig.Failf("%s ended with %q", j.command, info[j.status])
	}
}

// alone runs the job without load. It returns its seconds, and the CPU seconds of the server and its children.
func (j *saveJob) alone(s *server) (took, used float64) {
	before := cpuSeconds(s)
	begin := time.Now()
	s.Do(j.command)
	j.await(s, func() {})
	took = time.Since(begin).Seconds()
	return took, cpuSeconds(s) - before
}

func cpuSeconds(s *server) (sum float64) {
	info := s.Info("cpu")
	for _, field := range []string{"used_cpu_sys", "used_cpu_user", "used_cpu_sys_children", "used_cpu_user_children"} {
		sum += info.Float(s.T(), field)
	}
	return sum
}

func fillSaved(s *server, o rig.Options) {
	fillKeys(s, "key:############", value64, o.Scaled(saveKeys))
}

// saver is a server with many keys under a mixed load at a fixed rate, made to save while that goes on.
type saver struct {
	r   *rig.Rig
	s   *server
	job *saveJob
}

// spell is what the load saw, in milliseconds.
type spell struct {
	p99, longest float64
	stops        openloop.Stops
}

func (a spell) least(b spell) spell {
	return spell{min(a.p99, b.p99), min(a.longest, b.longest), a.stops.And(b.stops)}
}

// under sends GETs and SETs in turns over all keys until done says so, and returns how the GETs fared.
func (v saver) under(done func() bool) spell {
	keys := v.r.Scaled(saveKeys)
	gets := traffic.Timed("GET key:############", traffic.NewUniform(traffic.Seed, keys))
	sets := traffic.Untimed(setKey, traffic.NewUniform(traffic.Seed+1, keys))
	load := v.r.Cores.OpenLoop(v.s, saveRate, gets, sets)
	defer load.Close()
	harness.Must(load.Run(0, done))
	return spell{rig.Millis(gets.Times.ValueAtQuantile(99)), rig.Millis(gets.Times.Max()), load.Stops()}
}

// during starts the job and runs the load until it has ended. It calls look now and then.
func (v saver) during(look func()) spell {
	v.s.Do(v.job.command)
	watcher := rig.InBackground(func() { v.job.await(v.s, look) })
	seen := v.under(watcher.Ended)
	watcher.Wait()
	return seen
}

// spells measures how the load fares without the job and, in the least disturbed of several, during it.
func (v saver) spells() (before, during spell) {
	fillSaved(v.s, v.r.Options)
	enough := v.r.Shortened(saveFor)
	for before.p99 == 0 { // nothing could be timed yet
		begin := time.Now()
		before = v.under(func() bool { return time.Since(begin) > enough })
	}
	for begin := time.Now(); during.p99 == 0 || time.Since(begin) < enough; {
		seen := v.during(func() {})
		if during.p99 == 0 {
			during = seen
		}
		during = during.least(seen)
	}
	return before, during
}

// compareSpells returns the spells of both contenders, and the note on what the machine did to them.
func (j *saveJob) compareSpells(r *rig.Rig) (before, during [2]spell, note string) {
	r.Each(1, j.settings, func(who int, s *server) float64 {
		before[who], during[who] = saver{r, s, j}.spells()
		return 0
	})
	return before, during, rig.StopsNote([2]openloop.Stops{during[peer].stops, during[ours].stops})
}

// latency compares the p99 of GET during the job with that before.
func (j *saveJob) latency(r *rig.Rig) rig.Outcome {
	before, during, stalls := j.compareSpells(r)
	idle := [2]float64{before[peer].p99, before[ours].p99}
	busy := [2]float64{during[peer].p99, during[ours].p99}
	out := rig.Outcome{Peer: busy[peer] / idle[peer], Ours: busy[ours] / idle[ours]}
	out.Note = fmt.Sprintf("%s → %s ms, %s → %s ms; %s",
		rig.Number(idle[peer]), rig.Number(busy[peer]), rig.Number(idle[ours]), rig.Number(busy[ours]), stalls)
	out.Add("idle_p99_ms", idle)
	out.Add("save_p99_ms", busy)
	return out
}

// longest is the longest GET during the job.
func (j *saveJob) longest(r *rig.Rig) rig.Outcome {
	before, during, stalls := j.compareSpells(r)
	note := fmt.Sprintf("before %s, %s ms; %s",
		rig.Number(before[peer].longest), rig.Number(before[ours].longest), stalls)
	return rig.Outcome{Peer: during[peer].longest, Ours: during[ours].longest, Note: note}
}

// peak compares the most memory that the server and its children held during the job with what it held before.
func (j *saveJob) peak(r *rig.Rig) rig.Outcome {
	return r.Each(1, j.settings, func(_ int, s *server) float64 {
		fillSaved(s, r.Options)
		settled(s, r.Options)
		before := rig.Footprint(s)
		peak := before
		saver{r, s, j}.during(func() { peak = max(peak, rig.Footprint(s)) })
		j.checkFile(s, r.Scaled(saveKeys))
		return peak / before
	})
}

// checkFile ends the cell unless the job's file is there, and as large as the keys make it.
func (j *saveJob) checkFile(s *server, keys int64) {
	const leastBytesPerKey = 10
	found := rig.Checked(filepath.Glob(filepath.Join(s.Process.Dir, j.file)))
	if len(found) == 0 {
		rig.Failf("%s wrote no file", j.command)
	}
	if size := rig.Checked(os.Stat(slices.Max(found))).Size(); size < keys*leastBytesPerKey {
		rig.Failf("the file of %s has only %d bytes", j.command, size)
	}
}

// mixedSave measures BGSAVE of as many mixed keys as loading reads: the time that it
// takes, or the CPU time of the server and its children.
func mixedSave(cpu bool) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		return r.Each(1, nil, func(_ int, s *server) float64 {
			fillMixture(s, r.Options)
			best := math.Inf(1)
			for range r.Rounds {
				seconds, used := bgsave.alone(s)
				if cpu {
					seconds = used
				}
				best = min(best, seconds)
			}
			return best
		})
	}
}

// logged measures the CPU time of a load per operation while an AOF is written.
func logged(policy, name string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		return r.Each(r.Rounds, withAOF(policy), func(_ int, s *server) float64 {
			loads[name].prepare(s, r.Options)
			micros, _ := cpuPerOp(s, loads[name].loop(r.Options))
			return micros
		})
	}
}

// durable measures how many SETs of 50 clients a second are on disk before their replies. The generator and the
// servers may use all cores. Each write is delayed by nap, as on a disk that is slower than the machine's own. Without
// a nap, the note tells what the same clients reach when nothing is synced.
func durable(nap time.Duration) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		defer r.Cores.FreeGenerator()()
		sets := loads["set-p1"]
		if nap > 0 {
			sets.ops /= 10
		}
		rate := func(who int, policy string) float64 {
			s := r.Start(r.KindOnAll(who), withAOF(policy)...)
			defer rig.Stop(s)
			s.Run("DEBUG AOF-FLUSH-SLEEP %d", nap.Microseconds())
			return sets.loop(r.Options).Rate(s)
		}

		var unsynced [2]float64
		out := rig.Sample(r.Rounds, func(who int) float64 {
			synced := rate(who, "always")
			if nap == 0 {
				unsynced[who] = max(unsynced[who], rate(who, "no"))
			}
			return synced
		}).Most()
		if nap == 0 {
			out.Note = fmt.Sprintf("without syncs %.0f and %.0f", unsynced[peer], unsynced[ours])
		}
		return out
	}
}

const (
	crowdedKeys  = 300_000
	crowdedSaves = 5
)

// crowdedSave is the median time of BGSAVE while two other processes want the server's cores.
// They are children of this process, like the server, and so in its scheduling group.
func crowdedSave(r *rig.Rig) rig.Outcome {
	return r.Each(1, nil, func(_ int, s *server) float64 {
		fillKeys(s, "key:############", value64, r.Scaled(crowdedKeys))
		for range 2 {
			busy := exec.Command("sh", "-c", "while :; do :; done")
			testkit.DieWithUs(busy)
			harness.Must(host.StartPinned(busy, r.Cores.Server))
			defer func() {
				_ = busy.Process.Kill()
				_ = busy.Wait()
			}()
		}
		var seconds []float64
		for range crowdedSaves {
			took, _ := bgsave.alone(s)
			seconds = append(seconds, took)
		}
		return rig.Median(seconds)
	})
}
