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

// What the leader sends to one follower before that acknowledges it: a number of messages, and of the largest entries.
// For a follower that lags, the leader reads that much from its disk at once, and maxmemory does not count it.
const (
	maxInflightMessages = 256
	maxInflightEntries  = 8
)

// consensus runs the library. Its methods drain and term work on nil.
type consensus struct {
	n       *Node
	node    *raft.RawNode
	storage *storage
	hard    wal.State // the library's; the disk may be behind
	leader  ID        // 0 if none is known
	leads   bool
	// requests ask for votes, and wait for the write with this member's own. The library would send them at once. A
	// candidate could then win a term, forget it in a crash, and win it again with another log.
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
		// The effects of a deposed leader must not land on top of other data.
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

// exchanged are the messages that members send each other.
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
		c.standAgain()
	}
}

// standAgain follows a higher term that has ended a leadership. It may come from the loser of a close election, who
// cannot win that term either. Everybody else would then wait for a whole timeout. If there is a new leader after all,
// its followers refuse the pre-vote. So do those that still follow this member, which a group of five has to wait for.
func (c *consensus) standAgain() {
	c.drain()
	if c.n.raft == c && c.leader == 0 && c.hard.Vote == 0 {
		c.n.election.expire()
	}
}

// checkCommit finds a log that has lost its end. A heartbeat commits only what this member has acknowledged.
func (c *consensus) checkCommit(m *pb.Message) error {
	if m.GetType() != pb.MsgHeartbeat {
		return nil
	}
	last, _ := c.n.log.LastIndex() // it cannot fail
	if m.GetCommit() <= last {
		return nil
	}
	reason := fmt.Sprintf("it ends with entry %d, but this member has acknowledged entry %d", last, m.GetCommit())
	return &wal.DamageError{Path: "the log", Reason: reason}
}

// step passes a message to the library. That refuses only answers from members that it no longer has.
func (c *consensus) step(m *pb.Message) { _ = c.node.Step(m) }

// stepDown ends a leadership. Any member may move on to the next term, but the library does so only for a message.
func (c *consensus) stepDown() {
	self := uint64(c.n.id)
	c.step(&pb.Message{Type: pb.MsgAppResp.Enum(), From: &self, To: &self, Term: new(c.hard.Term + 1)})
}

// drain does all that the library asks for.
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

// observe follows changes of the role, the term and the commit index.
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
	// The library hands out an entry only once this member's disk has it. The followers can commit it sooner.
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
	case pb.MsgPreVote: // a member with another history must not win, for its entries would land on top of the voter's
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
	case isAppend && c.n.leadership.followers.spares(to): // to the library, the message is lost
	case isAppend && c.n.leadership.pacing.hold(m):
	default:
		c.n.discovery.send(to, Message{Raft: m})
	}
}

func (c *consensus) votesForOther(m *pb.Message) bool {
	return m.GetType() == pb.MsgVoteResp && !m.GetReject() && ID(m.GetTo()) != c.n.id
}

// store queues a write. Its responses, among them all votes and acknowledgements, leave when that is synced.
func (c *consensus) store(m *pb.Message) {
	if !raft.IsEmptySnap(m.GetSnapshot()) {
		c.n.snapshots.install(c.hard)
	}
	// A voter that stood for election during this write would depose its own candidate.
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

// apply takes committed entries into the metadata at once. The keyspace follows at its own pace.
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
		case errors.Is(err, errOtherHistory): // the entry was quicker than its leader's report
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
