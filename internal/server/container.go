package server

import (
	"cmp"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/stats"
)

// This file tells the memory.Limiter its limit, and what counts against it.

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

// processMeter implements memory.Limiter.Measure, which never calls it concurrently.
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
