package cluster

import (
	"slices"
	"time"

	"sigrun/internal/cluster/wire"
)

// transfers settles who has the slots at the end of an atomic migration (see package migration).
//
// In Valkey's protocol the source grants the slots, and the target claims them with a new epoch but
// without an election. So a failure at that moment can leave two claims in the cluster. Sigrun adds
// these rules, by which the loser has taken no write and the winner still has the keys:
//
//   - The target reserves the epoch of its claim, and tells a majority before it asks for the grant.
//     So any later election has a higher epoch, and a claim that nobody has heard loses against it.
//   - The target takes writes only when a majority has heard the claim. These voters then refuse a
//     replica of the source that still counts the slots as its own.
//   - The source keeps the grant in nodes.conf. Without a claim, it takes writes again only after a
//     majority has said that it knows none, and has heard a higher epoch from the source.
//   - The source deletes its keys only when its replicas have heard the claim.
//
// All of this uses ordinary heartbeats, so the other nodes need not know of it.
type transfers struct {
	c   *core
	net *network

	grants       []*grant       // slots offered by this node and not yet claimed
	releases     []*release     // slots that a target has claimed, but whose keys are still here
	reservations []*reservation // slots that this node is claiming as a target
}

// grant is slots that this node has offered to a target, and still owns.
type grant struct {
	slots   slotSet
	target  *node // nil after a restart
	givenAt instant
	stage   grantStage

	poll      *poll   // the current stage's poll, or nil
	waitUntil instant // earliest start of the next poll
	epoch     uint64  // currentEpoch when the last poll ended
}

// grantStage is how far a source has come in taking back a grant that nobody claims.
type grantStage uint8

const (
	offered   grantStage = iota // the migration waits for the claim
	revoked                     // the migration gave up; polling whether any node has seen a claim
	unclaimed                   // no claim found; polling again to rule out an election
	outbid                      // the source raised its epoch; waiting for a majority to see it
)

const (
	// outbidBy is how far a source raises its epoch to beat a late claim. A target that reserves no epoch, such as
	// Valkey, claims with the highest epoch it knows plus one.
	outbidBy = 3
	// electionTime is how long it may take from the votes until the voters hear of the winner.
	electionTime = time.Second
)

// release is granted slots that the target has claimed. Their keys stay until the poll is done.
type release struct {
	slots slotSet
	poll  *poll
}

// reservation is slots that this node is about to claim, or has just claimed.
type reservation struct {
	slots       slotSet
	source      *node
	epoch       uint64  // the epoch reserved for the claim
	pausedUntil instant // the source is certain to keep writes paused until then
	poll        *poll   // confirms the epoch, then the claim; nil once writes may begin
	claimed     bool
	disowned    bool // the source no longer claims the slots
}

// unconfirmed reports whether this node has claimed the slots, but may not take writes yet.
func (r *reservation) unconfirmed() bool { return r.claimed && r.poll != nil }

// unsettled returns the slots that take no writes, and whose keys must stay.
func (t *transfers) unsettled() slotSet {
	all := t.unconfirmedClaims()
	for _, g := range t.grants {
		all = all.Union(g.slots)
	}
	for _, r := range t.releases {
		all = all.Union(r.slots)
	}
	return all
}

func (t *transfers) unconfirmedClaims() slotSet {
	all := noSlots
	for _, r := range t.reservations {
		if r.unconfirmed() {
			all = all.Union(r.slots)
		}
	}
	return all
}

// granted returns the slots that a target may still win.
func (t *transfers) granted() slotSet {
	all := noSlots
	for _, g := range t.grants {
		if g.stage != outbid {
			all = all.Union(g.slots)
		}
	}
	return all
}

// disputed returns the slots that the other side of a migration may come to own. After a restart,
// source and target alike treat them as a grant that was revoked.
func (t *transfers) disputed() slotSet { return t.granted().Union(t.unconfirmedClaims()) }

// pauseTime is how long a source waits for the claim. Valkey waits as long.
func (t *transfers) pauseTime() time.Duration { return 2 * t.c.settings.ManualTimeout }

