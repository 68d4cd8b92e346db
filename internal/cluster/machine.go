package cluster

import (
	"cmp"
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/base/rng"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
)

// Machine is the cluster state of one server. It is not safe for concurrent use.
type Machine struct {
	Admin Admin

	c        core
	net      network
	health   detector
	lease    lease
	moves    transfers
	slots    ownership
	members  membership
	election election
	handover handover

	assessed   uint64 // the revision of the view that the detector has seen
	assessedAt instant
	verified   promises
}

// New returns the node that saved describes, or a new one if saved is nil. newID returns a fresh
// random ID.
func New(saved *nodesconf.File, s Settings, newID func() string, random *rng.Source) *Machine {
	m := &Machine{c: core{random: random, newID: newID, now: clockBase, down: true, disowned: noSlots,
		byID: map[string]*node{}, bans: map[string]ban{}, migrating: map[int]*node{}, importing: map[int]*node{}}}
	c, net, health := &m.c, &m.net, &m.health
	m.net = network{c: c}
	m.health = detector{c: c, net: net}
	m.lease = lease{c: c, net: net, until: clockBase + Forever, down: true}
	m.moves = transfers{c: c, net: net}
	m.slots = ownership{c: c, net: net, health: health, lease: &m.lease, moves: &m.moves}
	m.members = membership{c: c, net: net, health: health}
	m.election = election{c: c, net: net, health: health, slots: &m.slots}
	m.handover = handover{c: c, net: net, health: health}
	m.Admin = Admin{c: c, members: &m.members, slots: &m.slots, election: &m.election, handover: &m.handover}
	if saved == nil {
		c.myself = c.add(newID(), wire.Myself|wire.Primary)
		c.myself.shard = newID()
		c.noticef("No cluster configuration found, I'm %s", c.myself.id)
	} else {
		restore(c, saved)
		c.noticef("Node configuration loaded, I'm %s", c.myself.id)
	}
	m.Configure(s)
	if saved != nil && !saved.Disputed.Empty() {
		m.moves.grant(nil, new(saved.Disputed))
	}
	c.promise()
	return m
}

// Configure replaces the settings.
func (m *Machine) Configure(s Settings) {
	c, me := &m.c, m.c.myself
	addr, flags := s.Address, me.flags&^wire.NoFailover
	if c.settings.Address.IP == "" {
		addr.IP = cmp.Or(addr.IP, me.addr.IP)
	}
	if s.NoFailover {
		flags |= wire.NoFailover
	}
	if addr != me.addr || flags != me.flags {
		me.addr, me.flags = addr, flags
		c.changed()
		c.announce(nextTick)
	}
	if s != c.settings {
		c.settings, m.assessed = s, 0
	}
}

// At begins a step. now is on a monotonic clock, and wall is the time since 1970.
func (m *Machine) At(now, wall time.Duration) {
	c := &m.c
	c.now, c.toWall = clockBase+now, wall-now-clockBase
	if stall := c.since(m.assessedAt); stall > 2*TickPeriod {
		m.lease.onStall(stall)
		m.assess()
	}
}

func (m *Machine) assess() {
	if m.health.startedAt != 0 {
		m.health.assess()
		m.lease.review()
		m.assessed, m.assessedAt = m.c.revisions.View, m.c.now
	}
}

// Start precedes the first Tick and the first link. dataLost says that the server found nothing
// to load.
func (m *Machine) Start(dataLost bool) {
	c := &m.c
	m.health.startedAt, m.health.downUntil = c.now, c.now+startDelay
	m.moves.start()
	m.lease.until = 0 // it may have been replaced while it was down
	c.data.lost = dataLost && c.myself.votes() && len(c.myself.replicas) > 0
	for _, n := range c.nodes {
		n.greetedAt = c.now
	}
	m.assess()
}

// Role returns what replication has to do now.
func (m *Machine) Role() Role {
	r := Role{HoldWrites: m.c.paused, RefuseSync: m.c.data.lost}
	if p := m.c.myself.primary; p != nil {
		r.Primary = p.id
	}
	return r
}

