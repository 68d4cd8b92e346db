package server

import (
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory"
	"sigrun/internal/storage/aof"
	"sigrun/internal/sys/logs"
)

// newGovernor returns the governor with the server's borrowers.
func (s *Server) newGovernor() *memory.Governor[state.Bits] {
	inspector := s.engine.NewInspector()
	clients := &memory.Borrower{
		Bytes: func() (bytes int64) {
			s.engine.MeasureClients()
			inspector.Inspect(func(in exec.Inspection) { bytes = in.ClientBuffers() })
			return bytes
		},
		Drop: func(bytes int64) { inspector.Inspect(func(in exec.Inspection) { in.CloseLargestClients(bytes) }) },
	}
	s.engine.CloseReaders = func() {
		s.engine.MeasureClients()
		inspector.Inspect(exec.Inspection.CloseReaders)
	}
	unattended := &memory.Borrower{
		Bytes: s.net.Unattended.Bytes,
		Drop: func(bytes int64) {
			s.engine.ClientLog.Logf(logs.Warning, "Memory is short. Resetting %d closed or relayed connections "+
				"whose clients do not read.", s.net.Unattended.Reset(bytes))
		},
	}
	tracking := &memory.Borrower{
		Bytes: s.ks.TrackingBytes,
		Drop: func(int64) {
			inspector.Inspect(exec.Inspection.FlushTracking)
			for s.engine.Sessions.Tracking.FreeFlushed() {
			}
		},
	}
	// One reserve of the feed is never taken away. It lets replicas continue after a short break.
	replicas := &memory.Borrower{
		Bytes: func() int64 { return s.repl.LargestLag() - s.limiter.Reserve() },
		Spill: s.repl.Spill,
		Drop:  func(int64) { s.repl.DropSlowest() },
	}
	backlog := &memory.Borrower{
		Bytes: func() int64 { return s.feed.Retained() - max(s.repl.LargestLag(), s.unstored(), s.limiter.Reserve()) },
		Drop: func(int64) {
			s.engine.ClientLog.Logf(logs.Warning, "Memory is short. Dropping the older part of the replication "+
				"backlog. Lower repl-backlog-size or maxmemory.")
			s.feed.TrimBacklog(uint64(s.limiter.Reserve()))
		},
	}
	snapshot := &memory.Borrower{
		Bytes: s.persist.SnapshotBacklog, Drop: func(int64) { s.persist.CancelExport() }, DrainsWithoutWrites: true,
	}
	disks := &memory.Borrower{Bytes: s.unstored, DrainsWithoutWrites: true}
	messages := &memory.Borrower{Bytes: s.engine.Sessions.Hub.Undelivered, DrainsWithoutWrites: true}
	return memory.NewGovernor(memory.GovernorOptions[state.Bits]{
		Limiter: s.limiter, State: s.engine.State,
		Short: state.MemoryShort, Congested: state.Congested, Exhausted: state.Exhausted,
		Borrowers: []*memory.Borrower{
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
