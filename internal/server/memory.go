package server

import (
	"cmp"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/server/governor"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/stats"
)

// This file connects the parts that keep the server within memory-limit. Packages memlimit and governor explain how.

// unknownMachine is the size in bytes that is assumed for a machine that does not tell.
const unknownMachine = 64 << 30

// memoryLimit returns the setting memory-limit, or else the container's limit, or else the machine's size. A server
// that is embedded in another program does not own the container.
func (s *core) memoryLimit() (bytes int64, enforced bool) {
	if setting := s.opt.Config.Int(config.MemoryLimit); setting > 0 {
		return setting, true
	}
	m := machine()
	return cmp.Or(m.TotalMemory, unknownMachine), m.Limited && s.opt.OwnProcess
}

// minMemoryLimit is the lowest memory-limit in bytes. A lower one probably lacks its unit, and would lock clients out.
const minMemoryLimit = 32 << 20

func (s *core) configureLimiter() error {
	if setting := s.opt.Config.Int(config.MemoryLimit); setting > 0 && setting < minMemoryLimit {
		return fmt.Errorf("memory-limit must be 0 or at least %dmb", minMemoryLimit>>20)
	}
	limit, enforced := s.memoryLimit()
	if m := machine(); m.Limited && limit > m.TotalMemory {
		s.opt.Logf(logs.Warning, "WARNING: memory-limit is %d MB, but the container has only %d MB. "+
			"The kernel may kill the server.", limit>>20, m.TotalMemory>>20)
	}
	s.limiter.Configure(limit, enforced)
	return nil
}

// applyMemoryLimit applies the limit and all that follows from it. The caller has locked all partitions.
func (s *Server) applyMemoryLimit() error {
	if err := s.configureLimiter(); err != nil {
		return err
	}
	s.evictor.configure()
	return s.tier.configure()
}

// followContainer applies the container's limit if that has changed, as it does when a pod is resized.
func (s *Server) followContainer() {
	now := clock.Real.Mono()
	if !s.host.Machine.Limited || now.Sub(s.limitReadAt) < time.Second {
		return
	}
	s.limitReadAt = now
	if limit, enforced := s.memoryLimit(); enforced && limit != s.limiter.Limit() {
		// The settings have not changed, so they are still valid.
		s.housekeeper.background.StopTheWorld(func(*exec.World) { _ = s.applyMemoryLimit() })
	}
}

// processMeter implements memlimit.Limiter.Measure, which never calls it concurrently.
type processMeter struct {
	s       *core
	charged int64 // the last result of stats.Machine.Charged
	readAt  clock.Mono
}

// chargedInterval is the least time between two calls of stats.Machine.Charged, which takes tens of microseconds.
const chargedInterval = 10 * time.Millisecond

func (p *processMeter) measure() int64 {
	m := &p.s.host.Machine
	resident, ofFiles := m.RSS()
	if resident == 0 { // the system does not say
		return p.s.ks.Space().Mapped() + stats.RuntimeBytes()
	}
	if now := clock.Real.Mono(); m.Limited && now.Sub(p.readAt) >= chargedInterval {
		p.charged, p.readAt = m.Charged(), now
	}
	bytes := resident - ofFiles + p.charged
	if p.s.net != nil { // nil while the server is being built
		bytes += p.s.net.KernelMemory()
		bytes += p.s.engine.Sessions.Hub.Undelivered() // a loop copies all its messages at once, without asking
	}
	return bytes
}

// newMemoryPool returns the pool from which commands reserve their working memory.
func newMemoryPool(s *core, v *evictor) *budget.Pool {
	return &budget.Pool{Limiter: s.limiter, Reserved: v.reservations.pending, Usage: func() budget.Usage {
		limit := v.limit.Load()
		return budget.Usage{
			MaxMemory: limit,
			Machine:   s.limiter.Size(),
			Used:      s.host.Meter.Limited(),
			Room:      s.limiter.Room() - s.limiter.Negligible(),
			Overdraft: s.limiter.CapExcess(limit, overdraft(limit)),
			Cache:     s.ks.Policy() != eviction.NoEviction && !v.ignored(),
			Ignored:   v.ignored(),
		}
	}}
}

// overdraft returns how many bytes a module's command may add above the limit on data. For a larger write, a cache
// first compresses or evicts.
func overdraft(limit int64) int64 {
	const minOverdraft = 3 << 20
	return limit/8*3 + minOverdraft
}

// newGovernor returns the governor with the server's borrowers.
func (s *Server) newGovernor() *governor.Governor {
	inspector := s.engine.NewInspector()
	clients := &governor.Borrower{
		Bytes: func() (bytes int64) {
			inspector.Inspect(func(in exec.Inspection) { bytes = in.ClientBuffers() })
			return bytes
		},
		Drop: func(bytes int64) { inspector.Inspect(func(in exec.Inspection) { in.CloseLargestClients(bytes) }) },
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
		Borrowers:       []*governor.Borrower{clients, tracking, replicas, backlog, snapshot, disks, messages},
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
