package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// The election of a leader ("Quorum" and "Configuration epochs" in Valkey's description) is that of Raft, with epochs
// for terms and without a log: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014),
// section 5.2.
//
// A candidate raises its epoch, votes for itself, and asks each peer for its vote in that epoch. A Sentinel gives one
// vote per epoch, to the first who asks, and saves it before it answers. The candidate wins with the votes of a
// majority of all known Sentinels, and at least of the quorum. Any two majorities overlap, so an epoch has at most one
// leader. The epoch becomes the config epoch of the primary that this leader promotes.
//
// A Sentinel that has voted for another one does not stand itself for twice failover-timeout, which gives the leader
// time to finish. To avoid split votes, candidates stand one after the other, in the order of their IDs.

const (
	// stagger separates the candidacies of Sentinels that see ODOWN at the same moment. It leaves the first one time
	// to save its vote and to ask for the others.
	stagger = 100 * time.Millisecond
	// rivalWait is how long an operator's failover waits to hear whether a peer runs one too.
	rivalWait = 2 * stagger
	// maxDelayJitter is the maximum random jitter added to the delay between failover attempts.
	maxDelayJitter = time.Second
	// maxBackoffShift keeps the delay after many split votes from overflowing.
	maxBackoffShift = 16
)

// Nobody is the leader ID in a SENTINEL IS-MASTER-DOWN-BY-ADDR request that asks for no vote, and in a reply that gives
// none.
const Nobody = "*"

// Vote names a Sentinel, by its ID, as the leader for an epoch.
type Vote struct {
	Leader string
	Epoch  int64
}

var noVote = Vote{Leader: Nobody}

// ballot is this Sentinel's part in the elections of a group.
type ballot struct {
	group *Group

	Vote                      // the last vote cast; after a restart only Epoch is known, and Leader is Nobody
	delayUntil  time.Duration // earliest start of the next automatic failover
	delayLogged bool
	splits      int // elections in a row that nobody has won
}

// delay keeps this Sentinel from starting an automatic failover for d plus jitter.
func (b *ballot) delay(d time.Duration) {
	c := b.group.core
	b.delayUntil = c.now + d + c.jitter(maxDelayJitter)
	b.delayLogged = false
}

// delayAfterVote returns how long a voter waits for the leader that it has voted for. If the primary is well, an
// operator has asked for the election. That one must not delay a failover when the primary fails later.
func (b *ballot) delayAfterVote() time.Duration {
	g := b.group
	suspect := g.primary.down() || g.primary.cmd.silentFor(g.policy.DownAfter.Duration()/2)
	if !suspect {
		return 0
	}
	return 2 * g.policy.FailoverTimeout.Duration()
}

// mustBeDurable reports whether a vote that cannot be saved is withheld. A restart would forget it, and the epoch could
// have two leaders. The Sentinel takes that risk only as a last resort, when those that can save have not managed to
// replace the primary.
func (b *ballot) mustBeDurable() bool {
	c, primary := b.group.core, b.group.primary
	lastResort := primary.down() && c.reached(primary.downSince+c.periods.LastResort.Duration())
	return c.settings.DurableVotes && !lastResort
}

// cast casts the proposed vote, unless its epoch is over or already has a vote. After the save, it calls report with
// the last vote cast, or with noVote if the save failed and the vote must be durable.
func (b *ballot) cast(proposed Vote, report func(Vote)) {
	c, g := b.group.core, b.group
	g.adoptEpoch(proposed.Epoch)
	if proposed.Epoch == c.epoch && proposed.Epoch > b.Epoch {
		b.Vote = proposed
		g.changed()
		g.emit(logs.Warning, "+vote-for-leader", proposed.Leader+" "+itoa(proposed.Epoch))
		if proposed.Leader != c.id {
			b.delay(b.delayAfterVote())
		}
	}

	given := b.Vote
	c.saves.whenSaved(func(saved bool) {
		if !saved && b.mustBeDurable() {
			given = noVote
		}
		report(given)
	})
}

// considerStanding stands for election if the primary is objectively down and it is this Sentinel's turn.
func (b *ballot) considerStanding() {
	c, g := b.group.core, b.group
	if !g.odown() {
		return
	}
	if c.saves.failing && b.mustBeDurable() { // we could not even save a vote for ourselves
		return
	}
	if !c.reached(b.delayUntil) {
		if !b.delayLogged {
			b.delayLogged = true
			until := c.wall.Add(b.delayUntil - c.now).Format(time.ANSIC)
			c.logf(logs.Notice, "Next failover delay: I will not start a failover before %s", until)
		}
		return
	}

	place := g.countSentinels(func(p *peer) bool { return p.reachable() && p.runID < c.id })
	turn := g.odownSince + time.Duration(place-1)*stagger
	if c.reached(turn) {
		g.startFailover(automatic)
	}
}

