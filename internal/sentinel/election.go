package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

const (
	// stagger separates the candidacies of Sentinels that see ODOWN at the same moment. It
	// leaves the first one time to save its vote and to ask for the others.
	stagger = 100 * time.Millisecond
	// rivalWait is how long an operator's failover waits to hear whether a peer runs one too.
	rivalWait = 2 * stagger
	// desync is the most that chance adds to the wait for another attempt.
	desync = time.Second
)

// ballot is this Sentinel's part in the elections of a group.
type ballot struct {
	Vote                    // the last; the leader is Nobody after a restart
	holdUntil time.Duration // no automatic failover starts before
	logged    bool          // the log has told of holdUntil
	splits    int           // elections in a row that nobody has won
}

func (g *Group) hold(d time.Duration) {
	g.ballot.holdUntil, g.ballot.logged = g.c.now+d+g.c.jitter(desync), false
}

// leaderTime returns how long a voter leaves the field to its candidate. If the primary is well,
// the election is an operator's, and must not stand in the way when the primary fails later.
func (g *Group) leaderTime() time.Duration {
	if g.primary.down() || g.primary.cmd.silentFor(g.policy.DownAfter.Duration()/2) {
		return 2 * g.policy.FailoverTimeout.Duration()
	}
	return 0
}

// insistsOnDisk reports whether a vote that cannot be saved is withheld. A restart would forget it,
// and the epoch could have two leaders. That risk is taken only when the Sentinels that can save
// have not managed to replace the primary.
func (g *Group) insistsOnDisk() bool {
	c := g.c
	lastResort := g.primary.down() && c.reached(g.primary.downSince+c.periods.LastResort.Duration())
	return c.settings.DurableVotes && !lastResort
}

// vote gives v if this epoch's vote is still free. Once the disk allows it, tell gets the
// last vote given, or one for Nobody.
func (g *Group) vote(v Vote, tell func(Vote)) {
	c := g.c
	g.adoptEpoch(v.Epoch)
	if v.Epoch == c.epoch && v.Epoch > g.ballot.Epoch {
		g.ballot.Vote = v
		g.changed()
		g.emit(logs.Warning, "+vote-for-leader", v.Leader+" "+itoa(v.Epoch))
		if v.Leader != c.id {
			g.hold(g.leaderTime())
		}
	}
	given := g.ballot.Vote
	c.store.whenSaved(func(saved bool) {
		if !saved && g.insistsOnDisk() {
			given = Vote{Leader: Nobody}
		}
		tell(given)
	})
}

// considerFailover stands for election if the primary is objectively down and it is this
// Sentinel's turn.
func (g *Group) considerFailover() {
	c, b := g.c, &g.ballot
	if g.odownSince == never || c.store.failing && g.insistsOnDisk() {
		return
	}
	if !c.reached(b.holdUntil) {
		if !b.logged {
			c.logf(logs.Notice, "Next failover delay: I will not start a failover before %s", c.wall.Add(b.holdUntil-c.now).Format(time.ANSIC))
		}
		b.logged = true
		return
	}
	ahead := g.count(func(p *peer) bool { return p.usable() && p.runID < c.id }) - 1
	if c.reached(g.odownSince + time.Duration(ahead)*stagger) {
		g.stand(automatic)
	}
}

func (g *Group) stand(mode Mode) {
	c := g.c
	f := &failover{c: c, g: g, mode: mode, epoch: c.epoch + 1, stageSince: c.now}
	g.failover = f
	if mode == Coordinated || mode == Planned && c.settings.CoordinatedFailover {
		f.prepareHandover()
	}
	g.adoptEpoch(f.epoch)
	g.primary.warn("+try-failover")
	if mode == automatic {
		g.hold(2*f.timeout() + desync) // if this leader fails, one of its voters gets the next turn
	}
	g.vote(f.candidacy(), f.onOwnVote)
}

func (f *failover) onOwnVote(v Vote) {
	g := f.g
	g.touch()
	switch {
	case g.failover != f:
	case !f.mode.needsVotes():
		f.voted = true
		f.enter(electing)
		for _, p := range g.peers {
			p.helloAt = never
			p.sendHello() // so that nobody else takes this epoch
			p.answer.to = Vote{}
		}
	case v == f.candidacy():
		f.voted = true
	default:
		f.lose(0)
	}
}

// lose ends an election that nobody has won. The next automatic one may start after retry.
func (f *failover) lose(retry time.Duration) {
	f.abort("not-elected")
	if f.mode == automatic {
		f.g.hold(retry)
	}
}

