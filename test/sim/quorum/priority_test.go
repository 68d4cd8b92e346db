package quorum

import (
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
	"sigrun/test/sim"
)

// outranked is the event of a handover to a member with a higher priority.
const outranked = "its quorum-priority is lower"

// shortProbation keeps the scenarios quick.
const shortProbation = 2 * time.Second

func prioritySettings() settings {
	set := plainSettings(3)
	set.probation, set.clientPause = shortProbation, 400*time.Millisecond
	return set
}

// drawPriority does nothing in a run without priorities. A flaky member is never healthy for long.
func (g *group) drawPriority(m *machine, _ time.Duration) {
	if g.set.probation != 0 && !m.flaky {
		m.priority = g.w.Intn(3)
	}
}

// awaitPreferredLeader allows for probations that the faults have doubled many times.
func (g *group) awaitPreferredLeader() {
	g.await(followsPriority, waitLimit+64*g.set.probation, "the preferred leader", func() bool {
		outranks := func(m *machine) bool { return m.priority > g.leader().priority }
		return g.leader() != nil && !slices.ContainsFunc(g.members(), outranks)
	})
}

// formAndPrefer starts a group, and then gives one follower a priority.
func (g *group) formAndPrefer() (preferred *machine) {
	g.set = prioritySettings()
	g.start()
	g.awaitHealth()
	preferred = g.follower()
	preferred.priority = 1
	return preferred
}

func TestLeadReturnsAfterEachFault(t *testing.T) {
	testkit.Slow(t)
	for _, f := range singleFaults {
		t.Run(f.name, func(t *testing.T) {
			playFormed(t, prioritySettings(), func(g *group) {
				preferred := g.follower()
				preferred.priority = 1
				g.awaitPreferredLeader()
				f.inject(g, preferred, 4*g.set.timeout)
				g.w.Advance(4 * g.set.timeout)
				g.awaitPreferredLeader()
				g.expect(g.reached[outranked] <= 2, "there were %d handovers", g.reached[outranked])
			})
		})
	}
}

func TestEqualPrioritiesChangeNothing(t *testing.T) {
	playFormed(t, prioritySettings(), func(g *group) {
		term := g.term()
		g.leader().priority, g.follower().priority = 5, 5
		g.w.Advance(3 * shortProbation)
		g.expect(g.term() == term, "the lead has moved")
	})
}

func TestLeadGoesStraightToTheHighestPriority(t *testing.T) {
	playFormed(t, prioritySettings(), func(g *group) {
		followers := g.others(g.leader())
		followers[0].kill(0)
		followers[1].kill(0)
		g.awaitHealth()
		followers[0].priority, followers[1].priority = 1, 2
		g.w.Advance(shortProbation / 4)
		followers[1].kill(0) // so that this follower's probation ends later
		g.awaitPreferredLeader()
		g.expect(g.reached[outranked] == 1, "there were %d handovers", g.reached[outranked])
	})
}

func TestRequestedHandoverFollowsPrioritiesAndIsUndone(t *testing.T) {
	playFormed(t, prioritySettings(), func(g *group) {
		first, second := g.leader(), sim.Pick(g.w, g.others(g.leader())...)
		first.priority, second.priority = 2, 1
		g.w.Advance(2 * shortProbation)
		g.handOverAsPlanned()
		g.expect(g.leader() == second, "%v leads", g.leader())
		g.w.Advance(shortProbation / 2)
		g.expect(g.leader() == second, "the lead has returned before the end of the probation")
		g.awaitPreferredLeader()
	})
}

