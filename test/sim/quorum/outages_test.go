package quorum

import (
	"bytes"
	"errors"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum"
	"sigrun/test/sim"
)

// recoverFrom recovers the group from a member whose peers are down, and waits for a write.
func (g *group) recoverFrom(survivor *machine) {
	g.w.Advance(4 * g.set.timeout)
	g.operator.recover(survivor.proc)
	g.awaitEvent("recovered")
	g.awaitWrite(resumes, g.set.timeout)
}

func (g *group) startEmpty(machines []*machine) {
	for _, m := range machines {
		m.wipe(0)
		m.start()
	}
}

func TestSurvivorServesBeforeTheOthersAreBack(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		survivor := g.follower()
		for _, m := range g.others(survivor) {
			m.kill(forever)
		}
		g.recoverFrom(survivor)
		g.startEmpty(g.others(survivor))
	})
}

func TestRecoveryEndsBeforeAnEffectThatFailsEverywhere(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		g.idle = true
		leader, survivor := g.leader(), g.follower()
		var sound []byte
		k := &leader.proc.data
		k.p.ask(func() { // one entry has all three
			k.write()
			sound = k.bytes
			k.write()
			g.poison = k.bytes[len(sound):]
			k.write()
		})
		g.when("Cannot apply a committed", func(*machine) { leader.kill(0) })
		g.w.Advance(10 * time.Second)
		for _, m := range g.listed() {
			g.expectProblem(m, "cannot replay the log")
		}

		for _, m := range g.others(survivor) {
			m.kill(forever)
		}
		g.when("recovered", func(*machine) {
			g.expect(bytes.Equal(survivor.proc.data.bytes, sound), "%v begins with other data", survivor)
			g.idle = false
		})
		g.recoverFrom(survivor)
		g.startEmpty(g.others(survivor))
	})
}

func TestLeaderWithABusyKeyspaceHandsOver(t *testing.T) {
	for _, backlog := range []int{0, 5} {
		playFormed(t, plainSettings(3), func(g *group) {
			p, busy := g.leader().proc, g.follower()
			busy.proc.data.heldUntil = forever
			g.idle = true
			for range backlog {
				p.ask(p.data.write)
			}
			g.w.Advance(3 * quorum.Beat)
			check(g.request(p, func(done func(error)) { p.node.HandOver(busy.addr, done, nil) }))
			g.awaitEvent("This member is the leader")
			g.idle = false
			g.awaitWrite(resumes, 5*g.set.timeout)
			g.expect(busy.timesLogged("its keyspace is busy") == 1, "%v has logged %q", busy, busy.logged)
			busy.proc.data.heldUntil = 0
		})
	}
}

func TestHandoverPassesOverABusyMember(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		busy := sim.Pick(g.w, g.others(g.leader())...)
		busy.proc.data.heldUntil = forever
		g.fill(5)
		g.idle = true
		g.w.Advance(3 * quorum.Beat)
		p := g.leader().proc
		for _, m := range g.others(busy) { // so that the busy one has the longest log
			m.disk.hangUntil = g.w.Now() + quorum.Beat
		}
		p.ask(p.data.write)
		g.w.Advance(quorum.Beat / 2)
		check(g.request(p, func(done func(error)) { p.node.HandOver(quorum.Addr{}, done, nil) }))
		g.awaitEvent("This member is the leader")
		g.idle = false
		g.expect(busy.timesLogged("This member is the leader") == 0, "%v was chosen", busy)
		busy.proc.data.heldUntil = 0
	})
}

func TestHandoverOutlivesItsSuccessor(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		g.idle = true
		p, chosen := g.leader().proc, g.follower()
		p.ask(func() {
			p.node.HandOver(chosen.addr, check, nil)
			chosen.kill(g.set.timeout)
		})
		replaced := func() bool { return g.leader() != nil && g.leader() != p.m }
		g.await(asPlanned, g.set.timeout/4, "a successor", replaced)
		g.idle = false
	})
}

