package server

import (
	"sigrun/internal/config"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/sys/budget"
)

// newMemoryPool returns the pool from which commands reserve their working memory.
func newMemoryPool(s *core, v *evictor, gc *collector) *budget.Pool {
	host := s.host
	pool := &budget.Pool{Reserved: v.reservations.pending, Usage: func() budget.Usage {
		return budget.Usage{
			MaxMemory: v.limit.Load(),
			Machine:   host.Machine.TotalMemory,
			Used:      host.Meter.Limited(),
			Clients:   host.Clients.Load() - host.Shared.Load(),
			Extra:     s.opt.Config.Int(config.CommandExtraMemory),
			Cache:     s.ks.Policy() != eviction.NoEviction && !v.ignored(),
		}
	}}
	if s.opt.OwnProcess {
		pool.Granted = gc.makeRoom
	}
	return pool
}
