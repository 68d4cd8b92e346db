package cells

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"sigrun/bench/rig"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var archiveCells = []Cell{
	{"archive-set", "archive", "× replica", low, Flat(1.05), Flat(1), archiveCost,
		"server's CPU per SET in pipelines of 16, with the archiver ÷ with one replica"},
	{"archive-replay", "archive", "× AOF", low, Flat(1.3), Flat(1), archiveReplay,
		"time to replay an archive of 5 M mixed writes ÷ to load the same AOF"},
}

// startArchiver runs "backup --follow" on the generator's cores, and returns when its base is stored. stop returns
// when all writes are.
func startArchiver(r *rig.Rig, s *server) (store string, stop func()) {
	store = r.Scope.TempDir()
	cmd := exec.Command(rig.BinaryOf(r.Kinds[ours]), "backup", store, "--follow", "--source", s.Addr)
	harness.Must(cmd.Start())
	r.Scope.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	})
	rig.PollUntil(rig.InfoEvery, rig.ReplyTimeout, "the base", func() bool {
		manifests, _ := filepath.Glob(filepath.Join(store, "*", "manifest.json"))
		return len(manifests) > 0
	})
	return store, func() {
		harness.Must(cmd.Process.Signal(os.Interrupt))
		harness.Must(cmd.Wait())
	}
}

// ratioOf divides the least figure of the second alternative by that of the first.
func ratioOf(s rig.Samples, unit string) rig.Outcome {
	least := s.Least()
	note := fmt.Sprintf("%s ÷ %s %s", rig.Number(least.Ours), rig.Number(least.Peer), unit)
	return rig.Outcome{Peer: rig.None, Ours: least.Ours / least.Peer, Note: note}
}

// unsent returns how many bytes of its stream a server has not sent to its only peer, plus a constant.
func unsent(s *server) float64 {
	info := s.Info("stats", "replication")
	return info.Float(s.T(), "master_repl_offset") - info.Float(s.T(), "total_net_repl_output_bytes")
}

func archiveCost(r *rig.Rig) rig.Outcome {
	sets := loadSpec{command: setKey, keys: r.Scaled(r.Keys), pipeline: 16, ops: streamedOps}
	fill := func(s *server) { fillWith(s, setKey, sets.keys) }
	replicated := rig.Trial{Replicas: 1, Fill: fill}.Start(r, ours).Primary
	archived := rig.Trial{Fill: fill}.Start(r, ours).Primary
	archived.Run("CONFIG SET repl-timestamps yes")
	startArchiver(r, archived)

	return ratioOf(rig.Alternate(r.Rounds, func(which int) float64 {
		s := []*server{replicated, archived}[which]
		idle := unsent(s)
		var before int64
		ops, _, err := sets.loop(r.Options).Run(s.Addr, func() { before = rig.CPUNanos(s) })
		harness.Must(err)
		rig.PollUntil(rig.InfoEvery, time.Minute, "the end of the stream", func() bool { return unsent(s) <= idle })
		return float64(rig.CPUNanos(s)-before) / float64(ops) / 1000
	}), "µs")
}

// archiveReplay times "backup verify", which is the replay of a restore without the copy to its destination.
func archiveReplay(r *rig.Rig) rig.Outcome {
	kind := r.KindOnAll(ours)
	settings := append(withAOF("no"), "dir "+testkit.Quote(r.Scope.TempDir()))
	writer := r.Start(kind.With(rig.ReplicationSettings...).With("repl-timestamps yes"), settings...)
	store, stop := startArchiver(r, writer)
	fillMixture(writer, r.Options)
	stop()
	rig.Stop(writer)

	defer r.Cores.FreeGenerator()()
	return ratioOf(rig.Alternate(r.Rounds, func(which int) float64 {
		if which == 0 {
			s := r.Start(kind, settings...)
			defer rig.Stop(s)
			return s.Process.Startup.Seconds()
		}
		verify := exec.Command(rig.BinaryOf(r.Kinds[ours]), "backup", "verify", store)
		begin := time.Now()
		if out, err := verify.CombinedOutput(); err != nil {
			rig.Failf("backup verify: %w\n%s", err, out)
		}
		return time.Since(begin).Seconds()
	}), "s")
}