func TestHandoverEndsWhenAllMembersStop(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		p, begin := g.leader().proc, g.w.Now()
		err := g.request(p, func(done func(error)) {
			p.node.HandOver(quorum.Addr{}, check, done)
			for _, m := range g.others(p.m) {
				m.kill(g.set.timeout)
			}
		})
		took := g.w.Now() - begin
		g.expect(errors.Is(err, quorum.ErrNoSuccessor) && took < 2*quorum.Beat, "it ends with %v after %v", err, took)
	})
}

// A machine that loses its power breaks no link, so the leader takes it for alive for a timeout.
func TestRemovalDoesNotRelyOnAMemberThatHasJustDied(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		p, followers := g.leader().proc, g.others(g.leader())
		followers[0].cutPower(3 * g.set.timeout)
		g.w.Advance(latency)
		err := g.request(p, func(done func(error)) { g.operator.changeSeat(p, followers[1], false, done) })
		g.expect(errors.Is(err, quorum.ErrNoMajority), "the answer is %v", err)
	})
}

// A voter's timer must not run out while it syncs its vote. It would stand for the next term, and depose its candidate.
func TestSlowVoterDoesNotStandAgainstItsCandidate(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		g.idle = true
		term := g.term()
		g.net.tap = func(_, to *machine, message quorum.Message) {
			if message.Raft.GetType() == pb.MsgVote {
				to.disk.hangUntil = g.w.Now() + 80*time.Millisecond
			}
		}
		g.leader().kill(3 * g.set.timeout)
		g.awaitEvent("leading")
		g.expect(g.term() == term+1, "the election has taken %d terms", g.term()-term)
		g.net.tap, g.idle = nil, false
	})
}

// The loser of a close election may have moved on to the next term. That deposes the winner, but elects nobody.
func TestHigherTermWithoutALeaderCostsNoTimeout(t *testing.T) {
	set := plainSettings(3)
	set.timeout = 4 * time.Second
	playFormed(t, set, func(g *group) {
		g.idle = true // a winner has run no commands yet, and so has nothing to load again
		leader, loser := g.leader(), g.follower().proc
		from, to := leader.id(), loser.m.id()
		nextTerm := quorum.Message{
			Envelope: quorum.Envelope{Group: leader.proc.data.group, From: from, To: to},
			Raft: &pb.Message{
				Type: pb.MsgAppResp.Enum(), From: new(uint64(from)), To: new(uint64(to)), Term: new(g.term() + 1),
			},
		}
		elections := g.reached["This member is the leader"]
		loser.ask(func() { loser.node.Receive(nextTerm) })
		g.w.Advance(g.set.timeout / 4)
		g.expect(g.reached["This member is the leader"] > elections, "there is still no leader")
		g.idle = false
	})
}

func TestSnapshotMakesRoomOnAFullDisk(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		m := g.follower()
		g.fill(400)
		g.snapshot(m)
		m.disk.capacity = m.disk.used()
		g.fill(100)
		g.converge()
		g.expect(m.timesLogged("cannot be written") > 0, "the disk of %v was never full", m)
		m.disk.capacity = 0
	})
}

func TestLogStaysShort(t *testing.T) {
	for name, c := range map[string]struct {
		snapshotEvery int64
		hangs         bool
	}{
		"snapshots follow each other closely": {snapshotEvery: 200},
		"a follower's disk hangs":             {snapshotEvery: 3000, hangs: true},
	} {
		t.Run(name, func(t *testing.T) {
			set := plainSettings(3)
			set.snapshotEvery = c.snapshotEvery
			playFormed(t, set, func(g *group) {
				const span, limit = 90 * time.Second, 40_000 // the log grows by about 2,000 bytes a second
				if c.hangs {
					g.follower().disk.hangUntil = g.w.Now() + span
				}
				for end := g.w.Now() + span; g.w.Now() < end; g.w.Advance(time.Second) {
					size := g.leader().proc.log.SizeAfter(0)
					g.expect(size < limit, "the leader keeps %d bytes", size)
				}
			})
		})
	}
}

func TestFullDisksAreReportedAndShortenTheirLogs(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		g.fill(400)
		m := g.follower()
		g.fillDisk(m, 5*time.Second)
		m.disk.copiesOnWrite = false
		g.fill(100)
		g.w.Advance(3 * time.Second)
		g.expectProblem(m, "has no room")
		g.expect(g.leader().proc.node.Status().State == quorum.StateDegraded, "the group is not degraded")
		g.await(asPlanned, waitLimit, "a snapshot", func() bool { return m.proc.log.Snapshot().Index > 1 })
	})
}

