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
	saveTime    = 10 * time.Millisecond // the most that a save of nodes.conf takes
	updateTime  = 2 * time.Millisecond  // the most that routing lags behind the machine
	catchUpPoll = 10 * time.Millisecond // between updates while the machine wants fast ticks
	wallStart   = 1_700_000_000 * time.Second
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

// server is a process. It takes the place of package bus around the real cluster.Stepper, as its
// cluster.Transport and its cluster.Server.
type server struct {
	*host
	stepper *cluster.Stepper
	m       *cluster.Machine
	store   *store // nil unless the fleet has keys
	started bool   // the data is loaded
	dead    bool

	// What the last update has put into effect.
	view   *topology.View
	role   cluster.Role
	served *topology.SlotSet // the slots for which routing admits writes

	saved            uint64 // the revision in host.file
	saving, updating bool   // one is scheduled
}

var none = new(topology.SlotSet)

// start begins a process, in the order of bus.Open, Prepare and Start.
func (h *host) start(firstTick time.Duration) {
	h.Start(func(*sim.Conn) {})
	previous := h.server
	if previous != nil {
		h.rereadFile()
	}

	s := &server{host: h, served: none}
	s.m = cluster.New(h.file, h.settings, h.fleet.newID, rng.New(h.w.Rand.Uint64()))
	s.stepper = cluster.NewStepper(s.m, s)
	h.server = s
	h.id = s.m.Myself().ID
	h.fleet.byID[h.id] = h
	if h.fleet.newStore != nil {
		s.store = h.fleet.newStore(s)
	}
	s.change(func() {})

	if s.store != nil && previous != nil {
		s.store.load(previous.store.stream)
	}

	s.started = true
	s.step(func() { s.m.Start(h.offset == 0 && !h.fleet.flaws.hideLoss) })
	s.saveNow()
	s.stepper.NextUpdate(true).Apply(s)
	s.After(firstTick, s.tick)
}

// rereadFile passes nodes.conf through its text, and checks that it has all that the node has told.
func (h *host) rereadFile() {
	text := h.file.Format()
	var err error
	if h.file, err = nodesconf.Parse(string(text), false); err != nil {
		h.w.Failf(sim.NoPanic, "nodes.conf does not parse: %v", err)
	}
	if h.file.CurrentEpoch < h.told || h.file.LastVoteEpoch < h.voted {
		h.w.Failf(keepsPromises, "%s has told epoch %d and voted in %d, but starts with\n%s",
			h.Name, h.told, h.voted, text)
	}
}

// kill ends the process. Unless silently, its connections close.
func (s *server) kill(silently bool) {
	s.w.Logf("%s dies", s.Name)
	if !silently {
		for _, l := range s.m.Links() {
			socketOf(l.Link).close()
		}
	}
	s.dead = true
	s.Kill()
}

// tick also offers the node one write.
func (s *server) tick() {
	s.step(s.m.Tick)
	if s.serves() {
		s.offset++
		s.fleet.acknowledged++
	}
	s.updateSoon()
	s.saveSoon()
	s.After(cluster.TickPeriod, s.tick)
}

// step is bus.Service.Step.
func (s *server) step(event func()) {
	pending := s.stepper.Step(s.Now(), wallStart+s.w.Now(), func(*cluster.Machine) { event() })
	s.m.Verify()
	if pending.Save {
		s.saveSoon()
	}
	if pending.Update {
		s.updateSoon()
	}
}

// change is bus.Service.Change.
func (s *server) change(event func()) {
	s.step(event)
	s.saveNow()
	s.updateNow()
}

// admin runs an operator's command.
func (s *server) admin(what string, event func(a *cluster.Admin) error) (err error) {
	s.change(func() { err = event(&s.m.Admin) })
	s.w.Logf("%s %s: %v", s.Name, what, err)
	return err
}

// snapshot returns what a save that begins now will write.
func (s *server) snapshot() *nodesconf.File {
	if s.fleet.large {
		return nil
	}
	return s.m.File()
}

func (s *server) saveNow() {
	if revision, unsaved := s.stepper.Unsaved(); unsaved || s.fleet.flaws.sendBeforeSave {
		s.finishSave(s.snapshot(), revision)
	}
}

