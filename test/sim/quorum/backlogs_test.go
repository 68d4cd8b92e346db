package quorum

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"sigrun/internal/quorum"
	"sigrun/internal/sys/vfs"
)

// stuckLimit is the number of timeouts within which a leader that cannot commit has stepped down, and all know it.
const stuckLimit = 14

// burst runs so many writes at once, and does not wait for them.
func (p *process) burst(writes int) {
	p.ask(func() {
		for range writes {
			p.data.write()
		}
	})
}

// The followers can commit without the leader's disk. What that has yet to write stays in memory.
func TestLeaderDoesNotRunAwayFromItsDisk(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		p, term := g.leader().proc, g.term()
		p.m.disk.timePerByte = 500 * time.Microsecond
		p.burst(1000)
		for range 100 {
			g.w.Advance(quorum.Beat)
			ahead := g.follower().proc.log.SizeAfter(must(p.log.LastIndex()))
			limit := int64(4 * g.set.maxBehind) // the records have headers too
			g.expect(ahead < limit, "%d bytes wait for the leader's disk", ahead)
		}
		g.expect(g.term() == term, "the leader has changed")
		p.m.disk.timePerByte = 0
	})
}

// The effects that wait for a hung disk must not keep its leader from answering them, and handing over.
func TestHandoverDoesNotWaitForTheLeadersDisk(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		g.idle = true
		p := g.leader().proc
		p.m.disk.hangUntil = g.w.Now() + 5*g.set.timeout
		p.burst(200)
		g.awaitEvent("resigned with all answered")
		g.expect(g.w.Now() < p.m.disk.hangUntil, "it has waited for its disk")
		g.idle = false
	})
}

// fillFollowersDisks returns when the leader refuses writes. The logs still have the rest of their last segments.
func (g *group) fillFollowersDisks() {
	p := g.leader().proc
	g.idle = true
	g.w.Advance(time.Second) // the members make their spare segments
	for _, m := range g.others(p.m) {
		m.disk.capacity = 1 // no snapshot makes enough room
	}
	for !p.node.Conditions().DisksFull {
		p.ask(p.data.write)
		g.w.Advance(4 * quorum.Beat)
	}
	g.idle = false
}

// All replies wait behind a write that has found no room, even the errors that would explain it.
func TestFullDisksEndALeadershipOnlyIfAWriteIsStuck(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		p := g.leader().proc
		g.fillFollowersDisks()
		g.w.Advance(stuckLimit * g.set.timeout)
		g.expect(g.leader() == p.m, "the leader has stepped down, although it could serve reads")

		p.burst(100)
		g.w.Advance(stuckLimit * g.set.timeout)
		g.expect(len(p.data.held) == 0, "%d replies still wait", len(p.data.held))
		for _, m := range g.listed() {
			g.expect(m.proc.node.Status().State == quorum.StateNoLeader, "%v still knows a leader", m)
		}
		for _, m := range g.others(p.m) {
			g.expectProblem(m, "has no room")
			m.disk.capacity = 0
		}
	})
}

// The followers have all that was proposed, but the rest waits for the leader's disk, and nobody can take over.
func TestEffectsThatCannotBeProposedAreStuckToo(t *testing.T) {
	set := plainSettings(3)
	set.segmentSize, set.maxBehind = 8192, 100
	playFormed(t, set, func(g *group) {
		p := g.leader().proc
		g.fillFollowersDisks()
		p.m.disk.hangUntil = g.w.Now() + (stuckLimit+2)*g.set.timeout
		p.burst(100)
		g.w.Advance(stuckLimit * g.set.timeout)
		g.expect(len(p.data.held) == 0, "%d replies still wait", len(p.data.held))
		for _, m := range g.others(p.m) {
			m.disk.capacity = 0
		}
	})
}

func TestStuckLeaderFinishesTheSnapshotThatMakesRoom(t *testing.T) {
	playFormed(t, plainSettings(1), func(g *group) {
		p, term := g.leader().proc, g.term()
		g.fill(800)
		g.idle = true
		p.m.disk.snapshotTime = stuckLimit * g.set.timeout
		p.ask(p.node.Snapshot)
		g.w.Advance(time.Second) // the snapshot starts
		p.m.disk.capacity = p.m.disk.used()
		p.burst(100)
		g.w.Advance((stuckLimit + 5) * g.set.timeout)
		g.expect(p.m.timesLogged("cannot be written") > 0, "the disk was never full")
		g.expect(g.leader() == p.m && g.term() == term && len(p.data.held) == 0, "the writes have not gone on")
		p.m.disk.capacity, g.idle = 0, false
	})
}

// A backup may be waiting for the very write that is stuck, and the snapshot for that backup.
func TestStuckLeaderDoesNotWaitForASnapshotWithoutACut(t *testing.T) {
	playFormed(t, plainSettings(1), func(g *group) {
		p := g.leader().proc
		g.fill(800)
		g.idle = true
		p.m.disk.savingUntil = g.w.Now() + 20*g.set.timeout
		p.ask(p.node.Snapshot)
		g.w.Advance(time.Second)
		p.m.disk.capacity = p.m.disk.used()
		p.burst(100)
		g.w.Advance(stuckLimit * g.set.timeout)
		g.expect(len(p.data.held) == 0, "%d replies still wait", len(p.data.held))
		p.m.disk.capacity, g.idle = 0, false
	})
}