func TestUnhealthyMemberIsNotPreferred(t *testing.T) {
	const lasts = 3 * shortProbation
	for name, harm := range map[string]func(g *group, m *machine){
		"a full disk":     func(g *group, m *machine) { g.fillDisk(m, lasts) },
		"a hung disk":     func(g *group, m *machine) { m.disk.hangUntil = g.w.Now() + lasts },
		"a wrong clock":   func(_ *group, m *machine) { m.wallOffset = time.Hour },
		"other data":      func(_ *group, m *machine) { m.differs = true },
		"a shutdown":      func(_ *group, m *machine) { m.proc.stopping = true },
		"a busy keyspace": func(g *group, m *machine) { m.proc.data.heldUntil = g.w.Now() + lasts },
	} {
		t.Run(name, func(t *testing.T) {
			set := prioritySettings()
			set.maxBehind = 1 << 20 // no backlog reaches it
			playFormed(t, set, func(g *group) {
				m, term := g.follower(), g.term()
				g.w.Advance(shortProbation)
				harm(g, m)
				g.fill(100)
				g.w.Advance(shortProbation)
				m.priority = 1
				g.w.Advance(shortProbation)
				g.expect(g.term() == term, "the lead has moved")
				m.wallOffset, m.differs, m.proc.stopping = 0, false, false
				g.awaitPreferredLeader()
			})
		})
	}
}

// flapPreferredMember never leaves it alone for a whole probation. Some of its absences are shorter than a beat.
func flapPreferredMember(g *group) {
	m := g.formAndPrefer()
	for range 15 {
		m.kill(sim.Pick(g.w, 0, g.set.timeout/2))
		g.w.Advance(shortProbation - quorum.Beat)
	}
	g.expectHandovers(0)
}

// failingTime is how long the preferred member keeps failing. It has room for four probations: 2, 4, 8 and 16 seconds.
const failingTime = time.Minute

// crashPreferredLeader lets it pass every probation, and kills it whenever it has taken over.
func crashPreferredLeader(g *group) {
	m := g.formAndPrefer()
	g.onEvent = func(at *machine, event string) {
		if at == m && event == "This member is the leader" {
			g.w.After(g.w.UpTo(g.set.timeout), func() { m.kill(g.set.timeout) })
		}
	}
	g.w.Advance(failingTime)
	g.onEvent = nil
	g.expectHandovers(4)
}

// spoilHandovers cuts the preferred member off whenever it is told to stand for election.
func spoilHandovers(g *group) {
	m := g.formAndPrefer()
	g.net.tap = func(_, to *machine, message quorum.Message) {
		if to == m && message.Raft.GetType() == pb.MsgTimeoutNow {
			g.net.isolate(m, 3*g.set.timeout)
		}
	}
	g.w.Advance(failingTime)
	g.net.tap = nil
	g.expect(g.reached["Nobody has taken over"] > 0, "no handover has failed")
	g.expectHandovers(4)
}

// expectHandovers bounds those that each member has begun for a priority.
func (g *group) expectHandovers(most int) {
	for _, m := range g.listed() {
		if times := m.timesLogged(outranked); times > most {
			g.w.Failf(sparesClients, "%v has handed over %d times", m, times)
		}
	}
}

func TestFailingMemberCausesFewHandovers(t *testing.T) {
	testkit.Slow(t)
	for name, scenario := range map[string]func(*group){
		"it flaps":                 flapPreferredMember,
		"it crashes as the leader": crashPreferredLeader,
		"it is not elected":        spoilHandovers,
	} {
		t.Run(name, func(t *testing.T) {
			playSeeds(t, prioritySettings(), func(g *group) {
				scenario(g)
				g.awaitPreferredLeader()
			})
		})
	}
}

func TestProbationStartsOverAfterALongTime(t *testing.T) {
	testkit.Slow(t)
	set := plainSettings(2) // so that the same member leads in between
	set.probation, set.clientPause = 2*quorum.Beat, time.Second
	playFormed(t, set, func(g *group) {
		g.follower().priority = 1
		timeToReturn := func() time.Duration {
			g.awaitPreferredLeader()
			g.handOverAsPlanned()
			begin := g.w.Now()
			g.awaitPreferredLeader()
			return g.w.Now() - begin
		}
		for range 3 {
			timeToReturn()
		}
		g.expect(timeToReturn() > 10*set.probation, "the probation has not grown")
		g.idle = true
		g.w.Advance(400 * set.probation)
		g.idle = false
		g.expect(timeToReturn() < 5*set.probation, "the probation is still long")
	})
}
