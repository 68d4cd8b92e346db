package cluster

import (
	"maps"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/wire"
)

// detector decides which nodes have failed, and whether this node may serve clients.
//
// It has the two stages of the Redis Cluster specification ("Failure detection"). A node that leaves
// a ping unanswered for the node timeout is a suspect (PFAIL). That is only this node's opinion, and
// gossip spreads it as a report. When a majority of the voters has reported a suspect recently, it
// has failed (FAIL). The node that notices tells all others, which believe it without a check.
// Only FAIL starts an election.
type detector struct {
	c   *core
	net *network

	quorum    int // size of a majority of the voters, updated by assess
	startedAt instant
	cutOffAt  instant // when a majority was last out of reach
	downUntil instant // a primary stays down until then, to learn whether it was replaced
}

// These times are Valkey's.
const (
	// startDelay is how long a primary neither serves nor votes after its start.
	startDelay = 2 * time.Second
	// After a partition, a primary waits for the node timeout, but within these bounds.
	minRejoinDelay = 500 * time.Millisecond
	maxRejoinDelay = 5 * time.Second
	// A report of a failure counts for this many node timeouts.
	reportTimeouts = 2
	// A primary with slots stays FAIL for this many node timeouts, so that an election can finish.
	failTimeouts = 2
)

// Why the cluster is down, for the log.
const (
	inMinority   = "I am part of a minority partition."
	slotUnserved = "At least one hash slot is not served by any available node. " +
		"Please check the 'cluster-require-full-coverage' configuration."
)

// check suspects n if it has been silent for too long, and passes the suspicion on.
func (d *detector) check(n *node) {
	c := d.c
	timedOut := n.pingSent != 0 && c.since(max(n.pingSent, n.heardAt)) > c.settings.NodeTimeout
	if timedOut && !n.failing() {
		c.noticef("NODE %s possibly failing.", n)
		n.flags |= wire.Suspected
	}
	d.failIfMajorityAgrees(n)
	if n.is(wire.Suspected) {
		d.net.suspects = append(d.net.suspects, n)
	}

	// Random gossip takes seconds to gather a majority, and in a large cluster the first reports
	// may expire meanwhile. So each voter reports directly to the nodes that have to act.
	needsFailover := n.failing() && n.isVoter()
	if needsFailover && c.myself.isVoter() && c.since(n.reportedAt) > c.settings.NodeTimeout/2 {
		n.reportedAt = c.now
		d.net.sendPongs(n.replicas, n)
	}
}

// onReport records what a voter says about n.
func (d *detector) onReport(voter, n *node, failing bool) {
	_, reportedBefore := n.reports[voter]
	switch {
	case failing && !n.is(wire.Failed):
		if n.reports == nil {
			n.reports = map[*node]instant{}
		}
		n.reports[voter] = d.c.now
		if !reportedBefore {
			d.c.noticef("Node %s reported node %s as not reachable.", voter, n)
		}
		d.failIfMajorityAgrees(n)
	case !failing && reportedBefore:
		delete(n.reports, voter)
		d.c.noticef("Node %s reported node %s is back online.", voter, n)
	}
}

// countReports drops the reports about n that no longer count, and returns how many are left.
func (d *detector) countReports(n *node) int {
	if len(n.reports) > 0 {
		maps.DeleteFunc(n.reports, func(voter *node, at instant) bool {
			return !voter.isVoter() || d.c.since(at) > reportTimeouts*d.c.settings.NodeTimeout
		})
	}
	return len(n.reports)
}

// failIfMajorityAgrees turns PFAIL into FAIL.
func (d *detector) failIfMajorityAgrees(n *node) {
	if !n.is(wire.Suspected) {
		return
	}
	needed := d.quorum
	if d.c.myself.isVoter() {
		needed-- // this node's own PFAIL counts as a report
	}
	// The first test spares a walk over the reports while there are too few anyway.
	if len(n.reports) >= needed && d.countReports(n) >= needed {
		d.c.noticef("Marking node %s as failing (quorum reached).", n)
		d.markFailed(n)
		d.broadcastFail(n)
	}
}

func (d *detector) markFailed(n *node) {
	n.flags = n.flags&^wire.Suspected | wire.Failed
	n.failedAt = d.c.now
	d.c.changed()
}

func (d *detector) broadcastFail(n *node) {
	p := d.net.packet(wire.Fail)
	p.Failing = n.id
	d.net.broadcast(p)
}

func (d *detector) onFail(sender *node, id string) {
	if n := d.c.member(id); n != nil && !n.is(wire.Myself|wire.Failed) {
		d.c.noticef("FAIL message received from %s about %s", sender, n)
		d.markFailed(n)
	}
}

// onPong clears PFAIL, and also FAIL unless an election may be under way.
func (d *detector) onPong(n *node) {
	c := d.c
	n.pongAt = c.now
	n.pingSent = 0
	n.unanswered = false
	n.flags &^= wire.Suspected | wire.MustMeet

	mayBeReplaced := n.isVoter() && c.since(n.failedAt) <= failTimeouts*c.settings.NodeTimeout
	if n.is(wire.Failed) && !mayBeReplaced {
		c.noticef("Clear FAIL state for node %s: it is reachable again.", n)
		n.flags &^= wire.Failed
		c.changed()
	}
}

// voterCount holds the counts of voters (primaries with slots) that determine cluster_state.
type voterCount struct {
	all         int
	reachable   int // neither PFAIL nor FAIL
	servedSlots int // slots owned by voters that are not FAIL
}

func (d *detector) countVoters() (count voterCount) {
	for _, n := range d.c.nodes {
		if !n.isVoter() {
			continue
		}
		count.all++
		if !n.is(wire.Failed) {
			count.servedSlots += n.slotCount
		}
		if !n.failing() {
			count.reachable++
		}
	}
	return count
}

// assess updates cluster_state. The cluster is down for a node that cannot reach a majority of the
// voters, and with cluster-require-full-coverage also while a slot has no living owner.
func (d *detector) assess() {
	c := d.c
	voters := d.countVoters()
	d.quorum = voters.all/2 + 1

	reason := ""
	switch {
	case voters.all > 0 && voters.reachable < d.quorum:
		reason = inMinority
		rejoinDelay := min(max(c.settings.NodeTimeout, minRejoinDelay), maxRejoinDelay)
		d.cutOffAt = c.now
		d.downUntil = max(d.downUntil, c.now+rejoinDelay)
	case voters.all == 0, c.settings.FullCoverage && voters.servedSlots < hashslot.Slots:
		reason = slotUnserved
	}

	mayBeReplaced := c.myself.is(wire.Primary) && (c.now < d.downUntil || c.data.lost)
	down := reason != "" || c.down && mayBeReplaced
	if down == c.down {
		return
	}
	c.revisions.View++
	c.down = down
	if down {
		c.warnf("Cluster state changed: fail")
		c.warnf("Cluster is currently down: %s", reason)
	} else {
		c.noticef("Cluster state changed: ok")
	}
}
