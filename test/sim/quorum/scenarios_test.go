package quorum

import (
	"bytes"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
	"sigrun/test/sim"
)

// asPlanned is broken if a scenario does not go as it should.
const asPlanned sim.Invariant = "the scenario goes as planned"

// playSeeds plays a scenario with a few seeds, on a group that has not been started.
func playSeeds(t *testing.T, set settings, scenario func(g *group)) {
	t.Helper()
	for seed := range uint64(testkit.Fewer(5)) {
		play := func(w *sim.World) { scenario(newGroup(w, set)) }
		if v := sim.Run(seed, nil, play); v != nil {
			sim.Run(seed, t.Output(), play)
			t.Fatal(v)
		}
	}
}

// playFormed is playSeeds on a healthy group that has some data. All members have to agree afterwards.
func playFormed(t *testing.T, set settings, scenario func(g *group)) {
	t.Helper()
	playSeeds(t, set, func(g *group) {
		g.start()
		g.awaitWrite(converges, waitLimit)
		g.converge()
		scenario(g)
		g.awaitWrite(converges, waitLimit)
		g.converge()
	})
}

func (g *group) expect(holds bool, format string, args ...any) {
	if !holds {
		g.w.Failf(asPlanned, format, args...)
	}
}

func (g *group) follower() *machine { return g.others(g.leader())[0] }

func (g *group) term() uint64 { return g.oracle.latest().term }

func (g *group) awaitEvent(event string) {
	before := g.reached[event]
	g.await(asPlanned, waitLimit, event, func() bool { return g.reached[event] > before })
}

// when calls f right after the next step that has an event.
func (g *group) when(event string, f func(m *machine)) {
	g.onEvent = func(m *machine, e string) {
		if e == event {
			g.onEvent = nil
			g.w.After(0, func() { f(m) })
		}
	}
}

// fill has the leader commit so many writes.
func (g *group) fill(writes int) {
	p := g.leader().proc
	p.ask(func() {
		for range writes {
			p.data.write()
		}
	})
	g.w.Advance(quorum.Beat)
	g.awaitWrite(asPlanned, waitLimit)
}

func (g *group) snapshot(m *machine) {
	log := m.proc.log
	before := log.Snapshot().Index
	g.operator.askForSnapshot(m.proc)
	g.await(asPlanned, waitLimit, "a snapshot", func() bool { return log.Snapshot().Index > before })
}

func (g *group) restartAll() {
	for _, m := range g.listed() {
		m.cutPower(g.w.UpTo(quorum.Beat))
	}
	g.awaitWrite(resumes, 5*g.set.timeout)
}

func TestOneWriteIsOneEntry(t *testing.T) {
	set := plainSettings(3)
	set.entrySize = 1000
	playFormed(t, set, func(g *group) {
		g.idle = true
		p := g.leader().proc
		before := must(p.log.LastIndex())
		p.ask(p.data.write)
		g.w.Advance(3 * time.Second)
		for _, m := range g.listed() {
			g.expect(must(m.proc.log.LastIndex()) == before+1, "the log of %v has not grown by one entry", m)
		}
		g.expect(g.agrees(), "the members differ")
		g.idle = false
	})
}

func TestLoadCausesNoElection(t *testing.T) {
	set := plainSettings(3)
	set.snapshotEvery, set.clientPause = 2000, 200*time.Millisecond
	playFormed(t, set, func(g *group) {
		elections := len(g.oracle.elections)
		g.w.Advance(30 * time.Second)
		g.expect(len(g.oracle.elections) == elections, "there was an election")
		g.expect(g.reached["snapshot named"] > 20, "there were few snapshots")
	})
}

func changesMembers(m quorum.Message) bool {
	return slices.ContainsFunc(m.Raft.GetEntries(), func(e *pb.Entry) bool { return e.GetType() == pb.EntryConfChange })
}

func TestCutOffLeaderRemovesNobody(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		leader := g.leader()
		g.net.tap = func(_, _ *machine, message quorum.Message) { // at the last moment, so that it does propose
			if changesMembers(message) {
				g.net.tap = nil
				g.net.isolate(leader, 4*g.set.timeout)
			}
		}
		var answers []error
		for _, m := range g.others(leader) {
			g.operator.changeSeat(leader.proc, m, false, func(err error) { answers = append(answers, err) })
		}
		g.w.Advance(4 * g.set.timeout)
		g.expect(slices.Equal(answers, []error{quorum.ErrUnknown, quorum.ErrNotLeader}), "the answers are %v", answers)
		g.expect(leader.proc.node.Status().Voters == 3, "%v has changed its members", leader)
		g.converge()
		g.expect(len(g.members()) == 3, "the members are %v", g.members())
	})
}

