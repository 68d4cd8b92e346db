package quorum

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/invariant"
	"sigrun/internal/quorum/wal"
)

// Limits on the unacknowledged appends to one follower: a number of messages, and a size in multiples of
// Config.EntrySize. For a lagging follower the leader reads that much from disk at once, and maxmemory does not count
// it.
const (
	maxInflightMessages = 256
	maxInflightEntries  = 8
)

// consensus drives etcd's Raft library. Its methods drain and term accept a nil receiver.
type consensus struct {
	n       *Node
	node    *raft.RawNode
	storage *storage
	hard    wal.State // Raft's current HardState; the disk may be behind
	leader  ID        // 0 if none is known
	leads   bool
	// requests holds outgoing MsgVote messages until this member's vote for itself is durable. The Raft library would
	// send them at once. A candidate could then win a term, forget it in a crash, and win it again with a different
	// log.
	requests []*pb.Message
}

func newConsensus(n *Node) *consensus {
	c := &consensus{n: n, hard: n.log.State(), storage: &storage{log: n.log, members: n.committed.meta.confState()}}
	node, err := raft.NewRawNode(&raft.Config{
		ID:               uint64(n.id),
		HeartbeatTick:    1,
		ElectionTick:     int(n.cfg.Timeout / Beat),
		Storage:          c.storage,
		Applied:          n.committed.index,
		MaxSizePerMsg:    uint64(n.cfg.EntrySize),
		MaxInflightMsgs:  maxInflightMessages,
		MaxInflightBytes: maxInflightEntries * uint64(n.cfg.EntrySize),
		Logger:           quietLogger{},

		AsyncStorageWrites: true,
		CheckQuorum:        true,
		PreVote:            true,
		StepDownOnRemoval:  true,
		ReadOnlyOption:     raft.ReadOnlySafe,
		// A deposed leader's effects were computed from its own data, so they must not be forwarded to the new leader.
		DisableProposalForwarding: true,
		// MaxUncommittedEntriesSize stays off. No proposal may be dropped, because its effects have happened.
	})
	if err != nil {
		panic("BUG: quorum: " + err.Error())
	}
	c.node = node
	return c
}

// term is the present term, or 0 without a log.
func (c *consensus) term() uint64 {
	if c == nil {
		return 0
	}
	return c.hard.Term
}

// exchanged is the set of Raft message types that are accepted from other members.
var exchanged = map[pb.MessageType]bool{
	pb.MsgApp: true, pb.MsgAppResp: true, pb.MsgHeartbeat: true, pb.MsgHeartbeatResp: true,
	pb.MsgPreVote: true, pb.MsgPreVoteResp: true, pb.MsgVote: true, pb.MsgVoteResp: true, pb.MsgTimeoutNow: true,
}

func (c *consensus) receive(m *pb.Message) {
	if !exchanged[m.GetType()] || m.GetTerm() == 0 {
		return
	}
	if err := c.checkCommit(m); err != nil {
		c.n.repairs.giveUpLog(err)
		return
	}
	fromLeader := m.GetType() == pb.MsgApp || m.GetType() == pb.MsgHeartbeat
	if fromLeader && m.GetTerm() >= c.hard.Term {
		c.n.election.restart()
	}
	t := c.n.leadership
	t.received(m)
	c.step(m)
	if outranked := t != nil && t.handover == nil && m.GetTerm() > t.term; outranked {
		c.campaignEarly()
	}
}

// campaignEarly starts an early election after a message with a higher term has deposed this leader. The sender may be
// the loser of a close election, who cannot win that term either, and everybody else would wait for a full timeout. If
// there is a new leader after all, its followers reject the pre-vote. So do members that still follow this one, so a
// group of five has to wait for them.
func (c *consensus) campaignEarly() {
	c.drain()
	if c.n.raft == c && c.leader == 0 && c.hard.Vote == 0 {
		c.n.election.expire()
	}
}

// checkCommit detects a log that has lost its tail. A heartbeat's commit index never exceeds what this member has
// acknowledged.
func (c *consensus) checkCommit(m *pb.Message) error {
	if m.GetType() != pb.MsgHeartbeat {
		return nil
	}
	last, _ := c.n.log.LastIndex() // LastIndex never fails
	if m.GetCommit() <= last {
		return nil
	}
	reason := fmt.Sprintf("it ends with entry %d, but this member has acknowledged entry %d", last, m.GetCommit())
	return &wal.DamageError{Path: "the log", Reason: reason}
}

// step passes a message to Raft. It ignores the error, which occurs only for responses from removed members.
func (c *consensus) step(m *pb.Message) { _ = c.node.Step(m) }

// stepDown makes the leader a follower. The Raft library has no call for that, so stepDown feeds it a message with the
// next term. Advancing the term is always safe.
func (c *consensus) stepDown() {
	self := uint64(c.n.id)
	c.step(&pb.Message{Type: pb.MsgAppResp.Enum(), From: &self, To: &self, Term: new(c.hard.Term + 1)})
}