// Heartbeats need no disk, so the library sees a healthy group.
func TestHungDisksOfAMajorityAreReported(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		p := g.leader().proc
		for _, m := range g.others(p.m) {
			m.disk.hangUntil = g.w.Now() + 20*g.set.timeout
		}
		expectState := func(want quorum.State) {
			for _, m := range g.listed() {
				got := m.proc.node.Status().State
				g.expect(got == want, "%v has the state %s instead of %s", m, got, want)
			}
		}
		p.burst(1)
		g.w.Advance(8 * g.set.timeout)
		expectState(quorum.StateDegraded)
		g.w.Advance((stuckLimit - 8) * g.set.timeout)
		expectState(quorum.StateNoLeader)
		g.expect(p.m.timesLogged("It was waiting for b:6379 c:6379:") == 1, "%v has logged %q", p.m, p.m.logged)
	})
}

// removeFolder removes the log's files under the running process.
func (d *disk) removeFolder() {
	for _, path := range must(vfs.Glob(d.mem, logDir+"/*")) {
		check(d.mem.Remove(path))
	}
}

func TestRecoveryNeedsTheFolder(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		m := g.follower()
		m.disk.removeFolder()
		g.fill(1)
		for _, other := range g.others(m) {
			other.kill(5 * g.set.timeout)
		}
		g.w.Advance(4 * g.set.timeout)
		err := g.request(m.proc, m.proc.node.Recover)
		g.expect(errors.Is(err, quorum.ErrNoFolder), "the answer is %v", err)
		m.wipe(0)
	})
}

func TestFollowerThatLagsOutlivesItsFolder(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		m := g.follower()
		m.proc.data.heldUntil = forever
		g.fill(200)
		m.disk.removeFolder()
		m.proc.data.heldUntil = 0
		g.w.Advance(5 * time.Second)
		g.expectProblem(m, "has been removed")
		m.wipe(0)
	})
}

func TestFollowersApplyInBatchesUnderLoad(t *testing.T) {
	set := plainSettings(3)
	set.syncTime, set.jobTime, set.busyOneIn = 100*time.Microsecond, 100*time.Microsecond, 1<<30
	set.segmentSize, set.maxBehind, set.entrySize = 1<<20, 1<<20, 1<<16
	playFormed(t, set, func(g *group) {
		g.idle = true
		p, before := g.leader().proc, g.reached["applying"]
		const writes = 1000
		for range writes {
			p.ask(p.data.write)
			g.w.Advance(time.Millisecond)
		}
		jobs := g.reached["applying"] - before
		g.expect(jobs < writes/2, "two followers have run %d jobs for %d writes", jobs, writes)

		for burst := range 20 { // the last write of a burst waits for no heartbeat
			for range burst {
				p.ask(p.data.write)
				g.w.Advance(time.Millisecond)
			}
			g.w.Advance(25 * time.Millisecond)
			for _, m := range g.others(p.m) {
				g.expect(m.proc.data.offset() == p.data.offset(), "%v has not applied the last writes", m)
			}
		}
		g.idle = false
	})
}

// stickBehindTransfer makes a write wait for a follower whose snapshot takes 40 timeouts.
func (g *group) stickBehindTransfer() (receiver *machine) {
	receiver = g.leaveBehind()
	leader := g.leader()
	g.net.transferTime = 40 * g.set.timeout
	g.net.heal()
	g.awaitEvent("Sending a snapshot")
	g.net.transferTime = 0
	for _, m := range g.others(leader) {
		if m != receiver {
			m.kill(45 * g.set.timeout)
		}
	}
	leader.proc.burst(1)
	return receiver
}

// A new term would begin the transfer again.
func TestLeaderOutlastsTheTransferThatItsCommitNeeds(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		leader, term := g.leader(), g.term()
		g.stickBehindTransfer()
		g.w.Advance(42 * g.set.timeout)
		g.expect(g.leader() == leader && g.term() == term, "the leader has stepped down")
		g.awaitWrite(resumes, 2*g.set.timeout)
	})
}

func TestLeaderOutlastsTheCatchUpThatItsCommitNeeds(t *testing.T) {
	set := plainSettings(3)
	set.maxBehind = 1 << 20
	playFormed(t, set, func(g *group) {
		leader, term, followers := g.leader(), g.term(), g.others(g.leader())
		g.net.isolate(followers[0], forever)
		g.fill(2000)
		followers[0].disk.timePerByte = time.Millisecond
		g.net.heal()
		g.w.Advance(g.set.timeout)
		followers[1].kill(forever)
		took := g.awaitWrite(resumes, 5*time.Minute)
		g.expect(took > stuckLimit*g.set.timeout, "the follower has caught up within %v", took)
		g.expect(g.leader() == leader && g.term() == term, "the leader has stepped down")
		followers[0].disk.timePerByte = 0
		followers[1].start()
	})
}

