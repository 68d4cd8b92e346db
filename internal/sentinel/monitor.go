package sentinel

import (
	"time"

	"sigrun/internal/repl/wire"
)

const (
	// pingsPerTimeout is how many PINGs the primary gets within a timeout. Its silence counts only from the first PING
	// that it misses, so the period between two adds to every outage.
	pingsPerTimeout = 10
	// alertInfoPeriod is how often a server gets INFO while something about it or its primary is unsettled.
	alertInfoPeriod = time.Second
)

// monitor keeps up the link to a peer, and sends the periodic commands that are due.
func (p *peer) monitor() {
	c := p.core
	user, password := c.settings.User, c.settings.Password
	if password == "" { // Sentinels usually share their requirepass
		user, password = "", c.opt.Password
	}

	downAfter := p.group.policy.DownAfter.Duration()
	period := min(c.periods.Ping.Duration(), downAfter)
	isNew := p.cmd.keepAlive(p.addr, period, downAfter, user, password)
	if isNew {
		p.helloAt = never
	}
	p.sendHello(&p.cmd.link, nil)
}

// monitor keeps up the links to a server, and sends the periodic commands that are due.
func (s *server) monitor() {
	policy := &s.group.policy
	downAfter := policy.DownAfter.Duration()
	period := s.pingPeriod()

	// An old primary must be demoted as soon as it is back. But after a long partition, TCP waits many seconds
	// before it retransmits on an old connection.
	if s.formerPrimary && s.down() && s.cmd.worked && s.cmd.pingUnansweredFor(period) {
		s.disconnect()
	}

	isNew := s.cmd.keepAlive(s.addr, period, downAfter, policy.User, policy.Password)
	if isNew {
		s.info.invalidate()
	}
	s.subscription.keepSubscribed(redialPause(period, downAfter))
	s.publisher.keepPublishing(redialPause(period, downAfter))
	s.askInfo(s.infoPeriod())
}

func (s *server) pingPeriod() time.Duration {
	downAfter := s.group.policy.DownAfter.Duration()
	period := min(s.core.periods.Ping.Duration(), downAfter)
	if s.kind != wire.Primary {
		return period
	}
	period = min(period, downAfter/pingsPerTimeout)
	if s.group.failover.mayPause() { // ping and redial faster, so that a lost link does not time out the handover
		period = min(period, s.core.handoverTimeout()/pingsPerTimeout)
	}
	return period
}

func (s *server) infoPeriod() time.Duration {
	usual := s.core.periods.Info.Duration()
	alert := min(alertInfoPeriod, usual)
	switch f := s.group.failover; {
	case f.elected(): // each stage waits for an INFO that shows the effect of its command
		return s.core.pollPeriod(max(f.stageSince, f.reconfs[s].sentAt), alert)
	case s.unsettled():
		return alert
	}
	return usual
}

// unsettled reports whether the server's INFO is likely to change soon, or to be needed for a failover.
func (s *server) unsettled() bool {
	if s.info.Role != s.kind || s.info.FailingOver() || s.reboot != nil {
		return true
	}
	if s.kind != wire.Replica {
		return false
	}
	g := s.group
	mayBePromoted := g.failover != nil || g.primary.down() || g.primary.role != wire.Primary
	replicates := s.info.LinkUp && s.follows(g.primary)
	return mayBePromoted || !replicates
}
