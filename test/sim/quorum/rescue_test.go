package quorum

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"
)

// playRescue plays a scenario that takes the folder from m, the leader of a healthy group. m must then stay up, save
// all answered writes, and name the file.
func playRescue(t *testing.T, scenario func(g *group, m *machine)) {
	t.Helper()
	set := plainSettings(3)
	set.segmentSize = 1 << 20 // so that the open segment still takes votes
	playSeeds(t, set, func(g *group) {
		g.start()
		g.awaitWrite(converges, waitLimit)
		g.converge()
		m := g.leader()
		scenario(g, m)

		g.await(asPlanned, waitLimit, "the rescue", func() bool { return m.disk.rescued != nil })
		g.expect(bytes.HasPrefix(m.disk.rescued, g.oracle.latest().data), "answered writes are missing")
		g.awaitProblem(m, "has saved its data")
	})
}

func (g *group) awaitProblem(m *machine, part string) {
	g.await(asPlanned, waitLimit, "the problem "+part, func() bool {
		return strings.Contains(m.proc.node.Status().Problem, part)
	})
}

func (g *group) killOthers(m *machine) {
	for _, other := range g.others(m) {
		other.kill(forever)
	}
}

// A leader with effects that it never proposed has to load its data from the folder again.
func TestFailedRescueKeepsTheLastCopy(t *testing.T) {
	playRescue(t, func(g *group, m *machine) {
		m.disk.removeFolder()
		m.disk.savingUntil = g.w.Now() + 30*g.set.timeout
		g.killOthers(m)
		m.proc.burst(200)
		g.w.Advance(28 * g.set.timeout)
		g.expectProblem(m, errSaving.Error())
		g.expect(m.timesLogged(errSaving.Error()) == 1, "it repeats the same failure")
		g.expect(m.timesLogged("has saved its data") == 0, "it names a file that it has not written")
	})
}

// No write follows the removal. With effects that were never proposed, the load is the first to notice.
func TestRescueAfterAnUnnoticedRemoval(t *testing.T) {
	playRescue(t, func(g *group, m *machine) {
		before := m.timesLogged("has no leader")
		g.killOthers(m)
		m.proc.burst(200)
		for deadline := g.w.Now() + waitLimit; m.timesLogged("has no leader") == before && g.w.Now() < deadline; {
			g.w.Advance(time.Millisecond)
		}
		m.disk.removeFolder()
		g.w.Advance(4 * g.set.timeout)
		check(m.proc.log.Upkeep()) // as the server does once a second
	})
}

func TestRescueAfterHalfAScript(t *testing.T) {
	playRescue(t, func(g *group, m *machine) {
		g.killOthers(m)
		m.proc.burst(1)
		m.proc.data.dirty = true
		m.disk.removeFolder()
	})
}

// The only other member lacks most writes, and elects this one again before its first rescue has succeeded.
func TestRescueOutlastsAnElection(t *testing.T) {
	playRescue(t, func(g *group, m *machine) {
		behind, dead := g.others(m)[0], g.others(m)[1]
		g.net.isolate(behind, 1000*g.set.timeout)
		g.fill(300)
		m.disk.removeFolder()
		m.disk.savingUntil = g.w.Now() + 6*g.set.timeout
		dead.kill(forever)
		m.proc.burst(200)
		g.w.Advance(4 * g.set.timeout)
		leaderships := m.timesLogged("This member is the leader")
		g.net.heal()
		g.await(asPlanned, waitLimit, "the election", func() bool {
			return m.timesLogged("This member is the leader") > leaderships
		})
	})
}

// Hidden data cannot change, so the first file is as good as another.
func TestFailedSecondRescueDoesNotCount(t *testing.T) {
	playRescue(t, func(g *group, m *machine) {
		g.killOthers(m)
		m.proc.burst(200)
		m.disk.removeFolder()
		g.awaitProblem(m, "has saved its data")
		m.disk.savingUntil = forever
		err := g.request(m.proc, m.proc.node.Rescue)
		g.expect(err == nil, "the answer is %v", err)
	})
}

// The others go on, so an operator must be able to see that the file is old.
func TestRescueNamesItsOffset(t *testing.T) {
	playSeeds(t, plainSettings(3), func(g *group) {
		g.start()
		g.awaitWrite(converges, waitLimit)
		g.converge()
		m := g.leader()
		g.net.isolate(m, 1000*g.set.timeout)
		m.proc.burst(200)
		m.disk.removeFolder()
		g.awaitProblem(m, "has saved its data")
		released := m.proc.data.released
		g.expect(released < m.proc.data.offset(), "all its writes were committed")
		g.expectProblem(m, fmt.Sprintf("up to offset %d.", released))
	})
}

// Its empty memory must not replace the file of an earlier rescue.
func TestNoRescueBeforeTheFirstLoad(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		m := g.follower()
		m.kill(g.set.timeout)
		g.await(asPlanned, waitLimit, "the load", func() bool { return m.proc != nil && m.proc.data.loads() })
		m.disk.removeFolder()
		g.awaitProblem(m, "has been removed")
		g.w.Advance(20 * g.set.timeout)
		g.expect(m.disk.rescued == nil, "it has saved data that it never loaded")
		m.wipe(0)
	})
}