func TestSlowDisksCauseNoElection(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		term := g.term()
		for range 4 {
			for _, m := range g.listed() {
				m.disk.hangUntil = g.w.Now() + 8*g.set.timeout
			}
			g.w.Advance(quorum.Beat)
			g.awaitWrite(resumes, waitLimit)
		}
		g.expect(g.term() == term, "there was an election")
	})
}

func TestLeaderDoesNotWaitForATransferToAHungDisk(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		p := g.leader().proc
		receiver := g.stickBehindTransfer()
		receiver.disk.hangUntil = g.w.Now() + 40*g.set.timeout
		g.w.Advance(stuckLimit * g.set.timeout)
		g.expect(len(p.data.held) == 0, "%d replies still wait", len(p.data.held))
		g.w.Advance((40 - stuckLimit) * g.set.timeout)
	})
}

// Without the other follower, writes would wait for this one. So nobody must take the group for ready to spare that.
func TestFollowerWithABacklogDegradesTheGroup(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		slow := g.follower().proc
		slow.data.heldUntil = forever
		g.fill(200)
		g.w.Advance(3 * g.set.timeout)
		state := g.leader().proc.node.Status().State
		g.expect(state == quorum.StateDegraded, "the state is %s", state)
		slow.data.heldUntil = 0
	})
}

// Such a snapshot would shorten nothing, and slow the follower down further.
func TestBacklogMakesNoSnapshotDue(t *testing.T) {
	set := plainSettings(3)
	set.snapshotEvery = 20_000
	playFormed(t, set, func(g *group) {
		slow := g.follower().proc
		before := slow.log.Snapshot().Index
		slow.data.heldUntil = forever
		for slow.log.Growth() < set.snapshotEvery {
			g.fill(200)
		}
		g.w.Advance(3 * g.set.timeout)
		g.expect(slow.log.Snapshot().Index == before, "it has taken a snapshot")
		slow.data.heldUntil = 0
		g.await(asPlanned, waitLimit, "a snapshot", func() bool { return slow.log.Snapshot().Index > before })
	})
}

func TestFollowerThatCannotApplyKeepsABoundedLog(t *testing.T) {
	set := plainSettings(3)
	set.snapshotEvery = 4000
	playFormed(t, set, func(g *group) {
		stuck := g.follower().proc
		stuck.data.heldUntil = forever
		for range 60 {
			g.fill(100)
			g.w.Advance(quorum.Beat)
			size := stuck.log.Growth()
			g.expect(size < 8*set.snapshotEvery, "its log has %d bytes", size)
		}
		stuck.data.heldUntil = 0
	})
}

// The bound must not cause an outage.
func TestFollowerWithAFullLogStillCommitsWhenItIsNeeded(t *testing.T) {
	set := plainSettings(3)
	set.snapshotEvery = 4000
	for name, fail := range map[string]func(m *machine, d time.Duration){
		"the other is down":      (*machine).kill,
		"the other's disk hangs": func(m *machine, d time.Duration) { m.disk.hangUntil = m.g.w.Now() + d },
	} {
		t.Run(name, func(t *testing.T) {
			playFormed(t, set, func(g *group) {
				leader := g.leader().proc
				stuck, other := g.others(leader.m)[0].proc, g.others(leader.m)[1]
				stuck.data.heldUntil = forever
				for range 12 {
					g.fill(100)
				}
				fail(other, 10*g.set.timeout)
				before := leader.data.offset()
				leader.burst(1)
				isCommitted := func() bool { return leader.data.released > before }
				g.await(bearsOneFault, 4*g.set.timeout, "a commit", isCommitted)
				stuck.data.heldUntil = 0
			})
		})
	}
}

// A follower applies only whole writes, so the bound must not keep the rest of a write from it.
func TestFollowerGetsAWriteThatIsLargerThanTheBoundOfItsLog(t *testing.T) {
	set := plainSettings(3)
	set.entrySize, set.maxBehind = 24, 30
	playFormed(t, set, func(g *group) {
		g.idle = true
		leader, follower := g.leader().proc, g.follower()
		follower.configure = func(cfg *quorum.Config) {
			cfg.SnapshotDue = func(growth, _ int64) bool { return growth >= 20 }
		}
		follower.kill(0)
		g.w.Advance(g.set.timeout)

		leader.m.disk.timePerByte = 2 * time.Millisecond // so the follower reports in the middle of the write
		leader.ask(func() {
			leader.data.bytes = append(leader.data.bytes, bytes.Repeat([]byte{255}, 255)...)
			leader.data.unitEnds = append(leader.data.unitEnds, leader.data.offset())
		})
		g.w.Advance(quorum.Beat)
		hasWrite := func() bool { return follower.proc.data.offset() == leader.data.offset() }
		g.await(converges, waitLimit, "the large write", hasWrite)
		leader.m.disk.timePerByte, g.idle = 0, false
	})
}
