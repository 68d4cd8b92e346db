package quorum

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// publishNames makes the name of each member lead to its present address.
func (g *group) publishNames() {
	for _, asker := range g.network.members {
		for _, m := range g.members {
			asker.machine.names.Set(m.name, m.machine.roaming)
		}
	}
}

// failNames makes all look-ups fail, until publishNames.
func (g *group) failNames() {
	for _, asker := range g.network.members {
		for _, m := range g.members {
			asker.machine.names.Set(m.name, "")
		}
	}
}

// swapAddresses restarts the members, each with the address of the next one. Their names lag until publishNames. It
// ends all partitions.
func (g *group) swapAddresses(members ...*member) {
	var addresses []string
	for _, m := range members {
		m.Kill()
		m.paused = false
		addresses = append(addresses, m.machine.roaming)
	}
	for i, m := range members {
		m.machine.moveTo(g.t, addresses[(i+1)%len(members)])
	}
	g.reconnect()
	restart(members...)
}

// awaitService waits until a new client of one of the members can write a value that fills several packets.
func (g *group) awaitService(through ...*member) {
	g.t.Helper()
	write := "SET"
	if g.isShard() { // a shard may have no slots, but PUBLISH needs a commit too
		write = "PUBLISH"
	}
	g.await("a write while the fault lasts", func() bool {
		return slices.ContainsFunc(through, func(m *member) bool {
			reply, _ := ask(m.Public.Addr, time.Second, write, "service", strings.Repeat("x", 10_000))
			hasNothingToServe := strings.Contains(reply.Text, "has been removed from the cluster")
			return reply.IsOK() || reply.Kind == testkit.Integer || hasNothingToServe
		})
	})
}

func TestGroupHealsWhenItsNamesFollow(t *testing.T) {
	t.Parallel()
	g := startGroup(t, harness.Sigrun, hasty)
	g.do(setNew...)
	g.swapAddresses(g.members...)
	g.await("a link to the wrong member", func() bool { return g.logged("has the directory of") > 0 })
	g.publishNames()
	g.awaitOK()
	if got := g.do(getKey...).Text; got != "new" {
		t.Errorf("GET = %q, want %q", got, "new")
	}
}

func TestEmptyMemberJoinsWhenItsNameFollows(t *testing.T) {
	t.Parallel()
	g := startGroup(t, harness.Sigrun, hasty)
	followers := g.others(g.awaitOK())
	followers[0].Kill()
	testkit.NoError(t, os.RemoveAll(followers[0].folder()))
	g.swapAddresses(followers...)
	g.await("a link to the wrong member", func() bool { return g.logged("has the directory of") > 0 })
	g.publishNames()
	g.awaitOK()
}

func TestGroupOutlastsItsNameServer(t *testing.T) {
	t.Parallel()
	g := startGroup(t, harness.Sigrun, hasty)
	leader := g.awaitOK()
	g.failNames()
	for _, m := range g.members {
		g.awaitService(m)
	}
	leader.Kill()
	for _, m := range g.others(leader) {
		g.awaitService(m)
	}
}

func TestMajorityServesWhileLargePacketsAreLost(t *testing.T) {
	for name, c := range map[string]struct{ atLeader, outgoing, restarts bool }{
		"from the leader": {atLeader: true, outgoing: true},
		"to the leader":   {atLeader: true},
		"from a follower": {outgoing: true},
		"to a follower":   {},
		"from the start":  {atLeader: true, outgoing: true, restarts: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := startGroup(t, harness.Sigrun, hasty)
			victim := g.awaitOK()
			if !c.atLeader {
				victim = g.others(victim)[0]
			}
			victim.machine.narrow(t, c.outgoing)
			began := time.Now()
			if c.restarts {
				restart(g.members...)
			}
			for _, m := range g.others(victim) {
				g.awaitService(m)
			}
			t.Logf("both others serve after %v", time.Since(began))
			g.await("a message about the MTU", func() bool {
				return strings.Contains(info(g.awaitLeader(g.others(victim)...).Addr)["quorum_problem"], "MTU")
			})
			g.await("the victim to admit it", func() bool {
				return slices.Contains([]string{"degraded", "no-leader"}, info(victim.Addr)["quorum_state"])
			})
			victim.machine.widen(t)
			g.awaitOK()
			g.compareDigests()
		})
	}
}
