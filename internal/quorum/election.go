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
	// notReadyDelay is how many timeouts later than the others a member stands for election if it cannot serve, or has
	// stepped down as the last leader.
	notReadyDelay = 2
)

// election is a follower's view of its leader, and the timer that replaces a silent one.
//
// The library has such a timer too, but draws its delays from a source that no seed repeats. So only a leader ticks
// the library. Safety does not depend on either timer.
type election struct {
	n           *Node
	deadline    time.Duration // of the leader, or if that has expired, of the next campaign
	expired     bool
	lostAt      time.Duration // when the timer expired
	retry       time.Duration
	wasNotReady bool    // the last leader was this member, which has stepped down of its own accord
	report      *Report // the last one of the present leader, or nil
	// yieldUntil ends the head start that an unfit member gives the others. It is 0 until a leader is lost. An election
	// that fails does not renew the head start, because the others have had their chance, and may be unfit too.
	yieldUntil time.Duration
	// firstCommit is the commit index that the present leader has reported first while it served, or 0.
	firstCommit uint64
	// campaigns says when each member has asked for this one's vote, if that was its last message.
	campaigns map[ID]time.Duration
}

// start begins without a leader, but leaves one the time to make itself known.
func (e *election) start() {
	e.n.disk.queued = e.n.raft.hard
	e.campaigns = map[ID]time.Duration{}
	e.expire()
	if !e.alone() {
		e.deadline += 2 * Beat
	}
}

func (e *election) stop() { *e = election{n: e.n} }

// restart gives a leader, or a candidate that has this member's vote, a whole timeout.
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
	_ = n.raft.node.ForgetLeader() // it fails only with another kind of reads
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
	_ = n.raft.node.Campaign() // the library ignores it in a member without a vote
	e.deadline = n.now + e.retry + e.upTo(e.retry)
	e.retry = min(2*e.retry, n.cfg.Timeout/2)
}

// beatPeriod is the time until the next beat. A follower of a leader has next to no periodic work.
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

// noteCampaign sees each of the library's messages from a member.
func (e *election) noteCampaign(m *pb.Message) {
	from := ID(m.GetFrom())
	if m.GetType() == pb.MsgPreVote {
		e.campaigns[from] = e.n.now
	} else {
		delete(e.campaigns, from)
	}
}

// isCampaigning reports whether a member keeps asking for votes, which it does at least once in a timeout. It is alive
// then, even if its address does not lead to it.
func (e *election) isCampaigning(id ID) bool {
	at, asked := e.campaigns[id]
	return asked && e.n.now-at < 2*e.n.cfg.Timeout
}

// leaderChanged follows a change of consensus.leader.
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

// reported takes the report of a leader, and answers it.
func (e *election) reported(from ID, r *Report) {
	n := e.n
	n.raft.drain() // the heartbeat before the report may have named a new leader
	if n.raft == nil || from != n.raft.leader || r.Term != n.raft.hard.Term {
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
