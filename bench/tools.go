package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigrun/internal/testkit"
)

// toolsOf returns the command of a tool for each contender. The peer's is nil if `make peers` could not install it.
func toolsOf(r *rig, name string) (tools [2][]string) {
	tools[ours] = []string{binaryOf(r.kinds[ours]), name}
	if path := peerTool("valkey-" + name); path != "" {
		tools[peer] = []string{path}
	}
	return tools
}

// peerTool returns the path of one of Valkey's tools, or "" if it is missing.
func peerTool(name string) string {
	root, _ := testkit.FindRoot() // the rig has found it before
	path, _ := exec.LookPath(filepath.Join(root, ".cache", "valkey-tools", "bin", name))
	return path
}

// runTool runs a tool against s.
func runTool(tool []string, s *server, args ...string) *os.ProcessState {
	cmd := exec.Command(tool[0], slices.Concat(tool[1:], []string{"-u", "valkey://" + s.Addr}, args)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		failf("%s: %w\n%s", cmd, err, out)
	}
	return cmd.ProcessState
}

// generatorCPU compares the CPU time of sigrun benchmark with that of valkey-benchmark, in
// microseconds per request. Both send SET and GET to the peer, from the generator's cores.
func generatorCPU(pipeline int, requests int64) runner {
	return func(r *rig) outcome {
		s := r.start(r.kind(peer))
		tools := toolsOf(r, "benchmark")
		n := r.scaled(requests)
		args := strings.Fields(fmt.Sprintf("-q -t set,get -d 64 -r 100000 -P %d -n %d", pipeline, n))
		return sample(r.rounds, func(who int) float64 {
			if tools[who] == nil {
				return none
			}
			state := runTool(tools[who], s, args...)
			used := state.UserTime() + state.SystemTime()
			return used.Seconds() * 1e6 / float64(2*n)
		}).least()
	}
}

// cliPing times whole runs of each cli against the same server.
func cliPing(r *rig) outcome {
	runs := int(min(101, r.scaled(10_000)))
	s := r.start(r.kind(ours))
	tools := toolsOf(r, "cli")
	took := sample(runs, func(who int) float64 {
		if tools[who] == nil {
			return none
		}
		begin := time.Now()
		runTool(tools[who], s, "PING")
		return time.Since(begin).Seconds() * 1000
	})
	return outcome{peer: median(took[peer]), ours: median(took[ours])}
}
