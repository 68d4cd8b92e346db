package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// advance draws all conclusions from what the group knows, and sends what is due.
func (g *Group) advance() {
	if !g.c.tilted {
		g.judge()
		g.act()
	}
	for _, p := range g.peers {
		p.watch()
	}
	g.primary.watch()
	for _, s := range g.replicas {
		s.watch()
	}
}

func (g *Group) act() {
	if g.failover == nil {
		g.considerFailover()
	}
	if f := g.failover; f != nil {
		f.advance()
	} else {
		for _, s := range g.replicas {
			s.repair()
		}
	}
	g.canvass()
}

// judge decides who is down.
func (g *Group) judge() {
	g.primary.judge()
	for _, s := range g.replicas {
		s.judge()
	}
	for _, p := range g.peers {
		p.setDown(p.cmd.silentFor(g.policy.DownAfter.Duration()))
	}
	agreeing := g.count((*peer).saysDown)
	switch odown := g.primary.down() && agreeing >= g.policy.Quorum; {
	case odown && g.odownSince == never:
		g.odownSince = g.c.now
		g.emit(logs.Warning, "+odown", g.primary.describe()+" #quorum "+itoa(agreeing)+"/"+itoa(g.policy.Quorum))
	case !odown && g.odownSince != never:
		g.odownSince = never
		g.primary.warn("-odown")
	}
}

func (s *server) judge() {
	c, downAfter := s.c, s.g.policy.DownAfter.Duration()
	if s.setDown(s.cmd.silentFor(downAfter) || s.abdicated() || s.unfitAfterReboot()) {
		s.upSince, s.scriptKilled = c.now, s.scriptKilled && s.down()
		if s.kind == wire.Primary && !s.down() {
			s.g.ballot.holdUntil = never // a failed attempt says nothing about the next outage
		}
		s.info.refresh()
		if s.down() && s.kind == wire.Replica {
			s.aliases = nil // if one still works, it is discovered again and takes over
		}
	}
	if s.down() && s.cmd.status == "BUSY" && s.cmd.ready() && !s.scriptKilled {
		s.scriptKilled = true
		s.cmd.send(nil, "SCRIPT", "KILL")
	}
}

// abdicated reports whether a primary has been a replica for too long. After a handover, that is
// as soon as its leader should have announced the successor.
func (s *server) abdicated() bool {
	c, g := s.c, s.g
	if s.kind != wire.Primary || s.role != wire.Replica {
		return false
	}
	limit := g.policy.DownAfter.Duration() + 2*c.periods.Info.Duration()
	unannounced := g.serving() == s && slices.ContainsFunc(g.replicas, (*server).swappedRoles)
	if unannounced {
		limit = min(limit, c.periods.Hello.Duration())
	}
	return c.since(s.roleSince) > limit
}

// unfitAfterReboot reports whether a primary loads for too long, or has come back without
// data that a replica still has.
func (s *server) unfitAfterReboot() bool {
	c, g, r := s.c, s.g, s.reboot
	switch {
	case r == nil:
		return false
	case r.keys < 0:
		return g.policy.RebootDownAfter > 0 && c.reached(r.at+g.policy.RebootDownAfter.Duration())
	case c.reached(r.loadedAt+c.periods.Election.Duration()) && !g.failover.elected():
		s.reboot = nil // nobody replaces it, and an empty primary is better than none
		return false
	}
	undecided := false
	for _, replica := range g.replicas {
		switch {
		case replica.down() || !c.settings.FailoverEmptyPrimary:
		case replica.info.at < r.at:
			undecided = true
		case replica.outlasted(r):
			return true
		}
	}
	if !undecided {
		s.reboot = nil
	}
	return false
}

// outlasted reports whether a replica could take over with far more keys than its restarted
// primary has, because it has not copied that primary yet.
func (s *server) outlasted(r *reboot) bool {
	i, primary := &s.info, s.g.primary
	waiting := i.History == r.history || s.follows(primary) || s.essential()
	return waiting && i.Priority != 0 && i.History != primary.info.History && i.Keys > 2*r.keys
}

func (p *peer) watch() {
	c, downAfter := p.c, p.g.policy.DownAfter.Duration()
	user, password := c.settings.User, c.settings.Password
	if password == "" {
		user, password = "", c.opt.Password
	}
	if p.cmd.keepAlive(p.addr, min(c.periods.Ping.Duration(), downAfter), downAfter, user, password) {
		p.helloAt = never
	}
	p.sendHello()
}

func (s *server) watch() {
	c, policy := s.c, &s.g.policy
	downAfter := policy.DownAfter.Duration()
	period := min(c.periods.Ping.Duration(), downAfter)
	if s.kind == wire.Primary { // its silence is counted from the first PING that it misses
		period = min(period, downAfter/10)
	}
	if s.kind == wire.Primary && s.g.failover.mayPause() { // a lost link must not cost the handover
		period = min(period, c.patience()/10)
	}
	// After a long partition TCP waits many seconds before it tries an old connection again.
	if s.deposed && s.down() && s.cmd.proven && s.cmd.stuckFor(period) {
		s.disconnect()
	}
	if s.cmd.keepAlive(s.addr, period, downAfter, policy.User, policy.Password) {
		s.helloAt = never
		s.info.refresh()
	}
	s.listen(min(period, downAfter/4))
	s.askInfo(s.infoPeriod())
	// A paused server would hold back PUBLISH, and with it all later commands.
	if !s.g.failover.mayPause() && !s.info.FailingOver() {
		s.sendHello()
	}
}

// listen keeps up the subscription to hellos. This Sentinel's own show that it works.
func (s *server) listen(redial time.Duration) {
	c, l := s.c, &s.subscription
	if l.up && l.settled() && c.since(l.heardAt) > 3*c.periods.Hello.Duration() {
		l.close()
	}
	if !l.maintain(s.addr, redial) {
		return
	}
	l.greet(l.policy.User, l.policy.Password, "pubsub")
	l.send(func(r Reply) {
		l.proven = !r.Failed
		if r.Failed {
			l.close()
		}
	}, "SUBSCRIBE", wire.HelloChannel)
	l.message = func(r Reply) {
		if len(r.Elems) == 3 && r.Elems[0].Text == "message" {
			c.overhear(r.Elems[2].Text)
		}
	}
}

func (s *server) infoPeriod() time.Duration {
	c, g := s.c, s.g
	usual := c.periods.Info.Duration()
	often := min(time.Second, usual)
	switch f := g.failover; {
	case f.elected():
		return c.eagerly(max(f.stageSince, f.reconfs[s].sentAt), often)
	case s.info.Role != s.kind, s.info.FailingOver(), s.reboot != nil:
		return often
	case s.kind == wire.Replica && (f != nil || g.primary.down() || g.primary.role != wire.Primary):
		return often
	case s.kind == wire.Replica && (!s.info.LinkUp || !s.follows(g.primary)):
		return often
	}
	return usual
}