func TestReadsThroughStartAndElection(t *testing.T) {
	set := plainSettings(3)
	set.clientPause, set.maxBehind = 40*time.Millisecond, 1<<20
	playFormed(t, set, func(g *group) {
		g.fill(1000)
		g.restartAll()
		g.awaitEvent("read under the lease")
		g.leader().pause(3 * g.set.timeout)
		g.awaitEvent("leading")
		g.awaitEvent("read under the lease")
		g.awaitEvent("fenced")
		g.expect(g.leader().proc.log.Snapshot().Index == 1, "the log is short")
	})
}

// crashAtEachChange plays once for each file operation that a machine makes until the function from begin reports that
// it is done. The machine crashes before that operation, and must keep its identity, term and vote.
func crashAtEachChange(t *testing.T, prepare func(g *group) *machine, begin func(*group, *machine) func() bool) {
	crashed := true
	changes := 0
	for ; crashed; changes++ {
		crashed = false
		playFormed(t, plainSettings(3), func(g *group) {
			m := prepare(g)
			g.idle = true
			id, state := m.id(), m.proc.log.State()
			m.disk.strikeIn(changes, func() { sim.Pick(g.w, m.kill, m.cutPower, m.cutPower)(forever) })
			done := begin(g, m)
			g.await(asPlanned, waitLimit, "the end", func() bool { return m.proc == nil || done() })
			crashed = crashed || m.proc == nil
			m.disk.strike, g.idle = nil, false
			m.start()
			now := m.proc.log.State()
			g.expect(m.id() == id && now.Term == state.Term && now.Vote == state.Vote, "%v has %+v", m, now)
		})
	}
	t.Logf("%d file operations", changes)
}

func TestCrashAtEachStepOfASnapshot(t *testing.T) {
	crashAtEachChange(t, func(g *group) *machine {
		g.fill(60)
		return sim.Pick(g.w, g.listed()...)
	}, func(g *group, m *machine) func() bool {
		g.operator.askForSnapshot(m.proc)
		return func() bool { return must(m.proc.log.FirstIndex()) > 2 && !m.proc.writing }
	})
}

// leaveBehind returns a follower that is cut off, and needs a snapshot.
func (g *group) leaveBehind() *machine {
	m := g.follower()
	g.net.isolate(m, forever)
	g.fill(60)
	g.idle = true
	leader := g.leader()
	g.snapshot(leader)
	g.await(asPlanned, time.Minute, "a short log", func() bool {
		return must(leader.proc.log.FirstIndex()) > must(m.proc.log.LastIndex())+1
	})
	g.idle = false
	return m
}

func TestCrashAtEachStepOfATransfer(t *testing.T) {
	crashAtEachChange(t, (*group).leaveBehind, func(g *group, m *machine) func() bool {
		g.net.heal()
		return func() bool { return m.proc.log.Snapshot().Index > 1 && g.agrees() }
	})
}

func TestSnapshotOfALoadedSnapshotKeepsTheMembers(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		for range 2 {
			g.converge()
			for _, m := range g.listed() {
				g.snapshot(m)
			}
			g.restartAll()
		}
		for _, m := range g.listed() {
			g.converge()
			g.net.isolate(m, 4*g.set.timeout)
			g.w.Advance(3 * g.set.timeout)
			status := m.proc.node.Status()
			g.expect(status.Voters == 3 && status.State == quorum.StateNoLeader, "%v has %+v", m, status)
		}
	})
}

func TestLateSnapshotChangesNothing(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		leader, m := g.leader(), g.follower()
		g.snapshot(leader)
		file := must(snapshotFile(leader.proc.log))
		envelope := quorum.Envelope{Group: leader.proc.data.group, From: leader.id(), To: m.id(), FromAddr: leader.addr}
		transfer := quorum.Transfer{Envelope: envelope, Term: g.term()}
		for range 2 { // in the term of its sender, and in a later one
			g.fill(10)
			g.converge()
			p := m.proc
			had, index := p.data.offset(), p.log.Snapshot().Index
			staged := must(p.log.Receive(bytes.NewReader(file), int64(len(file)), nil))
			g.idle = true
			p.ask(func() { p.node.SnapshotReceived(transfer, staged) })
			g.w.Advance(g.set.timeout)
			g.expect(p.data.offset() >= had && p.log.Snapshot().Index == index, "%v has taken the snapshot", m)
			g.idle = false
			g.handOverAsPlanned()
		}
	})
}

