//go:build unix

package fleets

import "testing"

// A replica whose process hangs holds up nobody. The primary drops it after repl-timeout, and
// it continues where it was. In the control the backlog is too small for that.
func TestFrozenReplica(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		backlog   string
		fullSyncs int
	}{"continues": {"64mb", 0}, "control": {"16kb", 1}} {
		t.Run(name, func(t *testing.T) {
			primary, frozen, quick, load := start(t, sigrun, "repl-backlog-size "+c.backlog), start(t, sigrun), start(t, sigrun), NewLoad(t)
			frozen.Follow(primary.Port)
			quick.Follow(primary.Port)
			Converge(primary.Node, frozen.Node, quick.Node)
			primary.Do("CONFIG", "RESETSTAT")

			frozen.process.Pause()
			for range 10 {
				load.WriteLarge(primary.Node)
				load.Write(primary.Node)
			}
			Converge(primary.Node, quick.Node)
			quick.process.Kill9()
			primary.Do("CONFIG", "SET", "repl-timeout", "1")
			primary.AwaitReplicas(0)
			primary.Do("CONFIG", "SET", "repl-timeout", "72000")
			load.WriteLarge(primary.Node)

			frozen.process.Resume()
			Converge(primary.Node, frozen.Node)
			primary.ExpectNumber("sync_full", c.fullSyncs)
		})
	}
}
