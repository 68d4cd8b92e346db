package cells

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"sigrun/bench/host"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/test/harness"
)

// lifeRounds limits -rounds, because each round fills, saves and loads two servers.
const lifeRounds = 2

// peakDuring returns the peak resident size of s during work, plus the most that the page cache has held of its tier,
// as a multiple of maxmemory. Work may restart s.
func peakDuring(s *server, o rig.Options, work func()) float64 {
	const every = 250 * time.Millisecond
	file, cached := tierFile(s), 0.0
	harness.Must(host.ResetPeakResident(s.Process.Pid))
	job := rig.InBackground(work)
	var failure error
	for ended := false; !ended; time.Sleep(o.Settling(every)) {
		ended = job.Ended()
		bytes, err := host.CachedBytes(file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a start may replace the file
			failure = err
		}
		cached = max(cached, bytes)
	}
	job.Wait()
	harness.Must(failure)
	return (rig.PeakResident(s) + cached) / float64(cacheSize(o))
}

// life holds the figures of servers that are filled, saved, killed and started again.
type life struct {
	r        *rig.Rig
	cpu      map[string]*rig.Samples // by stage
	peaks    map[string]float64      // by stage
	starts   rig.Samples             // seconds with a tier: after a kill, and after a clean shutdown
	shutdown time.Duration
}

func measureLife(r *rig.Rig) outcomes {
	l := &life{r: r, cpu: map[string]*rig.Samples{"fill": {}, "save": {}, "load": {}}, peaks: map[string]float64{}}
	rig.Sample(min(r.Rounds, lifeRounds), l.round)

	restart := l.starts.Least()
	restart.Note = fmt.Sprintf("the shutdown before it took %.1f s, with its snapshot", l.shutdown.Seconds())
	all := outcomes{"restart": restart}
	for stage, samples := range l.cpu {
		all[stage] = samples.Least()
		all["peak-"+stage] = rig.Outcome{Peer: rig.None, Ours: l.peaks[stage]}
	}
	return all
}

func (l *life) round(who int) float64 {
	r := l.r
	var s *server
	if who == peer {
		s = r.Start(r.Kind(ours))
	} else {
		s = startTiered(r, r.Cores.Server)
	}
	defer rig.Stop(s)

	l.stage("fill", who, s, func() float64 { return fillTier(s, r.Options) })
	l.stage("save", who, s, func() float64 {
		_, used := bgsave.alone(s)
		return used
	})
	l.stage("load", who, s, func() float64 {
		s.Kill()
		s.Restart()
		awaitRest(s.Process.Pid, r.Options)
		return float64(rig.CPUNanos(s)) / 1e9
	})
	expectAllKeys(s, r.Options)
	if who == ours {
		l.restartAsPlanned(s)
	}
	return rig.None
}

func (l *life) stage(name string, who int, s *server, work func() (cpu float64)) {
	measure := func() { l.cpu[name][who] = append(l.cpu[name][who], work()) }
	if who == peer {
		measure()
		return
	}
	l.peaks[name] = max(l.peaks[name], peakDuring(s, l.r.Options, measure))
}

// restartAsPlanned follows a start that has loaded everything.
func (l *life) restartAsPlanned(s *server) {
	l.starts[peer] = append(l.starts[peer], s.Process.Startup.Seconds())
	s.Do("CONFIG", "SET", "save", "3600 1")
	began := time.Now()
	s.Shutdown()
	l.shutdown = time.Since(began)
	s.Restart()
	l.starts[ours] = append(l.starts[ours], s.Process.Startup.Seconds())

	if strings.Count(s.Process.Log(), "values that have stayed in the tier") != 1 {
		rig.Failf("the planned restart, and no other, should have kept the tier: %s", s.Process.LogTail())
	}
	expectAllKeys(s, l.r.Options)
	sendChecked(s.Addr, storeOf(s, l.r.Options).reading(l.r.Options, coldClients, 16))
}

