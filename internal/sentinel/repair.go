package sentinel

import (
	"time"

	"sigrun/internal/repl/wire"
)

// repair corrects a replica that claims to be a primary, or follows the wrong one. This
// Sentinel may be the one that is wrong, so it first leaves time for a newer hello to arrive.
func (s *server) repair() {
	c, g, primary := s.c, s.g, s.g.primary
	if !primary.says(wire.Primary) || c.since(primary.info.at) > 2*c.periods.Info.Duration() ||
		!s.identified(primary) || c.since(s.correctedAt) < c.periods.Ping.Duration() {
		return
	}
	steadyFor := func(since time.Duration) time.Duration { return c.since(max(since, s.upSince, s.correctedAt)) }
	switch {
	case s.says(wire.Primary) && (steadyFor(s.roleSince) > 4*c.periods.Hello.Duration() || s.superseded()):
		s.notice("+convert-to-slave")
	case s.says(wire.Replica) && !s.follows(primary) && steadyFor(s.followsSince) > g.policy.FailoverTimeout.Duration():
		s.notice("+fix-slave-config")
	default:
		return
	}
	s.correctedAt = c.now
	s.follow(primary)
}

// superseded reports whether a server that claims to be a primary is certainly an old one,
// and not the choice of a failover that this Sentinel has missed.
//
// Each promotion begins a new history. So the server is old if the primary's history branched
// off from its present one. A restart begins a new history too. Then the proof is a majority
// that has seen no later election since the claim.
func (s *server) superseded() bool {
	c, g := s.c, s.g
	switch {
	case !c.settings.FastDemotion:
		return false
	case g.primary.info.Succeeds(&s.info.Info):
		return true
	case !s.deposed || s.tookOver():
		return false
	}
	// The epoch in the answer is 0 from a Sentinel that has another primary.
	question := c.lastVoteQuestion()
	confirms := func(p *peer) bool {
		a := p.answer
		return a.to == question && a.askedAt >= s.info.at && a.voteEpoch > 0 && a.voteEpoch <= g.configEpoch
	}
	for _, p := range g.peers {
		p.ask(question, c.periods.Ask.Duration())
	}
	return g.ballot.Epoch <= g.configEpoch && g.count(confirms) >= g.majority()
}
