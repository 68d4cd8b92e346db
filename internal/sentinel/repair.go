package sentinel

import (
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// Between failovers, each Sentinel imposes its view on the servers ("Sentinel reconfiguration of instances outside the
// failover procedure" in Valkey's description). That is how an old primary becomes a replica when it returns.
//
// The Sentinel may be the one that is wrong, because it has missed a failover. So it acts only while its own primary
// looks healthy, and first leaves time for a newer hello to arrive.

// demotionWait is how many hello periods we wait before demoting a replica that claims to be a primary, unless it is
// provably an old primary.
const demotionWait = 4

// repair corrects a replica that claims to be a primary, or follows the wrong one.
func (s *server) repair() {
	c, g := s.core, s.group
	primary := g.primary
	healthy := primary.reports(wire.Primary) && c.since(primary.info.receivedAt) <= 2*c.periods.Info.Duration()
	justRepaired := c.since(s.repairedAt) < c.periods.Ping.Duration()
	if !healthy || justRepaired || !s.distinctFrom(primary) {
		return
	}

	switch {
	case s.reports(wire.Primary):
		waited := s.steadyFor(s.roleSince) > demotionWait*c.periods.Hello.Duration()
		if !waited && !s.superseded() {
			return
		}
		s.notice("+convert-to-slave")
	case s.reports(wire.Replica) && !s.follows(primary):
		// The leader of a failover may be reconfiguring the replicas one by one.
		if s.steadyFor(s.followsSince) <= g.policy.FailoverTimeout.Duration() {
			return
		}
		s.notice("+fix-slave-config")
	default:
		return
	}
	s.repairedAt = c.now
	s.follow(primary)
}

// steadyFor returns the time since t, the server's last SDOWN change or its last repair, whichever is latest.
func (s *server) steadyFor(t time.Duration) time.Duration {
	return s.core.since(max(t, s.upSince, s.repairedAt))
}

// superseded reports whether a server that claims to be a primary is certainly an old one, and not the choice of a
// failover that this Sentinel has missed.
//
// Each promotion begins a new history. So the server is old if the primary's history branched off from its present
// one. A restart begins a new history too, which hides that relation. Then only the peers can tell.
func (s *server) superseded() bool {
	switch {
	case !s.core.settings.FastDemotion:
		return false
	case s.group.primary.info.Succeeds(&s.info.Info):
		return true
	case !s.formerPrimary || s.tookOver():
		return false
	}
	return s.group.ballot.confirmNoLaterElection(s.info.receivedAt)
}

// confirmNoLaterElection asks the peers for their last votes. It reports whether a majority, asked at or after t, has
// voted in no election later than the one that chose the present primary. Any later leader would have needed one of
// their votes.
func (b *ballot) confirmNoLaterElection(t time.Duration) bool {
	g := b.group
	question := g.core.lastVoteQuestion()
	for _, p := range g.peers {
		p.ask(question, g.core.periods.Ask.Duration())
	}
	confirms := func(p *peer) bool {
		a := p.answer
		current := a.proposed == question && a.askedAt >= t
		samePrimary := a.voteEpoch > 0 // a Sentinel that has another primary answers with epoch 0
		return current && samePrimary && a.voteEpoch <= g.configEpoch
	}
	return b.Epoch <= g.configEpoch && g.countSentinels(confirms) >= g.majority()
}

// breakReplicationLoop restores a primary that follows one of its own replicas, if that one follows it in turn.
func (g *Group) breakReplicationLoop() {
	primary := g.primary
	followed := g.serverAt(primary.info.Follows)
	if primary.info.Role == wire.Replica && followed != nil && followed.follows(primary) {
		g.core.logf(logs.Warning, "%s and %s are replicas of each other. Making %[1]s the primary again.",
			primary.addr, followed.addr)
		primary.follow(nil)
	}
}
