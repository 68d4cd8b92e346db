package sentinel

import (
	"time"

	"sigrun/internal/logs"
)

const (
	// stagger separates the candidacies of Sentinels that see ODOWN at the same moment. It
	// leaves the first one time to save its vote and to ask for the others.
	stagger = 100 * time.Millisecond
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

// vote gives v if this epoch's vote is still free. Once the disk allows it, tell gets the
// last vote given, or one for Nobody.
func (g *Group) vote(v Vote, tell func(Vote)) {
	c := g.c
	if g.adoptEpoch(v.Epoch); v.Epoch == c.epoch && v.Epoch > g.ballot.Epoch {
		g.ballot.Vote = v
		g.changed()
		g.emit(logs.Warning, "+vote-for-leader", v.Leader+" "+itoa(v.Epoch))
		g.hold(2 * g.policy.FailoverTimeout.Duration())
	}
	given := g.ballot.Vote
	c.store.whenSaved(func(saved bool) {
		if !saved && c.settings.DurableVotes {
			given = Vote{Leader: Nobody}
		}
		tell(given)
	})
}

// considerFailover stands for election if the primary is objectively down and it is this
// Sentinel's turn.
func (g *Group) considerFailover() {
	c, b := g.c, &g.ballot
	if g.odownSince == never || c.store.failing && c.settings.DurableVotes {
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
	f := &failover{c: c, g: g, mode: mode, epoch: c.epoch + 1, stageSince: c.now,
		handover: mode == Coordinated || mode == Planned && c.settings.CoordinatedFailover}
	g.failover = f
	g.adoptEpoch(f.epoch)
	g.primary.warn("+try-failover")
	g.vote(f.candidacy(), func(v Vote) {
		if f.voted = v == f.candidacy(); !f.voted && g.failover == f {
			f.abort("not-elected")
			g.hold(0)
		}
		g.touch()
	})
	g.ballot.holdUntil += desync // if this leader fails, one of its voters gets the next turn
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
			if votes[p.vote.Leader]++; p.vote.Leader != f.c.id {
				rival = max(rival, votes[p.vote.Leader])
			}
		case p.answer.to != f.candidacy() && !p.down():
			open++
		}
	}
	return votes[f.c.id], rival, open
}

func (f *failover) countVotes() {
	g := f.g
	needed := max(g.policy.Quorum, g.majority())
	own, rival, open := f.tally()
	unopposed := (f.mode == Planned || f.mode == Forced) && rival == 0
	switch {
	case f.voted && (own >= needed || unopposed && (open == 0 || f.lasted(min(stragglerWait, f.electionTimeout())))):
		f.lead()
	case f.voted && !unopposed && max(own, rival)+open < needed:
		// Nobody can win, so there is no leader whose work a new election could disturb.
		f.abort("not-elected")
		g.hold(min((1<<min(g.ballot.splits, 16))*stagger, 2*f.timeout()))
		g.ballot.splits++
	case f.lasted(f.electionTimeout()):
		f.abort("not-elected")
	}
}

var stageSteps = [...]func(*failover){
	electing:          (*failover).countVotes,
	selecting:         (*failover).choose,
	promoting:         (*failover).promote,
	awaitingPromotion: (*failover).awaitPromotion,
	reconfiguring:     (*failover).reconfigure,
}

func (f *failover) advance() {
	if f.overtaken() && f.stage < awaitingPromotion {
		f.abort("not-elected")
		return
	}
	stageSteps[f.stage](f)
}

// canvass asks the peers for their votes, or whether the primary is down.
func (g *Group) canvass() {
	c, f, usual := g.c, g.failover, g.c.periods.Ask.Duration()
	for _, p := range g.peers {
		switch {
		case f != nil && f.stage == electing && f.voted:
			p.ask(f.candidacy(), usual)
		case g.odownSince != never:
			p.ask(Vote{Nobody, c.store.savedEpoch}, usual)
		case g.primary.down():
			p.ask(Vote{Nobody, c.store.savedEpoch}, c.eagerly(g.primary.downSince, usual))
		}
	}
}
