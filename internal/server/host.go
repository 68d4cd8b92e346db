package server

import (
	"os"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/persist"
	"sigrun/internal/telemetry/stats"
)

// newHost gathers the facts that the server reports about itself. The keyspace is still empty.
func (s *Server) newHost() *stats.Host {
	executable, _ := os.Executable() // "" if the path is unknown
	m := machine()
	h := &stats.Host{
		RunID:      rng.Hex(40),
		Executable: executable,
		PID:        os.Getpid(),
		Started:    clock.Millis(s.opt.Clock),
		Machine:    m,
		Supervisor: "no",
	}
	if s.opt.OwnProcess {
		h.Supervisor = Supervisor(s.opt.Config)
	}
	h.Meter = stats.NewMeter(s.ks, func() int64 { return h.Clients.Load() - h.Shared.Load() }, m.RSS)
	return h
}

// Memory is how much memory the process can have, in bytes; 0 if that is not known.
func Memory() int64 {
	c, _ := readContainer(newCgroupReader())
	return c.size
}

// Network is the server's connections; it implements infocmd.Server.
func (s *Server) Network() *netio.Server { return s.net }

// MigrateSockets implements infocmd.Server.
func (s *Server) MigrateSockets() int { return s.migrations.Idle() }

// Certificates implements infocmd.Server. All results are empty without TLS.
func (s *Server) Certificates() (server, client, ca tlsconfig.Info) {
	if set := s.creds.set.Load(); set != nil && s.creds.wanted() {
		return set.Server, set.Client, set.CA
	}
	return server, client, ca
}

// Persist returns the manager of the server's snapshots and AOF.
func (s *Server) Persist() *persist.Manager { return s.persist }
