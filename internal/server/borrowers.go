package server

import (
	"sigrun/internal/exec"
	"sigrun/internal/server/governor"
	"sigrun/internal/storage/aof"
	"sigrun/internal/sys/logs"
)

// newGovernor returns the governor with the server's borrowers.
func (s *Server) newGovernor() *governor.Governor {
	inspector := s.engine.NewInspector()
	clients := &governor.Borrower{
		Bytes: func() (bytes int64) {
			s.engine.MeasureClients()
			inspector.Inspect(func(in exec.Inspection) { bytes = in.ClientBuffers() })
			return bytes
		},
		Drop: func(bytes int64) { inspector.Inspect(func(in exec.Inspection) { in.CloseLargestClients(bytes) }) },
	}
	unattended := &governor.Borrower{
		Bytes: s.net.Unattended.Bytes,
		Drop: func(bytes int64) {
			s.engine.ClientLog.Logf(logs.Warning, "Memory is short. Resetting %d closed or relayed connections "+
				"whose clients do not read.", s.net.Unattended.Reset(bytes))
		},
	}
	tracking := &governor.Borrower{
		Bytes: s.ks.TrackingBytes,
		Drop: func(int64) {
			inspector.Inspect(exec.Inspection.FlushTracking)
			for s.engine.Sessions.Tracking.FreeFlushed() {
			}
		},
	}
	// One reserve of the feed is never taken away. It lets replicas continue after a short break.
	replicas := &governor.Borrower{
		Bytes: func() int64 { return s.repl.LargestLag() - s.limiter.Reserve() },
		Spill: s.repl.Spill,
		Drop:  func(int64) { s.repl.DropSlowest() },
	}
	backlog := &governor.Borrower{
		Bytes: func() int64 { return s.feed.Retained() - max(s.repl.LargestLag(), s.unstored(), s.limiter.Reserve()) },
		Drop: func(int64) {
			s.engine.ClientLog.Logf(logs.Warning, "Memory is short. Dropping the older part of the replication "+
				"backlog. Lower repl-backlog-size or maxmemory.")
			s.feed.TrimBacklog(uint64(s.limiter.Reserve()))
		},
	}
	snapshot := &governor.Borrower{
		Bytes: s.persist.SnapshotBacklog, Drop: func(int64) { s.persist.CancelExport() }, DrainsWithoutWrites: true,
	}
	disks := &governor.Borrower{Bytes: s.unstored, DrainsWithoutWrites: true}
	messages := &governor.Borrower{Bytes: s.engine.Sessions.Hub.Undelivered, DrainsWithoutWrites: true}
	return governor.New(governor.Options{
		Limiter: s.limiter, State: s.engine.State,
		Borrowers: []*governor.Borrower{
			clients, unattended, tracking, replicas, backlog, snapshot, disks, messages,
		},
		CommandsRunning: func() bool { return s.engine.Slow.Running.Load() > 0 },
		FreezeData:      s.evictor.freeze,
	})
}

// unstored returns how many bytes of the feed the AOF or the quorum group has yet to take.
func (s *core) unstored() int64 {
	if s.persist.AOF.State() == aof.Off {
		return int64(s.group.Uncommitted())
	}
	return int64(s.persist.AOF.Unwritten())
}
