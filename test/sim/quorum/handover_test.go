package quorum

import (
	"errors"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum"
)

// The connection to a machine that has restarted may time out when the member is healthy again.
func TestHandoverWaitsForALinkThatHasJustBroken(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		p, chosen := g.leader().proc, g.follower()
		fences := g.reached["fenced"]
		err := g.request(p, func(done func(error)) {
			p.node.Unreachable(chosen.addr)
			started := func(err error) { g.expect(err == nil, "it is refused: %v", err) }
			p.node.HandOver(chosen.addr, started, done)
		})
		g.expect(err == nil, "it ends with %v", err)
		g.await(asPlanned, g.set.timeout, "the successor", func() bool { return g.leader() == chosen })
		g.expect(g.reached["fenced"] == fences, "the leader has dropped its connections")
	})
}

func TestHandoverToALostMemberIsRefused(t *testing.T) {
	losses := map[string]func(g *group, m *machine){
		"killed":  func(g *group, m *machine) { m.kill(2 * g.set.timeout) },
		"cut off": func(g *group, m *machine) { g.net.isolate(m, 2*g.set.timeout) },
	}
	for name, lose := range losses {
		t.Run(name, func(t *testing.T) {
			playFormed(t, plainSettings(3), func(g *group) {
				p, lost := g.leader().proc, g.follower()
				lose(g, lost)
				g.w.Advance(2 * latency) // let the lost member's last messages arrive
				begin := g.w.Now()
				err := g.request(p, func(done func(error)) {
					p.node.Unreachable(lost.addr)
					p.node.HandOver(lost.addr, done, nil)
				})
				took := g.w.Now() - begin
				g.expect(errors.Is(err, quorum.ErrNoSuccessor), "the answer is %v", err)
				g.expect(took < 5*quorum.Beat, "the answer takes %v", took)
				g.w.Advance(4 * g.set.timeout)
				g.expect(g.leader() == p.m, "the lead has moved all the same")
			})
		})
	}
}

func TestDeposedLeaderAnswersAWaitingHandover(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		p, chosen := g.leader().proc, g.follower()
		var reply quorum.Message
		g.net.tap = func(from, to *machine, m quorum.Message) {
			if to == p.m && m.Raft.GetType() == pb.MsgHeartbeatResp {
				reply = m
			}
		}
		g.await(asPlanned, waitLimit, "a heartbeat", func() bool { return reply.Raft != nil })
		g.net.tap = nil
		nextTerm := reply.Raft.GetTerm() + 1
		reply.Raft = &pb.Message{Type: reply.Raft.Type, From: reply.Raft.From, To: reply.Raft.To, Term: &nextTerm}

		err := g.request(p, func(done func(error)) {
			p.node.Unreachable(chosen.addr)
			p.node.HandOver(chosen.addr, done, nil)
			p.node.Receive(reply)
		})
		g.expect(errors.Is(err, quorum.ErrNotLeader), "the answer is %v", err)
	})
}

func TestHandoverToAnotherMemberIsNoSuccess(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		p, followers := g.leader().proc, g.others(g.leader())
		err := g.request(p, func(done func(error)) {
			p.node.Unreachable(followers[0].addr)
			p.node.HandOver(followers[0].addr, done, nil)
			p.node.HandOver(followers[1].addr, check, nil)
		})
		g.expect(errors.Is(err, quorum.ErrHandingOver), "the answer is %v", err)
	})
}

func TestHandoverAvoidsAMemberWithOtherData(t *testing.T) {
	playFormed(t, plainSettings(3), func(g *group) {
		odd := g.follower()
		odd.differs = true
		handOver := func(to quorum.Addr) {
			g.w.Advance(g.set.timeout)
			p := g.leader().proc
			err := g.request(p, func(done func(error)) { p.node.HandOver(to, check, done) })
			g.expect(err == nil, "the handover ends with %v", err)
			g.awaitWrite(resumes, g.set.timeout)
		}
		for range 4 {
			handOver(quorum.Addr{})
			g.expect(g.leader() != odd, "%v leads", odd)
		}
		handOver(odd.addr)
		g.w.Advance(g.set.timeout)
		g.expect(!g.healthy(), "the state is ok")
		odd.differs = false
	})
}
