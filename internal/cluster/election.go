package cluster

import (
	"cmp"
	"slices"
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/wire"
)

// election implements both sides of a failover election: the replica's campaign and the primaries' voting.
//
// It follows the Redis Cluster specification ("Replica election and promotion"), whose epochs work
// like the terms of Raft. When its primary is FAIL, a replica waits for a time that grows with its
// rank, so the one with the most data goes first. It then raises the currentEpoch and asks all nodes
// for their votes. Each voter has one vote per epoch, which it saves before it answers. With a
// majority, the replica claims the slots of its primary with that epoch, which beats all older claims.
//
// Two refinements are Valkey's. Shards whose primaries fail together take turns, and a replica that
// is sure to rank first does not wait at all.
type election struct {
	c         *core
	net       *network
	detector  *detector
	ownership *ownership

	campaign      campaign
	blockedReason string // why this replica cannot be elected, as last logged
}

// campaign is one attempt to be elected. The zero value means none.
type campaign struct {
	primary   *node // the node to replace
	plannedAt instant
	jitter    time.Duration // a random part of the delay, which keeps candidates apart
	startAt   instant       // when the votes are, or were, requested
	isRetry   bool          // the previous attempt was abandoned as unwinnable

	epoch     uint64  // 0 until the votes are requested
	slots     slotSet // the primary's slots when the votes were requested
	voters    []*node // who has voted for this node
	contested bool    // another replica has asked for votes in the same epoch
}

func (cp *campaign) requestedVotes() bool { return cp.epoch != 0 }

const (
	maxDelayUnit = 500 * time.Millisecond
	// delayUnitsPerTimeout shortens the delays where the node timeout is below the default of 15 s.
	delayUnitsPerTimeout = 30
	// minVoteTime is the lower bound of the election timeout.
	minVoteTime = 2 * time.Second
)

// Log messages that explain why a replica does not start an election.
const (
	hasNoData    = "This replica has none of its primary's data. To promote it anyway, send CLUSTER FAILOVER FORCE."
	hasStaleData = "Disconnected from primary for longer than allowed. " +
		"Please check the 'cluster-replica-validity-factor' configuration option."
)

// delayUnit is about how long an election takes at worst. Candidates start that far apart.
func (e *election) delayUnit() time.Duration {
	return min(e.c.settings.NodeTimeout/delayUnitsPerTimeout, maxDelayUnit)
}

// voteTime is the election timeout: how long a candidate accepts votes after requesting them.
func (e *election) voteTime() time.Duration { return max(2*e.c.settings.NodeTimeout, minVoteTime) }

// eligible reports whether a replica could take over.
func eligible(n *node) bool { return !n.failing() && !n.is(wire.NoFailover) }

// rank counts the other replicas of the shard that should run first. final says that all of them
// know of the failure, so their offsets no longer change.
func (e *election) rank() (rank int, final bool) {
	me := e.c.myself
	offset := e.c.offset()
	final = true
	for _, n := range me.primary.replicas {
		if n == me || n.is(wire.Failed|wire.NoFailover) {
			continue
		}
		order := cmp.Or(
			cmp.Compare(offset, n.offset), cmp.Compare(n.priority, e.c.settings.Priority), cmp.Compare(n.id, me.id))
		if order < 0 {
			rank++
		}
		final = final && n.is(wire.PrimaryFailed)
	}
	return rank, final
}

// shardRank counts the shards that should hold their election first, because a voter has one
// vote per epoch for all of them.
func (e *election) shardRank() (rank int) {
	for _, n := range e.c.nodes {
		needsElection := n.failing() && n.isVoter() && slices.ContainsFunc(n.replicas, eligible)
		if needsElection && n.shard < e.c.myself.shard {
			rank++
		}
	}
	return rank
}

// dataProblem returns why this replica's data rules out an automatic failover, or "".
func (e *election) dataProblem() string {
	c, s := e.c, &e.c.settings
	empty := c.data.foreign || !c.data.HasHistory
	if empty && c.myself.primary.isVoter() && !s.EmptyFailover {
		return hasNoData
	}

	// Noticing the failure takes a timeout, and a healthy link may be silent for a ping period.
	age := c.since(c.data.currentAt) - s.NodeTimeout - s.ReplPingPeriod
	// Dividing cannot overflow, as multiplying the timeout could.
	if s.ValidityFactor > 0 && age/time.Duration(s.ValidityFactor) > s.NodeTimeout {
		return hasStaleData
	}
	return ""
}

