package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigrun/internal/testkit"
)

// generatorCPU compares the CPU time of sigrun benchmark with that of valkey-benchmark, in
// microseconds per request. Both send SET and GET to the peer, from the generator's cores.
func generatorCPU(pipeline int, requests int64) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		s, err := r.makers[peer].start()
		if err != nil {
			return outcome{}, err
		}
		defer s.stop()
		tools := [2][]string{
			peer: {peerTool("valkey-benchmark")},
			ours: {r.makers[ours].command[0], "benchmark"},
		}
		n := r.scaled(requests)
		options := strings.Fields(fmt.Sprintf("-u valkey://%s -q -t set,get -d 64 -r 100000 -P %d -n %d", s.addr, pipeline, n))
		best := [2]float64{none, none}
		err = inTurns(r.opts.rounds, func(who int) error {
			if tools[who][0] == "" {
				return nil
			}
			cmd := exec.Command(tools[who][0], slices.Concat(tools[who][1:], options)...)
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%s: %w\n%s", cmd, err, out)
			}
			used := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			if micros := used.Seconds() * 1e6 / float64(2*n); best[who] == none || micros < best[who] {
				best[who] = micros
			}
			return nil
		})
		return outcome{peer: best[peer], ours: best[ours]}, err
	}
}

// cliPing times whole runs of each cli against the same server.
func cliPing(r *rig) (outcome, error) {
	const runs = 101
	s, err := r.makers[ours].start()
	if err != nil {
		return outcome{}, err
	}
	defer s.stop()
	tools := [2][]string{peer: {peerTool("valkey-cli")}, ours: {r.makers[ours].command[0], "cli"}}
	var samples [2][]float64
	err = inTurns(runs, func(who int) error {
		took := float64(none)
		if tools[who][0] != "" {
			cmd := exec.Command(tools[who][0], append(tools[who][1:], "-u", "valkey://"+s.addr, "PING")...)
			start := time.Now()
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%s: %w\n%s", cmd, err, out)
			}
			took = time.Since(start).Seconds() * 1000
		}
		samples[who] = append(samples[who], took)
		slices.Sort(samples[who])
		return nil
	})
	if err != nil {
		return outcome{}, err
	}
	return outcome{peer: samples[peer][runs/2], ours: samples[ours][runs/2]}, nil
}

// peerTool returns the path of one of Valkey's tools, or "" if `make peers` could not install it.
func peerTool(name string) string {
	root, _ := testkit.FindRoot() // the rig has found it before
	path, _ := exec.LookPath(filepath.Join(root, ".cache", "valkey-tools", "bin", name))
	return path
}
