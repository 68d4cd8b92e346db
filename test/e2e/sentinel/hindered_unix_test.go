//go:build unix

package sentinel

import (
	"testing"

	"sigrun/test/harness"
)

// pair is a primary, its replica, and a Sentinel that fails over only when it is told to.
type pair struct {
	old, next *harness.Node
	sentinel  harness.Sentinel
}

func startPair(t *testing.T, servers harness.Kind, sentinelConfig string) pair {
	old := harness.StartMonitored(t, servers, "")
	next := harness.StartMonitored(t, servers, "replicaof "+old.HostPort())
	old.AwaitReplicas(1)
	monitor := "sentinel monitor main " + old.HostPort() + " 1"
	sentinel := harness.StartSentinel(t, sigrun, monitor+"\n"+harness.NeverDown+"\n"+sentinelConfig)
	harness.Await(t, "the replica in the Sentinel", func() bool { return sentinel.CountHealthy("slave") == 1 })
	return pair{old, next, sentinel}
}

// pauseWrites returns when the pause holds a hello back.
func pauseWrites(n *harness.Node) {
	n.Run("CLIENT PAUSE 600000 WRITE")
	n.Await("a stuck hello", func() bool { return n.Number("blocked_clients") > 0 })
}

func TestPlannedFailoverOfAFrozenPrimary(t *testing.T) {
	t.Parallel()
	p := startPair(t, sigrun, "")
	p.old.Process.Pause()
	p.sentinel.FailOver("")
	expect(p.next, "SET k v", "OK")
	p.old.Process.Resume()
	harness.Await(t, "the demotion", func() bool { return p.old.Replicates(p.next) })
}

// Charts pause the primary before they ask for a failover. The Sentinel's next hello then gets stuck.
func TestPlannedFailoverOfAPausedPrimary(t *testing.T) {
	t.Parallel()
	for _, servers := range []harness.Kind{sigrun, valkey} {
		t.Run(servers.Name, func(t *testing.T) {
			t.Parallel()
			p := startPair(t, servers, harness.PatientHandover)
			expect(p.sentinel, "SENTINEL DEBUG publish-period 50", "OK")
			pauseWrites(p.old)
			p.sentinel.FailOver("")
			expect(p.next, "SET k v", "OK")
			p.old.AwaitReply("EXISTS k", ":1")
		})
	}
}

// The pause of a restart may outlast the demotion.
func TestPlannedFailoverToAPausedReplica(t *testing.T) {
	t.Parallel()
	p := startPair(t, sigrun, harness.PatientHandover)
	expect(p.sentinel, "SENTINEL DEBUG publish-period 50 ping-period 60000", "OK")
	pauseWrites(p.next)
	p.sentinel.FailOver("")
	expect(p.next, "SET k v", "OK")
}

// Redis 7.0 then refuses to queue any command in a transaction.
func TestPlannedFailoverAboveMaxmemory(t *testing.T) {
	t.Parallel()
	p := startPair(t, redis, harness.PatientHandover)
	expect(p.old, "CONFIG SET maxmemory 1", "OK")
	p.sentinel.FailOver("")
	expect(p.next, "SET k v", "OK")
	harness.Await(t, "the demotion", func() bool { return p.old.Replicates(p.next) })
}
