package main

import (
	"os"
	"path/filepath"

	"sigrun/internal/testkit"
)

// noModules marks the figures of a cell that had no peer.
const noModules = "peer_lacks_modules"

// withModules runs a cell beside the peer that has the modules of Redis Stack loaded. If they
// are missing, Sigrun takes the peer's turns, and the peer gets no figure.
func withModules(run func(r *rig) (outcome, error)) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		root, err := testkit.FindRoot()
		if err != nil {
			return outcome{}, err
		}
		loaded := *r.makers[peer]
		loaded.env = append([]string{"SIGRUN_PEER=" + loaded.command[0]}, loaded.env...)
		loaded.command = []string{filepath.Join(root, ".cache", "redis-stack", "bin", "valkey-server")}
		own := *r
		own.makers[peer], own.pair, own.loaded = &loaded, [2]*server{}, map[string]bool{}
		defer own.dropPair()
		if _, err := os.Stat(loaded.command[0]); err == nil {
			return run(&own)
		}
		own.makers[peer] = r.makers[ours]
		out, err := run(&own)
		return outcome{peer: none, ours: out.ours, note: "`make peers` has not installed the modules", more: map[string]float64{noModules: 1}}, err
	}
}
