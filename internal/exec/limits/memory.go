package limits

import (
	"slices"

	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/sys/logs"
)

// minMemoryLimit is the lowest effective value of maxmemory-clients, in bytes.
const minMemoryLimit = 128 << 10

// memoryLimit is the most that all clients together may take, in bytes; 0 for no limit.
func (g *Guard) memoryLimit() int64 {
	n := g.Config.Int(config.MaxMemoryClients)
	if n < 0 { // a percentage
		n = int64(float64(g.Config.Uint(config.MaxMemory)) * float64(-n) / 100)
	}
	if n <= 0 {
		return 0
	}
	return max(n, minMemoryLimit)
}

// EvictClients closes the largest clients of all loops until the rest fit into
// maxmemory-clients. The worker has no shard locked.
func (g *Guard) EvictClients() {
	host, limit := g.Sessions.Host, g.memoryLimit()
	if limit == 0 || host.Clients.Load() <= limit {
		return
	}
	g.Turn.Tx.Locks.Observe()
	defer g.Turn.Tx.Unlock()
	var all []*session.Session // including those that close once their output is sent
	for i := range g.Sessions.Rosters {
		all = append(all, g.Sessions.Rosters[i].All...)
	}
	slices.SortFunc(all, func(a, b *session.Session) int { return b.Usage.Memory - a.Usage.Memory })
	for _, s := range all {
		if host.Clients.Load() <= limit {
			return
		}
		if !s.Is(session.NoEvict|session.Replica) && s.Usage.Memory > 0 {
			host.Cycle.EvictedClients.Add(1)
			g.Logf(logs.Notice, "Evicting client: %s", g.Turn.View().ForLog(s))
			s.Kill(errEvicted)
		}
	}
}
