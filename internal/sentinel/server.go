package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// server is a primary or a replica.
type server struct {
	instance
	aliases      []wire.Addr // other addresses that have led to the same run ID
	subscription helloLink   // subscribes to the hello channel
	publisher    helloLink   // publishes this Sentinel's hellos
	info         cachedInfo

	role         wire.Role     // the role last reported in INFO; may differ from kind
	roleSince    time.Duration // when role last changed, or the group switched primaries
	followsSince time.Duration // when info.Follows last changed, or the group switched primaries
	upSince      time.Duration // when the server last entered or left SDOWN
	repairedAt   time.Duration // when the server was last reconfigured outside a failover

	reboot        *reboot // set while a primary's restart is being evaluated
	formerPrimary bool    // the server was the primary, and has not been seen as a replica since
	scriptKilled  bool    // SCRIPT KILL has been sent during the present outage
}

func newServer(g *Group, kind wire.Role, addr wire.Addr) *server {
	c := g.core
	cmd := newCommandLink(c)
	cmd.group = g
	cmd.policy = &g.policy
	s := &server{
		instance:     newInstance(g, kind, addr, cmd),
		info:         newCachedInfo(),
		role:         kind,
		roleSince:    c.now,
		followsSince: c.now,
		upSince:      c.now,
		repairedAt:   never,
	}
	closed := helloLink{link{core: c, group: g, policy: &g.policy, dialedAt: never}, s}
	s.subscription, s.publisher = closed, closed
	return s
}

func (s *server) disconnect() {
	s.cmd.close()
	s.subscription.close()
	s.publisher.close()
}

// connected reports whether the links for commands and for the subscription are open.
func (s *server) connected() bool {
	return s.cmd.loggedIn && s.subscription.loggedIn && s.subscription.worked
}

// reports tells whether the server is known to have a role right now.
func (s *server) reports(role wire.Role) bool {
	return s.reachable() && s.info.fresh() && s.info.Role == role
}

// isAt reports whether a is one of the server's addresses.
func (s *server) isAt(a wire.Addr) bool {
	matches := func(own wire.Addr) bool { return s.core.same(own, a) }
	return matches(s.addr) || slices.ContainsFunc(s.aliases, matches)
}

// moveTo makes addr the server's main address. The previous one becomes an alias.
func (s *server) moveTo(addr wire.Addr) {
	if !s.core.same(s.addr, addr) {
		s.aliases = slices.DeleteFunc(s.aliases, func(a wire.Addr) bool { return a == addr })
		s.aliases = append(s.aliases, s.addr)
		s.disconnect()
	}
	s.addr = addr
}

// follows reports whether the server's last INFO names primary as its primary.
func (s *server) follows(primary *server) bool {
	return s.info.Role == wire.Replica && primary.isAt(s.info.Follows)
}

// inUse reports whether clients or a failover depend on this entry and its address.
func (s *server) inUse() bool {
	f := s.group.failover
	return s.kind == wire.Primary || f != nil && f.chosen == s
}

// mergeDuplicate leaves one entry for the run ID that s has just reported. Behind NAT, a server can be listed under
// two addresses, and would then be told to replicate from itself. The older address stays, unless it no longer works.
func (s *server) mergeDuplicate() {
	servers := s.group.servers()
	i := slices.IndexFunc(servers, func(other *server) bool { return other != s && other.runID == s.runID })
	if i < 0 || s.runID == "" {
		return
	}

	kept, dropped := servers[i], s
	olderIsDead := !kept.inUse() && !kept.reachable()
	if s.inUse() || olderIsDead {
		kept, dropped = dropped, kept
	}
	if dropped.inUse() {
		return
	}

	s.core.logf(logs.Notice, "%s and %s are the same server, with the run ID %s. It is listed as %[1]s.",
		kept.addr, dropped.addr, s.runID)
	kept.aliases = append(kept.aliases, dropped.addr)
	kept.aliases = append(kept.aliases, dropped.aliases...)
	kept.formerPrimary = kept.formerPrimary || dropped.formerPrimary
	dropped.disconnect()
	s.group.removeReplica(dropped)
}

// distinctFrom reports whether s is certainly another server than primary, so that it may be told to follow that.
func (s *server) distinctFrom(primary *server) bool {
	if !s.core.settings.IdentifyByRunID {
		return true
	}
	return s.info.fresh() && s.info.Role != "" && s.runID != primary.runID
}

// follow makes the server a replica of primary, or a primary if that is nil.
func (s *server) follow(primary *server) { s.reconfigure(s.roleCommands(primary)...) }

// roleCommands returns the commands that make s a replica of primary, or a primary if that is nil. It uses SLAVEOF,
// because servers before Redis 5 lack REPLICAOF.
func (s *server) roleCommands(primary *server) (commands [][]string) {
	if s.info.FailingOver() { // a server refuses SLAVEOF during FAILOVER
		commands = append(commands, []string{"FAILOVER", "ABORT"})
	}
	if primary == nil {
		commands = append(commands, []string{"SLAVEOF", "NO", "ONE"})
	} else {
		to := s.core.shown(primary.addr)
		commands = append(commands, []string{"SLAVEOF", to.Host, itoa(to.Port)})
	}
	return append(commands, commitRoleCommands()...)
}

// commitRoleCommands returns the commands that follow a change of role. They make it survive a restart, and
// disconnect the clients, which then ask a Sentinel for the primary again.
func commitRoleCommands() [][]string {
	return [][]string{
		{"CONFIG", "REWRITE"},
		{"CLIENT", "KILL", "TYPE", "normal"},
		{"CLIENT", "KILL", "TYPE", "pubsub"},
	}
}

// reconfigure sends a transaction. Nothing depends on its reply, because the next INFO shows the outcome.
func (s *server) reconfigure(commands ...[]string) {
	logRefusal := func(r resp.Reply) {
		if r.Err != nil {
			s.core.logf(logs.Warning, "%s refused to be reconfigured. Check its ACL rules and renamed commands: %v",
				s.addr, r.Err)
		}
	}
	s.cmd.transact(logRefusal, commands...)
	s.info.invalidate()
}