func TestLateMessagesOfAnOldIdentityChangeNothing(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		m := g.leader()
		var late []func()
		g.net.tap = func(from, to *machine, message quorum.Message) {
			if from == m || to == m {
				receive := func() { to.proc.node.Receive(message) }
				late = append(late, func() { to.proc.ask(receive) })
			}
		}
		g.fill(10)
		g.handOverAsPlanned()
		g.fill(10)
		g.net.tap = nil
		deliver := func() {
			for _, f := range late {
				f()
			}
		}
		old, term := m.id(), g.term()
		m.wipe(forever)
		g.net.isolate(m, 2*quorum.Beat) // so that only the late messages could make it join
		m.start()
		deliver()
		g.w.Advance(quorum.Beat)
		g.expect(m.proc.node.Hello().Group == "", "%v has joined as its old self", m)
		g.converge()
		deliver()
		g.w.Advance(g.set.timeout)
		g.expect(m.id() != old && g.term() == term && g.healthy(), "the messages have disturbed the group")
	})
}

func TestLeaderIsDeposedInEachStepOfJoining(t *testing.T) {
	steps := []string{
		"Removing its old one", "joins the group.", "Joining the group", "Sending a snapshot", "receiving a snapshot",
		"Installed the leader's snapshot", "gets a vote",
	}
	ways := map[string]func(g *group, leader *machine){
		"cut off": func(g *group, leader *machine) { g.net.isolate(leader, 3*g.set.timeout) },
		"paused":  func(g *group, leader *machine) { leader.pause(3 * g.set.timeout) },
		"power":   func(g *group, leader *machine) { leader.cutPower(g.set.timeout) },
	}
	for _, step := range steps {
		for name, depose := range ways {
			t.Run(step+" "+name, func(t *testing.T) {
				playFormed(t, plainSettings(5), func(g *group) {
					leader := g.leader()
					g.follower().wipe(0)
					g.when(step, func(*machine) { depose(g, leader) })
					g.awaitEvent("leading")
					g.expect(g.onEvent == nil, "the step was not reached")
				})
			})
		}
	}
}

// A candidate that asked for votes before it had synced its own could win a term, forget it, and win it again.
func TestNoTermIsWonWithoutADisk(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		g.idle = true
		p, m := g.leader().proc, g.follower()
		g.net.tap = func(_, to *machine, message quorum.Message) {
			if message.Raft.GetType() == pb.MsgTimeoutNow {
				to.disk.hangUntil = g.w.Now() + 10*g.set.timeout
			}
		}
		g.when("This member is the leader", func(winner *machine) { g.expect(winner != m, "%v has won", m) })
		check(g.request(p, func(done func(error)) { p.node.HandOver(m.addr, done, nil) }))
		g.awaitEvent("leading")
		g.net.tap, g.idle = nil, false
	})
}

// The leader crashes before it has synced that the only other member is removed. It then needs that member's vote.
func TestCrashAfterTheRemovalOfTheOnlyFollower(t *testing.T) {
	for changes := range 8 {
		playFormed(t, plainSettings(2), func(g *group) {
			leader, m := g.leader(), g.follower()
			p := leader.proc
			g.net.tap = func(_, _ *machine, message quorum.Message) {
				if changesMembers(message) {
					p.ask(p.data.write)
				}
			}
			leader.disk.slowUntil = g.w.Now() + g.set.timeout
			leader.disk.strikeIn(changes, func() { leader.cutPower(quorum.Beat) })
			g.operator.changeSeat(p, m, false, func(err error) {
				if err == nil {
					g.w.After(0, func() { m.kill(forever) })
				}
			})
			g.await(asPlanned, waitLimit, "the crash", func() bool { return p.dead })
			g.net.tap = nil
		})
	}
}

func TestTimesToTheNextWrite(t *testing.T) {
	for name, c := range map[string]struct {
		strike func(g *group)
		limit  time.Duration
	}{
		"kill":  {func(g *group) { g.leader().kill(3 * time.Second) }, 600 * time.Millisecond},
		"pause": {func(g *group) { g.leader().pause(3 * time.Second) }, 1700 * time.Millisecond},
		"handover": {func(g *group) {
			p := g.leader().proc
			p.ask(func() { p.node.HandOver(quorum.Addr{}, func(error) {}, nil) })
		}, 100 * time.Millisecond},
	} {
		playFormed(t, plainSettings(3), func(g *group) {
			g.idle = true
			begin := g.w.Now()
			c.strike(g)
			g.when("leading", func(m *machine) { m.proc.ask(m.proc.data.write) })
			g.await(resumes, c.limit, "a write after the "+name, func() bool { return g.oracle.lastWrite > begin })
			t.Logf("%s: %v", name, g.w.Now()-begin)
			g.idle = false
		})
	}
}