func TestLargeValueIsNoHungDisk(t *testing.T) {
	set := plainSettings(3)
	set.maxBehind = 1 << 20
	playFormed(t, set, func(g *group) {
		term := g.term()
		g.leader().disk.timePerByte = 200 * time.Microsecond
		g.fill(1000)
		g.w.Advance(5 * g.set.timeout)
		g.expect(g.term() == term, "the leader has handed over")
	})
}

func TestMemberThatIsNotHeardSaysWhy(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		m := g.follower()
		g.net.cut(m, g.leader(), 8*time.Second)
		g.w.Advance(8 * time.Second)
		g.expectProblem(m, "Cannot reach "+g.leader().addr.Client())
	})
}

// Under load, the follower that no commit waits for syncs less often. It takes over when the other one stalls.
func TestSpareFollowerSyncsLessOften(t *testing.T) {
	set := plainSettings(3)
	set.syncTime, set.segmentSize, set.maxBehind = 100*time.Microsecond, 1<<20, 1<<20
	set.busyOneIn, set.entrySize = 1<<30, 1000
	playFormed(t, set, func(g *group) {
		g.idle = true
		p, followers := g.leader().proc, g.others(g.leader())
		changes := func() int { return followers[0].disk.changes + followers[1].disk.changes - 2*p.m.disk.changes }
		before := changes()
		const writes = 1000
		load := func(writes int) {
			for range writes {
				p.ask(p.data.write)
				g.w.Advance(time.Millisecond)
			}
		}
		load(writes)
		saved := before - changes()
		g.expect(saved > writes/2, "the followers have saved only %d file operations", saved)
		for _, m := range followers {
			load(100)
			m.disk.hangUntil = g.w.Now() + quorum.Beat/2
			load(1)
			g.w.Advance(12 * time.Millisecond)
			g.expect(len(p.data.held) == 0, "a write waits for %v", m)
		}
		for i := range 20 {
			g.w.Advance(quorum.Beat)
			load(10 + i)
			p.ask(p.node.Hurry)
			g.w.Advance(latency + 2*set.syncTime)
			for _, m := range followers {
				g.expect(must(m.proc.log.LastIndex()) == must(p.log.LastIndex()), "%v was not hurried", m)
			}
		}
		g.idle = false
	})
}

func TestHandoverOutlivesABrokenLink(t *testing.T) {
	playFormed(t, plainSettings(2), func(g *group) {
		p, other := g.leader().proc, g.follower()
		g.when("resigning", func(*machine) { p.ask(func() { p.node.Unreachable(other.addr) }) })
		g.handOverAsPlanned()
	})
}

func TestFormerLeaderCatchesUpFromTheLog(t *testing.T) {
	set := plainSettings(3)
	set.maxBehind = 1 << 20
	playFormed(t, set, func(g *group) {
		g.fill(200)
		for _, m := range g.listed() {
			g.snapshot(m)
		}
		g.w.Advance(4 * g.set.timeout)
		transfers := g.reached["Sending a snapshot"]
		g.leader().kill(10 * g.set.timeout)
		g.awaitEvent("leading")
		g.fill(200)
		g.snapshot(g.leader())
		g.w.Advance(10 * g.set.timeout)
		g.converge()
		g.expect(g.reached["Sending a snapshot"] == transfers, "it has needed a snapshot")
	})
}

func TestMembersOutlastALackOfDescriptors(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		leader, behind := g.leader(), g.follower()
		g.net.isolate(behind, 2*g.set.timeout)
		g.fill(200)
		transfers := g.reached["Sending a snapshot"]
		leader.disk.noDescriptors, behind.disk.noDescriptors = true, true
		g.w.Advance(3 * g.set.timeout)
		leader.disk.noDescriptors = false
		g.w.Advance(3 * g.set.timeout)
		behind.disk.noDescriptors = false
		g.expect(g.reached["Sending a snapshot"] == transfers, "a snapshot was sent in place of the log")
	})
}
