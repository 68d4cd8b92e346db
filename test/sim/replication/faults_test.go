package replication

import (
	"time"

	"sigrun/internal/repl"
	"sigrun/test/sim"
)

// longestFault is how long a fault may last. It is longer than any repl-timeout in a fleet.
const longestFault = 12 * time.Second

// fault is something that happens to a server, by accident or by an operator's hand.
type fault struct {
	name    string
	command bool // the fault is a command, so the server must be responsive
	strike  func(s *Server)
}

var faults = []fault{
	{"cut a connection", false, onConn(func(c *sim.Conn, _ time.Duration) { c.Cut() })},
	{"freeze a connection", false, onConn((*sim.Conn).Freeze)},
	{"slow a connection", false, onConn((*sim.Conn).Slow)},
	{"partition", false, func(s *Server) { s.Partition(s.f.pick().Host, s.f.aWhile()) }},
	{"pause", false, func(s *Server) { s.Pause(s.f.aWhile()) }},
	{"kill", false, kill},
	{"cut the power", false, cutPower},
	{"lose the disk", false, loseDisk},
	{"fill the disk", false, fillDisk},
	{"fail to apply", true, diverge},
	{"load other data", true, loadOtherData},
	{"SAVE", true, func(s *Server) { s.store.save() }},
	{"FLUSHALL", true, flushAll},
	{"SHUTDOWN", true, shutDown},
	{"SHUTDOWN ABORT", true, func(s *Server) { drain(s, func() { s.step((*repl.Node).EndDrain) }) }},
	{"CONFIG SET", true, func(s *Server) { s.Settings = randomSettings(s.f.w, s.Addr) }},
	{"REPLICAOF", true, func(s *Server) { follow(s, s.f.pick().Addr) }},
	{"REPLICAOF NO ONE", true, promote},
	{"elect", true, elect},
	{"FAILOVER", true, randomFailover},
	{"FAILOVER with an accident", true, troubledFailover},
	{"FAILOVER ABORT", true, abortFailover},
}

func (f *Fleet) aWhile() time.Duration {
	return sim.Pick(f.w, f.w.UpTo(longestFault), f.w.UpTo(time.Second), longestFault/2)
}

func onConn(harm func(c *sim.Conn, d time.Duration)) func(s *Server) {
	return func(s *Server) {
		if conns := s.Conns(); len(conns) > 0 {
			harm(sim.Pick(s.f.w, conns...), s.f.aWhile())
		}
	}
}

func kill(s *Server) { restartAfter(s, s.Kill) }

func cutPower(s *Server) { restartAfter(s, s.CutPower) }

func cutAll(s *Server) {
	for _, c := range s.Conns() {
		c.Cut()
	}
}

func loseDisk(s *Server) {
	kill(s)
	s.Disk.Wipe()
}

func fillDisk(s *Server) {
	s.Disk.Fill(s.f.w.Intn(200))
	s.f.w.After(s.f.aWhile(), s.Disk.Free)
}

// changeData makes a write that no stream has, and tells the node.
func changeData(s *Server, event func(n *repl.Node)) {
	changed := s.store.state
	changed.execute([]string{"APPEND", "0", itoa(s.f.newWrite(changed.data.Last))})
	s.store.replace(changed.data)
	s.mayForget = true
	s.step(event)
}

func loadOtherData(s *Server) {
	if !s.Conditions().HoldWrites {
		changeData(s, (*repl.Node).Abandon)
	}
}

func diverge(s *Server) {
	if s.Conditions().Replica && !s.Conditions().LinkDown {
		command := sim.Pick(s.f.w, "a", "b", "c")
		changeData(s, func(n *repl.Node) { n.Replica.Diverged(command, "half of a transaction failed") })
	}
}

// elect does what Sentinel does: it promotes s, and then tells the others one by one.
func elect(s *Server) {
	promote(s)
	for _, m := range s.f.machines {
		s.f.w.After(s.f.w.UpTo(time.Second), func() {
			if m != s.Machine && m.Server.serving() {
				follow(m.Server, s.Addr)
			}
		})
	}
}

// randomFailover asks the primary of s to hand over, to s or to any replica.
func randomFailover(s *Server) {
	w := s.f.w
	if !s.Conditions().Replica {
		failover(s, repl.FailoverRequest{Timeout: sim.Pick(w, 0, time.Second)})
	} else if primary := s.f.at(s.Conditions().Primary).Server; primary.serving() {
		failover(primary, repl.FailoverRequest{Target: &s.Addr, Timeout: w.UpTo(2 * time.Second), Force: w.OneIn(3)})
	}
}

// troubledFailover aims at the few milliseconds of a handover, which chance alone rarely hits.
func troubledFailover(s *Server) {
	randomFailover(s)
	s.After(s.f.w.UpTo(30*time.Millisecond), func() { sim.Pick(s.f.w, kill, cutPower, cutAll)(s) })
}
