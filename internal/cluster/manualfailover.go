package cluster

import (
	"slices"

	"sigrun/internal/cluster/wire"
)

// manualFailover is a failover in which the primary takes part.
//
// CLUSTER FAILOVER works as in Valkey. The replica sends MFSTART. The primary holds writes back, and
// announces its offset in heartbeats that are marked as paused. The replica asks for votes once it
// has reached that offset, so no write is lost. With FORCE it asks at once.
//
// In Sigrun, a primary that has restarted without its data also declares itself failed, so that a
// replica takes over instead of copying the empty data set.
type manualFailover struct {
	c        *core
	net      *network
	detector *detector

	peer      *node // the other side; nil without a manual failover
	asPrimary bool
	deadline  instant
	target    int64 // the offset of the paused primary, or unknownOffset
	forced    bool  // the replica does not catch up first

	resigned bool // this primary has logged that it has no data
}

const unknownOffset = -1

// request begins a manual failover on a replica.
func (f *manualFailover) request(forced bool) {
	c := f.c
	f.peer = c.myself.primary
	f.asPrimary = false
	f.deadline = c.now + c.settings.ManualTimeout
	f.target = unknownOffset
	f.forced = forced
	if !forced {
		f.net.send(f.peer.out, f.net.packet(wire.ManualStart))
	}
}

// onRequest begins a manual failover on a primary. Writes are paused for twice the replica's timeout, so that the
// primary learns of a last-moment election win before it resumes them.
func (f *manualFailover) onRequest(replica *node) {
	c := f.c
	if replica.primary != c.myself || !c.myself.is(wire.Primary) {
		return
	}
	peerStillTries := c.paused && f.deadline-c.now > c.settings.ManualTimeout
	if peerStillTries && replica != f.peer {
		c.noticef("Manual failover requested by replica %s, but one to %s is in progress.", replica, f.peer)
		return
	}

	c.noticef("Manual failover requested by replica %s.", replica)
	f.peer = replica
	f.asPrimary = true
	f.deadline = c.now + 2*c.settings.ManualTimeout
	c.paused = true
	f.sendOffset()
}

// sendOffset sends the replica the offset that it must catch up to. It does nothing until writes have stopped.
func (f *manualFailover) sendOffset() {
	if f.c.offsetIsFinal() {
		f.net.ping(f.peer)
	}
}

func (f *manualFailover) onPaused(sender *node, offset int64) {
	if f.isCandidate() && sender == f.peer && offset > f.target {
		f.target = offset
		f.c.noticef("Received replication offset for paused primary manual failover: %d", offset)
	}
}

// isCandidate reports whether this node is the replica in a manual failover.
func (f *manualFailover) isCandidate() bool {
	return f.peer != nil && f.peer == f.c.myself.primary && !f.asPrimary
}

// ready reports whether this replica may ask for votes.
func (f *manualFailover) ready() bool {
	caughtUp := f.c.data.LinkUp && f.c.data.Offset == f.target
	return f.isCandidate() && (f.forced || caughtUp)
}

// catchingUp reports whether the primary has paused, and waits for this replica.
func (f *manualFailover) catchingUp() bool {
	return f.isCandidate() && f.target != unknownOffset && !f.ready()
}

// review ends a manual failover that is done or has timed out.
func (f *manualFailover) review() {
	c := f.c
	if f.peer == nil {
		return
	}
	running := f.isCandidate() || f.asPrimary && c.paused
	switch {
	case !running:
		f.peer = nil
	case c.now > f.deadline:
		c.warnf("Manual failover timed out.")
		f.peer = nil
		c.paused = false
	}
}

// resignIfEmpty offers the slots of a primary without data to its replicas, for a limited time.
func (f *manualFailover) resignIfEmpty() {
	c, me := f.c, f.c.myself
	if !c.data.lost {
		return
	}

	replicaHasData := slices.ContainsFunc(me.replicas, func(r *node) bool { return eligible(r) && r.offset > 0 })
	allAnswered := !slices.ContainsFunc(me.replicas, func(r *node) bool { return r.unanswered })
	switch uptime := c.since(f.detector.startedAt); {
	case replicaHasData && uptime < startDelay+c.settings.NodeTimeout:
		if !f.resigned {
			c.warnf("This primary has started without data, but a replica still has it. Asking for a failover.")
		}
		f.resigned = true
		f.detector.broadcastFail(me)
	case allAnswered || uptime > startDelay:
		c.data.lost = false
	}
}
