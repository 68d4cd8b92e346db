package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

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
			peer: {peerGenerator()},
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

// peerGenerator returns the path of valkey-benchmark, or "" if `make peers` could not install it.
func peerGenerator() string {
	root, _ := testkit.FindRoot() // the rig has found it before
	path, _ := exec.LookPath(filepath.Join(root, ".cache", "valkey-tools", "bin", "valkey-benchmark"))
	return path
}
