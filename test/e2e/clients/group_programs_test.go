//go:build clients

package clients

import (
	"testing"

	"sigrun/test/harness"
)

// changeLeader carries out one of the failoverStages.
func changeLeader(g *harness.Group, stage string) {
	leader := g.Leader()
	switch stage {
	case "planned":
		leader.Do("FAILOVER")
		leader.AwaitField("role", "slave")
	case "killed":
		leader.Kill()
	}
	g.Leader()
}

// TestSentinelOfAGroup is TestSentinel with the members of a quorum group in place of the Sentinels.
func TestSentinelOfAGroup(t *testing.T) {
	for library, follow := range sentinelFollowers {
		for _, ports := range []string{"public", "local"} {
			t.Run(library+"/"+ports, func(t *testing.T) {
				g := startGroup(t, "quorum-name "+harness.MonitoredName)
				var args []string
				for _, m := range g.Members {
					args = append(args, map[string]string{"public": m.Public.Port, "local": m.Port}[ports])
				}
				judge(t, failoverStages, follow(t, func(stage string) { changeLeader(g, stage) }, args...))
				g.Leader().Expect(":3", "DBSIZE")
			})
		}
	}
}

// TestClusterOfAGroup is TestCluster for a quorum group with cluster-enabled.
func TestClusterOfAGroup(t *testing.T) {
	for library, follow := range clusterFollowers {
		t.Run(library, func(t *testing.T) {
			g := startGroup(t, "cluster-enabled yes")
			args := append([]string{g.Members[2].Public.Port}, failoverStages...)
			judge(t, failoverStages, follow(t, func(stage string) { changeLeader(g, stage) }, args...))
		})
	}
}
