package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// server is a primary or a replica.
type server struct {
	instance
	aliases      []wire.Addr // other addresses that have led to the same run ID
	subscription link        // to the hello channel
	info         report

	role         wire.Role     // what it says it is
	roleSince    time.Duration // these two start again with each new primary
	followsSince time.Duration
	upSince      time.Duration // since when it has not been down
	correctedAt  time.Duration // when it was last told whom to follow, outside a failover

	reboot       *reboot // nil unless it is a primary that has not got over a restart
	deposed      bool    // it was the primary, and has not been seen as a replica since
	scriptKilled bool
}

// report is a server's last INFO.
type report struct {
	wire.Info
	text        string
	at, askedAt time.Duration
	asking      LinkID // the connection with an unanswered INFO
	wanted, got int    // calls of refresh: all, and those before this INFO was asked for
}

// refresh asks for an INFO that is newer than all commands sent so far.
func (r *report) refresh() { r.wanted++ }

func (r *report) fresh() bool { return r.got == r.wanted }

type reboot struct {
	at       time.Duration
	history  string // that it had before
	keys     int64  // that it had after loading, or -1 until then
	loadedAt time.Duration
}

func newServer(g *Group, kind wire.Role, addr wire.Addr) *server {
	c := g.c
	s := &server{instance: newInstance(g, kind, addr, newProbe(c)), role: kind, roleSince: c.now, followsSince: c.now,
		upSince: c.now, correctedAt: never, info: report{Info: wire.ParseInfo(""), at: never, wanted: 1}}
	s.cmd.group, s.cmd.policy = g, &g.policy
	s.subscription = link{c: c, group: g, policy: &g.policy, dialedAt: never}
	return s
}

func (s *server) disconnect() {
	s.cmd.close()
	s.subscription.close()
}

func (s *server) connected() bool { return s.cmd.greeted && s.subscription.working() }

func (s *server) reachable() bool { return s.cmd.greeted && !s.down() }

// says reports whether the server is known to have a role right now.
func (s *server) says(role wire.Role) bool {
	return s.reachable() && s.info.fresh() && s.info.Role == role
}

func (s *server) isAt(a wire.Addr) bool {
	return s.c.same(s.addr, a) || slices.ContainsFunc(s.aliases, func(alias wire.Addr) bool { return s.c.same(alias, a) })
}

func (s *server) follows(primary *server) bool {
	return s.info.Role == wire.Replica && primary.isAt(s.info.Follows)
}

func (g *Group) serverAt(a wire.Addr) *server {
	if g.primary.isAt(a) {
		return g.primary
	}
	for _, s := range g.replicas {
		if s.isAt(a) {
			return s
		}
	}
	return nil
}

func (g *Group) addReplica(a wire.Addr) *server {
	s := newServer(g, wire.Replica, a)
	g.replicas = append(g.replicas, s)
	g.changed()
	return s
}

func (g *Group) unlist(s *server) {
	g.replicas = slices.DeleteFunc(slices.Clone(g.replicas), func(r *server) bool { return r == s })
	g.changed()
}

// askInfo sends INFO if the last one is outdated, or older than period.
func (s *server) askInfo(period time.Duration) {
	r := &s.info
	if !s.cmd.ready() || r.asking == s.cmd.id || r.fresh() && !s.c.reached(r.askedAt+period) {
		return
	}
	r.asking, r.askedAt = s.cmd.id, s.c.now
	wanted := r.wanted
	s.cmd.send(func(reply Reply) {
		r.asking, r.got = 0, wanted
		if info := wire.ParseInfo(reply.Text); !reply.Failed && (info.Role == wire.Primary || info.Role == wire.Replica) {
			r.text, r.at = reply.Text, s.c.now
			s.learn(info)
		} else {
			r.Role = ""
		}
	}, "INFO")
}

func (s *server) learn(info wire.Info) {
	if info.Role == wire.Primary { // which does not tell these
		info.Priority, info.Hidden = s.info.Priority, s.info.Hidden
	} else {
		s.deposed = false
		s.c.resolve(info.Follows.Host)
	}
	if info.Follows != s.info.Follows {
		s.followsSince = s.c.now
	}
	if s.runID != "" && s.runID != info.RunID {
		s.restarted()
	}
	s.info.Info = info
	s.runID = info.RunID
	if s.reboot != nil && s.reboot.keys < 0 && !info.Loading {
		s.reboot.keys, s.reboot.loadedAt = info.Keys, s.c.now
	}
	if info.Role != s.role {
		s.role, s.roleSince = info.Role, s.c.now
		event := "-role-change"
		if s.role == s.kind {
			event = "+role-change"
		}
		s.g.emit(logs.Verbose, event, s.describe()+" new reported role is "+string(s.role))
	}
	if s.c.settings.IdentifyByRunID {
		s.mergeWithTwin()
	}
	for _, listed := range info.Replicas {
		if s.kind == wire.Primary && s.c.knows(listed.Addr) && s.g.serverAt(listed.Addr) == nil {
			s.g.addReplica(listed.Addr).notice("+slave")
		}
	}
}

