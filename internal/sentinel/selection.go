package sentinel

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"sigrun/internal/repl/wire"
)

// eligible reports whether a replica may become the primary.
func (s *server) eligible() bool {
	c, primary := s.c, s.g.primary
	maxInfoAge, outage := 3*c.periods.Info.Duration(), time.Duration(0)
	if primary.down() {
		maxInfoAge, outage = 5*c.periods.Ping.Duration(), c.since(primary.downSince)
	}
	if primary.role == wire.Replica { // it stopped serving long before it counted as down
		outage = max(outage, c.since(primary.roleSince))
	}
	return s.connected() && !s.down() && s.info.Priority != 0 &&
		c.since(s.cmd.aliveAt) <= 5*c.periods.Ping.Duration() && c.since(s.info.at) <= maxInfoAge &&
		s.info.LinkDownFor <= outage+10*s.g.policy.DownAfter.Duration()
}

// tookOver reports whether a server has been promoted from the present primary, by an
// operator or by a leader that did not get to announce it.
func (s *server) tookOver() bool {
	return s.swappedRoles() || s.info.Role == wire.Primary && s.info.Succeeds(&s.g.primary.info.Info)
}

// progress returns how much of the primary's stream a server has.
func (s *server) progress() int64 {
	if s.tookOver() {
		return s.info.BranchedAt
	}
	return s.info.Applied
}

// bestReplica returns the eligible replica with the lowest priority, then the highest offset,
// then the smallest run ID; or nil. fit, unless nil, narrows the choice.
func (g *Group) bestReplica(fit func(*server) bool) *server {
	var candidates []*server
	for _, s := range g.replicas {
		switch {
		case !s.eligible() || fit != nil && !fit(s):
		case s.swappedRoles():
			return s // the servers have made the choice
		default:
			candidates = append(candidates, s)
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	return slices.MinFunc(candidates, func(a, b *server) int {
		return cmp.Or(cmp.Compare(a.info.Priority, b.info.Priority), cmp.Compare(b.progress(), a.progress()), strings.Compare(a.runID, b.runID))
	})
}

// online returns the address under which the primary streams to s. FAILOVER knows no other.
func (s *server) online() (addr wire.Addr, ok bool) {
	for _, listed := range s.g.primary.info.Replicas {
		if listed.Online && s.isAt(listed.Addr) {
			return listed.Addr, true
		}
	}
	return addr, false
}

// swappedRoles reports whether a replica has become a primary that the group's primary follows.
func (s *server) swappedRoles() bool { return s.info.Role == wire.Primary && s.g.primary.follows(s) }
