package cells

import (
	"fmt"
	"math"
	"strings"
	"time"

	"sigrun/bench/host"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/test/harness"
)

const (
	thinKey  = "key:###########" // and one more digit; the keys that end in 0 stay
	thinWait = 10 * time.Second
)

// thinning is a data set of which 9 of 10 keys get deleted.
type thinning struct {
	keys  int64
	sizes []int // of the values, in bytes
}

var thinnings = map[string]thinning{
	"50":    {2_000_000, []int{50}},
	"700":   {300_000, []int{700}},
	"5k":    {100_000, []int{5 << 10}},
	"mixed": {300_000, geometric(20, 12<<10, 60)},
}

// geometric returns n sizes from least to most, each by the same factor larger than the last.
func geometric(least, most float64, n int) (sizes []int) {
	for i := range n {
		sizes = append(sizes, int(least*math.Pow(most/least, float64(i)/float64(n-1))))
	}
	return sizes
}

func (t thinning) fill(who int, s *server, o rig.Options) {
	if who == peer {
		// A peer that was built without jemalloc refuses, and is measured as it is.
		s.Ask("CONFIG SET activedefrag yes active-defrag-ignore-bytes 1mb")
	}
	var args []string
	for _, size := range t.sizes {
		for range 10 {
			args = append(args, "SET", thinKey+"#", strings.Repeat("v", size), traffic.AndThen)
		}
	}
	traffic.Filling(args, max(100, 10*len(t.sizes)), o.Scaled(t.keys), &traffic.Counting{}).SendTo(s)
}

func (t thinning) thin(s *server, o rig.Options) {
	command := "DEL " + thinKey + "1"
	for last := 2; last <= 9; last++ {
		command += fmt.Sprint(" ", strings.ReplaceAll(thinKey, "#", "%"), last)
	}
	fillWith(s, command, o.Scaled(t.keys/10))
}

// thinResident compares what a thinned server has resident with what it uses, both beyond the
// figures of the empty server.
func thinResident(name string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		var notes [2]string
		out := r.Each(1, nil, func(who int, s *server) float64 {
			empty := settled(s, r.Options)
			usedEmpty := rig.UsedMemory(s)
			thinnings[name].fill(who, s, r.Options)
			thinnings[name].thin(s, r.Options)
			time.Sleep(time.Duration(min(1, r.Scale) * float64(thinWait)))

			size := rig.Resident(s)
			live := rig.UsedMemory(s) - usedEmpty
			notes[who] = fmt.Sprintf("%.0f MB resident (%.0f empty) for %.0f", size/1e6, empty/1e6, live/1e6)
			return max(size-empty, 0) / max(live, 1)
		})
		out.Note = strings.Join(notes[:], ", ")
		return out
	}
}

// thinLatency compares the p99 of GET before the deletions with that from their end until the
// resident size has fallen to a quarter. Quiet seconds after that would flatter the figure.
func thinLatency(r *rig.Rig) rig.Outcome {
	t := thinnings["700"]
	var notes [2]string
	out := r.Each(1, nil, func(who int, s *server) float64 {
		t.fill(who, s, r.Options)
		full := settled(s, r.Options)
		before := t.p99(r, s, saveFor, 0)
		t.thin(s, r.Options)
		begin := time.Now()
		during := t.p99(r, s, thinWait, full/4)
		notes[who] = fmt.Sprintf("%s → %s ms for %.1f s",
			rig.Number(before), rig.Number(during), time.Since(begin).Seconds())
		return during / before
	})
	out.Note = strings.Join(notes[:], ", ")
	return out
}

// p99 times GET, in milliseconds, until the time is up or fewer than target bytes are resident.
func (t thinning) p99(r *rig.Rig, s *server, limit time.Duration, target float64) float64 {
	gets := traffic.Timed("GET "+thinKey+"0", traffic.NewUniform(traffic.Seed, r.Scaled(t.keys/10)))
	load := r.Cores.OpenLoop(s, saveRate, gets)
	defer load.Close()
	looked := time.Now()
	end := looked.Add(time.Duration(min(1, r.Scale) * float64(limit)))
	harness.Must(load.Run(0, func() bool {
		if time.Since(looked) < lookEvery {
			return false
		}
		looked = time.Now()
		size, err := host.Resident(s.Process.Pid) // the generator's thread cannot end the cell
		over := err != nil || size < target || looked.After(end)
		return over && load.Timed() > 0
	}))
	return rig.Millis(gets.Times.ValueAtQuantile(99))
}
