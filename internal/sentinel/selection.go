package sentinel

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"sigrun/internal/repl/wire"
)

// The leader selects a replica in two steps ("Replica selection and priority" in Valkey's description). It drops those
// that are unhealthy or have been cut off from the primary for long. It then sorts the rest by replica-priority, by how
// much of the stream they have, and by run ID. The last criterion only makes the result the same on every Sentinel.

const (
	// neverPromote is the replica-priority of a replica that must not become the primary.
	neverPromote = 0

	// A candidate must have answered PING within maxMissedPings periods, and INFO within maxMissedInfos.
	maxMissedPings = 5
	maxMissedInfos = 3
	// maxLinkDownFactor, times down-after-milliseconds, is how long before the primary's outage a candidate may have
	// lost its link.
	maxLinkDownFactor = 10
)

func anyReplica(*server) bool { return true }

// bestReplica returns the best of the eligible replicas that match, or nil.
func (g *Group) bestReplica(matches func(*server) bool) *server {
	var candidates []*server
	for _, s := range g.replicas {
		if !s.eligible() || !matches(s) {
			continue
		}
		if s.swappedRoles() { // the primary already follows this replica
			return s
		}
		candidates = append(candidates, s)
	}
	if len(candidates) == 0 {
		return nil
	}
	return slices.MinFunc(candidates, compareCandidates)
}

// compareCandidates sorts the better replica first.
func compareCandidates(a, b *server) int {
	return cmp.Or(
		cmp.Compare(a.info.Priority, b.info.Priority),
		cmp.Compare(b.replicatedOffset(), a.replicatedOffset()),
		strings.Compare(a.runID, b.runID),
	)
}

// eligible reports whether a replica may become the primary.
func (s *server) eligible() bool {
	if !s.connected() || s.down() || s.info.Priority == neverPromote {
		return false
	}
	c, g := s.core, s.group
	maxPingAge := maxMissedPings * c.periods.Ping.Duration()
	maxInfoAge := maxMissedInfos * c.periods.Info.Duration()
	if g.primary.down() { // the replicas then get INFO as often as PING
		maxInfoAge = maxPingAge
	}
	maxLinkDown := g.outage() + maxLinkDownFactor*g.policy.DownAfter.Duration()

	responsive := c.since(s.cmd.aliveAt) <= maxPingAge && c.since(s.info.receivedAt) <= maxInfoAge
	return responsive && s.info.LinkDownFor <= maxLinkDown
}

// outage returns how long the primary has been out of service.
func (g *Group) outage() (d time.Duration) {
	if g.primary.down() {
		d = g.core.since(g.primary.downSince)
	}
	if g.primary.role == wire.Replica { // the primary stopped serving when it became a replica, long before SDOWN
		d = max(d, g.core.since(g.primary.roleSince))
	}
	return d
}

// replicatedOffset returns how much of the primary's stream a server has.
func (s *server) replicatedOffset() int64 {
	if s.tookOver() {
		return s.info.BranchedAt
	}
	return s.info.Applied
}

// tookOver reports whether a replica has been promoted from the present primary, by an operator or by a leader that
// did not get to announce it.
func (s *server) tookOver() bool {
	branchedOff := s.info.Role == wire.Primary && s.info.Succeeds(&s.group.primary.info.Info)
	return branchedOff || s.swappedRoles()
}

// swappedRoles reports whether a replica has become a primary that the group's primary follows.
func (s *server) swappedRoles() bool {
	return s.info.Role == wire.Primary && s.group.primary.follows(s)
}
