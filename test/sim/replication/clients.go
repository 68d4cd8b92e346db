package replication

import (
	"slices"
	"time"

	"sigrun/internal/repl"
	"sigrun/test/sim"
)

// serving reports whether s would answer a client.
func (s *server) serving() bool { return s.Running() && !s.up.inPlace }

func (s *server) writable() bool {
	c := s.conditions
	return s.serving() && !c.Replica && !c.HoldWrites && !c.TooFewReplicas && len(s.store.unwritten) == 0
}

// write runs a command or a transaction if s takes writes. Some clients then wait for replicas.
func write(s *server) {
	if !s.writable() {
		return
	}
	w, db, last := s.f.w, s.store.db, s.store.data.Last
	var unit []byte
	count := sim.Pick(w, 1, 1, 1, 3)
	for range count {
		if db < 0 || w.OneIn(5) {
			db = w.Intn(databases)
			unit = append(unit, encode("SELECT", itoa(db))...)
		}
		last = s.f.newWrite(last)
		unit = append(unit, encode("APPEND", itoa(w.Intn(keysPerDB)), itoa(last))...)
	}
	if count > 1 {
		unit = slices.Concat(encode("MULTI"), unit, encode("EXEC"))
	}
	s.execute(unit)
	if w.OneIn(4) {
		wait(s)
	}
}

func flushAll(s *server) {
	if s.writable() {
		s.execute(encode("FLUSHALL", itoa(s.f.newWrite(s.store.data.Last))))
	}
}

// wait is WAIT and WAITAOF for the last write, with a random timeout.
func wait(s *server) {
	f, wrote := s.f, s.store.state
	s.note(func(n *repl.Node) { n.RequestAcks(wrote.offset) })
	s.After(f.w.UpTo(2*time.Second), func() {
		if s.conditions.Replica || s.store.id != wrote.id { // the client was unblocked
			return
		}
		applied, durable := s.node.Primary.Acked(wrote.offset)
		f.reached["replica counted by WAIT"] += applied
		f.reached["replica counted by WAITAOF"] += durable
		for _, p := range s.down.peers {
			l := f.links[p.conn.Other()]
			if f.includes(l.applied, wrote.data.Last) {
				applied--
			}
			if f.includes(l.synced, wrote.data.Last) {
				durable--
			}
		}
		if applied > 0 || durable > 0 {
			f.w.Failf(honestWait, "%s counts too many replicas for write %d", s.Name, wrote.data.Last)
		}
	})
}

// follow is REPLICAOF. Like the other commands of an operator, it may be refused.
func follow(s *server, primary repl.Addr) {
	s.step(func(n *repl.Node) {
		if changed, _ := n.Follow(primary); changed {
			s.up.protected = false
		}
	})
}

func promote(s *server) { s.step(func(n *repl.Node) { _, _ = n.Promote() }) }

func failover(s *server, req repl.FailoverRequest) {
	s.step(func(n *repl.Node) {
		if n.Failover(req) == nil {
			s.forced = req.Force
		}
	})
}

func abortFailover(s *server) { s.step(func(n *repl.Node) { _ = n.AbortFailover() }) }

// drain waits for the replicas for a limited time, and then calls done.
func drain(s *server, done func()) {
	if s.draining {
		return
	}
	s.draining = true
	s.step((*repl.Node).BeginDrain)
	began, deadline := s.store.state, s.Now()+2*time.Second
	var poll func()
	poll = func() {
		switch drained := s.node.Drained(); {
		case drained && s.store.id == began.id && s.store.offset >= began.offset:
			checkDrained(s, began.data.Last)
		case !drained && s.Now() < deadline:
			s.After(20*time.Millisecond, poll)
			return
		}
		s.note((*repl.Node).ReportDrain)
		s.draining = false
		done()
	}
	poll()
}

func checkDrained(s *server, last writeID) {
	for _, v := range s.view().Peers {
		if v.State != repl.Online {
			continue
		}
		s.f.reached["drained replica"]++
		if l := s.f.links[s.down.find(nil, v.ID).conn.Other()]; !s.f.includes(l.applied, last) {
			s.f.w.Failf(fullDrain, "%s stops although %s lacks write %d", s.Name, v.Addr, last)
		}
	}
}

// shutDown is SHUTDOWN SAVE. The server comes back a little later.
func shutDown(s *server) {
	drain(s, func() {
		s.store.syncAOF()
		s.store.save()
		for _, c := range s.Conns() {
			c.Close()
		}
		restartAfter(s, s.Kill)
	})
}

func restartAfter(s *server, stop func()) {
	stop()
	s.f.w.After(s.f.w.UpTo(2*time.Second), func() { s.f.start(s.machine) })
}
