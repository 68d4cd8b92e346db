package replication

import (
	"fmt"
	"slices"
	"time"

	"sigrun/internal/repl"
	"sigrun/test/sim"
)

// serving reports whether s would answer a client.
func (s *Server) serving() bool { return s.Running() && !s.up.inPlace }

// Writable reports whether the server would accept a write now.
func (s *Server) Writable() bool {
	c := s.Conditions()
	refuses := c.Replica || c.HoldWrites || c.TooFewReplicas || c.Replaced
	diskFull := len(s.store.unwritten) > 0
	return s.serving() && !refuses && !diskFull
}

// Write runs a random command or transaction, and returns its last write. It returns 0 if the server refuses. Some
// clients then wait for replicas.
func (s *Server) Write() WriteID {
	if !s.Writable() {
		return 0
	}
	w := s.f.w
	db := s.store.db
	last := s.store.data.Last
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
	return last
}

// wait is WAIT and WAITAOF for the last write, with a random timeout.
func wait(s *Server) {
	f, wrote := s.f, s.store.state
	s.concurrentStep(func(n *repl.Node) { n.RequestAcks(wrote.offset) })
	s.After(f.w.UpTo(2*time.Second), func() {
		if s.Conditions().Replica || s.store.id != wrote.id { // the client was unblocked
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

// Has reports whether the server's data includes a write.
func (s *Server) Has(write WriteID) bool { return s.f.includes(s.store.data.Last, write) }

// Follow is REPLICAOF host port.
func (s *Server) Follow(primary repl.Addr) (err error) {
	s.step(func(n *repl.Node) {
		var changed bool
		changed, err = n.Follow(primary)
		if changed {
			s.up.protected = false
		}
	})
	return err
}

// Promote is REPLICAOF NO ONE.
func (s *Server) Promote() (err error) {
	s.step(func(n *repl.Node) { _, err = n.Promote() })
	return err
}

// Failover is FAILOVER.
func (s *Server) Failover(req repl.FailoverRequest) (err error) {
	s.step(func(n *repl.Node) { err = n.Failover(req) })
	if err == nil {
		s.forced = req.Force
	}
	return err
}

// AbortFailover is FAILOVER ABORT.
func (s *Server) AbortFailover() (err error) {
	s.step(func(n *repl.Node) { err = n.AbortFailover() })
	return err
}

// RewriteConfig is CONFIG REWRITE: the next process starts in the present role.
func (s *Server) RewriteConfig() {
	s.ReplicaOf = nil
	if c := s.Conditions(); c.Replica {
		s.ReplicaOf = &c.Primary
	}
}

// SentinelHello passes on what a hello message says about the primary.
func (s *Server) SentinelHello(primary repl.Addr, configEpoch int64) {
	s.concurrentStep(func(n *repl.Node) { n.SentinelHello(primary, configEpoch) })
}

// ReplicaConns returns this end of the connections from the server's replicas.
func (s *Server) ReplicaConns() (conns []*sim.Conn) {
	for _, p := range s.down.peers {
		conns = append(conns, p.conn)
	}
	return conns
}

// Replicates reports whether the server applies the stream of primary's present history.
func (s *Server) Replicates(primary *Server) bool {
	c := s.Conditions()
	return c.Primary.Host == primary.Name && !c.LinkDown && s.store.id == primary.store.id
}

// Info returns the fields of INFO about replication and keys, one in each line.
func (s *Server) Info() string { return s.describe(s.view()) }

func (s *Server) describe(v repl.View) string {
	var b []byte
	add := func(name string, value any) { b = fmt.Appendf(b, "%s:%v\n", name, value) }
	add("master_failover_state", v.Failover)
	add("master_replid", v.History.ID)
	add("master_repl_offset", v.Offset)
	if v.History.PreviousID != "" {
		add("master_replid2", v.History.PreviousID)
		add("second_repl_offset", v.History.BranchedAt+1)
	}
	if s.Settings.Primary.MinReplicas > 0 {
		add("min_slaves_good_slaves", v.GoodPeers)
	}
	for i, p := range v.Peers {
		add("slave"+itoa(i), fmt.Sprintf("ip=%s,port=%d,state=%s", p.Addr.Host, p.Addr.Port, p.State))
	}
	add("db0", "keys="+itoa(s.store.data.keys()))
	if v.Link.State == repl.NoPrimary {
		add("role", "master")
		return string(b)
	}

	add("role", "slave")
	add("master_host", v.Link.Primary.Host)
	add("master_port", v.Link.Primary.Port)
	if v.Link.State == repl.Connected {
		add("master_link_status", "up")
	} else {
		add("master_link_down_since_seconds", int64(v.Link.DownFor/time.Second))
	}
	if v.History.Shared {
		add("slave_repl_offset", v.Offset)
	}
	return string(b)
}