// logBlockedReason logs why this replica cannot take over, unless it has just done so.
func (e *election) logBlockedReason(blockedReason string) {
	if blockedReason != e.blockedReason {
		e.c.noticef("Currently unable to failover: %s", blockedReason)
	}
	e.blockedReason = blockedReason
}

// due reports whether this replica should replace its primary without being asked.
func (e *election) due() bool {
	c := e.c
	primaryIsEmpty := c.data.Refusing && c.data.currentAt != 0
	needed := c.myself.primary.is(wire.Failed) || primaryIsEmpty
	if !needed || c.settings.NoFailover {
		e.blockedReason = ""
		return false
	}
	if problem := e.dataProblem(); problem != "" {
		e.logBlockedReason(problem)
		return false
	}
	return true
}

// advance takes the campaign as far as it can go. manual says that an operator wants it now.
func (e *election) advance(manual bool) {
	c, cp := e.c, &e.campaign
	primary := c.myself.primary
	if primary == nil || !manual && !e.due() {
		e.endCampaign()
		return
	}

	age := c.since(cp.startAt)
	switch {
	case cp.primary != primary, cp.requestedVotes() && age > 2*e.voteTime():
		e.plan(manual, false)
	case !cp.requestedVotes():
	case age <= e.voteTime() && len(cp.voters) >= e.detector.quorum:
		e.win()
		return
	case e.cannotWin(age):
		e.plan(manual, true)
	case age > e.voteTime():
		e.logBlockedReason("Failover attempt expired.")
	}
	if !cp.requestedVotes() {
		e.startIfDue(manual)
	}
}

func (e *election) endCampaign() { e.campaign = campaign{} }

func (e *election) win() {
	epoch := e.campaign.epoch
	e.c.noticef("Failover election won: I'm the new primary.")
	e.c.noticef("configEpoch set to %d after successful failover", epoch)
	e.ownership.replacePrimary(epoch)
	e.endCampaign()
}

// cannotWin reports whether the votes that are still missing at this age will never come. The
// specification would wait for four node timeouts before the next attempt.
func (e *election) cannotWin(age time.Duration) bool {
	cp := &e.campaign
	// Voters reject a candidate that has missed a slot migration, and send it an UPDATE.
	missedMigration := cp.slots != cp.primary.slots
	splitVote := cp.contested || e.c.currentEpoch > cp.epoch
	if missedMigration && age > maxDelayUnit {
		return true
	}
	return splitVote && age > maxDelayUnit+cp.jitter
}

// plan schedules a campaign. It sends this replica's offset to the shard's other replicas, so that they can rank
// themselves.
func (e *election) plan(manual, isRetry bool) {
	c, cp := e.c, &e.campaign
	*cp = campaign{
		primary:   c.myself.primary,
		plannedAt: c.now,
		startAt:   c.now,
		isRetry:   isRetry,
		jitter:    time.Duration(c.intn(int(e.delayUnit()) + 1)),
	}

	rank, shardRank := 0, 0
	if !manual {
		rank, _ = e.rank()
		shardRank = e.shardRank()
		cp.startAt += e.delay(rank, shardRank)
	}
	c.noticef("Start of election delayed for %d milliseconds (rank #%d, primary rank #%d, offset %d).",
		(cp.startAt - c.now).Milliseconds(), rank, shardRank, c.offset())
	e.net.sendPongs(cp.primary.replicas)
}

// delay is how long a candidate waits. The first unit lets the FAIL reach the voters.
func (e *election) delay(rank, shardRank int) time.Duration {
	units := 1 + 2*rank + shardRank
	delay := time.Duration(units)*e.delayUnit() + e.campaign.jitter
	if e.c.offset() == 0 {
		delay += maxDelayUnit // a replica with data may not have announced its offset yet
	}
	return delay
}

