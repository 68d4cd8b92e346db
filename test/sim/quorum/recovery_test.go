package quorum

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/quorum"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/sys/vfs"
	"sigrun/test/sim"
)

// absences are the ways in which a member can be out of reach for a time, and keep its files.
var absences = map[string]func(m *machine, d time.Duration){
	"killed":   (*machine).kill,
	"power":    (*machine).cutPower,
	"paused":   (*machine).pause,
	"cut off":  func(m *machine, d time.Duration) { m.g.net.isolate(m, d) },
	"firewall": func(m *machine, d time.Duration) { m.g.net.reject(m, d) },
}

// recoverInAbsence recovers the group from one member while all others are away. They come back together.
func (g *group) recoverInAbsence() {
	g.recoverDuring(absences[sim.Pick(g.w, "killed", "power", "paused", "cut off", "firewall")])
}

func (g *group) recoverDuring(absence func(*machine, time.Duration)) {
	if len(g.members()) == 1 {
		return
	}
	survivor, away := sim.Pick(g.w, g.members()...), 8*g.set.timeout+2*time.Second
	back := g.w.Now() + away
	for _, m := range g.others(survivor) {
		absence(m, away)
	}
	g.w.Advance(4 * g.set.timeout)
	g.operator.recover(survivor.proc)
	g.awaitEvent("recovered")
	g.w.Advance(max(back-g.w.Now(), 0))
	g.converge()
}

func (g *group) expectSetAside(m *machine) {
	hasSnapshot := func(dir vfs.FileInfo) bool {
		return dir.IsDir() && len(must(vfs.Glob(m.disk.mem, logDir+"/"+dir.Name()+"/snapshot-*"))) > 0
	}
	g.expect(slices.ContainsFunc(must(m.disk.mem.List(logDir)), hasSnapshot), "%v has not kept its files", m)
}

func TestOldMembersJoinTheRecoveredGroup(t *testing.T) {
	for name, absence := range absences {
		t.Run(name, func(t *testing.T) {
			for _, size := range []int{3, 5} {
				playFormed(t, plainSettings(size), func(g *group) {
					g.recoverDuring(absence)
					for _, m := range g.others(g.leader()) {
						g.expectSetAside(m)
					}
				})
			}
		})
	}
}

// killAllBut leaves some members without a leader.
func (g *group) killAllBut(survivors ...*machine) (killed []*machine) {
	killed = g.where(func(m *machine) bool { return m.listed && !slices.Contains(survivors, m) })
	for _, m := range killed {
		m.kill(forever)
	}
	g.w.Advance(4 * g.set.timeout)
	return killed
}

func startAll(machines []*machine) {
	for _, m := range machines {
		m.start()
	}
}

func TestOldMembersWaitForARecoveryUnderWay(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		survivor := g.follower()
		old := g.killAllBut(survivor)
		survivor.disk.savingUntil = g.w.Now() + 10*g.set.timeout
		g.when("Creating the group", func(*machine) { startAll(old) })
		g.operator.recover(survivor.proc)
		g.awaitEvent("This member is the leader")
		g.expect(old[0].timesLogged("is under way on "+survivor.addr.String()) > 0, "%v has not said why", old[0])
		g.expect(len(g.oracle.histories) == 2, "the old group has elected a leader")
	})
}

func TestMemberYieldsToAGroupThatWasRecoveredTwice(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		first := g.follower()
		old := g.killAllBut(first)
		g.recoverFrom(first)
		second := old[0]
		second.start()
		g.awaitEvent("gets a vote")
		g.fill(1)
		first.kill(forever)
		g.recoverFrom(second)
		startAll(g.listed())
	})
}

// This is the limit: nothing tells the old majority of the recovery until the network heals.
func TestOldGroupYieldsAfterAPartition(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		survivor := g.follower()
		g.oracle.maySplit = true
		g.net.isolate(survivor, forever)
		g.recoverFrom(survivor)
		g.net.heal()
		g.converge()
		for _, m := range g.others(survivor) {
			g.expectSetAside(m)
		}
	})
}

func TestStartWaitsOnlyBrieflyForADeadMachine(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		dead := g.follower()
		dead.cutPower(forever)
		for _, m := range g.others(dead) {
			m.kill(0)
		}
		g.awaitWrite(resumes, 3*g.set.timeout)
		dead.start()
	})
}

func (g *group) expectRefusedRecovery(m *machine, want error) error {
	err := g.request(m.proc, m.proc.node.Recover)
	g.expect(errors.Is(err, want), "%v answers %v", m, err)
	return err
}

func TestRecoveryDefersToAMemberWithALeader(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		leader, m := g.leader(), g.follower()
		g.net.cut(leader, m, forever)
		g.w.Advance(4 * g.set.timeout)
		g.expectRefusedRecovery(m, recovery.ErrHasLeader)
		g.net.heal()
	})
}

func TestRecoveryDefersToAMajority(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		m := g.follower()
		killed := g.killAllBut(m)
		killed[0].start()
		killed[0].disk.hangUntil = g.w.Now() + 2*g.set.timeout // so that no election ends
		g.expectRefusedRecovery(m, recovery.ErrHasMajority)
		startAll(killed)
	})
}

func TestRecoveryDefersToALongerLog(t *testing.T) {
	playFormed(t, plainSettings(5), func(g *group) {
		behind, ahead := g.follower(), g.leader()
		g.net.isolate(behind, forever)
		g.fill(5)
		killed := g.killAllBut(behind, ahead)
		g.net.heal()
		err := g.expectRefusedRecovery(behind, recovery.ErrShorterLog)
		g.expect(strings.Contains(err.Error(), ahead.addr.String()), "%q does not name %v", err, ahead)
		g.recoverFrom(ahead)
		startAll(killed)
	})
}

func TestRecoveryDefersToAMemberThatItCannotAsk(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		m := g.follower()
		killed := g.killAllBut(m)
		killed[0].secret = "other"
		killed[0].start()
		g.expectRefusedRecovery(m, quorum.ErrWrongSecret)
		killed[0].secret = ""
		startAll(killed)
	})
}

func TestTwoRecoveriesAtOnceFoundOneGroupAtMost(t *testing.T) {
	playFormed(t, plainSettings(5), func(g *group) {
		g.idle = true
		g.w.Advance(g.set.timeout)
		survivors := g.others(g.leader())[:2]
		killed := g.killAllBut(survivors...)
		killed[0].cutPower(forever) // so that the roll calls overlap
		var answers []error
		for _, m := range survivors {
			p := m.proc
			p.ask(func() { p.node.Recover(func(err error) { answers = append(answers, err) }) })
		}
		g.when("Creating the group", func(m *machine) { g.operator.survivor = m })
		g.await(asPlanned, waitLimit, "the answers", func() bool { return len(answers) == 2 })
		g.expect(slices.Contains(answers, recovery.ErrOtherRecovers), "the answers are %v", answers)
		startAll(killed)
		g.idle = false
	})
}

// The old members wait for a recovery, so one that cannot finish has to end.
func TestRecoveryWithoutRoomEnds(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		survivor := g.follower()
		old := g.killAllBut(survivor)
		survivor.disk.fullUntil = g.w.Now() + 30*g.set.timeout
		g.operator.recover(survivor.proc)
		g.w.Advance(5 * g.set.timeout)
		startAll(old)
		g.awaitWrite(resumes, 10*g.set.timeout)
		g.expect(len(g.oracle.histories) == 1, "a group was founded")
		g.w.Advance(survivor.disk.fullUntil - g.w.Now())
	})
}
