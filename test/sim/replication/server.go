package replication

import (
	"cmp"
	"fmt"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/repl"
	"sigrun/test/sim"
)

const tickPeriod = 100 * time.Millisecond

// machine is what outlives a server's process. Its port is its place in the fleet, from 1.
type machine struct {
	*sim.Host
	addr        repl.Addr
	settings    repl.Settings
	replicaOf   *repl.Addr // in the config file
	useAOF      bool
	loadInPlace bool
	server      *server // the last process
}

// server is one process. Like link.driver, it owns a node and makes its steps.
type server struct {
	*machine
	f     *fleet
	node  *repl.Node
	store *store
	down  downstream
	up    upstream

	lastHistory string // the ID stays here when the node gives that history up
	conditions  repl.Conditions
	ticking     bool
	draining    bool
	forced      bool // the last FAILOVER had FORCE
	mayForget   bool // the present step has a reason to give up the history
}

func (f *fleet) start(m *machine) {
	s := &server{machine: m, f: f, node: repl.New(f.newID, rng.New(f.w.Rand.Uint64())), store: openStore(&m.Disk, m.useAOF)}
	m.server, s.down.s, s.up.s = s, s, s
	m.Start(s.down.accept)
	f.w.Logf("%s starts at %s:%d", m.Name, s.store.id, s.store.offset)
	var restored *repl.Position
	if at := s.store.state; at.id != "" {
		restored = &repl.Position{ID: at.id, Offset: at.offset, DB: at.db}
		f.reached["restart with a position"]++
	}
	s.step(func(n *repl.Node) { n.Start(restored, m.replicaOf) })
	s.up.protected = true
	s.syncEverySecond()
}

func (f *fleet) newID() string { return fmt.Sprintf("%040x", f.w.Rand.Uint64()) }

func (s *server) syncEverySecond() {
	s.store.syncAOF()
	s.up.witness()
	s.After(time.Second, s.syncEverySecond)
}

// step reports an event while no write can happen, and applies the new conditions.
func (s *server) step(event func(n *repl.Node)) {
	s.node.Configure(s.settings)
	s.advance(event, true)
	now := s.node.Conditions()
	if now.Primary != s.conditions.Primary {
		s.up.protected = false
		if !s.f.staleConfigs {
			s.rewriteConfig(now)
		}
	}
	s.conditions, s.mayForget = now, false
}

func (s *server) rewriteConfig(c repl.Conditions) {
	s.replicaOf = nil
	if c.Replica {
		s.replicaOf = &c.Primary
	}
}

// note reports an event during which writes may go on. New conditions wait for a tick.
func (s *server) note(event func(n *repl.Node)) {
	s.advance(event, false)
	if s.node.Conditions() != s.conditions {
		s.soon(s.tick)
	}
}

// soon runs f as another goroutine would, so that other events may come first.
func (s *server) soon(f func()) { s.After(s.f.w.UpTo(5*time.Millisecond), f) }

func (s *server) advance(event func(n *repl.Node), exclusive bool) {
	s.node.At(repl.Moment{Now: s.Now(), Start: s.down.oldest(), End: s.store.offset, Durable: s.store.durable()})
	event(s.node)
	for actions := s.node.Actions(); len(actions) > 0; actions = s.node.Actions() {
		for _, a := range actions {
			if s.f.tamper != nil {
				a = s.f.tamper(s, a)
			}
			s.require(exclusive || allowedInNote(a), a, "writes may go on")
			s.require(s.perform(a) || s.down.perform(a) || s.up.perform(a), a, "nobody performs it")
		}
	}
	if err := s.node.Check(); err != nil {
		s.f.w.Failf(soundNode, "%s: %v", s.Name, err)
	}
	s.down.pump()
	if s.node.WantsFastTick() {
		s.soon(s.tick)
	}
	if !s.ticking && !s.node.Idle() {
		s.ticking = true
		s.After(tickPeriod, func() {
			s.ticking = false
			s.tick()
		})
	}
}

func allowedInNote(a repl.Action) bool {
	switch a.(type) {
	case repl.Log, repl.Append, repl.Reply, repl.SendStream, repl.Release, repl.Drop:
		return true
	}
	return false
}

func (s *server) require(ok bool, a repl.Action, problem string) {
	if !ok {
		s.f.w.Failf(contracts, "%s: %T%+v, but %s", s.Name, a, a, problem)
	}
}

func (s *server) tick() {
	ttl := s.settings.Primary.BacklogTTL
	s.mayForget = !s.conditions.Replica && ttl > 0 && len(s.down.peers) == 0 && s.Now()-s.down.lastDrop > ttl
	s.step(func(n *repl.Node) {
		s.down.observe(n)
		s.up.observe(n)
		n.Tick()
	})
}

func (s *server) view() (v repl.View) {
	s.note(func(n *repl.Node) { v = n.View() })
	return v
}

// perform carries out an action if it is about the node itself.
func (s *server) perform(action repl.Action) bool {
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
		s.reselect()
		s.f.checkState(s.Name, &s.store.state)
	default:
		return false
	}
	return true
}

func (s *server) reselect() {
	if !s.node.IsReplica() {
		s.store.db = -1
	}
}

// execute runs the whole commands and transactions of b, and adds them to the stream.
func (s *server) execute(b []byte) (rest []byte, ackWanted bool) {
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
