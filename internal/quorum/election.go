package quorum

import (
	"cmp"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

const (
	// rankDelay separates the first campaigns of the followers, so that they rarely split the vote.
	rankDelay = 40 * time.Millisecond
	// firstRetry is the least time before a second campaign. It doubles up to the timeout, for slow disks.
	firstRetry = 100 * time.Millisecond
	// notReadyDelay is how much later than the others a member campaigns if it cannot serve, or has just stepped down
	// as the leader. It is a multiple of Config.Timeout.
	notReadyDelay = 2
)

// election holds a follower's view of its leader, and its election timer.
//
// The Raft library has an election timer too, but its random delays cannot be seeded. So only a leader ticks the
// library. Safety does not depend on either timer.
type election struct {
	n           *Node
	deadline    time.Duration // when the leader times out or, once expired, when to campaign next
	expired     bool
	lostAt      time.Duration // when the timer expired
	retry       time.Duration
	wasNotReady bool    // the last leader was this member, which has stepped down of its own accord
	report      *Report // the current leader's latest report, or nil
	// yieldUntil is the time until which a member that is not ready to serve lets the others campaign first. It is 0
	// until a leader is lost. A failed election does not extend it, because the others have had their chance and may
	// not be ready either.
	yieldUntil time.Duration
	// firstCommit is the commit index in the first report received from the current leader while it was serving, or 0.
	firstCommit uint64
	// campaigns holds the arrival time of each member's pre-vote request, if that was its latest message.
	campaigns map[ID]time.Duration
}

// start starts the election timer with no known leader, and gives an existing leader time to send a heartbeat.
func (e *election) start() {
	e.n.disk.queued = e.n.raft.hard
	e.campaigns = map[ID]time.Duration{}
	e.expire()
	if !e.alone() {
		e.deadline += 2 * Beat
	}
}

func (e *election) stop() { *e = election{n: e.n} }

// restart resets the election timer to a full timeout, for a leader or for a candidate that has this member's vote.
func (e *election) restart() { e.deadline, e.expired = e.n.now+e.n.cfg.Timeout, false }

// expire gives up on the leader. From now on this member grants votes, and soon it asks for them.
func (e *election) expire() {
	n := e.n
	e.expired, e.lostAt, e.retry = true, n.now, firstRetry
	e.yieldUntil = cmp.Or(e.yieldUntil, n.now+notReadyDelay*n.cfg.Timeout)
	e.deadline = n.now
	if !e.alone() {
		e.deadline += time.Duration(e.rank())*rankDelay + e.upTo(rankDelay/2)
	}
	_ = n.raft.node.ForgetLeader() // fails only with raft.ReadOnlyLeaseBased
}

// letOthersGoFirst delays this member's campaigns until there has been another election.
func (e *election) letOthersGoFirst() { e.wasNotReady, e.yieldUntil = true, 0 }

// succeeded notes that the group has a leader: another member, or this one with a committed entry.
func (e *election) succeeded() { e.yieldUntil = 0 }

// rank counts the voters that stand for election before this one.
func (e *election) rank() (rank int) {
	for _, m := range e.n.committed.meta.Members {
		if m.ID == e.n.id {
			break
		}
		if m.Voter && m.ID != e.n.raft.leader {
			rank++
		}
	}
	return rank
}

// alone reports whether this member is the only voter.
func (e *election) alone() bool {
	return e.n.committed.meta.majority(func(m Member) bool { return m.ID == e.n.id })
}

// upTo returns a random duration above 0.
func (e *election) upTo(limit time.Duration) time.Duration {
	return 1 + time.Duration(e.n.cfg.Random.Uint64n(uint64(limit)))
}

func (e *election) advance() {
	n := e.n
	if n.raft == nil || n.raft.leads || n.now < e.deadline {
		return
	}
	if !e.expired {
		e.expire()
		return
	}
	notReady := e.wasNotReady || !n.data.canServe()
	leavesItToOthers := notReady && n.now < e.yieldUntil && !e.alone()
	if leavesItToOthers {
		return
	}
	_ = n.raft.node.Campaign() // Raft ignores this call on a learner
	e.deadline = n.now + e.retry + e.upTo(e.retry)
	e.retry = min(2*e.retry, n.cfg.Timeout/2)
}

// beatPeriod returns the interval of the node's periodic work. It is longer on a follower that has a leader, which has
// little to do.
func (e *election) beatPeriod() time.Duration {
	if n := e.n; n.raft != nil && n.raft.leader != 0 && !n.raft.leads && !n.snapshots.asked {
		return 5 * Beat
	}
	return Beat
}

// isUnheard reports whether the leader says that it hears nothing from this member.
func (e *election) isUnheard() bool {
	return e.report != nil && slices.ContainsFunc(e.report.Members, func(m MemberStatus) bool {
		return m.ID == e.n.id && m.Role == RoleDown
	})
}

// hasReachedLeader reports whether this member has every entry that was committed when it found its present leader.
// Later reports do not move that goal, which a busy follower might otherwise never reach.
func (e *election) hasReachedLeader() bool {
	if t := e.n.leadership; t != nil {
		return t.established
	}
	return e.firstCommit != 0 && e.n.committed.index >= e.firstCommit
}

// noteCampaign is called for each incoming Raft message, and records whether its sender is asking for pre-votes.
func (e *election) noteCampaign(m *pb.Message) {
	from := ID(m.GetFrom())
	if m.GetType() == pb.MsgPreVote {
		e.campaigns[from] = e.n.now
	} else {
		delete(e.campaigns, from)
	}
}

// isCampaigning reports whether a member has recently asked for a pre-vote, which a candidate does at least once per
// timeout. Such a member is alive, even if it cannot be reached at its address.
func (e *election) isCampaigning(id ID) bool {
	at, asked := e.campaigns[id]
	return asked && e.n.now-at < 2*e.n.cfg.Timeout
}

// leaderChanged is called after consensus.leader has changed.
func (e *election) leaderChanged() {
	n := e.n
	e.report, e.firstCommit = nil, 0
	e.wasNotReady = e.wasNotReady && n.raft.leader == 0
	n.nextBeat = min(n.nextBeat, n.now+Beat)
	n.discovery.suspecting = false
	addr, _ := n.discovery.addrOf(n.raft.leader)
	switch n.raft.leader {
	case 0:
		n.noticef("The group has no leader, as far as this member knows.")
	case n.id:
		n.noticef("This member is the leader of term %d.", n.raft.hard.Term)
	default:
		e.succeeded()
		n.noticef("%s is the leader of term %d.", addr, n.raft.hard.Term)
	}
}

// reported stores the leader's report, and answers with this member's own.
func (e *election) reported(from ID, r *Report) {
	n := e.n
	n.raft.drain() // the heartbeat before the report may have named a new leader
	if n.raft == nil || from != n.raft.leader || r.Term < n.raft.hard.Term {
		return
	}
	if r.Term > n.raft.hard.Term { // it has stepped down
		n.discovery.suspectLeader()
		return
	}
	e.report = r
	if r.Serving && e.firstCommit == 0 {
		e.firstCommit = r.Commit
	}
	n.discovery.suspecting = false
	n.clock.compare(r.Clock.GroupTime)
	answer := n.discovery.report()
	answer.Clock.Echo = r.Wall
	n.discovery.send(from, Message{Report: answer})
}