// grant offers slots to target. A nil target restores the disputed slots from nodes.conf after a restart, as a revoked
// grant.
func (t *transfers) grant(target *node, slots slotSet) {
	c := t.c
	g := &grant{slots: slots, target: target, givenAt: c.now, waitUntil: c.now + t.pauseTime()}
	if target == nil {
		g.stage = revoked
	}
	t.grants = append(t.grants, g)
	c.changed()
	c.saveBeforeSending()
}

// start restarts the full wait of grants restored from nodes.conf, because we don't know how much of it elapsed before
// the restart.
func (t *transfers) start() {
	for _, g := range t.grants {
		g.waitUntil = t.c.now + t.pauseTime()
	}
}

// owedTo returns the slots recently granted to n, on which its claim wins regardless of epoch. This holds only while n
// is certain to keep reasserting its claim; otherwise each side could yield to the other.
func (t *transfers) owedTo(n *node) slotSet {
	all := noSlots
	for _, g := range t.grants {
		recent := t.c.since(g.givenAt) < t.c.settings.ManualTimeout
		if g.target == n && g.stage == offered && recent {
			all = all.Union(g.slots)
		}
	}
	return all
}

// end reports that the migration of these slots is over, on either side.
func (t *transfers) end(slots slotSet) {
	for _, g := range t.grants {
		if g.stage == offered && g.slots.Overlaps(slots) {
			g.stage = revoked
		}
	}
	t.reservations = slices.DeleteFunc(t.reservations, func(r *reservation) bool {
		return !r.claimed && r.slots.Overlaps(slots)
	})
}

// onLost is called when winner has taken slots from this node. If they were granted, our replicas must learn of the new
// owner before the keys are deleted.
func (t *transfers) onLost(slots slotSet, winner *node) {
	me := t.c.myself
	if !slots.Overlaps(t.granted()) || winner.shard == me.shard {
		return
	}
	for _, r := range me.replicas {
		t.net.sendUpdate(r.out, winner)
	}
	heard := t.net.poll(noVoters, me.replicas...)
	t.releases = append(t.releases, &release{slots, heard})
}

// reserve reserves an epoch for claiming slots from source. It skips the next epoch, in which an unreachable replica
// may be requesting votes. Voters then reject that replica, so it retries with an epoch higher than the claim's instead
// of an equal one.
func (t *transfers) reserve(slots slotSet, source *node) {
	c := t.c
	c.raiseCurrentEpoch(c.currentEpoch + 2)
	r := &reservation{
		slots:       slots,
		source:      source,
		epoch:       c.currentEpoch,
		pausedUntil: c.now + t.pauseTime()*3/4, // a margin for clocks that drift
	}
	r.poll = t.net.poll(allVoters, t.witnesses(r)...)
	t.reservations = append(t.reservations, r)
}

// witnesses are the nodes that may come to own the slots of r, other than this one.
func (t *transfers) witnesses(r *reservation) []*node {
	return slices.Concat([]*node{r.source}, r.source.replicas, t.c.myself.replicas)
}

// openReservation returns the reservation of slots that have yet to be claimed, or nil.
func (t *transfers) openReservation(slots slotSet) *reservation {
	for _, r := range t.reservations {
		if !r.claimed && r.slots.Overlaps(slots) {
			return r
		}
	}
	return nil
}

// reserving reports whether a reservation for the slots is not safe to use yet. An election that
// began before it has a lower epoch, so the claim would undo its result.
func (t *transfers) reserving(slots slotSet) bool {
	r := t.openReservation(slots)
	if r == nil {
		return false
	}
	inElection := func(n *node) bool { return t.c.since(n.requestedVotesAt) < minVoteTime }
	return !r.poll.done() || slices.ContainsFunc(t.witnesses(r), inElection)
}

