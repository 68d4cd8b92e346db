package cluster

import (
	"slices"
	"time"
)

// poll asks other nodes what they think of this node's claim, by pinging them. A node that knows a
// newer claim sends an UPDATE ahead of its PONG, as the protocol has always required. So a PONG
// alone means that it knows none. Only answers to the poll's own pings, or to later ones, count:
// older packets may have waited in a socket for any time.
type poll struct {
	c       *core
	after   uint64 // the number of the last ping before the poll
	beganAt instant

	// voters are the nodes of which a majority has to answer.
	voters electorate
	// witnesses may know of a failover before the voters do, so the poll waits for all of them.
	witnesses []*node
}

// electorate reports whether a node has a vote in a poll.
type electorate func(*node) bool

func allVoters(n *node) bool { return n.isVoter() }
func noVoters(*node) bool    { return false }

// witnessTime limits how long a poll waits for the nodes in poll.witnesses, which may be dead but not yet PFAIL.
const witnessTime = 500 * time.Millisecond

// poll pings the voters and witnesses, and returns a poll that tracks their answers.
func (t *network) poll(voters electorate, witnesses ...*node) *poll {
	p := &poll{c: t.c, after: t.pings, beganAt: t.c.now, voters: voters, witnesses: slices.Clone(witnesses)}
	for _, n := range t.c.nodes {
		if n != t.c.myself && (voters(n) || slices.Contains(witnesses, n)) {
			n.pings.polledAfter = p.after
			t.ping(n)
		}
	}
	return p
}

// onAnswer marks the oldest outstanding ping on the outbound link l as answered.
func (t *network) onAnswer(l *Link) {
	if len(l.pings) == 0 {
		return
	}
	n := l.node
	n.pings.answered = l.pings[0]
	l.pings = l.pings[1:]
	if n.pings.answered <= n.pings.polledAfter {
		t.ping(n) // if a ping was dropped, each later answer is matched to an earlier ping
	}
}

func (p *poll) answeredBy(n *node) bool { return n == p.c.myself || n.pings.answered > p.after }

func (p *poll) hasMajority() bool {
	voters, answers := 0, 0
	for _, n := range p.c.nodes {
		if !p.voters(n) {
			continue
		}
		voters++
		if p.answeredBy(n) {
			answers++
		}
	}
	return voters == 0 || answers > voters/2
}

func (p *poll) waitsForWitnesses() bool { return p.c.since(p.beganAt) < witnessTime }

// done reports whether a majority and the witnesses have answered.
func (p *poll) done() bool {
	owesAnswer := func(n *node) bool { return !n.failing() && !p.answeredBy(n) }
	if p.waitsForWitnesses() && slices.ContainsFunc(p.witnesses, owesAnswer) {
		return false
	}
	return p.hasMajority()
}
