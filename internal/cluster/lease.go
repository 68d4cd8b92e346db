package cluster

import (
	"slices"
	"time"

	"sigrun/internal/cluster/wire"
)

// lease tracks the time until which this primary is certain not to have been replaced. A majority needs a node timeout
// of silence to declare it failed, so the lease ends one node timeout after it last heard from a majority. Valkey has
// no such rule. The idea comes from Gray and Cheriton's "Leases" (1989).
//
// The driver compares that time with its clock before it acknowledges a write. That works even
// when the whole process was frozen, and the machine has yet to notice.
type lease struct {
	c   *core
	net *network

	until instant
	// confirmation is not nil after a stall, and after the lease has run out. Only the answers to
	// this poll renew the lease then.
	confirmation *poll
	wasDown      bool // cluster_state was fail at the last review
}

// unlimited is the expiry time of a lease that never ends: Forever, converted to an instant.
const unlimited instant = clockBase + Forever

// othersCanElect reports whether the other voters are a majority without this one.
func (l *lease) othersCanElect() bool {
	voters := 0
	for _, n := range l.c.nodes {
		if n.isVoter() {
			voters++
		}
	}
	return voters > 2
}

// askForConfirmation asks the nodes that would know if this primary had been replaced.
func (l *lease) askForConfirmation() {
	voters := allVoters
	if !l.othersCanElect() {
		voters = noVoters
	}
	l.confirmation = l.net.poll(voters, l.c.myself.replicas...)
}

// onStall reports that the process has not run for some time. The packets that have piled up
// meanwhile must not pass for fresh signs of life.
func (l *lease) onStall(stall time.Duration) {
	harmless := l.c.leaseTime() / 10
	if l.confirmation != nil {
		harmless = l.c.leaseTime() / 2 // or repeated short stalls could restart the poll forever
	}
	if stall > harmless && l.until != unlimited {
		l.askForConfirmation()
	}
}

// confirmed reports whether the confirmation poll has finished. A replica that considers this node failed may be
// running an election, so it gets up to witnessTime to announce a win.
func (l *lease) confirmed() bool {
	p := l.confirmation
	mayBeCandidate := func(n *node) bool { return n.is(wire.PrimaryFailed) && !n.failing() }
	if p.waitsForWitnesses() && slices.ContainsFunc(p.witnesses, mayBeCandidate) {
		return false
	}
	return p.done()
}

// majorityHeardAt returns the latest time t such that a majority of the voters has been heard from at or after t.
func (l *lease) majorityHeardAt() instant {
	if !l.othersCanElect() {
		return l.c.now
	}

	var heard []instant
	for _, n := range l.c.nodes {
		switch {
		case n == l.c.myself:
			heard = append(heard, l.c.now)
		case n.isVoter():
			heard = append(heard, max(n.heardAt, n.pongAt, n.addedAt))
		}
	}
	slices.Sort(heard)
	lowerMedian := (len(heard) - 1) / 2
	return heard[lowerMedian]
}

// review renews the lease if it can.
func (l *lease) review() {
	c := l.c
	expired := c.now >= l.until
	if expired && c.down && !l.wasDown {
		c.term++ // fail the waiting writes, or they would block for the whole network partition
	}
	l.wasDown = c.down

	replaceable := c.myself.isVoter() && len(c.myself.replicas) > 0
	switch {
	case !replaceable:
		l.renew(unlimited)
	case l.confirmation == nil && expired:
		l.askForConfirmation()
	case l.confirmation == nil || l.confirmed():
		l.renew(l.majorityHeardAt() + c.leaseTime())
	}
}

func (l *lease) renew(until instant) {
	l.until = until
	l.confirmation = nil
}
