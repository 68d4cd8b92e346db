package cluster

import (
	"slices"

	"sigrun/internal/cluster/wire"
)

// handover is a failover in which the primary takes part.
//
// For CLUSTER FAILOVER, the replica sends MFSTART. The primary holds writes back and announces its
// offset. The replica stands once it has reached that offset, so no write is lost.
//
// A primary that has restarted without its data declares itself failed, so that a replica takes
// over instead of copying the empty data set.
type handover struct {
	c      *core
	net    *network
	health *detector

	peer      *node // the other side of a manual failover; nil without one
	asPrimary bool
	deadline  instant
	target    int64 // the offset of the paused primary; -1 until it is known
	forced    bool  // the replica stands without catching up

	resigned bool
}

// request begins a manual failover on a replica.
func (h *handover) request(forced bool) {
	c := h.c
	h.peer, h.deadline, h.target, h.forced = c.myself.primary, c.now+c.settings.ManualTimeout, -1, forced
	h.asPrimary = false
	if !forced {
		h.net.send(h.peer.out, h.net.packet(wire.ManualStart))
	}
}

// onRequest begins a manual failover on a primary. The pause lasts twice as long as the replica
// tries, so that the news of a late victory still arrives in time.
func (h *handover) onRequest(replica *node) {
	c := h.c
	if replica.primary != c.myself || !c.myself.is(wire.Primary) {
		return
	}
	if c.paused && replica != h.peer && h.deadline-c.now > c.settings.ManualTimeout {
		c.noticef("Manual failover requested by replica %s, but one to %s is in progress.", replica, h.peer)
		return
	}
	c.noticef("Manual failover requested by replica %s.", replica)
	h.peer, h.deadline, h.asPrimary, c.paused = replica, c.now+2*c.settings.ManualTimeout, true, true
	h.sendOffset()
}

func (h *handover) sendOffset() {
	if h.c.paused && h.c.data.WritesHeld {
		h.net.ping(h.peer)
	}
}

func (h *handover) onPaused(sender *node, offset int64) {
	if h.standing() && sender == h.peer && offset > h.target {
		h.target = offset
		h.c.noticef("Received replication offset for paused primary manual failover: %d", offset)
	}
}

// standing reports whether this replica is in a manual failover.
func (h *handover) standing() bool {
	return h.peer != nil && h.peer == h.c.myself.primary && !h.asPrimary
}

// ready reports whether this replica may ask for votes.
func (h *handover) ready() bool {
	d := &h.c.data
	return h.standing() && (h.forced || d.LinkUp && d.Offset == h.target)
}

// review ends a manual failover that is done or has timed out.
func (h *handover) review() {
	switch c := h.c; {
	case h.peer == nil:
	case h.asPrimary && !c.paused || !h.asPrimary && !h.standing():
		h.peer = nil
	case c.now > h.deadline:
		c.warnf("Manual failover timed out.")
		h.peer, c.paused = nil, false
	}
}

// resignIfEmpty offers the slots of a primary without data to its replicas, for a limited time.
func (h *handover) resignIfEmpty() {
	c, me := h.c, h.c.myself
	if !c.data.lost {
		return
	}
	hasData := slices.ContainsFunc(me.replicas, func(r *node) bool { return eligible(r) && r.offset > 0 })
	unknown := slices.ContainsFunc(me.replicas, func(r *node) bool { return r.unanswered })
	switch age := c.since(h.health.startedAt); {
	case hasData && age < startDelay+c.settings.NodeTimeout:
		if !h.resigned {
			c.warnf("This primary has started without data, but a replica still has it. Asking for a failover.")
		}
		h.resigned = true
		h.health.declareFailed(me)
	case !unknown || age > startDelay:
		c.data.lost = false
	}
}
