package smoke

import (
	"testing"

	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

func TestReplicas(t *testing.T) {
	t.Parallel()
	const dualChannel = "dual-channel-replication-enabled yes"
	f := harness.StartFleet(t, sigrun.With(dualChannel), sigrun.With("appendonly yes"))
	fill(f.Primary)
	load := workload.New(t)
	load.During(f.Primary, func() {
		f.AddReplica(sigrun, dualChannel, "repl-diskless-load swapdb")
		f.Primary.Run("CONFIG SET repl-diskless-sync no")
		f.AddReplica(sigrun)
		f.Primary.Run("CLIENT KILL TYPE replica")
	})
	load.Write(f.Primary)
	f.Primary.Expect(":3", "WAIT", "3", "0")
	workload.Converge(f.Primary, f.Replicas...)

	successor := f.Replicas[0]
	f.Primary.Run("FAILOVER TO %s", successor.HostPort())
	successor.AwaitField("role", "master")
	load.Write(successor)
	workload.Converge(successor, f.Primary)
	expectBooks(successor)
	if lost := load.Lost(successor); lost != 0 {
		t.Errorf("%d acknowledged batches are lost", lost)
	}
}

func TestSentinel(t *testing.T) {
	t.Parallel()
	three := []harness.Kind{sigrun, sigrun, sigrun}
	g := harness.StartSentinelGroup(t, three, three)
	digest := fill(g.Servers[0])
	g.AwaitSameData(g.Servers[0])

	// After four periods, the other Sentinels would take the replica that a stalled leader promotes for a stray one.
	g.TellAll("SENTINEL DEBUG publish-period 10000")
	g.FailOver("")
	g.TellAll("SENTINEL DEBUG publish-period 1000")
	expectData(g.KillPrimary(), digest)
}
