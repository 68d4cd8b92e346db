package quorum

import (
	"testing"

	"sigrun/internal/testkit"
)

// Followers count as replicas, but have no connection among those of the clients.
func TestLeaderCountsItsClients(t *testing.T) {
	testkit.Slow(t)
	leader := startThree(t).Leader()
	leader.AwaitField("connected_slaves", "2")
	leader.AwaitField("connected_clients", "1")
}

// JuiceFS, for one, warns of lost data if aof_enabled is 0.
func TestMembersReportThatTheyAreDurable(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "appendonly no")
	g.Leader().Do("SET", "k", "v")
	g.Converge()
	for _, m := range g.Members {
		info := m.Info("persistence")
		if info["aof_enabled"] != "1" || info["aof_current_size"] == info["aof_base_size"] {
			t.Errorf("%s reports %v, want an enabled AOF that has grown past its base", m.Listed, info)
		}
	}
}
