package quorum

import (
	"testing"

	"sigrun/internal/quorum"
)

// A member's last save may take minutes, in which it runs no commands.
func TestStoppingMemberLeavesTheElectionToOthers(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		leader, stopping := g.leader(), g.follower()
		g.idle, stopping.proc.stopping = true, true
		g.w.Advance(g.set.timeout) // now both followers have the same log
		state := leader.proc.node.Status().State
		g.expect(state == quorum.StateDegraded, "the state is %s", state)

		leader.kill(5 * g.set.timeout)
		g.awaitEvent("This member is the leader")
		g.expect(stopping.timesLogged("This member is the leader") == 0, "it has taken the lead")
		stopping.kill(0)
		g.idle = false
	})
}

func TestStoppingLeaderHandsOverOnceItCan(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		leader, restarted := g.leader(), g.follower()
		for _, m := range g.others(leader) {
			m.proc.stopping = true
		}
		g.w.Advance(g.set.timeout)
		leader.proc.stopping = true
		g.w.Advance(g.set.timeout)
		g.expect(leader.timesLogged("Transferring leadership") == 0, "it hands over to a member that stops")

		restarted.kill(0)
		g.await(asPlanned, waitLimit, "the handover", func() bool { return g.leader() == restarted })
		g.restartAll()
	})
}
