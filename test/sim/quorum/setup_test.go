package quorum

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/quorum"
	"sigrun/internal/sys/vfs"
	"sigrun/test/sim"
)

func (m *machine) timesLogged(part string) (times int) {
	for _, line := range m.logged {
		if strings.Contains(line, part) {
			times++
		}
	}
	return times
}

func (g *group) expectProblem(m *machine, part string) {
	g.expect(m.timesLogged(part) > 0, "%v has not logged %q, but %q", m, part, m.logged)
	g.expect(m.proc.node.Status().Problem != "", "%v shows no problem", m)
}

func otherLayout(cfg *quorum.Config) { cfg.Layout = "databases 1" }

func TestMistakesKeepAGroupFromBeingFounded(t *testing.T) {
	for message, mistake := range map[string]func(m *machine){
		"Give all members the same quorum-secret": func(m *machine) { m.secret = "other" },
		"A new group needs the same list": func(m *machine) {
			m.configure = func(cfg *quorum.Config) { slices.Reverse(cfg.Members[1:]) }
		},
		`has the settings "databases 1"`: func(m *machine) { m.configure = otherLayout },
		"put c:6379 first":               func(m *machine) { m.files = m.g.newUnit() },
		"is serving data of its own":     func(m *machine) { m.serving = true },
	} {
		t.Run(message, func(t *testing.T) {
			playSeeds(t, plainSettings(3), func(g *group) {
				founder, odd := g.machines[0], g.machines[2]
				mistake(odd)
				g.start()
				g.w.Advance(10 * time.Second)
				g.expectProblem(founder, message)
				g.expect(founder.timesLogged(message) == 1, "the message is repeated")
				for _, m := range g.listed() {
					g.expect(!m.proc.node.Hello().Belonged, "%v has a log", m)
				}
				odd.secret, odd.configure = "", nil
				odd.wipe(0)
				g.awaitWrite(converges, waitLimit)
			})
		})
	}
}

func TestFilesThatTheGroupIgnoresAreNamed(t *testing.T) {
	set := plainSettings(3)
	set.origin = fromFiles
	playSeeds(t, set, func(g *group) {
		const warning = "has data files, which the group does not load"
		g.machines[1].files = g.newUnit()
		g.start()
		g.awaitWrite(converges, waitLimit)
		for i, want := range []int{0, 1, 0} {
			m := g.machines[i]
			g.expect(m.timesLogged(warning) == want, "%v has logged %q", m, m.logged)
		}
	})
}

// foreignFiles returns the files of a member of another group with the same addresses.
func foreignFiles(g *group, m *machine) (files *vfs.Mem) {
	v := sim.Run(g.w.Rand.Uint64(), nil, func(w *sim.World) {
		other := newGroup(w, g.set)
		other.start()
		other.awaitHealth()
		files = other.machines[m.index].disk.mem.Clone()
		g.oracle.histories = append(other.oracle.histories, g.oracle.histories...)
	})
	g.expect(v == nil, "%v", v)
	return files
}

func TestMistakesKeepAServerOut(t *testing.T) {
	for message, mistake := range map[string]func(m *machine){
		"Give all members the same quorum-secret": func(m *machine) { m.secret = "other" },
		`has the settings "databases 1"`:          func(m *machine) { m.configure = otherLayout },
		"belongs to another group":                func(m *machine) { m.disk.mem = foreignFiles(m.g, m) },
	} {
		t.Run(message, func(t *testing.T) {
			playFormed(t, plainSettings(3), func(g *group) {
				leader, odd := g.leader(), g.follower()
				members := leader.proc.node.Hello().Members
				odd.wipe(0)
				mistake(odd)
				g.w.Advance(time.Second)
				changes := odd.disk.changes
				g.w.Advance(6 * time.Second)
				g.expectProblem(leader, message)
				g.expect(slices.Equal(leader.proc.node.Hello().Members, members), "the members have changed")
				g.expect(odd.disk.changes == changes && g.leader() == leader, "the server has taken part")
				odd.secret, odd.configure = "", nil
				odd.wipe(0)
			})
		})
	}
}

// expectRefusedStart restarts m with other settings, and then with its own.
func (g *group) expectRefusedStart(m *machine, configure func(*quorum.Config), message string) {
	own, id := m.configure, m.id()
	m.kill(forever)
	m.configure, m.mayFail = configure, true
	m.start()
	g.expect(m.failure != nil && strings.Contains(m.failure.Error(), message), "%v starts with %v", m, m.failure)
	m.configure, m.mayFail = own, false
	m.start()
	g.expect(m.id() == id, "%v has lost its identity", m)
}

func TestMemberWithAnotherLayoutDoesNotStart(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		g.expectRefusedStart(g.follower(), otherLayout, "change them back")
	})
}

// The current release plays the one that is too old.
func TestReleaseThatIsTooOldIsKeptOut(t *testing.T) {
	later := func(cfg *quorum.Config) { cfg.Level, cfg.OldestLevel = quorum.Level+1, quorum.Level+1 }
	const message = "too old to work with this one"
	playFormed(t, plainSettings(3), func(g *group) {
		upgrade := func(m *machine) {
			m.configure = later
			m.kill(quorum.Beat)
			g.w.Advance(6*time.Second + 4*g.set.timeout)
		}
		first := g.follower()
		upgrade(first)
		g.expectProblem(first, message)
		g.expect(first.proc.node.Conditions().Leader.ID == 0, "%v follows a leader that is too old", first)

		others := slices.DeleteFunc(g.listed(), func(m *machine) bool { return m == first })
		others[1].kill(forever)
		upgrade(others[0])
		g.awaitWrite(converges, waitLimit)
		g.w.Advance(g.set.timeout)
		level := g.leader().proc.node.Conditions().Level
		g.expect(level == quorum.Level+1, "the level is %d while a member is down", level)

		others[1].mayFail = true // if it learns of the new level
		others[1].start()
		g.w.Advance(6 * time.Second)
		if others[1].proc != nil {
			g.expectProblem(g.leader(), message)
			others[1].kill(forever)
		}
		others[1].configure, others[1].mayFail = later, false
		others[1].start()
	})
}

func TestNewGroupHasTheCurrentLevel(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		for _, m := range g.listed() {
			level := m.proc.node.Conditions().Level
			g.expect(level == quorum.Level && m.timesLogged("format level") == 0,
				"%v is at the level %d, and has logged %q", m, level, m.logged)
		}
	})
}

func TestRollingUpgrade(t *testing.T) {
	upgraded := func(cfg *quorum.Config) { cfg.Level = quorum.Level + 1 }
	playFormed(t, plainSettings(3), func(g *group) {
		expectLevel := func(want int) {
			g.converge()
			g.w.Advance(g.set.timeout)
			for _, m := range g.listed() {
				g.expect(m.proc.node.Conditions().Level == want, "%v is not at the level %d", m, want)
			}
		}
		for _, m := range g.listed() {
			expectLevel(quorum.Level)
			m.configure = upgraded
			m.kill(quorum.Beat)
		}
		expectLevel(quorum.Level + 1)

		m := g.follower()
		g.expectRefusedStart(m, nil, "upgrade it")
		m.configure = nil
		m.wipe(0)
		g.w.Advance(6 * time.Second)
		g.expectProblem(g.leader(), "too old for this group")
		m.configure = upgraded
		m.kill(0)
	})
}
