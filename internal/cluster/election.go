package cluster

import (
	"slices"
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/wire"
)

// election lets a replica stand for its primary, and a primary vote.
type election struct {
	c      *core
	net    *network
	health *detector
	slots  *ownership

	campaign campaign
	obstacle string // why this replica cannot stand, as last logged
}

// campaign is one attempt to be elected.
type campaign struct {
	against   *node // the primary; nil without a campaign
	plannedAt instant
	jitter    time.Duration
	startAt   instant
	repeated  bool // the last attempt split the vote

	epoch     uint64  // 0 until the votes are requested
	slots     slotSet // of the primary at that time
	voters    []*node
	contested bool // another replica has asked for votes in the same epoch
}

const maxDelayUnit = 500 * time.Millisecond

// delayUnit is about how long an election takes at worst. Candidates start that far apart.
func (e *election) delayUnit() time.Duration { return min(e.c.settings.NodeTimeout/30, maxDelayUnit) }

// voteTime is how long votes count.
func (e *election) voteTime() time.Duration { return max(2*e.c.settings.NodeTimeout, minVoteTime) }

func eligible(n *node) bool { return !n.failing() && !n.is(wire.NoFailover) }

// rank counts the siblings that should stand first. agreed says that all know of the failure,
// so their offsets are final.
func (e *election) rank() (rank int, agreed bool) {
	me, offset, agreed := e.c.myself, e.c.offset(), true
	for _, n := range me.primary.replicas {
		if n == me || n.is(wire.Failed|wire.NoFailover) {
			continue
		}
		if n.offset > offset || n.offset == offset && n.id < me.id {
			rank++
		}
		agreed = agreed && n.is(wire.PrimaryFailed)
	}
	return rank, agreed
}

// shardRank counts the shards that should hold their election first, because a voter has one
// vote per epoch for all of them.
func (e *election) shardRank() (rank int) {
	for _, n := range e.c.nodes {
		if n.failing() && n.votes() && n.shard < e.c.myself.shard && slices.ContainsFunc(n.replicas, eligible) {
			rank++
		}
	}
	return rank
}

// unfit returns why this replica's data rules out an automatic failover, or "".
func (e *election) unfit() string {
	c, s := e.c, &e.c.settings
	age := c.since(c.data.currentAt) - s.NodeTimeout - s.ReplPingPeriod
	switch {
	case (c.data.foreign || !c.data.HasHistory) && c.myself.primary.votes() && !s.EmptyFailover:
		return "This replica has none of its primary's data. To promote it anyway, send CLUSTER FAILOVER FORCE."
	case s.ValidityFactor > 0 && age/time.Duration(s.ValidityFactor) > s.NodeTimeout:
		return "Disconnected from primary for longer than allowed. Please check the 'cluster-replica-validity-factor' configuration option."
	}
	return ""
}

func (e *election) explain(obstacle string) {
	if obstacle != e.obstacle && obstacle != "" {
		e.c.noticef("Currently unable to failover: %s", obstacle)
	}
	e.obstacle = obstacle
}

// due reports whether this replica should replace its primary without being asked.
func (e *election) due() bool {
	c := e.c
	emptied := c.data.Refusing && c.data.currentAt != 0
	if c.settings.NoFailover || !c.myself.primary.is(wire.Failed) && !emptied {
		e.obstacle = ""
		return false
	}
	obstacle := e.unfit()
	if obstacle != "" {
		e.explain(obstacle)
	}
	return obstacle == ""
}

// advance takes the campaign as far as it can go. manual says that an operator wants it now.
func (e *election) advance(manual bool) {
	c, k, primary := e.c, &e.campaign, e.c.myself.primary
	if primary == nil || !manual && !e.due() {
		*k = campaign{}
		return
	}
	switch age := c.since(k.startAt); {
	case k.against != primary || k.epoch != 0 && age > 2*e.voteTime():
		e.plan(manual, false)
	case k.epoch == 0:
	case age <= e.voteTime() && len(k.voters) >= e.health.quorum:
		c.noticef("Failover election won: I'm the new primary.")
		c.noticef("configEpoch set to %d after successful failover", k.epoch)
		e.slots.succeed(k.epoch)
		*k = campaign{}
		return
	case k.slots != primary.slots && age > maxDelayUnit:
		e.plan(manual, true) // voters refuse a candidate that has missed a migration, and tell it of that
	case (k.contested || c.currentEpoch > k.epoch) && age > maxDelayUnit+k.jitter:
		e.plan(manual, true) // the missing votes have gone elsewhere
	case age > e.voteTime():
		e.explain("Failover attempt expired.")
	}
	if k.epoch == 0 {
		e.startIfDue(manual)
	}
}

