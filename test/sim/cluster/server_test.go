package cluster

import (
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
	"sigrun/test/sim"
)

const (
	saveTime  = 10 * time.Millisecond // at most
	wallStart = 1_700_000_000 * time.Second
)

// host is what outlives a process.
type host struct {
	*sim.Host
	w        *sim.World
	fleet    *fleet
	settings cluster.Settings
	server   *server // the last process
	id       string
	file     *nodesconf.File
	offset   int64 // how many writes its data holds; 0 without data

	slowUntil, lagUntil time.Duration // for its packets, and for its replication
	told, voted         uint64        // the highest epochs in its packets and in its votes

	deposedUnheard bool // see fleet.mayFork
}

// server is a process. It does what package bus does.
type server struct {
	*host
	m    *cluster.Machine
	dead bool

	role    cluster.Role
	saved   uint64
	saving  bool
	waiting []pending
	frozen  *topology.SlotSet // a migration holds back their writes; may be nil
}

// pending is a packet that waits for a revision of nodes.conf.
type pending struct {
	cluster.Send
	revision uint64
}

func (h *host) start(firstTick time.Duration) {
	h.Start(func(*sim.Conn) {})
	if h.server != nil {
		var err error
		if h.file, err = nodesconf.Parse(string(h.file.Format()), false); err != nil {
			h.w.Failf(sim.NoPanic, "nodes.conf does not parse: %v", err)
		}
		if h.file.CurrentEpoch < h.told || h.file.LastVoteEpoch < h.voted {
			h.w.Failf(keepsPromises, "%s has told epoch %d and voted in %d, but starts with\n%s", h.Name, h.told, h.voted, h.file.Format())
		}
	}
	s := &server{host: h, m: cluster.New(h.file, h.settings, h.fleet.newID, rng.New(h.w.Rand.Uint64()))}
	h.server, h.id, h.file = s, s.m.Myself().ID, s.snapshot()
	h.fleet.byID[h.id] = h
	s.step(func() { s.m.Start(h.offset == 0 && !h.fleet.flaws.hideLoss) })
	s.observe()
	s.After(firstTick, s.tick)
}

// kill ends the process. Unless silently, its connections close.
func (s *server) kill(silently bool) {
	s.w.Logf("%s dies", s.Name)
	for _, l := range s.m.Links() {
		if !silently {
			l.Link.Conn.(*socket).close()
		}
	}
	s.dead = true
	s.Kill()
}

func (s *server) tick() {
	s.step(s.m.Tick)
	if !s.writable().Empty() {
		s.offset++
		s.fleet.acknowledged++
	}
	s.observe()
	s.save()
	s.After(cluster.TickPeriod, s.tick)
}

var none = new(topology.SlotSet)

// writable returns the slots for which s acknowledges writes right now.
func (s *server) writable() *topology.SlotSet {
	flaws := &s.fleet.flaws
	if !s.Running() || s.role.Primary != "" || s.m.Down() && !flaws.serveWhenDown || s.role.HoldWrites && !flaws.neverPause {
		return none
	}
	if s.Now() >= s.m.Lease().Until && !flaws.serveWhenDown && !flaws.ignoreLease {
		return none
	}
	slots := s.m.Myself().Slots
	if s.frozen != nil {
		slots = slots.Without(s.frozen)
	}
	if unsettled := s.m.Unsettled(); !unsettled.Empty() && !flaws.ignoreUnsettled {
		slots = slots.Without(unsettled)
	}
	return slots
}

// observe replicates, and reports the result to the machine.
func (s *server) observe() {
	s.role = s.m.Role()
	p := s.fleet.byID[s.role.Primary]
	linkUp := p != nil && p.Running() && s.ApartFor(p.Host) == 0 && p.server.role.Primary == "" && !p.server.role.RefuseSync && s.w.Now() >= s.lagUntil
	if linkUp {
		p.offset = max(p.offset, 1) // a stream has pings, at least
		s.offset = p.offset
	}
	s.step(func() {
		s.m.Observe(cluster.Replication{Following: s.role.Primary, Offset: s.offset, HasHistory: s.offset > 0, LinkUp: linkUp, WritesHeld: s.role.HoldWrites})
	})
}

func (s *server) step(event func()) {
	s.m.At(s.Now(), wallStart+s.w.Now())
	event()
	actions := s.m.Actions()
	s.m.Verify()
	for _, action := range actions {
		switch a := action.(type) {
		case cluster.Log:
			s.fleet.log(s, a.Text)
		case cluster.Dial:
			s.dial(a)
		case cluster.Hangup:
			a.Link.Conn.(*socket).close()
		case cluster.Send:
			s.waiting = append(s.waiting, pending{a, s.m.Revisions().MustSave})
		}
	}
	s.release()
	if len(s.waiting) > 0 {
		s.save()
	}
	if s.m.Role() != s.role {
		s.observe()
	}
	if s.fleet.afterStep != nil {
		s.fleet.afterStep(s)
	}
}

// admin runs an operator's command.
func (s *server) admin(what string, event func(a *cluster.Admin) error) (err error) {
	s.step(func() { err = event(&s.m.Admin) })
	s.w.Logf("%s %s: %v", s.Name, what, err)
	return err
}

func (s *server) snapshot() *nodesconf.File {
	if s.fleet.diskless {
		return nil
	}
	return s.m.File()
}

func (s *server) save() {
	revision := s.m.Revisions().File
	if s.saving || revision == s.saved {
		return
	}
	file := s.snapshot()
	s.saving = true
	s.After(s.w.UpTo(saveTime), func() {
		s.file, s.saved, s.saving = file, revision, false
		s.step(func() {})
	})
}

func (s *server) release() {
	sent := 0
	for _, out := range s.waiting {
		if out.revision > s.saved && !s.fleet.flaws.sendBeforeSave {
			break
		}
		s.audit(out.Packet)
		out.Link.Conn.(*socket).write(out.Packet)
		sent++
	}
	s.waiting = s.waiting[sent:]
	if len(s.waiting) == 0 {
		s.waiting = nil
	}
}

// audit sees each packet that leaves.
func (s *server) audit(p *wire.Packet) {
	s.fleet.packets++
	s.fleet.bytes += wire.HeaderLength + len(p.Gossip)*wire.GossipLength
	s.told = max(s.told, p.CurrentEpoch)
	if p.Type != wire.AuthAck {
		return
	}
	if p.CurrentEpoch <= s.voted {
		s.w.Failf(keepsPromises, "%s votes in epoch %d after epoch %d", s.Name, p.CurrentEpoch, s.voted)
	}
	s.voted = p.CurrentEpoch
	if s.fleet.stormy && s.w.OneIn(10) {
		s.After(0, func() { crash(s) })
	}
}
