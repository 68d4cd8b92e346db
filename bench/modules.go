package main

import (
	"os"
	"path/filepath"

	"sigrun/internal/testkit"
)

// noModules marks the figures of a cell that had no peer.
const noModules = "peer_lacks_modules"

// runner measures a cell.
type runner = func(r *rig) (outcome, error)

// withModules runs a cell beside the peer that has the modules of Redis Stack loaded, and
// withRedis beside Redis 8. If that is missing, Sigrun takes its turns, and it gets no figure.
func withModules(run runner) runner { return withInstalled("redis-stack/bin/valkey-server", run) }
func withRedis(run runner) runner   { return withInstalled("redis-8.8/bin/redis-server", run) }

func withInstalled(path string, run runner) runner {
	return func(r *rig) (outcome, error) {
		root, err := testkit.FindRoot()
		if err != nil {
			return outcome{}, err
		}
		loaded := *r.makers[peer]
		loaded.env = append([]string{"SIGRUN_PEER=" + loaded.command[0]}, loaded.env...)
		loaded.command = []string{filepath.Join(root, ".cache", path)}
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
