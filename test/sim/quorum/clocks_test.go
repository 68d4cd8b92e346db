package quorum

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"sigrun/internal/quorum"
	"sigrun/test/sim"
)

// playWithWrongClock plays a scenario with a follower whose clock is ahead, and with one whose clock is behind. That
// member must never run a command.
func playWithWrongClock(t *testing.T, scenario func(g *group, wrong *machine)) {
	for _, offset := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		t.Run(fmt.Sprint(offset), func(t *testing.T) {
			playFormed(t, plainSettings(3), func(g *group) {
				wrong := sim.Pick(g.w, g.others(g.leader())...)
				wrong.wallOffset = offset
				g.w.Advance(3 * quorum.Beat)
				g.onEvent = func(m *machine, event string) {
					g.expect(m != wrong || event != "leading", "%v serves with a wrong clock", m)
				}
				scenario(g, wrong)
				g.onEvent, wrong.wallOffset = nil, 0
			})
		})
	}
}

func TestHandoverAvoidsAWrongClock(t *testing.T) {
	playWithWrongClock(t, func(g *group, wrong *machine) {
		for range 3 {
			p := g.leader().proc
			err := g.request(p, func(done func(error)) { p.node.HandOver(wrong.addr, done, nil) })
			g.expect(errors.Is(err, quorum.ErrNoSuccessor), "the answer is %v", err)
			err = g.request(p, func(done func(error)) { p.node.HandOver(quorum.Addr{}, check, done) })
			g.expect(err == nil, "the handover ends with %v", err)
			g.awaitWrite(resumes, g.set.timeout)
			g.w.Advance(3 * time.Second)
			g.expect(!g.healthy(), "the state is ok")
			g.expectProblem(g.leader(), "The clock of "+wrong.addr.String())
		}
	})
}

// The wrong member has the longer log, so it has to win the election.
func TestElectedMemberWithAWrongClockHandsOverFirst(t *testing.T) {
	playWithWrongClock(t, func(g *group, wrong *machine) {
		leader := g.leader()
		for _, m := range g.others(leader) {
			if m != wrong {
				g.net.isolate(m, g.set.timeout/2)
			}
		}
		g.fill(20)
		leader.kill(8 * g.set.timeout)
		g.awaitWrite(resumes, 3*g.set.timeout)
		term := g.term()
		g.w.Advance(4 * g.set.timeout)
		g.expect(g.term() == term, "the lead goes back and forth")
	})
}

func TestWrongClockDoesNotLeadAfterAllRestart(t *testing.T) {
	playWithWrongClock(t, func(g *group, _ *machine) {
		for range 3 {
			for _, m := range g.listed() {
				m.kill(0)
			}
			g.awaitWrite(resumes, 5*g.set.timeout)
		}
	})
}

// What the leader runs after the jump may expire keys early, or give them wrong times.
func TestLeaderWhoseClockJumpsCommitsNothingMore(t *testing.T) {
	for _, jump := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		for _, followersDown := range []int{0, 1} {
			t.Run(fmt.Sprint(jump, ", followers down: ", followersDown), func(t *testing.T) {
				playFormed(t, plainSettings(3), func(g *group) {
					leader, down := g.leader(), g.others(g.leader())[:followersDown]
					for _, m := range down {
						m.kill(forever)
					}
					g.w.Advance(3 * g.set.timeout)
					g.jumpLeadersClock(jump)
					leader.kill(0)
					g.w.Advance(5 * g.set.timeout)
					g.expect(g.leader() != leader, "the wrong clock leads again after a restart")
					g.expectProblem(g.leader(), "The clock of "+leader.addr.String())
					leader.wallOffset = 0
					startAll(down)
				})
			})
		}
	}
}

// jumpLeadersClock returns when another member leads.
func (g *group) jumpLeadersClock(jump time.Duration) {
	p := g.leader().proc
	before := p.data.offset()
	p.m.wallOffset = jump
	p.burst(5)
	g.await(asPlanned, 5*g.set.timeout, "a successor", func() bool {
		g.expect(p.data.released <= before, "a write after the jump was answered")
		return g.leader() != nil && g.leader() != p.m
	})
}

func TestLeaderStaysWhenAllClocksJump(t *testing.T) {
	for _, size := range []int{1, 3} {
		playFormed(t, plainSettings(size), func(g *group) {
			term := g.term()
			for _, jump := range []time.Duration{time.Hour, 0} {
				for _, m := range g.listed() {
					m.wallOffset = jump
				}
				g.awaitWrite(resumes, g.set.timeout/2)
				g.w.Advance(3 * g.set.timeout)
			}
			g.expect(g.term() == term, "there was an election")
		})
	}
}

// The safeguard must not cause an outage.
func TestGroupServesWhenNoTwoClocksAgree(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		for _, m := range g.listed() {
			m.wallOffset = time.Duration(m.index-1) * time.Hour
		}
		for range 4 {
			sim.Pick(g.w, g.listed()...).kill(g.w.UpTo(2 * g.set.timeout))
			g.w.Advance(6 * g.set.timeout)
			g.awaitWrite(resumes, g.set.timeout)
			term := g.term()
			g.w.Advance(3 * g.set.timeout)
			g.expect(g.term() == term, "the lead goes back and forth")
		}
		for _, m := range g.listed() {
			m.wallOffset = 0
		}
	})
}

// The earliest clock counts, but its member cannot catch up.
func TestLeaderDoesNotAwaitASuccessorWhoseDiskHangs(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		leader, followers := g.leader(), g.others(g.leader())
		followers[0].disk.hangUntil = g.w.Now() + 3*stuckLimit*g.set.timeout
		g.fill(20)
		followers[0].wallOffset, followers[1].wallOffset = -time.Hour, time.Hour
		leader.kill(g.set.timeout)
		g.awaitWrite(resumes, 2*stuckLimit*g.set.timeout)
		followers[0].wallOffset, followers[1].wallOffset = 0, 0
		g.w.Advance(followers[0].disk.hangUntil - g.w.Now())
	})
}
