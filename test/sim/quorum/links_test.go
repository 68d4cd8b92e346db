package quorum

import (
	"slices"
	"testing"
	"time"

	"sigrun/internal/quorum"
)

// expectSteadyService checks that writes resume within a limit, and that their leader then stays for a minute.
func (g *group) expectSteadyService(limit time.Duration) {
	g.awaitWrite(bearsOneFault, limit)
	g.w.Advance(limit) // small writes may still have passed
	g.awaitWrite(bearsOneFault, g.set.timeout)
	term := g.term()
	for range 20 {
		g.fill(10)
		g.w.Advance(3 * time.Second)
	}
	g.expect(g.term() == term, "the leader has changed again")
}

func swapAllAddresses(g *group) {
	const lag = 3 * time.Second
	g.net.moveAddresses(g.listed(), lag)
	g.w.Advance(lag)
	g.awaitWrite(resumes, 3*g.set.timeout)
}

func TestGroupHealsWhenItsNamesFollow(t *testing.T) {
	playFormed(t, plainSettings(3), swapAllAddresses)
}

func TestMajorityServesWhileNamesLag(t *testing.T) {
	playFormed(t, plainSettings(5), func(g *group) {
		g.net.moveAddresses([]*machine{g.leader(), g.follower()}, 70*time.Second)
		g.expectSteadyService(3 * g.set.timeout)
	})
}

func TestEmptyServerFindsItsOwnNameLater(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		followers := g.others(g.leader())
		followers[0].wipe(0)
		g.net.moveAddresses(followers, 3*time.Second)
		g.w.Advance(3 * time.Second)
	})
}

func TestEmptyServerDoesNotReplaceAMemberWhoseNameLags(t *testing.T) {
	playFormed(t, plainSettings(5), func(g *group) {
		followers := g.others(g.leader())
		empty, healthy := followers[0], followers[1]
		id := healthy.id()
		empty.wipe(g.set.timeout)
		g.net.moveAddresses([]*machine{empty, healthy}, 10*time.Second)
		for range 100 {
			g.w.Advance(quorum.Beat)
			members := g.leader().proc.node.Hello().Members
			stays := slices.ContainsFunc(members, func(m quorum.Member) bool { return m.ID == id })
			g.expect(stays, "%v has been replaced", healthy)
		}
	})
}

func loseLeadersLargePackets(g *group) {
	g.net.narrow(g.leader(), forever)
	g.expectSteadyService(4 * g.set.timeout)
}

func TestMajorityServesWhileLargePacketsAreLost(t *testing.T) {
	for name, strike := range map[string]func(g *group){
		"from the leader": func(g *group) { g.net.narrow(g.leader(), forever) },
		"to the leader":   func(g *group) { g.net.narrowTowards(g.leader(), forever) },
		"from a follower": func(g *group) { g.net.narrow(g.follower(), forever) },
		"to a follower":   func(g *group) { g.net.narrowTowards(g.follower(), forever) },
		"from the start": func(g *group) {
			g.net.narrow(g.machines[0], forever)
			for _, m := range g.listed() {
				m.kill(0)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			playFormed(t, plainSettings(3), func(g *group) {
				strike(g)
				g.expectSteadyService(4 * g.set.timeout)
				status := g.leader().proc.node.Status()
				g.expect(status.State == quorum.StateDegraded && status.Problem != "", "the leader has %+v", status)
				g.net.heal()
			})
		})
	}
}

// Its log is the longest, so it would win the next election.
func TestLeaderWhoseEntriesAreLostMakesWay(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		old := g.leader()
		g.net.blockEntries(old, forever)
		g.w.Advance(latency)
		g.expectSteadyService(stuckLimit * g.set.timeout)
		g.expect(old.timesLogged("so this member steps down") == 1, "%v has logged %q", old, old.logged)
		g.net.heal()
	})
}

func TestLeaderThatNeverCommitsMakesWay(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		p, next := g.leader().proc, g.follower()
		g.net.blockEntries(next, forever)
		check(g.request(p, func(done func(error)) { p.node.HandOver(next.addr, done, nil) }))
		g.awaitEvent("This member is the leader")
		g.expectSteadyService(stuckLimit * g.set.timeout)
		g.net.heal()
	})
}
