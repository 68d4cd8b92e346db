package main

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"sigrun/bench/pipelines"
	"sigrun/internal/base/rng"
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

func (t thinning) fill(r *rig, s *server) error {
	if whose(s) == peer {
		// A peer that was built without jemalloc refuses, and is measured as it is.
		_, _ = s.control.do("CONFIG", "SET", "activedefrag", "yes", "active-defrag-ignore-bytes", "1mb")
	}
	var args []string
	for _, size := range t.sizes {
		for range 10 {
			args = append(args, "SET", thinKey+"#", strings.Repeat("v", size), pipelines.AndThen)
		}
	}
	src := &counting{}
	load := closedLoop{args: args, conns: 1, pipeline: max(100, 10*len(t.sizes)), total: r.scaled(t.keys),
		numbers: func(int) numbers { return src }}
	_, _, err := load.run(s.addr, func() {})
	return err
}

func (t thinning) thin(r *rig, s *server) error {
	command := "DEL " + thinKey + "1"
	for last := 2; last <= 9; last++ {
		command += fmt.Sprint(" ", strings.ReplaceAll(thinKey, "#", "%"), last)
	}
	return fillWith(s, command, r.scaled(t.keys/10))
}

// thinResident compares what a thinned server has resident with what it uses, both beyond the
// figures of the empty server.
func thinResident(name string) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		var notes [2]string
		out, err := r.each(1, nil, func(s *server) (float64, error) {
			empty, err1 := settled(s)
			own, err2 := s.control.infoFloat("memory", "used_memory")
			if err := errors.Join(err1, err2, thinnings[name].fill(r, s), thinnings[name].thin(r, s)); err != nil {
				return 0, err
			}
			time.Sleep(time.Duration(min(1, r.opts.scale) * float64(thinWait)))
			size, err1 := resident(s.pid)
			used, err2 := s.control.infoFloat("memory", "used_memory")
			notes[whose(s)] = fmt.Sprintf("%.0f MB resident (%.0f empty) for %.0f", size/1e6, empty/1e6, (used-own)/1e6)
			return max(size-empty, 0) / max(used-own, 1), errors.Join(err1, err2)
		})
		out.note = strings.Join(notes[:], ", ")
		return out, err
	}
}

// thinLatency compares the p99 of GET before the deletions with that from their end until the
// resident size has fallen to a quarter. Quiet seconds after that would flatter the figure.
func thinLatency(r *rig) (outcome, error) {
	t := thinnings["700"]
	var notes [2]string
	out, err := r.each(1, nil, func(s *server) (float64, error) {
		if err := t.fill(r, s); err != nil {
			return 0, err
		}
		full, err1 := settled(s)
		before, err2 := t.p99(r, s, saveFor, 0)
		err3 := t.thin(r, s)
		begin := time.Now()
		during, err4 := t.p99(r, s, thinWait, full/4)
		notes[whose(s)] = fmt.Sprintf("%s → %s ms for %.1f s", number(before), number(during), time.Since(begin).Seconds())
		return during / before, errors.Join(err1, err2, err3, err4)
	})
	out.note = strings.Join(notes[:], ", ")
	return out, err
}

// p99 times GET, in milliseconds, until the time is up or fewer than target bytes are resident.
func (t thinning) p99(r *rig, s *server, limit time.Duration, target float64) (float64, error) {
	kept := &uniform{rng.New(seed), uint64(r.scaled(t.keys / 10))}
	load, err := r.open(s.addr, saveRate, openKind{args: []string{"GET", thinKey + "0"}, numbers: kept, times: newTimes()})
	if err != nil {
		return 0, err
	}
	defer load.close()
	looked := time.Now()
	end := looked.Add(time.Duration(min(1, r.opts.scale) * float64(limit)))
	err = load.run(0, func() bool {
		if time.Since(looked) < lookEvery {
			return false
		}
		looked = time.Now()
		size, err := resident(s.pid)
		return load.timed() > 0 && (err != nil || size < target || looked.After(end))
	})
	return millis(load.kinds[0].times.ValueAtQuantile(99)), err
}