// saveSoon begins a save in the background. A crash before its end leaves the old file.
func (s *server) saveSoon() {
	revision, unsaved := s.stepper.Unsaved()
	if s.fleet.flaws.sendBeforeSave {
		s.stepper.Saved(revision)
		unsaved = revision != s.saved
	}
	if s.saving || !unsaved {
		return
	}

	file := s.snapshot()
	s.saving = true
	s.After(s.w.UpTo(saveTime), func() {
		s.saving = false
		if revision > s.saved { // or else saveNow has overtaken it
			s.finishSave(file, revision)
		}
		s.step(func() {})
	})
}

func (s *server) finishSave(file *nodesconf.File, revision uint64) {
	s.file = file
	s.saved = revision
	s.stepper.Saved(revision)
}

func (s *server) updateNow() { s.stepper.NextUpdate(false).Apply(s) }

// updateSoon makes an update in the background. Until then, clients get the old routing.
func (s *server) updateSoon() {
	if s.updating {
		return
	}
	delay := s.w.UpTo(updateTime)
	if s.m.WantsFastTick() {
		delay = catchUpPoll
	}
	s.updating = true
	s.After(delay, func() {
		s.updating = false
		s.updateNow()
	})
}

// View implements cluster.Server.
func (s *server) View() *topology.View { return s.view }

// Save implements cluster.Server.
func (s *server) Save() error {
	s.saveNow()
	return nil
}

// SetView implements cluster.Server.
func (s *server) SetView(v *topology.View) {
	if s.fleet.large {
		return
	}
	s.view = v
	if s.store != nil {
		s.store.setView(v)
	} else {
		s.route(&v.Unsettled)
	}
}

// route models route.Router.Set.
func (s *server) route(paused *topology.SlotSet) {
	s.served = s.view.Myself.Slots.Without(paused)
	if s.served.Empty() || s.view.Down && !s.fleet.flaws.serveWhenDown {
		s.served = none
	}
}

// SetRole implements cluster.Server. A replica whose link is up catches up at once.
func (s *server) SetRole(_, role cluster.Role, _ *topology.View) {
	if !s.started {
		return
	}
	s.role = role

	primary := s.fleet.byID[role.Primary]
	linkUp := primary != nil && s.canReplicate(primary.server)
	if linkUp {
		primary.offset = max(primary.offset, 1) // a stream has pings, at least
		s.offset = primary.offset
		if s.store != nil {
			s.store.pull(primary.server.store)
		}
	}

	observed := cluster.Replication{
		Following:  role.Primary,
		WritesHeld: role.HoldWrites,
		Offset:     s.offset,
		HasHistory: s.offset > 0,
		LinkUp:     linkUp,
	}
	s.step(func() { s.m.Observe(observed) })
}

func (s *server) canReplicate(primary *server) bool {
	reaches := primary.Running() && s.ApartFor(primary.Host) == 0 && s.w.Now() >= s.lagUntil
	return reaches && primary.role.Primary == "" && !primary.role.RefuseSync
}

// writable returns the slots for which s acknowledges writes right now.
func (s *server) writable() *topology.SlotSet {
	flaws := &s.fleet.flaws
	held := s.role.HoldWrites && !flaws.neverPause
	leaseOver := s.Now() >= s.stepper.Lease().Until && !flaws.ignoreLease
	if !s.Running() || held || leaseOver {
		return none
	}
	return s.served
}

func (s *server) serves() bool { return s.writable() != none }

// Log implements cluster.Transport.
func (s *server) Log(a cluster.Log) { s.fleet.log(s, a.Text) }

// Hangup implements cluster.Transport.
func (s *server) Hangup(a cluster.Hangup) { socketOf(a.Link).close() }

// Encode implements cluster.Transport. Links carry packets as they are.
func (s *server) Encode(cluster.Send) []byte { return nil }

// Transmit implements cluster.Transport.
func (s *server) Transmit(out cluster.Outgoing) {
	s.audit(out.Packet)
	socketOf(out.Link).write(out.Packet)
}

// audit sees each packet that leaves. During a storm, a node often crashes right after its vote.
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
