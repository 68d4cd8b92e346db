package sharding

import (
	"slices"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/exec"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/shards"
)

// A member learns about the other shards through its group's log, which does not advance without a leader. A leaderless
// member would send clients to leaders that are long gone, so it probes the other shards itself.

// Directory returns the record by which clients are directed. That is Current, with the results of any probes in
// Peers. The caller holds a worker lock.
func (s *Service) Directory() *shards.Record { return s.routing.directory }

// probeWithoutLeader keeps the Directory up to date until the service closes.
func (s *Service) probeWithoutLeader() {
	ticker := clock.NewTicker(heartbeat)
	defer ticker.Stop()
	for hasProbed := false; ; {
		select {
		case <-s.ctx.Done():
			return
		case <-ticker.C:
		}
		record := s.Current()
		group, _ := s.Member.Status()
		switch {
		case record.Map != nil && !group.Served:
			s.replaceDirectory(record, s.probeOthers(record))
			hasProbed = true
		case hasProbed:
			s.replaceDirectory(record, record)
			hasProbed = false
		}
	}
}

// replaceDirectory installs directory, which was derived from the record from. It does nothing if from is no longer the
// current record.
func (s *Service) replaceDirectory(from, directory *shards.Record) {
	s.update(func(w *exec.World) {
		if s.Current() == from {
			s.setDirectory(directory)
			s.route(w)
		}
	})
}

// probeOthers returns a copy of a record with the present state of the other shards.
func (s *Service) probeOthers(record *shards.Record) *shards.Record {
	probed, others := *record, record.Others()
	probed.Peers = make([]shards.Peer, len(others))
	var probes sync.WaitGroup
	for i, shard := range others {
		probes.Go(func() { probed.Peers[i] = s.probeShard(record.Peer(shard)) })
	}
	probes.Wait()
	return &probed
}

// probeShard finds out which of the known members of a shard answer, and which one leads.
func (s *Service) probeShard(peer shards.Peer) shards.Peer {
	hellos := make([]*quorum.Hello, len(peer.Members))
	var probes sync.WaitGroup
	for i, m := range peer.Members {
		probes.Go(func() { hellos[i], _ = s.Member.Probe(s.ctx, m.Addr) }) // nil stands for any error
	}
	probes.Wait()

	peer.Members, peer.Down = slices.Clone(peer.Members), true
	for i, hello := range hellos {
		m := &peer.Members[i]
		m.Down = hello == nil || recovery.Origin(hello.Group) != peer.Group
		if !m.Down && hello.Leads && hello.Term >= peer.Term {
			peer.Leader, peer.Term, peer.Down = m.Addr, hello.Term, false
		}
	}
	return peer
}
