package server

import (
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/eviction"
)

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
