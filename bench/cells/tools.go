package cells

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/internal/testkit"
)

// toolsOf returns the command of a tool for each contender. The peer's is nil if `make peers` could not install it.
func toolsOf(r *rig.Rig, name string) (tools [2][]string) {
	tools[ours] = []string{rig.BinaryOf(r.Kinds[ours]), name}
	if path := PeerTool("valkey-" + name); path != "" {
		tools[peer] = []string{path}
	}
	return tools
}

// PeerTool returns the path of one of Valkey's tools, or "" if it is missing.
func PeerTool(name string) string {
	root, _ := testkit.FindRoot() // the rig has found it before
	path, _ := exec.LookPath(filepath.Join(root, ".cache", "valkey-tools", "bin", name))
	return path
}

// runTool runs a tool against s.
func runTool(tool []string, s *server, args ...string) *os.ProcessState {
	cmd := exec.Command(tool[0], slices.Concat(tool[1:], []string{"-u", "valkey://" + s.Addr}, args)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		rig.Failf("%s: %w\n%s", cmd, err, out)
	}
	return cmd.ProcessState
}

// generatorCPU compares the CPU time of sigrun benchmark with that of valkey-benchmark, in
// microseconds per request. Both send SET and GET to the peer, from the generator's cores.
func generatorCPU(pipeline int, requests int64) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		s := r.Start(r.Kind(peer))
		tools := toolsOf(r, "benchmark")
		n := r.Scaled(requests)
		args := strings.Fields(fmt.Sprintf("-q -t set,get -d 64 -r 100000 -P %d -n %d", pipeline, n))
		return rig.Sample(r.Rounds, func(who int) float64 {
			if tools[who] == nil {
				return rig.None
			}
			state := runTool(tools[who], s, args...)
			used := state.UserTime() + state.SystemTime()
			return used.Seconds() * 1e6 / float64(2*n)
		}).Least()
	}
}

// cliPing times whole runs of each cli against the same server.
func cliPing(r *rig.Rig) rig.Outcome {
	runs := int(min(101, r.Scaled(10_000)))
	s := r.Start(r.Kind(ours))
	tools := toolsOf(r, "cli")
	took := rig.Sample(runs, func(who int) float64 {
		if tools[who] == nil {
			return rig.None
		}
		begin := time.Now()
		runTool(tools[who], s, "PING")
		return time.Since(begin).Seconds() * 1000
	})
	return rig.Outcome{Peer: rig.Median(took[peer]), Ours: rig.Median(took[ours])}
}