func (s *server) restarted() {
	s.notice("+reboot")
	s.aliases = nil
	if s.kind == wire.Primary {
		s.reboot = &reboot{at: s.c.now, history: s.info.History, keys: -1}
		for _, r := range s.g.replicas {
			r.info.refresh()
		}
	}
}

// essential reports whether clients or a failover depend on this entry and its address.
func (s *server) essential() bool {
	return s.kind == wire.Primary || s.g.failover != nil && s.g.failover.chosen == s
}

// mergeWithTwin leaves one entry for the run ID that s has just reported. The older address
// stays, unless it no longer works.
func (s *server) mergeWithTwin() {
	for _, twin := range s.g.servers() {
		if twin == s || twin.runID != s.runID || s.runID == "" {
			continue
		}
		kept, dropped := twin, s
		if s.essential() || !twin.essential() && !twin.reachable() {
			kept, dropped = s, twin
		}
		if !dropped.essential() {
			s.c.logf(logs.Notice, "%s and %s are the same server, with the run ID %s. It is listed as %[1]s.", kept.addr, dropped.addr, s.runID)
			kept.aliases = append(append(kept.aliases, dropped.addr), dropped.aliases...)
			kept.deposed = kept.deposed || dropped.deposed
			dropped.disconnect()
			s.g.unlist(dropped)
		}
		return
	}
}

// identified reports whether s is certainly another server than primary.
func (s *server) identified(primary *server) bool {
	return !s.c.settings.IdentifyByRunID || s.info.fresh() && s.info.Role != "" && s.runID != primary.runID
}

// follow makes the server a replica of primary, or a primary if that is nil.
func (s *server) follow(primary *server) { s.order(s.roleCommands(primary)...) }

// roleCommands returns the transaction for follow.
func (s *server) roleCommands(primary *server) (commands [][]string) {
	if s.info.FailingOver() {
		commands = append(commands, []string{"FAILOVER", "ABORT"})
	}
	command := []string{"SLAVEOF", "NO", "ONE"}
	if primary != nil {
		to := s.c.shown(primary.addr)
		command[1], command[2] = to.Host, itoa(to.Port)
	}
	return append(append(commands, command), announceRole()...)
}

// announceRole returns the commands that make a new role last, and make clients ask again.
func announceRole() [][]string {
	return [][]string{{"CONFIG", "REWRITE"}, {"CLIENT", "KILL", "TYPE", "normal"}, {"CLIENT", "KILL", "TYPE", "pubsub"}}
}

// order sends a transaction. The next INFO shows what has come of it.
func (s *server) order(commands ...[]string) {
	s.cmd.transact(func(r Reply) {
		if r.Failed {
			s.c.logf(logs.Warning, "%s refused to be reconfigured. Check its ACL rules and renamed commands: %s", s.addr, r.Text)
		}
	}, commands...)
	s.info.refresh()
}

// switchTo makes next the primary, under the address addr. Unlike Valkey it keeps the links
// and what they have shown, so the group can act again at once.
func (g *Group) switchTo(next *server, addr wire.Addr) {
	c, old := g.c, g.primary
	g.emit(logs.Warning, "+switch-master", g.name+" "+c.shown(old.addr).Words()+" "+c.shown(addr).Words())
	if !c.same(next.addr, addr) {
		next.aliases = append(slices.DeleteFunc(next.aliases, func(a wire.Addr) bool { return a == addr }), next.addr)
		next.disconnect()
	}
	g.unlist(next)
	if next != old {
		g.replicas = append(g.replicas, old)
	}
	old.kind, old.deposed, old.reboot = wire.Replica, true, nil
	next.kind, next.deposed, next.addr = wire.Primary, false, addr
	g.primary, g.failover, g.odownSince, g.ballot.holdUntil, g.ballot.splits = next, nil, never, never, 0
	for _, s := range g.servers() {
		s.role, s.roleSince, s.followsSince, s.downSince, s.helloAt = s.kind, c.now, c.now, never, never
		s.info.refresh()
	}
	for _, p := range g.peers {
		p.answer, p.askedAt = answer{}, never
	}
	for _, s := range g.replicas {
		s.notice("+slave")
	}
}