// startIfDue asks for the votes once the delay is over. The ranks may have got worse since plan.
func (e *election) startIfDue(manual bool) {
	c, cp := e.c, &e.campaign
	rank, final := e.rank()
	shardRank := e.shardRank()
	cp.startAt = max(cp.startAt, cp.plannedAt+e.delay(rank, shardRank))

	ranksFirst := rank == 0 && shardRank == 0 && final
	best := ranksFirst && c.offset() != 0 && !cp.isRetry
	switch {
	case manual:
	case best:
		c.noticef("This is the best ranked replica and can initiate the election immediately.")
	case c.now < cp.startAt:
		return
	}

	// Force the vote if the FAIL is so recent that the voters may not have it yet. Don't force it for an old FAIL, as
	// the primary may have recovered.
	aheadOfFail := best && c.since(cp.primary.failedAt) < maxDelayUnit
	e.requestVotes(manual || c.data.Refusing || aheadOfFail)
}

// requestVotes opens a new epoch. With force, a voter need not regard the primary as failed.
func (e *election) requestVotes(force bool) {
	c, cp := e.c, &e.campaign
	c.raiseCurrentEpoch(c.currentEpoch + 1)
	cp.epoch = c.currentEpoch
	cp.slots = cp.primary.slots
	cp.startAt = c.now
	c.noticef("Starting a failover election for epoch %d, node config epoch is %d", cp.epoch, cp.primary.epoch)

	p := e.net.packet(wire.AuthRequest)
	if force {
		p.Marks |= wire.ForceAck
	}
	e.net.broadcast(p)
}

// onClaim cancels the campaign if sender, a primary, has reached the campaign's epoch. A new campaign begins at once.
func (e *election) onClaim(sender *node) {
	cp := &e.campaign
	if cp.requestedVotes() && sender.epoch >= cp.epoch {
		e.c.noticef("Node %s has claimed epoch %d. Resetting the election for epoch %d.",
			sender, sender.epoch, cp.epoch)
		e.endCampaign()
	}
}

func (e *election) onVote(voter *node, p *wire.Packet) {
	cp := &e.campaign
	forThisCampaign := cp.requestedVotes() && p.CurrentEpoch == cp.epoch
	if forThisCampaign && voter.isVoter() && !slices.Contains(cp.voters, voter) {
		cp.voters = append(cp.voters, voter)
	}
}

// onVoteRequest votes for candidate if this node can. A refusal gets no packet.
func (e *election) onVoteRequest(l *Link, candidate *node, p *wire.Packet) {
	c := e.c
	if candidate.is(wire.Replica) {
		candidate.requestedVotesAt = c.now
	}
	if p.CurrentEpoch == e.campaign.epoch {
		e.campaign.contested = true
	}
	if !c.myself.isVoter() {
		return
	}
	if objection := e.objection(l, candidate, p); objection != "" {
		c.warnf("Failover auth denied to %s for epoch %d: %s", candidate, p.CurrentEpoch, objection)
		return
	}

	invariant.Assert(c.lastVoteEpoch < c.currentEpoch, "cluster: a second vote in one epoch")
	c.lastVoteEpoch = c.currentEpoch
	c.saveBeforeSending()
	if candidate.connected() {
		l = candidate.out
	}
	e.net.send(l, e.net.packet(wire.AuthAck))
	c.noticef("Failover auth granted to %s for epoch %d", candidate, c.currentEpoch)
}

// objection returns why candidate gets no vote, or "". It corrects an outdated candidate over l.
func (e *election) objection(l *Link, candidate *node, p *wire.Packet) string {
	c := e.c
	justStarted := c.down && c.since(e.detector.startedAt) < startDelay
	isOurReplica := candidate.primary == c.myself
	// A primary that has lost its data wants to be replaced.
	needsNoFail := p.Marks&wire.ForceAck != 0 || isOurReplica && c.data.lost

	switch {
	case justStarted && !isOurReplica:
		return "it is not safe to vote so soon after the start"
	case p.CurrentEpoch < c.currentEpoch:
		return "that epoch is over"
	case c.lastVoteEpoch == c.currentEpoch:
		return "already voted for that epoch"
	case candidate.is(wire.Primary):
		return "it is a primary node"
	case candidate.primary == nil:
		return "I don't know its primary"
	case !candidate.primary.is(wire.Failed) && !needsNoFail:
		return "its primary is up"
	}
	if outdated := e.ownership.correct(l, candidate.primary, p); outdated {
		return "its slots have an owner with a newer epoch"
	}
	return ""
}