// drain processes raft.Ready values until there are none left.
func (c *consensus) drain() {
	for c != nil && c.n.raft == c && c.node.HasReady() {
		ready := c.node.Ready()
		c.observe(&ready)
		for _, m := range ready.Messages {
			if c.n.raft == c {
				c.route(m)
			}
		}
		invariant.Assert(len(c.requests) == 0 || c.n.raft != c,
			"quorum: requests for votes without a write to wait for")
	}
	if c != nil && c.n.raft == c && c.storage.damage != nil {
		c.n.FileDamaged(c.storage.damage)
		c.storage.damage = nil
	}
}

// observe reacts to changes of the role, the term and the commit index.
func (c *consensus) observe(ready *raft.Ready) {
	n, before := c.n, c.leader
	if hard := ready.HardState; !raft.IsEmptyHardState(hard) {
		c.hard = wal.State{Term: hard.GetTerm(), Vote: hard.GetVote(), Commit: hard.GetCommit()}
	}
	if soft := ready.SoftState; soft != nil {
		c.leader, c.leads = ID(soft.Lead), soft.RaftState == raft.StateLeader
	}
	if n.leadership != nil && (!c.leads || n.leadership.term != c.hard.Term) {
		n.leadership.end()
	}
	if c.leader != before {
		n.election.leaderChanged()
	}
	if !c.leads {
		return
	}
	if n.leadership == nil {
		n.leadership = newLeadership(n)
	}
	// Raft delivers a committed entry only once this member's disk has it, but the followers can commit it sooner.
	n.leadership.committed(c.hard.Commit)
	for _, confirmed := range ready.ReadStates {
		n.leadership.lease.confirmed(confirmed.RequestCtx)
	}
}

func (c *consensus) route(m *pb.Message) {
	switch m.GetType() {
	case pb.MsgStorageAppend:
		c.store(m)
	case pb.MsgStorageApply:
		c.apply(m)
	case pb.MsgSnap:
		c.n.snapshots.send(ID(m.GetTo()))
	// Send the history first. A candidate whose log has forked must not win, because its entries would be appended to
	// the voter's different log.
	case pb.MsgPreVote:
		c.n.discovery.send(ID(m.GetTo()), Message{Report: &Report{History: new(c.n.committed.history())}})
		c.deliver(m)
	case pb.MsgVote:
		c.requests = append(c.requests, m) // the write follows in the same Ready
	default:
		c.deliver(m)
	}
}

func (c *consensus) deliver(m *pb.Message) {
	to := ID(m.GetTo())
	isAppend := m.GetType() == pb.MsgApp && c.n.leadership != nil
	switch {
	case c.n.raft != c:
	case to == c.n.id:
		c.step(m)
	case isAppend && c.n.leadership.followers.pausesAppends(to): // Raft treats the message as lost
	case isAppend && c.n.leadership.pacing.hold(m):
	default:
		c.n.discovery.send(to, Message{Raft: m})
	}
}

func (c *consensus) votesForOther(m *pb.Message) bool {
	return m.GetType() == pb.MsgVoteResp && !m.GetReject() && ID(m.GetTo()) != c.n.id
}

// store queues a write to the log. The attached responses, including all votes and acknowledgements, are sent once the
// write is synced.
func (c *consensus) store(m *pb.Message) {
	if !raft.IsEmptySnap(m.GetSnapshot()) {
		c.n.snapshots.install(c.hard)
	}
	// Reset the election timer. Campaigning while the vote is being written would depose the candidate it is for.
	if slices.ContainsFunc(m.GetResponses(), c.votesForOther) {
		c.n.election.restart()
	}
	waiting := append(m.GetResponses(), c.requests...)
	c.requests = nil
	c.n.disk.append(wal.Batch{State: c.hard, Entries: m.GetEntries()}, func() {
		for _, message := range waiting {
			c.deliver(message)
		}
	})
}

// apply applies committed entries to the metadata at once. The keyspace applies them later, at its own pace.
func (c *consensus) apply(m *pb.Message) {
	n := c.n
	before := n.committed.meta
	for _, e := range m.GetEntries() {
		afterHandover := n.committed.handedOver
		found, err := n.committed.advance(e)
		if err == nil && n.committed.meta != before {
			err = n.cfg.checkFit(n.committed.meta)
		}
		switch {
		case errors.Is(err, errOtherHistory): // the entry arrived before the report that reveals the fork
			n.warnf("%v", err)
			n.forks.giveUp()
			return
		case err != nil:
			n.fail(err)
			return
		}
		if found.confChange != nil {
			c.node.ApplyConfChange(found.confChange)
		}
		n.leadership.applied(afterHandover)
		if invariant.Enabled {
			n.leadership.checkProposals()
		}
	}
	n.log.Applied(n.committed.index)
	if n.committed.meta != before {
		n.disk.syncCommit(c.hard) // after a restart, the member has to know who votes
	}
	for _, response := range m.GetResponses() {
		c.step(response)
	}
}
