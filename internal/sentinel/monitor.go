package sentinel

import (
	"strings"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
)

const (
	// pingsPerTimeout is how many PINGs the primary gets within a timeout. Its silence counts only from the first PING
	// that it misses, so the period between two adds to every outage.
	pingsPerTimeout = 10
	// maxMissedHellos is how many hello periods a link for hellos may stay silent.
	maxMissedHellos = 3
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
	s.keepSubscribed(redialPause(period, downAfter))
	s.keepPublishing(redialPause(period, downAfter))
	s.askInfo(s.infoPeriod())
}

func (s *server) pingPeriod() time.Duration {
	downAfter := s.group.policy.DownAfter.Duration()
	period := min(s.core.periods.Ping.Duration(), downAfter)
	if s.kind != wire.Primary {
		return period
	}
	period = min(period, downAfter/pingsPerTimeout)
	if s.group.failover.mayPause() { // a lost link must not cost the handover
		period = min(period, s.core.handoverTimeout()/pingsPerTimeout)
	}
	return period
}

// maintainHelloLink is link.maintain for the two links that carry hellos, and also logs in. Each hello of this Sentinel
// brings traffic on both, so a long silence means that the connection may be broken.
func (s *server) maintainHelloLink(l *link, purpose string, redialPause time.Duration) (isNew bool) {
	silent := s.core.since(l.heardAt) > maxMissedHellos*s.core.periods.Hello.Duration()
	if l.up && silent && l.oldEnoughToReplace() {
		l.close()
	}
	isNew = l.maintain(s.addr, redialPause)
	if isNew {
		l.logIn(l.policy.User, l.policy.Password, purpose)
	}
	return isNew
}

// keepPublishing sends this Sentinel's hellos, on a connection of their own. A server whose writes are paused holds
// PUBLISH back, and all later commands on that connection. If PING were among them, a healthy primary would count as
// down in the middle of a handover, and be replaced by the very replica that it is waiting for.
func (s *server) keepPublishing(redialPause time.Duration) {
	l := &s.publisher
	isNew := s.maintainHelloLink(l, "hello", redialPause)
	if isNew {
		s.helloAt = never
	}
	s.sendHello(l, func(r resp.Reply) {
		l.worked = r.Err == nil
		if strings.HasPrefix(replyText(r), "NOAUTH") { // the password may work next time
			l.close()
		}
	})
}

// keepSubscribed keeps up the subscription to the server's hello channel.
func (s *server) keepSubscribed(redialPause time.Duration) {
	c, l := s.core, &s.subscription
	isNew := s.maintainHelloLink(l, "pubsub", redialPause)
	if !isNew {
		return
	}

	onSubscribed := func(r resp.Reply) {
		l.worked = r.Err == nil
		if !l.worked {
			l.close()
		}
	}
	l.send(onSubscribed, "SUBSCRIBE", wire.HelloChannel)
	l.onMessage = func(r resp.Reply) {
		if len(r.Elems) == 3 && r.Elems[0].Text == "message" { // the others are the channel and the text
			c.onChannelHello(r.Elems[2].Text)
		}
	}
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
