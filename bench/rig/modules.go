package rig

import (
	"os"
	"path/filepath"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	PeerWithModules = "redis-stack/bin/valkey-server" // below .cache
	Redis           = "redis-8.8/bin/redis-server"    // likewise

	NoModules = "peer_lacks_modules" // marks the figures of a cell that had no peer
	// ModulesMissing is the note of such a cell.
	ModulesMissing = "`make peers` has not installed the modules"
)

// WithModules runs a cell beside the peer that has the modules of Redis Stack loaded. If that peer is missing, Sigrun
// takes its turns, and the peer gets no figure.
func WithModules(run Runner) Runner { return withInstalled(PeerWithModules, run) }

// WithRedis is WithModules for Redis 8.
func WithRedis(run Runner) Runner { return withInstalled(Redis, run) }

func withInstalled(path string, run Runner) Runner {
	return func(r *Rig) Outcome {
		own := *r
		own.Warm = Lasting{}
		defer own.Warm.Drop()

		kind, installed := r.InstalledPeer(path)
		if !installed {
			own.Kinds[Peer] = r.Kinds[Ours]
			more := map[string]float64{NoModules: 1}
			return Outcome{Peer: None, Ours: run(&own).Ours, Note: ModulesMissing, More: more}
		}
		own.Kinds[Peer] = kind
		return run(&own)
	}
}

// InstalledPeer returns the server at a path below .cache.
func (r *Rig) InstalledPeer(path string) (kind harness.Kind, installed bool) {
	binary := filepath.Join(Checked(testkit.FindRoot()), ".cache", path)
	kind = NewKind(ContenderNames[Peer], binary)
	kind.Env = []string{"SIGRUN_PEER=" + BinaryOf(r.Kinds[Peer])}
	_, err := os.Stat(binary)
	return kind, err == nil
}
