package main

import (
	"os"
	"path/filepath"

	"sigrun/internal/testkit"
)

// noModules marks the figures of a cell that had no peer.
const noModules = "peer_lacks_modules"

// ofModule returns the cells, or none if the module in that folder has been removed from the tree.
func ofModule(folder string, cells []cell) []cell {
	if !testkit.HasModule(folder) {
		return nil
	}
	return cells
}

// withModules runs a cell beside the peer that has the modules of Redis Stack loaded, and
// withRedis beside Redis 8. If that is missing, Sigrun takes its turns, and it gets no figure.
func withModules(run runner) runner { return withInstalled("redis-stack/bin/valkey-server", run) }
func withRedis(run runner) runner   { return withInstalled("redis-8.8/bin/redis-server", run) }

func withInstalled(path string, run runner) runner {
	return func(r *rig) outcome {
		own := *r
		own.warm = warmPair{}
		defer own.warm.drop()

		binary := filepath.Join(checked(testkit.FindRoot()), ".cache", path)
		if _, err := os.Stat(binary); err != nil {
			own.kinds[peer] = r.kinds[ours]
			return outcome{
				peer: none,
				ours: run(&own).ours,
				note: "`make peers` has not installed the modules",
				more: map[string]float64{noModules: 1},
			}
		}
		own.kinds[peer] = newKind(contenderNames[peer], binary)
		own.kinds[peer].Env = append([]string{"SIGRUN_PEER=" + binaryOf(r.kinds[peer])}, r.kinds[peer].Env...)
		return run(&own)
	}
}
