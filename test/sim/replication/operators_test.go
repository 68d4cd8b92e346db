package replication

import (
	"time"

	"sigrun/internal/repl"
)

// The commands of an operator, who does not mind if they are refused.

func follow(s *Server, primary repl.Addr)          { _ = s.Follow(primary) }
func promote(s *Server)                            { _ = s.Promote() }
func failover(s *Server, req repl.FailoverRequest) { _ = s.Failover(req) }
func abortFailover(s *Server)                      { _ = s.AbortFailover() }

func flushAll(s *Server) {
	if s.Writable() {
		s.execute(encode("FLUSHALL", itoa(s.f.newWrite(s.store.data.Last))))
	}
}

// drain waits for the replicas for a limited time, and then calls done.
func drain(s *Server, done func()) {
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
		s.concurrentStep((*repl.Node).ReportDrain)
		s.draining = false
		done()
	}
	poll()
}

func checkDrained(s *Server, last WriteID) {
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
func shutDown(s *Server) {
	drain(s, func() {
		s.store.syncAOF()
		s.store.save()
		for _, c := range s.Conns() {
			c.Close()
		}
		restartAfter(s, s.Kill)
	})
}

func restartAfter(s *Server, stop func()) {
	stop()
	s.f.w.After(s.f.w.UpTo(2*time.Second), s.Boot)
}
