package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
)

// Group is one monitored primary with its replicas and peers. A driver may use it only during the step in which it
// got it.
type Group struct {
	core        *core
	name        string
	policy      conf.Policy
	configEpoch int64

	primary  *server
	replicas []*server
	peers    []*peer

	odownSince time.Duration // when the primary became ODOWN, or never
	ballot     ballot
	failover   *failover // this Sentinel's failover in progress, or nil
	awake      bool      // the group is in core.awake
}

// Name returns the name under which the primary is monitored.
func (g *Group) Name() string { return g.name }

// Primary returns where clients should write, and the config epoch of that choice.
func (g *Group) Primary() (addr wire.Addr, epoch int64) {
	return g.core.shown(g.serving().addr), g.configEpoch
}

// serving returns the server that clients should write to. While the leader of a failover reconfigures the replicas,
// that is not yet g.primary.
func (g *Group) serving() *server {
	if f := g.failover; f != nil && f.stage == reconfiguring {
		return f.chosen
	}
	return g.primary
}

// servers returns a new slice of the replicas and, last, the primary.
func (g *Group) servers() []*server { return append(slices.Clip(g.replicas), g.primary) }

// wake makes the group advance at the end of the step. A nil group ignores it.
func (g *Group) wake() {
	if g != nil && !g.awake {
		g.awake = true
		g.core.awake = append(g.core.awake, g)
	}
}

// changed schedules a save of the config file and wakes the group. Call it after each change to persistent state.
func (g *Group) changed() {
	g.core.saves.dirty = true
	g.wake()
}

// advance runs failure detection, failover and repair for the group, and sends the monitoring commands that are due.
func (g *Group) advance() {
	if !g.core.tilt.on {
		g.detectFailures()
		g.failOverOrRepair()
		g.pollPeers()
	}

	for _, p := range g.peers {
		p.monitor()
	}
	g.primary.monitor()
	for _, s := range g.replicas {
		s.monitor()
	}
}

func (g *Group) failOverOrRepair() {
	if g.failover == nil {
		g.ballot.considerStanding()
	}
	if g.failover != nil {
		g.failover.advance()
		return
	}
	g.primary.abortStuckHandover()
	for _, s := range g.replicas {
		s.repair()
	}
}

// adoptEpoch raises the Sentinel's epoch to the given one, if that is higher.
func (g *Group) adoptEpoch(epoch int64) {
	if epoch > g.core.epoch {
		g.core.epoch = epoch
		g.changed()
		g.emit(logs.Warning, "+new-epoch", itoa(epoch))
	}
}

// emit publishes an event. As in Valkey, only warnings reach the notification script.
func (g *Group) emit(level logs.Level, event, text string) {
	g.core.do(Event{level, event, text})
	if script := g.policy.NotificationScript; script != "" && level == logs.Warning {
		g.core.do(Run{[]string{script, event, text}})
	}
}

// runReconfigScript runs the client-reconfig-script. role is this Sentinel's in the failover: "leader" or "observer".
func (g *Group) runReconfigScript(role string, from, to wire.Addr) {
	script := g.policy.ReconfigScript
	if script == "" {
		return
	}
	from, to = g.core.shown(from), g.core.shown(to)
	g.core.do(Run{[]string{script, g.name, role, "start", from.Host, itoa(from.Port), to.Host, itoa(to.Port)}})
}

// serverAt returns the primary or the replica at an address, or nil.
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

// removeReplica builds a new slice, so that callers may range over the old one.
func (g *Group) removeReplica(s *server) {
	g.replicas = slices.DeleteFunc(slices.Clone(g.replicas), func(r *server) bool { return r == s })
	g.changed()
}

// switchTo makes next the primary, under the address addr, and lists the old primary as a replica. Unlike Valkey, it
// keeps the links and what they have shown, so the group can act again at once.
func (g *Group) switchTo(next *server, addr wire.Addr) {
	c, old := g.core, g.primary
	g.emit(logs.Warning, "+switch-master", g.name+" "+c.shown(old.addr).Words()+" "+c.shown(addr).Words())

	next.moveTo(addr)
	g.removeReplica(next)
	if next != old {
		g.replicas = append(g.replicas, old)
	}
	old.kind = wire.Replica
	old.formerPrimary = true
	old.reboot = nil
	next.kind = wire.Primary
	next.formerPrimary = false
	g.primary = next

	g.forgetOutage()
	for _, s := range g.replicas {
		s.notice("+slave")
	}
}

// forgetOutage resets the failure detection and election state after the primary has changed.
func (g *Group) forgetOutage() {
	g.failover = nil
	g.odownSince = never
	g.ballot.delayUntil = never
	g.ballot.splits = 0

	for _, s := range g.servers() {
		s.role = s.kind
		s.roleSince, s.followsSince = g.core.now, g.core.now
		s.downSince = never
		s.helloAt = never
		s.info.invalidate()
	}
	for _, p := range g.peers {
		p.answer = answer{}
		p.askedAt = never
	}
}