func (f *failover) candidacy() Vote { return Vote{f.c.id, f.epoch} }

// overtaken reports whether this Sentinel has voted in a later election.
func (f *failover) overtaken() bool { return f.g.ballot.Epoch > f.epoch }

// tally returns the votes for this Sentinel, those for its best rival, and those that may still come.
func (f *failover) tally() (own, rival, open int64) {
	votes := map[string]int64{f.c.id: 1}
	for _, p := range f.g.peers {
		switch {
		case p.vote.Epoch == f.epoch:
			votes[p.vote.Leader]++
			if p.vote.Leader != f.c.id {
				rival = max(rival, votes[p.vote.Leader])
			}
		case p.answer.to != f.candidacy() && !p.down():
			open++
		}
	}
	return votes[f.c.id], rival, open
}

func (f *failover) elect() {
	switch {
	case f.voted && f.mode.needsVotes():
		f.countVotes()
	case f.voted:
		f.checkRivals()
	case f.lasted(f.electionTimeout()):
		f.abort("not-elected")
	}
}

func (f *failover) countVotes() {
	g := f.g
	needed := max(g.policy.Quorum, g.majority())
	own, rival, open := f.tally()
	switch {
	case own >= needed:
		f.lead()
	case max(own, rival)+open < needed:
		// Nobody can win, so there is no leader whose work a new election could disturb.
		f.lose(min((1<<min(g.ballot.splits, 16))*stagger, 2*f.timeout()))
		g.ballot.splits++
	case f.lasted(f.electionTimeout()):
		f.abort("not-elected")
	}
}

// checkRivals takes the place of an election. If operators have asked several Sentinels at once,
// the latest epoch goes ahead, and within an epoch the smallest ID.
func (f *failover) checkRivals() {
	outranks := func(p *peer) bool {
		return p.vote.Epoch > f.epoch || p.vote.Epoch == f.epoch && p.vote.Leader < f.c.id
	}
	unheard := func(p *peer) bool { return p.usable() && p.answer.to != f.c.lastVoteQuestion() }
	switch {
	case slices.ContainsFunc(f.g.peers, outranks):
		f.abort("not-elected")
	case !slices.ContainsFunc(f.g.peers, unheard) || f.lasted(rivalWait):
		f.lead()
	}
}

// lastVoteQuestion asks a peer for its last vote, and gets no new one: nobody votes in epoch 0.
func (c *core) lastVoteQuestion() Vote { return Vote{c.id, 0} }

var stageSteps = [...]func(*failover){
	electing:          (*failover).elect,
	selecting:         (*failover).choose,
	promoting:         (*failover).promote,
	awaitingPromotion: (*failover).awaitPromotion,
	reconfiguring:     (*failover).reconfigure,
}

func (f *failover) advance() {
	switch {
	case f.overtaken() && f.stage < awaitingPromotion:
		f.abort("not-elected")
	case f.blocksAutomatic():
		f.abort("master-timeout")
		f.g.touch()
	default:
		stageSteps[f.stage](f)
	}
}

// blocksAutomatic reports whether an operator's failover waits for a server that is gone, while
// an automatic one is due.
func (f *failover) blocksAutomatic() bool {
	if f.mode == automatic || f.stage == reconfiguring || f.g.odownSince == never {
		return false
	}
	if f.chosen == nil {
		return f.mode == Coordinated
	}
	return f.chosen.down() || f.mode == Coordinated && !f.chosen.says(wire.Primary)
}

// canvass asks the peers for their votes, or whether the primary is down.
func (g *Group) canvass() {
	c, f, usual := g.c, g.failover, g.c.periods.Ask.Duration()
	standing := f != nil && f.stage == electing && f.voted
	// A handover is not worth any votes before the primary has shown that it is there.
	wantsVotes := standing && (f.mode == automatic || f.mode == Coordinated && g.primary.says(wire.Primary))
	for _, p := range g.peers {
		switch {
		case wantsVotes:
			p.ask(f.candidacy(), usual)
		case standing && !f.mode.needsVotes():
			p.ask(c.lastVoteQuestion(), usual)
		case g.odownSince != never:
			p.ask(Vote{Nobody, c.store.savedEpoch}, usual)
		case g.primary.down():
			p.ask(Vote{Nobody, c.store.savedEpoch}, c.eagerly(g.primary.downSince, usual))
		}
	}
}