// claim takes the slots of a reservation.
func (t *transfers) claim(r *reservation) {
	c, me := t.c, t.c.myself
	wasVoter := me.isVoter()
	c.assign(r.slots, me)
	if r.epoch > max(me.epoch, r.source.epoch) {
		c.raiseEpoch(me, r.epoch)
		c.announce(atOnce)
	} else {
		c.bumpEpoch()
	}

	// The source can resume writes with a majority of the voters as they were before the claim, so poll that same set.
	earlierVoters := func(n *node) bool {
		if n == me {
			return wasVoter
		}
		sourceStillVotes := n == r.source && n.is(wire.Primary) && !r.disowned
		return n.isVoter() || sourceStillVotes
	}
	r.claimed = true
	r.poll = t.net.poll(earlierVoters, t.witnesses(r)...)
}

// onClaim is called when n announces that it serves exactly these slots. If n has granted some of them to us, it has
// not seen our claim yet, so we repeat the claim with a higher epoch.
func (t *transfers) onClaim(n *node, epoch uint64, slots slotSet) {
	c := t.c
	c.raiseCurrentEpoch(epoch)
	for _, r := range t.reservations {
		if r.source != n || !r.claimed || r.disowned {
			continue
		}
		switch {
		case !r.slots.Overlaps(slots):
			r.disowned = true
		case c.now < r.pausedUntil && epoch >= c.myself.epoch:
			c.bumpEpoch()
		}
	}
}

// review takes each transfer as far as it can go, and forgets those that are over.
func (t *transfers) review() {
	t.grants = slices.DeleteFunc(t.grants, t.advanceGrant)
	t.releases = slices.DeleteFunc(t.releases, t.advanceRelease)
	t.reservations = slices.DeleteFunc(t.reservations, t.advanceReservation)
}

func (t *transfers) advanceGrant(g *grant) (over bool) {
	c := t.c
	if kept := g.slots.Intersect(c.myself.slots); *kept != *g.slots {
		g.slots = kept
		c.changed()
	}

	switch {
	case g.slots.Empty():
		return true
	case g.stage == offered || c.now < g.waitUntil:
	case g.poll == nil:
		g.poll = t.pollVotersAndReplicas()
	case g.poll.done() && !c.paused:
		return t.nextStage(g)
	}
	return false
}

// nextStage advances g after a poll in which no node reported a claim.
func (t *transfers) nextStage(g *grant) (over bool) {
	c := t.c
	switch {
	case g.stage == outbid:
		c.noticef("Taking writes again for %d slot(s) that the target of a migration has not claimed.", g.slots.Len())
		c.changed()
		return true
	case g.stage == unclaimed && g.epoch == c.currentEpoch:
		c.raiseEpoch(c.myself, c.currentEpoch+outbidBy)
		c.announce(atOnce)
		g.stage = outbid
		g.poll = t.pollVotersAndReplicas()
	default: // raising our epoch would undo an election, so wait to see whether one is running
		g.stage = unclaimed
		g.poll = nil
		g.epoch = c.currentEpoch
		g.waitUntil = c.now + electionTime
	}
	return false
}

func (t *transfers) pollVotersAndReplicas() *poll {
	return t.net.poll(allVoters, t.c.myself.replicas...)
}

func (t *transfers) advanceRelease(r *release) (over bool) {
	if !r.poll.done() {
		return false
	}
	t.c.revisions.View++
	return true
}

func (t *transfers) advanceReservation(r *reservation) (over bool) {
	c := t.c
	if !r.claimed {
		return false
	}

	// After its pause, a source that has not heard the claim may be taking writes again.
	sourcePaused := c.now < r.pausedUntil
	sourceGone := r.source.is(wire.Failed|wire.Replica) || !c.contains(r.source)
	sourceTakesNoWrites := r.disowned || sourceGone || sourcePaused
	lost := !r.slots.Overlaps(c.myself.slots)
	if r.poll != nil && (lost || sourceTakesNoWrites && r.poll.done()) {
		r.poll = nil
		c.changed()
	}

	mustInsist := sourcePaused && !r.disowned && !lost // see onClaim
	return r.poll == nil && !mustInsist
}
