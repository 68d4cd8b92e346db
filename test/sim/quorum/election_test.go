package quorum

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum"
	"sigrun/test/sim"
)

// electAmongNotReady starts an election in a group of two, where each member lets the other go first. It returns when
// one sends a message of some type, whose receiver is killed before it arrives.
func (g *group) electAmongNotReady(until pb.MessageType) (sender *machine, sent quorum.Message) {
	for _, m := range g.listed() {
		m.kill(forever)
	}
	for _, m := range g.listed() {
		m.start()
		m.proc.stopping = true
	}
	g.net.tap = func(from, to *machine, m quorum.Message) {
		if sender == nil && m.Raft.GetType() == until && !m.Raft.GetReject() {
			sender, sent = from, m
			g.w.After(0, func() { to.kill(forever) })
		}
	}
	g.await(asPlanned, waitLimit, until.String(), func() bool { return sender != nil })
	return sender, sent
}

// expectCampaign waits for m to ask for votes sooner than if it let the others go first. It then heals the group.
func (g *group) expectCampaign(m *machine) {
	asked := false
	g.net.tap = func(from, _ *machine, message quorum.Message) {
		asked = asked || from == m && message.Raft.GetType() == pb.MsgPreVote
	}
	g.await(resumes, 3*g.set.timeout/2, "the next campaign", func() bool { return asked })
	m.proc.stopping = false
	g.others(m)[0].start()
}

func TestNotReadyVoterDoesNotWaitAgainAfterAFailedElection(t *testing.T) {
	playFormed(t, plainSettings(2), func(g *group) {
		voter, _ := g.electAmongNotReady(pb.MsgVoteResp)
		g.expectCampaign(voter)
	})
}

func TestNotReadyWinnerDoesNotWaitAgainAfterAFailedElection(t *testing.T) {
	playFormed(t, plainSettings(2), func(g *group) {
		winner, first := g.electAmongNotReady(pb.MsgApp)
		nextTerm := quorum.Message{
			Envelope: quorum.Envelope{Group: first.Group, From: first.To, To: first.From},
			Raft: &pb.Message{
				Type: pb.MsgAppResp.Enum(), From: first.Raft.To, To: first.Raft.From,
				Term: new(first.Raft.GetTerm() + 1),
			},
		}
		winner.proc.ask(func() { winner.proc.node.Receive(nextTerm) })
		g.expectCampaign(winner)
	})
}

// This seed has found the failed election above. Any change to the members' steps may give it another course.
func TestSeed40000(t *testing.T) {
	if v := sim.Run(40000, nil, func(w *sim.World) { randomGroup(w).play() }); v != nil {
		t.Fatal(v)
	}
}
