package quorum

import (
	"errors"
	"slices"
	"testing"
	"time"

	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/vfs"
)

// rot flips a bit in a file of a running member, which pattern chooses.
func (m *machine) rot(pattern string) {
	check(m.proc.log.Upkeep()) // or a bad last record would pass for a torn write
	paths := must(vfs.Glob(m.disk.mem, logDir+"/"+pattern))
	m.disk.harm(m.g.w, paths[m.g.w.Intn(len(paths))], "bit flipped")
}

// wouldStart reports whether a start would find the files sound.
func (m *machine) wouldStart() bool {
	log, err := wal.Open(wal.Options{FS: m.disk.mem.Clone(), Dir: logDir})
	if log == nil || err != nil && !errors.As(err, new(*wal.DamageError)) {
		panic(err)
	}
	return err == nil
}

// awaitSoundFiles waits until the running members have replaced what has rotted. None of them may lose its identity.
func (g *group) awaitSoundFiles(rotten ...*machine) {
	for _, m := range rotten {
		id := m.id()
		g.await(outlivesRot, 2*waitLimit, "sound files", m.wouldStart)
		if m.id() != id {
			g.w.Failf(outlivesRot, "%v has given up its log", m)
		}
	}
}

// rotEverywhere damages a file of every member. Until they have replaced the files, only their memory has the data.
func (g *group) rotEverywhere() {
	g.w.Advance(2 * time.Second) // the last snapshots and compactions of the storm end
	g.converge()
	// A member reads an entry that has left its cache back from the segment, together with the records before it. It
	// would need the bad bytes then, and rightly give up its log. Only the largest cache holds any burst of writes.
	g.idle = g.set.cacheSize < largestCache
	members := g.members()
	for _, m := range members {
		m.rot("s*-[0-9]*")
	}
	g.awaitSoundFiles(members...)
	g.idle = false
	g.awaitHealth()
	for _, m := range members {
		m.disk.damaged = false
		m.kill(0)
	}
	g.awaitWrite(outlivesRot, waitLimit)
	g.converge()
}

// withoutScrubs leaves it to a follower's needs to find the damage.
func withoutScrubs() settings {
	set := plainSettings(3)
	set.scrubBudget = 0
	return set
}

func TestRottenSnapshotDoesNotStopAReplacement(t *testing.T) {
	playFormed(t, withoutScrubs(), func(g *group) {
		leader, term := g.leader(), g.term()
		g.snapshot(leader)
		leader.rot("snapshot-*")
		g.follower().wipe(0)
		g.awaitSoundFiles(leader)
		g.converge()
		g.expect(g.leader() == leader && g.term() == term, "the leader has changed")
	})
}

func TestRottenSegmentDoesNotStopAFollowerThatLags(t *testing.T) {
	playFormed(t, withoutScrubs(), func(g *group) {
		leader, term := g.leader(), g.term()
		g.net.isolate(g.follower(), forever)
		old := must(vfs.Glob(leader.disk.mem, logDir+"/segment-*"))
		g.fill(400)
		all := must(vfs.Glob(leader.disk.mem, logDir+"/segment-*"))
		leader.disk.harm(g.w, all[slices.Index(all, old[len(old)-1])+1], "file removed")
		g.net.heal()
		g.awaitSoundFiles(leader)
		g.converge()
		g.expect(g.leader() == leader && g.term() == term, "the leader has changed")
	})
}

func TestIdleMembersReplaceRottenFiles(t *testing.T) {
	for _, size := range []int{1, 3} {
		playFormed(t, plainSettings(size), func(g *group) {
			g.idle = true
			for _, pattern := range []string{"snapshot-*", "segment-*", "snapshot-*"} {
				for _, m := range g.listed() {
					m.rot(pattern)
				}
				g.awaitSoundFiles(g.listed()...)
				g.w.Advance(time.Second)
			}
			g.idle = false
			g.restartAll()
		})
	}
}

// A restart of such a member would lose its log, so nobody must take the group for ready to spare another.
func TestRotDegradesTheGroupUntilItIsMended(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		m := g.follower()
		m.disk.snapshotTime = 10 * time.Second
		m.rot("snapshot-*")
		g.awaitEvent("is corrupt")
		g.w.Advance(5 * time.Second)
		g.expect(!g.healthy(), "the state is ok")
		g.expectProblem(m, "Do not stop this member yet")
	})
}

// The new leader cannot commit until the follower has caught up, so its repair must not wait for a commit.
func TestRotDoesNotStopAMajorityWithAFollowerThatLags(t *testing.T) {
	for name, harm := range map[string]func(g *group, m *machine, firstMissed int){
		"snapshot": func(g *group, m *machine, _ int) {
			g.snapshot(m)
			g.w.Advance(time.Minute) // for the compaction
			m.rot("snapshot-*")
		},
		"segment": func(g *group, m *machine, firstMissed int) {
			segments := must(vfs.Glob(m.disk.mem, logDir+"/segment-*"))
			m.disk.harm(g.w, segments[firstMissed], "file removed")
		},
	} {
		t.Run(name, func(t *testing.T) {
			playFormed(t, withoutScrubs(), func(g *group) {
				leader, followers := g.leader(), g.others(g.leader())
				rotten, lagging := followers[0], followers[1]
				lagging.kill(forever)
				segments := len(must(vfs.Glob(rotten.disk.mem, logDir+"/segment-*")))
				g.fill(400)
				harm(g, rotten, segments+1)
				leader.kill(forever)
				lagging.start()
				g.awaitWrite(resumes, 10*g.set.timeout)
				g.awaitSoundFiles(rotten)
				leader.start()
			})
		})
	}
}
