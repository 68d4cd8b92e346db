package main

import (
	"os"
	"path/filepath"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	peerWithModules = "redis-stack/bin/valkey-server" // below .cache

	noModules      = "peer_lacks_modules" // marks the figures of a cell that had no peer
	modulesMissing = "`make peers` has not installed the modules"
)

// withModules runs a cell beside the peer that has the modules of Redis Stack loaded, and
// withRedis beside Redis 8. If that is missing, Sigrun takes its turns, and it gets no figure.
func withModules(run runner) runner { return withInstalled(peerWithModules, run) }
func withRedis(run runner) runner   { return withInstalled("redis-8.8/bin/redis-server", run) }

func withInstalled(path string, run runner) runner {
	return func(r *rig) outcome {
		own := *r
		own.warm = lasting{}
		defer own.warm.drop()

		kind, installed := r.installedPeer(path)
		if !installed {
			own.kinds[peer] = r.kinds[ours]
			more := map[string]float64{noModules: 1}
			return outcome{peer: none, ours: run(&own).ours, note: modulesMissing, more: more}
		}
		own.kinds[peer] = kind
		return run(&own)
	}
}

// installedPeer returns the server at a path below .cache.
func (r *rig) installedPeer(path string) (kind harness.Kind, installed bool) {
	binary := filepath.Join(checked(testkit.FindRoot()), ".cache", path)
	kind = newKind(contenderNames[peer], binary)
	kind.Env = append([]string{"SIGRUN_PEER=" + binaryOf(r.kinds[peer])}, r.kinds[peer].Env...)
	_, err := os.Stat(binary)
	return kind, err == nil
}
