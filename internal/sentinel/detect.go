package sentinel

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// Failure detection has two levels ("SDOWN and ODOWN failure state" in Valkey's description).
//
// An instance is subjectively down (SDOWN) if this Sentinel has had no valid reply to a PING for
// down-after-milliseconds. A primary that answers is also down if it has become a replica, or if it has come back from
// a restart unfit to serve.
//
// While the primary is down, the Sentinel asks its peers for their opinions (Group.pollPeers). The primary is
// objectively down (ODOWN) once a quorum of Sentinels, this one included, has recently found it down. That is gossip
// and no agreement: it only starts an election, and the election needs a majority. Replicas and peers are never ODOWN.

// detectFailures updates SDOWN for all instances, and ODOWN for the primary.
func (g *Group) detectFailures() {
	g.primary.updateDown()
	for _, s := range g.replicas {
		s.updateDown()
	}
	for _, p := range g.peers {
		p.setDown(p.silent())
	}

	agreeing := g.countSentinels((*peer).saysDown)
	odown := g.primary.down() && agreeing >= g.policy.Quorum
	switch {
	case odown && !g.odown():
		g.odownSince = g.core.now
		g.emit(logs.Warning, "+odown", fmt.Sprintf("%s #quorum %d/%d", g.primary.describe(), agreeing, g.policy.Quorum))
	case !odown && g.odown():
		g.odownSince = never
		g.primary.warn("-odown")
	}
}

// odown reports whether the primary is objectively down.
func (g *Group) odown() bool { return g.odownSince != never }

func (i *instance) silent() bool { return i.cmd.silentFor(i.group.policy.DownAfter.Duration()) }

// setDown enters or leaves SDOWN.
func (i *instance) setDown(down bool) {
	if down == i.down() {
		return
	}
	if !down {
		i.downSince = never
		i.warn("-sdown")
		return
	}
	i.downSince = i.core.now
	i.warn("+sdown")
	if i.cmd.repliedAt > i.cmd.aliveAt {
		i.core.logf(logs.Warning, "%s counts as down because it answers PING with the error %.40q.",
			i.addr, i.cmd.status)
	}
}

func (s *server) updateDown() {
	down := s.silent() || s.stuckAsReplica() || s.notReadyAfterReboot()
	if down != s.down() {
		s.setDown(down)
		s.onDownChanged()
	}

	// A server that runs a slow script may recover without a failover.
	if down && s.cmd.status == "BUSY" && s.cmd.ready() && !s.scriptKilled {
		s.scriptKilled = true
		s.cmd.send(nil, "SCRIPT", "KILL")
	}
}

func (s *server) onDownChanged() {
	s.upSince = s.core.now
	s.info.invalidate()
	if s.down() {
		if s.kind == wire.Replica {
			s.aliases = nil // an alias that still works is rediscovered and replaces this address
		}
		return
	}
	s.scriptKilled = false
	if s.kind == wire.Primary {
		s.group.ballot.delayUntil = never // a failed attempt says nothing about the next outage
	}
}

// stuckAsReplica reports whether the primary has said for too long that it is a replica. If it has swapped roles with
// one of its replicas, the limit is the time in which the leader of that handover should have announced it.
func (s *server) stuckAsReplica() bool {
	if s.kind != wire.Primary || s.role != wire.Replica {
		return false
	}
	c, g := s.core, s.group
	limit := g.policy.DownAfter.Duration() + 2*c.periods.Info.Duration()
	unannouncedHandover := g.serving() == s && slices.ContainsFunc(g.replicas, (*server).swappedRoles)
	if unannouncedHandover {
		limit = min(limit, c.periods.Hello.Duration())
	}
	return c.since(s.roleSince) > limit
}

// reboot is a restart of the primary. A quick one misses too few PINGs to be noticed, but may have lost the data.
type reboot struct {
	at         time.Duration
	oldHistory string // the primary's replication ID before the restart

	loading  bool
	loadedAt time.Duration
	keys     int64 // number of keys right after loading
}

// notReadyAfterReboot reports whether a restarted primary loads for too long, or has come back without data that a
// replica still has. It forgets the reboot once the question is settled.
func (s *server) notReadyAfterReboot() bool {
	c, g, r := s.core, s.group, s.reboot
	switch {
	case r == nil:
		return false
	case r.loading:
		limit := g.policy.RebootDownAfter.Duration()
		return limit > 0 && c.reached(r.at+limit)
	case c.reached(r.loadedAt+c.periods.Election.Duration()) && !g.failover.elected():
		s.reboot = nil // no failover has started, and an empty primary is better than none
		return false
	}

	awaitsInfo := false
	for _, replica := range g.replicas {
		switch {
		case replica.down() || !c.settings.FailoverEmptyPrimary:
		case replica.info.receivedAt < r.at:
			awaitsInfo = true
		case replica.holdsLostData(r):
			return true
		}
	}
	if !awaitsInfo {
		s.reboot = nil
	}
	return false
}

// holdsLostData reports whether a replica could take over with more than twice the keys of its restarted primary,
// because it has not copied that primary yet.
func (s *server) holdsLostData(r *reboot) bool {
	primary := s.group.primary
	related := s.info.History == r.oldHistory || s.follows(primary) || s.inUse()
	promotable := s.info.Priority != neverPromote
	hasCopied := s.info.History == primary.info.History
	return related && promotable && !hasCopied && s.info.Keys > 2*r.keys
}