func (e *election) plan(manual, repeated bool) {
	c, k := e.c, &e.campaign
	*k = campaign{against: c.myself.primary, plannedAt: c.now, startAt: c.now, repeated: repeated,
		jitter: time.Duration(e.c.intn(int(e.delayUnit()) + 1))}
	rank, shardRank := 0, 0
	if !manual {
		rank, _ = e.rank()
		shardRank = e.shardRank()
		k.startAt += e.delay(rank, shardRank)
	}
	c.noticef("Start of election delayed for %d milliseconds (rank #%d, primary rank #%d, offset %d).",
		(k.startAt - c.now).Milliseconds(), rank, shardRank, c.offset())
	e.net.tell(k.against.replicas)
}

func (e *election) delay(rank, shardRank int) time.Duration {
	delay := e.delayUnit()*time.Duration(1+2*rank+shardRank) + e.campaign.jitter
	if e.c.offset() == 0 {
		delay += maxDelayUnit
	}
	return delay
}

func (e *election) startIfDue(manual bool) {
	c, k := e.c, &e.campaign
	rank, agreed := e.rank()
	shardRank := e.shardRank()
	k.startAt = max(k.startAt, k.plannedAt+e.delay(rank, shardRank))
	best := rank == 0 && shardRank == 0 && agreed && c.offset() != 0 && !k.repeated
	switch {
	case manual:
	case best:
		c.noticef("This is the best ranked replica and can initiate the election immediately.")
	case c.now < k.startAt:
		return
	}
	c.raiseCurrentEpoch(c.currentEpoch + 1)
	k.epoch, k.slots, k.startAt = c.currentEpoch, k.against.slots, c.now
	c.noticef("Starting a failover election for epoch %d, node config epoch is %d", k.epoch, k.against.epoch)
	p := e.net.packet(wire.AuthRequest)
	// A fresh FAIL may not have reached the voters yet. An old one may no longer be true.
	if manual || c.data.Refusing || best && c.since(k.against.failedAt) < maxDelayUnit {
		p.Marks |= wire.ForceAck
	}
	e.net.broadcast(p)
}

// onClaim ends a campaign that a primary's epoch has overtaken. The next one begins at once.
func (e *election) onClaim(sender *node) {
	if k := &e.campaign; k.epoch != 0 && sender.epoch >= k.epoch {
		e.c.noticef("Node %s has claimed epoch %d. Resetting the election for epoch %d.", sender, sender.epoch, k.epoch)
		*k = campaign{}
	}
}

func (e *election) onVote(voter *node, p *wire.Packet) {
	if k := &e.campaign; k.epoch != 0 && p.CurrentEpoch == k.epoch && voter.votes() && !slices.Contains(k.voters, voter) {
		k.voters = append(k.voters, voter)
	}
}

func (e *election) onRequest(l *Link, candidate *node, p *wire.Packet) {
	c := e.c
	if candidate.is(wire.Replica) {
		candidate.stoodAt = c.now
	}
	if p.CurrentEpoch == e.campaign.epoch {
		e.campaign.contested = true
	}
	if !c.myself.votes() {
		return
	}
	if objection := e.object(l, candidate, p); objection != "" {
		c.warnf("Failover auth denied to %s for epoch %d: %s", candidate, p.CurrentEpoch, objection)
		return
	}
	invariant.Assert(c.lastVoteEpoch < c.currentEpoch, "cluster: a second vote in one epoch")
	c.lastVoteEpoch = c.currentEpoch
	c.promise()
	if candidate.connected() {
		l = candidate.out
	}
	e.net.send(l, e.net.packet(wire.AuthAck))
	c.noticef("Failover auth granted to %s for epoch %d", candidate, c.currentEpoch)
}

// object returns why candidate gets no vote, or "". It corrects an outdated candidate over l.
func (e *election) object(l *Link, candidate *node, p *wire.Packet) string {
	switch c := e.c; {
	case c.down && c.since(e.health.startedAt) < startDelay && candidate.primary != c.myself:
		return "it is not safe to vote so soon after the start"
	case p.CurrentEpoch < c.currentEpoch:
		return "that epoch is over"
	case c.lastVoteEpoch == c.currentEpoch:
		return "already voted for that epoch"
	case candidate.is(wire.Primary):
		return "it is a primary node"
	case candidate.primary == nil:
		return "I don't know its primary"
	case !candidate.primary.is(wire.Failed) && p.Marks&wire.ForceAck == 0 && (candidate.primary != c.myself || !c.data.lost):
		return "its primary is up"
	case e.slots.correct(l, candidate.primary, p):
		return "its slots have an owner with a newer epoch"
	}
	return ""
}