// startFailover opens a new epoch, in which this Sentinel votes for itself.
func (g *Group) startFailover(mode Mode) {
	c := g.core
	f := &failover{core: c, group: g, mode: mode, epoch: c.epoch + 1, stageSince: c.now}
	g.failover = f
	if mode == Coordinated || mode == Planned && c.settings.CoordinatedFailover {
		f.prepareHandover()
	}

	g.adoptEpoch(f.epoch)
	g.primary.warn("+try-failover")
	if mode == automatic {
		// This is longer than the delay of its voters. So if this leader fails, one of them gets the next turn.
		g.ballot.delay(2*f.timeout() + maxDelayJitter)
	}
	g.ballot.cast(f.candidacy(), f.onOwnVote)
}

// candidacy is the vote that this Sentinel asks for.
func (f *failover) candidacy() Vote { return Vote{f.core.id, f.epoch} }

// onOwnVote continues the election once the Sentinel's vote for itself is on disk, or has failed to get there.
func (f *failover) onOwnVote(v Vote) {
	g := f.group
	g.wake()
	switch {
	case g.failover != f: // the failover ended during the save
	case !f.mode.needsVotes():
		f.voted = true
		f.enter(electing) // rivalWait counts from here
		for _, p := range g.peers {
			p.helloAt = never
			p.sendHello(&p.cmd.link, nil) // so that nobody else takes this epoch
			p.answer.proposed = Vote{}
		}
	case v == f.candidacy():
		f.voted = true
	default:
		f.retryElectionAfter(0)
	}
}

// retryElectionAfter ends an election that nobody has won. The next automatic one may start after the delay.
func (f *failover) retryElectionAfter(delay time.Duration) {
	f.abort("not-elected")
	if f.mode == automatic {
		f.group.ballot.delay(delay)
	}
}

// elect checks whether the election is won, lost or timed out. It runs in the electing stage.
func (f *failover) elect() {
	switch {
	case f.voted && f.mode.needsVotes():
		f.countVotes()
	case f.voted:
		f.checkRivals()
	case f.stageLasted(f.electionTimeout()):
		f.abort("not-elected")
	}
}

func (f *failover) countVotes() {
	g := f.group
	needed := max(g.policy.Quorum, g.majority())
	own, rival, open := f.tally()
	switch {
	case own >= needed:
		f.becomeLeader()
	case max(own, rival)+open < needed:
		// Nobody can win, so there is no leader whose work a new election could disturb. Retry soon, with an
		// exponential backoff.
		backoff := stagger << min(g.ballot.splits, maxBackoffShift)
		f.retryElectionAfter(min(backoff, 2*f.timeout()))
		g.ballot.splits++
	case f.stageLasted(f.electionTimeout()):
		f.abort("not-elected")
	}
}

// tally returns the votes for this Sentinel, those for its strongest rival, and those that may still come.
func (f *failover) tally() (own, rival, open int64) {
	self := f.core.id
	votes := map[string]int64{self: 1}
	for _, p := range f.group.peers {
		switch {
		case p.vote.Epoch == f.epoch:
			votes[p.vote.Leader]++
			if p.vote.Leader != self {
				rival = max(rival, votes[p.vote.Leader])
			}
		case p.answer.proposed != f.candidacy() && !p.down():
			open++
		}
	}
	return votes[self], rival, open
}

// checkRivals replaces the election in the modes that need no votes. If operators have asked several Sentinels at
// once, the latest epoch goes ahead, and within an epoch the smallest ID.
func (f *failover) checkRivals() {
	outranks := func(p *peer) bool {
		return p.vote.Epoch > f.epoch || p.vote.Epoch == f.epoch && p.vote.Leader < f.core.id
	}
	owesAnswer := func(p *peer) bool { return p.reachable() && p.answer.proposed != f.core.lastVoteQuestion() }

	peers := f.group.peers
	switch {
	case slices.ContainsFunc(peers, outranks):
		f.abort("not-elected")
	case !slices.ContainsFunc(peers, owesAnswer) || f.stageLasted(rivalWait):
		f.becomeLeader()
	}
}

// lastVoteQuestion returns a vote request that only makes a peer report its last vote, because nobody votes in epoch 0.
func (c *core) lastVoteQuestion() Vote { return Vote{c.id, 0} }

// pollPeers asks the peers for their votes during an election, and for their opinions while the primary is down.
func (g *Group) pollPeers() {
	c, f := g.core, g.failover
	usual := c.periods.Ask.Duration()
	standing := f != nil && f.stage == electing && f.voted
	// A coordinated failover asks for no votes before the primary has shown that it can take part.
	wantsVotes := standing && (f.mode == automatic || f.mode == Coordinated && g.primary.reports(wire.Primary))
	opinionOnly := Vote{Nobody, c.saves.savedEpoch}

	for _, p := range g.peers {
		switch {
		case wantsVotes:
			p.ask(f.candidacy(), usual)
		case standing && !f.mode.needsVotes():
			p.ask(c.lastVoteQuestion(), usual)
		case g.odown():
			p.ask(opinionOnly, usual)
		case g.primary.down(): // poll faster: the peers are about to see the primary as down too
			p.ask(opinionOnly, c.pollPeriod(g.primary.downSince, usual))
		}
	}
}
