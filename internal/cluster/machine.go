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

	c         core
	net       network
	detector  detector
	lease     lease
	transfers transfers
	ownership ownership
	members   membership
	election  election
	manual    manualFailover

	assessedView uint64 // the revision of the view at the last assess
	assessedAt   instant
	verified     durableState
}

// minStall is the gap between two steps beyond which the process counts as having stalled.
const minStall = 2 * TickPeriod

// New returns the node that saved describes, or a new one if saved is nil. newID returns a fresh
// random ID.
func New(saved *nodesconf.File, s Settings, newID func() string, random *rng.Source) *Machine {
	m := &Machine{c: core{
		random:    random,
		newID:     newID,
		now:       clockBase,
		down:      true,
		disowned:  noSlots,
		byID:      map[string]*node{},
		bans:      map[string]ban{},
		migrating: openSlots{},
		importing: openSlots{},
	}}
	m.connectParts()

	c := &m.c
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
		m.transfers.grant(nil, new(saved.Disputed))
	}
	c.saveBeforeSending()
	return m
}

// connectParts gives each part the others that it uses.
func (m *Machine) connectParts() {
	c := &m.c
	m.net = network{c: c}
	m.detector = detector{c: c, net: &m.net}
	m.lease = lease{c: c, net: &m.net, until: unlimited, wasDown: true}
	m.transfers = transfers{c: c, net: &m.net}
	m.ownership = ownership{c: c, net: &m.net, detector: &m.detector, lease: &m.lease, transfers: &m.transfers}
	m.members = membership{c: c, net: &m.net, detector: &m.detector}
	m.election = election{c: c, net: &m.net, detector: &m.detector, ownership: &m.ownership}
	m.manual = manualFailover{c: c, net: &m.net, detector: &m.detector}
	m.Admin = Admin{
		c:         c,
		net:       &m.net,
		transfers: &m.transfers,
		ownership: &m.ownership,
		members:   &m.members,
		election:  &m.election,
		manual:    &m.manual,
	}
}

// Configure replaces the settings.
func (m *Machine) Configure(s Settings) {
	c, me := &m.c, m.c.myself

	addr := s.Address
	if c.settings.Address.IP == "" {
		addr.IP = cmp.Or(addr.IP, me.addr.IP) // keep the IP that the node has learned from others
	}
	flags := me.flags &^ wire.NoFailover
	if s.NoFailover {
		flags |= wire.NoFailover
	}
	if addr != me.addr || flags != me.flags {
		me.addr = addr
		me.flags = flags
		c.changed()
		c.announce(nextTick)
	}

	if s != c.settings {
		c.settings = s
		m.assessedView = 0 // cluster_state depends on the settings
	}
}

// At begins a step. now is on a monotonic clock, and wall is the time since 1970.
func (m *Machine) At(now, wall time.Duration) {
	c := &m.c
	c.now = clockBase + now
	c.toWall = wall - c.now
	if stall := c.since(m.assessedAt); stall > minStall {
		m.lease.onStall(stall)
		m.assess()
	}
}

func (m *Machine) started() bool { return m.detector.startedAt != 0 }

// assess updates cluster_state and the lease.
func (m *Machine) assess() {
	if !m.started() {
		return
	}
	m.detector.assess()
	m.lease.review()
	m.assessedView = m.c.revisions.View
	m.assessedAt = m.c.now
}

// Start must be called before the first Tick and before any link is opened. dataLost means that the server found no
// data to load.
func (m *Machine) Start(dataLost bool) {
	c := &m.c
	m.detector.startedAt = c.now
	m.detector.downUntil = c.now + startDelay
	m.transfers.start()
	m.lease.until = 0 // this node may have been replaced while it was down
	c.data.lost = dataLost && c.myself.isVoter() && len(c.myself.replicas) > 0
	for _, n := range c.nodes {
		n.lastMeetAt = c.now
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
// applied a new Role, and as often as it can while WantsFastTick is true.
func (m *Machine) Observe(r Replication) {
	c := &m.c
	if r.Following != m.Role().Primary {
		return // the driver has yet to apply the role
	}

	wasHeld := c.data.WritesHeld
	oldOffset := c.offset()
	c.data.Replication = r
	switch {
	case r.LinkUp:
		c.data.currentAt = c.now - r.Silence
		c.data.foreign = false
		c.data.diverged = false
	case r.Following == "" && !c.down:
		c.data.currentAt = c.now
	}

	if !wasHeld {
		m.manual.sendOffset()
	}
	if r.LinkUp && oldOffset == 0 && c.offset() != 0 {
		c.announce(nextTick) // CLUSTER SLOTS lists a replica from now on
	}
}

// WantsFastTick reports whether a primary holds writes back until this replica has caught up.
func (m *Machine) WantsFastTick() bool { return m.manual.catchingUp() }

// Tick runs the periodic checks and timeouts. The driver calls it every TickPeriod.
func (m *Machine) Tick() {
	c := &m.c
	m.checkNodes()
	m.net.pingRandomNode()
	m.members.expireBans()
	m.manual.sendOffset()
	m.manual.resignIfEmpty()
	m.assess()
	m.ownership.leaveReplicaChain()
	m.ownership.resolveCollision()

	if orphan := orphanToJoin(c); orphan != nil && !m.manual.isCandidate() {
		c.noticef("Migrating to orphaned primary %s in shard %s", orphan, orphan.shard)
		m.ownership.follow(orphan)
	}
	if c.announcement == nextTick {
		c.announcement = atOnce
	}
}

// checkNodes looks after the handshake, the link and the health of each other node.
func (m *Machine) checkNodes() {
	c := &m.c
	m.net.suspects = m.net.suspects[:0]
	for _, n := range c.nodes {
		if n == c.myself {
			continue
		}
		if m.members.handshakeOverdue(n) {
			m.members.abandonHandshake(n)
			continue
		}
		m.members.meetAgainIfUnknown(n)
		m.net.maintainLink(n)
		if !n.is(wire.Handshake) {
			m.detector.check(n)
		}
	}
}

// Actions ends a step, and returns what the driver has to do. The caller owns the slice.
func (m *Machine) Actions() []Action {
	c := &m.c
	if m.started() {
		m.manual.review()
		m.election.advance(m.manual.ready())
	}
	m.transfers.review()

	if m.assessedView != c.revisions.View {
		m.assess()
	} else if m.lease.confirmation != nil {
		m.lease.review()
	}
	if c.announcement == atOnce {
		c.announcement = notNeeded
		m.net.sendPongs(c.nodes)
	}
	if invariant.Enabled {
		m.Verify()
	}

	actions := c.actions
	c.actions = nil
	return actions
}

// Verify panics unless the invariants in the package comment hold. Call it after Actions, which does so itself in
// builds with invariants. It is cheap if nothing has changed.
func (m *Machine) Verify() { m.verified = verify(&m.c, &m.transfers, m.verified) }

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

// Debug returns the DEBUG switches. The caller may change them during the current step.
func (m *Machine) Debug() *Debug { return &m.net.debug }
