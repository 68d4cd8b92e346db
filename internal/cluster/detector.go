package cluster

import (
	"maps"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/wire"
)

// detector decides which nodes have failed, and whether this node may serve clients.
type detector struct {
	c   *core
	net *network

	quorum    int // a majority of the voters, as of the last assess
	startedAt instant
	cutOffAt  instant // when a majority was last out of reach
	downUntil instant // a primary waits this long for news that it was replaced
}

const (
	startDelay     = 2 * time.Second // a primary neither serves nor votes so soon after its start
	minRejoinDelay = 500 * time.Millisecond
	maxRejoinDelay = 5 * time.Second
	minVoteTime    = 2 * time.Second // votes count for at least so long
)

// watch suspects n if it has been silent for too long.
func (d *detector) watch(n *node) {
	c := d.c
	if !n.failing() && n.pingSent != 0 && c.since(max(n.pingSent, n.heardAt)) > c.settings.NodeTimeout {
		c.noticef("NODE %s possibly failing.", n)
		n.flags |= wire.Suspected
	}
	d.confirm(n)
	if n.is(wire.Suspected) {
		d.net.suspects = append(d.net.suspects, n)
	}
	// Random gossip takes seconds to gather a majority, and in a large cluster the first reports
	// may expire meanwhile. So each voter reports directly to the nodes that have to act.
	if n.failing() && n.votes() && c.myself.votes() && c.since(n.alertedAt) > c.settings.NodeTimeout/2 {
		n.alertedAt = c.now
		d.net.tell(n.replicas, n)
	}
}

// report records what a voter says about n.
func (d *detector) report(voter, n *node, failing bool) {
	switch _, known := n.reports[voter]; {
	case failing && !n.is(wire.Failed):
		if n.reports == nil {
			n.reports = map[*node]instant{}
		}
		n.reports[voter] = d.c.now
		if !known {
			d.c.noticef("Node %s reported node %s as not reachable.", voter, n)
		}
		d.confirm(n)
	case !failing && known:
		delete(n.reports, voter)
		d.c.noticef("Node %s reported node %s is back online.", voter, n)
	}
}

// countReports returns how many other voters have recently reported n.
func (d *detector) countReports(n *node) int {
	if len(n.reports) > 0 {
		maps.DeleteFunc(n.reports, func(voter *node, at instant) bool {
			return !voter.votes() || d.c.since(at) > 2*d.c.settings.NodeTimeout
		})
	}
	return len(n.reports)
}

// confirm declares a suspect failed if a majority agrees.
func (d *detector) confirm(n *node) {
	needed := d.quorum
	if d.c.myself.votes() {
		needed--
	}
	if n.is(wire.Suspected) && len(n.reports) >= needed && d.countReports(n) >= needed {
		d.c.noticef("Marking node %s as failing (quorum reached).", n)
		d.markFailed(n)
		d.declareFailed(n)
	}
}

func (d *detector) markFailed(n *node) {
	n.flags, n.failedAt = n.flags&^wire.Suspected|wire.Failed, d.c.now
	d.c.changed()
}

func (d *detector) declareFailed(n *node) {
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

// onPong clears the suspicion of n. A failed primary with slots stays failed for a while, so
// that an election under way can finish.
func (d *detector) onPong(n *node) {
	c := d.c
	n.pongAt, n.pingSent, n.unanswered = c.now, 0, false
	n.flags &^= wire.Suspected | wire.MustMeet
	if n.is(wire.Failed) && (!n.votes() || c.since(n.failedAt) > 2*c.settings.NodeTimeout) {
		c.noticef("Clear FAIL state for node %s: it is reachable again.", n)
		n.flags &^= wire.Failed
		c.changed()
	}
}

// census counts the voters.
type census struct {
	voters    int
	reachable int // not failing
	served    int // slots whose owner has not failed
}

func (d *detector) count() (s census) {
	c := d.c
	for _, n := range c.nodes {
		if !n.votes() {
			continue
		}
		s.voters++
		if !n.is(wire.Failed) {
			s.served += n.slotCount
		}
		if !n.failing() {
			s.reachable++
		}
	}
	return s
}

// assess updates cluster_state.
func (d *detector) assess() {
	c, s := d.c, d.count()
	d.quorum = s.voters/2 + 1
	reason, delay := "", time.Duration(0)
	switch {
	case s.voters > 0 && s.reachable < d.quorum:
		reason, delay = "I am part of a minority partition.", min(max(c.settings.NodeTimeout, minRejoinDelay), maxRejoinDelay)
	case s.voters == 0 || c.settings.FullCoverage && s.served < hashslot.Slots:
		reason = "At least one hash slot is not served by any available node. Please check the 'cluster-require-full-coverage' configuration."
	}
	if delay > 0 {
		d.cutOffAt, d.downUntil = c.now, max(d.downUntil, c.now+delay)
	}
	down := reason != "" || c.down && c.myself.is(wire.Primary) && (c.now < d.downUntil || c.data.lost)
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
