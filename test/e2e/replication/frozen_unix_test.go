//go:build unix

package replication

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness/workload"
)

// A replica whose process hangs holds up nobody. The primary drops it after repl-timeout, and
// it continues where it was. In the control the backlog is too small for that.
func TestFrozenReplica(t *testing.T) {
	testkit.Long(t, "it writes 20 MB, and waits for a timeout")
	t.Parallel()
	for name, c := range map[string]struct {
		backlog   string
		fullSyncs int
	}{"continues": {"64mb", 0}, "control": {"16kb", 1}} {
		t.Run(name, func(t *testing.T) {
			primary := startMember(t, sigrun, "repl-backlog-size "+c.backlog)
			frozen, quick := startMember(t, sigrun), startMember(t, sigrun)
			load := workload.New(t)
			frozen.ReplicaOf(primary.Port)
			quick.ReplicaOf(primary.Port)
			workload.Converge(primary.Node, frozen.Node, quick.Node)
			primary.Do("CONFIG", "RESETSTAT")

			frozen.Process.Pause()
			for range 10 {
				load.WriteLarge(primary.Node)
				load.Write(primary.Node)
			}
			workload.Converge(primary.Node, quick.Node)
			quick.Kill()
			primary.Do("CONFIG", "SET", "repl-timeout", "1")
			primary.AwaitReplicas(0)
			primary.Do("CONFIG", "SET", "repl-timeout", "72000")
			load.WriteLarge(primary.Node)

			frozen.Process.Resume()
			workload.Converge(primary.Node, frozen.Node)
			primary.ExpectNumber("sync_full", c.fullSyncs)
		})
	}
}