// Lease returns the present lease. It may change with every step.
func (m *Machine) Lease() Lease { return Lease{Until: m.lease.until - clockBase, Term: m.c.term} }

// Observe reports the state of replication. The driver calls it about once per tick, after it has
// applied a new Role, and as often as it can while the machine is Impatient.
func (m *Machine) Observe(r Replication) {
	c := &m.c
	if r.Following != m.Role().Primary {
		return // the driver has yet to apply the role
	}
	wasHeld, offset := c.data.WritesHeld, c.offset()
	c.data.Replication = r
	switch {
	case r.LinkUp:
		c.data.currentAt, c.data.foreign, c.data.diverged = c.now-r.Silence, false, false
	case r.Following == "" && !c.down:
		c.data.currentAt = c.now
	}
	if !wasHeld {
		m.handover.sendOffset()
	}
	if r.LinkUp && offset == 0 && c.offset() != 0 {
		c.announce(nextTick) // CLUSTER SLOTS lists a replica from now on
	}
}

// WantsFastTick reports whether a primary holds writes back until this replica has caught up.
func (m *Machine) WantsFastTick() bool {
	h := &m.handover
	return h.standing() && h.target >= 0 && !h.ready()
}

// Tick lets time pass.
func (m *Machine) Tick() {
	c := &m.c
	m.net.suspects = m.net.suspects[:0]
	for _, n := range c.nodes {
		if n == c.myself || !m.members.tend(n) {
			continue
		}
		m.net.tend(n)
		if !n.is(wire.Handshake) {
			m.health.watch(n)
		}
	}
	m.net.tick()
	m.members.expireBans()
	m.handover.sendOffset()
	m.handover.resignIfEmpty()
	m.assess()
	m.slots.flatten()
	m.slots.resolveCollision()
	if orphan := orphanToJoin(c); orphan != nil && !m.handover.standing() {
		c.noticef("Migrating to orphaned primary %s in shard %s", orphan, orphan.shard)
		m.slots.follow(orphan)
	}
	if c.news == nextTick {
		c.news = atOnce
	}
}

// Actions ends a step, and returns what the driver has to do. The caller owns the slice.
func (m *Machine) Actions() []Action {
	c := &m.c
	if m.health.startedAt != 0 {
		m.handover.review()
		m.election.advance(m.handover.ready())
	}
	m.moves.review()
	if m.assessed != c.revisions.View {
		m.assess()
	} else if m.lease.doubt != nil {
		m.lease.review()
	}
	if c.news == atOnce {
		c.news = noNews
		m.net.tell(c.nodes)
	}
	if invariant.Enabled {
		m.Verify()
	}
	actions := c.actions
	c.actions = nil
	return actions
}

// Verify panics unless the invariants in the package comment hold. It may follow Actions, which
// calls it by itself in builds with invariants. It takes time only after a change.
func (m *Machine) Verify() { m.verified = verify(&m.c, &m.moves, m.verified) }

// Accept returns the link for a connection that another node has opened.
func (m *Machine) Accept(remoteIP, localIP string) *Link {
	return &Link{inbound: true, open: true, createdAt: m.c.now, remoteIP: remoteIP, localIP: localIP}
}

// Connected reports that a Dial has succeeded.
func (m *Machine) Connected(l *Link) {
	if !l.closed {
		l.open = true
		m.net.ping(l.node)
	}
}

// Lost reports that a link has ended, or could not be opened.
func (m *Machine) Lost(l *Link) { m.net.close(l) }

// Arriving reports that a part of a long packet has come, which is a sign of life.
func (m *Machine) Arriving(l *Link) {
	if l.open && l.node != nil {
		l.node.heardAt = m.c.now
	}
}

// Publish sends a message to the subscribers on other nodes. kind is wire.Publish or
// wire.PublishShard. The packets refer to channel and message.
func (m *Machine) Publish(kind wire.Type, channel, message []byte) {
	m.net.publish(kind, channel, message)
}

// Debug returns the switches, for the caller to change within the step.
func (m *Machine) Debug() *Debug { return &m.net.debug }