func measureSync(r *rig.Rig) outcomes {
	primary := startFilled(r, rig.ReplicationSettings...)
	replica := startTiered(r, r.Cores.Generator, rig.ReplicationSettings...)
	var ofReplica float64
	ofPrimary := peakDuring(primary, r.Options, func() {
		ofReplica = peakDuring(replica, r.Options, func() {
			replica.ReplicaOf(primary.Port)
			replica.AwaitLink()
		})
	})
	expectAllKeys(replica, r.Options)
	return outcomes{
		"peak-primary": {Peer: rig.None, Ours: ofPrimary},
		"peak-replica": {Peer: rig.None, Ours: ofReplica},
	}
}

func lostInFill(r *rig.Rig) rig.Outcome {
	out, keys := rig.Outcome{Peer: rig.None}, tierKeys(r.Options)
	var notes []string
	for _, policy := range []string{"noeviction", "allkeys-lru"} {
		s := startTiered(r, r.Cores.Server, "maxmemory-policy "+policy)
		refused := rig.Checked(writing(traffic.RESP, &traffic.Counting{}, keys).Run(s.Addr, func() {}, func() {}))
		awaitRest(s.Process.Pid, r.Options)
		out.Ours += float64(keys - int64(s.Do("DBSIZE").Int()))
		notes = append(notes, fmt.Sprintf("%s: %d refused, %d evicted", policy, refused, evictedKeys(s)))
		rig.Stop(s)
	}
	out.Note = strings.Join(notes, "; ")
	return out
}

func measureSpace(r *rig.Rig) outcomes {
	s, keys := startTiered(r, r.Cores.Server), tierKeys(r.Options)
	empty := rig.UsedMemory(s)
	fillTier(s, r.Options)
	written, stored := tierNumber(s, "written_bytes"), tierNumber(s, "values")*traffic.ValueSize

	sendChecked(s.Addr, traffic.Checked{
		Protocol: traffic.RESP, Conns: coldClients, Pipeline: 16, Total: keys, Keys: &scattered{n: uint64(keys)},
	})
	awaitRest(s.Process.Pid, r.Options)
	writtenByReads := tierNumber(s, "written_bytes") - written

	s.Run("DEBUG TIER COLD")
	if cold := int64(tierNumber(s, "values")); cold != keys {
		rig.Failf("only %d of %d values are cold", cold, keys)
	}
	small := r.Start(r.Kind(ours))
	smallEmpty := rig.UsedMemory(small)
	wrote := fill(small, shortString, keys)
	settled(small, r.Options)
	return outcomes{
		"fill": {Peer: rig.None, Ours: written / stored},
		"read": {Peer: rig.None, Ours: writtenByReads / stored},
		"key": {
			Peer: (rig.UsedMemory(small) - smallEmpty) / float64(wrote),
			Ours: (rig.UsedMemory(s) - empty) / float64(keys),
		},
	}
}

// writtenByReplacing makes the file as small as the data allows. A first pass uses up its free space, so that cleaning
// is in its steady state for the second.
func writtenByReplacing(r *rig.Rig) rig.Outcome {
	const leastFile, step, headroom = 64 << 20, 8 << 20, 1.01
	s, keys := startFilled(r), tierKeys(r.Options)
	live := tierNumber(s, "live_bytes")
	// The size only falls, so that the tier never has a reason to bring values back.
	size := max(leastFile, 2*int64(live)) + 16*step
	for {
		s.Run("CONFIG SET tier-max-size %d", size)
		if size-step < leastFile || tierNumber(s, "capacity_bytes")-0.75*step < headroom*live {
			break
		}
		size -= step
	}

	numbers := traffic.NewUniform(traffic.Seed, keys)
	replace := func(total int64) (written, stored float64) {
		sendChecked(s.Addr, writing(traffic.RESP, numbers, total))
		awaitRest(s.Process.Pid, r.Options)
		return tierNumber(s, "written_bytes"), tierNumber(s, "offloaded_values") * traffic.ValueSize
	}
	writtenBefore, storedBefore := replace(keys)
	written, stored := replace(keys / 2)
	return rig.Outcome{
		Peer: rig.None, Ours: (written - writtenBefore) / (stored - storedBefore),
		Note: fmt.Sprintf("the file is %.0f %% full", 100*tierNumber(s, "live_bytes")/float64(size)),
	}
}
