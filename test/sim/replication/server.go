package replication

import (
	"cmp"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/repl"
	"sigrun/internal/repl/drive"
	"sigrun/test/sim"
)

// Server is one process. Like the driver in package repl/link, it owns a node and implements drive.Host.
type Server struct {
	*Machine
	f       *Fleet
	node    *repl.Node
	stepper *drive.Stepper
	store   *store
	down    downstream
	up      upstream

	exclusive     bool // no write can happen during the present step
	tickRequested bool
	ticks         int // so far; a timer that was set before the last one is void
	draining      bool

	// What the oracle has to know.
	lastHistory string // the ID stays here when the node gives that history up
	forced      bool   // the last FAILOVER had FORCE
	mayForget   bool   // the present step has a reason to give up the history
}

// Boot starts a new process, which loads the machine's files.
func (m *Machine) Boot() {
	f := m.fleet
	s := &Server{Machine: m, f: f, store: openStore(&m.Disk, m.UseAOF)}
	s.down.s, s.up.s = s, s
	s.node = repl.New(f.newID, rng.New(f.w.Rand.Uint64()))
	s.stepper = drive.NewStepper(s.node, s)
	s.stepper.OnViolation = func(err error) { f.w.Failf(soundNode, "%s: %v", s.Name, err) }
	m.Server = s
	m.Start(s.accept)
	f.w.Logf("%s starts at %s:%d", m.Name, s.store.id, s.store.offset)

	var restored *repl.Position
	if at := s.store.state; at.id != "" {
		restored = &repl.Position{ID: at.id, Offset: at.offset, DB: at.db}
		f.reached["restart with a position"]++
	}
	s.step(func(n *repl.Node) { n.Start(restored, m.ReplicaOf) })
	s.up.protected = true
	s.syncEverySecond()
	s.scheduleTick()
}

func (s *Server) accept(c *sim.Conn) {
	if fromServer := s.f.at(repl.Addr{Host: c.Other().Host().Name}) != nil; fromServer {
		s.down.accept(c)
	} else {
		s.Sentinels.Accept(c)
	}
}

func (s *Server) syncEverySecond() {
	s.store.syncAOF()
	s.up.witness()
	s.After(time.Second, s.syncEverySecond)
}

func (s *Server) moment() repl.Moment {
	return repl.Moment{Now: s.Now(), Start: s.down.oldest(), End: s.store.offset, Durable: s.store.durable()}
}

// step reports an event while no write can happen, and applies the new conditions.
func (s *Server) step(event func(n *repl.Node)) {
	s.exclusive = true
	before, now := s.stepper.Step(s.moment(), s.Settings, event)
	s.exclusive = false
	s.mayForget = false
	s.down.pump()

	if now.Primary != before.Primary {
		s.up.protected = false
		if !s.f.StaleConfigs {
			s.RewriteConfig()
		}
	}
}

// concurrentStep reports an event during which writes may go on.
func (s *Server) concurrentStep(event func(n *repl.Node)) {
	s.stepper.ConcurrentStep(s.moment(), event)
	s.down.pump()
}

// Conditions returns what clients see of the server's role.
func (s *Server) Conditions() repl.Conditions { return s.stepper.Conditions() }

// soon runs f as another goroutine would, so that other events may come first.
func (s *Server) soon(f func()) { s.After(s.f.w.UpTo(5*time.Millisecond), f) }

// Perform implements drive.Host.
func (s *Server) Perform(a repl.Action) {
	if s.f.tamper != nil {
		a = s.f.tamper(s, a)
	}
	s.require(s.exclusive || allowedBesideWrites(a), a, "writes may go on")
	performed := s.performOwn(a) || s.down.perform(a) || s.up.perform(a)
	s.require(performed, a, "nobody performs it")
}

// Reselect implements drive.Host.
func (s *Server) Reselect() { s.store.db = -1 }

// RequestTick implements drive.Host.
func (s *Server) RequestTick() {
	if s.tickRequested {
		return
	}
	s.tickRequested = true
	s.soon(func() {
		s.tickRequested = false
		s.tick()
	})
}

func allowedBesideWrites(a repl.Action) bool {
	switch a.(type) {
	case repl.Log, repl.Append, repl.Reply, repl.SendStream, repl.Release, repl.Drop:
		return true
	}
	return false
}

// require checks the contract of an action.
func (s *Server) require(ok bool, a repl.Action, problem string) {
	if !ok {
		s.f.w.Failf(contracts, "%s: %T%+v, but %s", s.Name, a, a, problem)
	}
}

func (s *Server) tick() {
	ttl := s.Settings.Primary.BacklogTTL
	backlogExpired := ttl > 0 && len(s.down.peers) == 0 && s.Now()-s.down.lastDrop > ttl
	s.mayForget = backlogExpired && !s.Conditions().Replica

	again := false
	s.step(func(n *repl.Node) {
		s.down.observe(n)
		s.up.observe(n)
		again = s.stepper.Tick()
	})
	s.ticks++
	if again {
		s.scheduleTick()
	}
}

func (s *Server) scheduleTick() {
	ticks := s.ticks
	s.After(drive.TickPeriod, func() {
		if s.ticks == ticks {
			s.tick()
		}
	})
}

func (s *Server) view() (v repl.View) {
	s.concurrentStep(func(n *repl.Node) { v = n.View() })
	return v
}

// performOwn carries out an action if it is about the node itself.
func (s *Server) performOwn(action repl.Action) bool {
	switch a := action.(type) {
	case repl.Log:
		s.f.w.Logf("%s: %s", s.Name, a.Text)
	case repl.Append:
		s.require(!s.node.IsReplica(), action, "it is a replica")
		s.execute([]byte(a.RESP))
	case repl.Rebase:
		s.require(len(s.down.peers) == 0, action, "it has peers")
		s.store.rebase(a.Offset, a.DB)
	case repl.SetHistory:
		s.lastHistory = cmp.Or(a.ID, s.lastHistory)
		for _, p := range s.down.peers {
			s.require(!p.retained, action, "a peer follows the old history")
		}
		if a.ID == "" && s.store.id != "" && !s.mayForget {
			s.f.w.Failf(partialIfDue, "%s gives up its history without a reason", s.Name)
		}
		s.store.setHistory(a.ID)
		s.f.checkState(s.Name, &s.store.state)
	default:
		return false
	}
	return true
}

// execute runs the whole commands and transactions of b, and adds them to the stream.
func (s *Server) execute(b []byte) (rest []byte, ackWanted bool) {
	for commands, size := parseUnit(b); size > 0; commands, size = parseUnit(b) {
		for _, words := range commands {
			s.f.execute(s.Name, &s.store.state, words)
			ackWanted = ackWanted || words[0] == "REPLCONF"
		}
		s.store.extend(b[:size])
		s.f.checkState(s.Name, &s.store.state)
		b = b[size:]
	}
	s.down.pump()
	return b, ackWanted
}
