// Package server assembles a server from its parts and runs its startup, periodic work
// and shutdown.
//
// [Server] builds the parts (build.go), loads the data (loader.go) and shuts down (shutdown.go).
// The parts with a state of their own are:
//
//	core           the options and the layers below: keyspace, engine, network, files
//	listeners      the sockets, and through credentials the certificates of TLS
//	housekeeper    periodic work, paced by a ticker
//	sampler        the samples of HISTORY
//	evictor        maxmemory
//	governor       memory-limit; see memory.go
//	diskTier       tier-dir
//	supervisor     notifications to systemd
//	metricsSource  /metrics and /readyz
//	watchdog, oomScore: the settings of those names
package server

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/admin/aclcmd"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/cluster/migratecmd"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory"
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/netio"
	"sigrun/internal/repl/link"
	"sigrun/internal/script"
	"sigrun/internal/sentinel/daemon"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/cgroup"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/audit"
	"sigrun/internal/telemetry/history"
	"sigrun/internal/telemetry/prefixes"
)

// Server is a running server.
type Server struct {
	*core
	cpus       int
	loops      int // the number of event loops that serve sockets
	pool       *budget.Pool
	panics     *contain.Panics
	acls       *aclcmd.Store
	scripts    *script.Engine
	migrations migratecmd.Pool

	creds       *credentials
	listeners   *listeners
	housekeeper *housekeeper
	evictor     *evictor
	governor    *memory.Governor[state.Bits]
	tier        *diskTier
	supervisor  *supervisor
	oom         *oomScore
	sentinel    atomic.Pointer[daemon.Daemon] // nil unless in Sentinel mode

	// These fields are for auditing and monitoring only.
	audit   *audit.Log     // nil without audit-file; replaced only by config hooks
	metrics *metricsSource // nil without metrics-port
	sampler *sampler
	walker  *prefixes.Walker

	periodic    context.Context // the housekeeper, the governor, the sampler and the watchdog run until it ends
	endPeriodic context.CancelFunc

	limitReader *cgroup.MemoryReader // the housekeeper's
	limitReadAt clock.Mono           // when the housekeeper has last read the container's limit

	loaded   atomic.Bool // the load at the start has finished
	attempts attempts    // shutdown attempts
	stopping sync.Once
	stopped  chan struct{}
	err      atomic.Pointer[error] // see Err
}

// newServer connects the parts around an empty core.
func newServer(o *Options) *Server {
	c := &core{opt: o, feed: feed.New(0), limiter: &memory.Limiter{}}
	s := &Server{core: c, supervisor: newSupervisor(o), limitReader: newCgroupReader(), stopped: make(chan struct{})}
	s.periodic, s.endPeriodic = context.WithCancel(context.Background())
	s.housekeeper = newHousekeeper(c, func() {
		s.shutDownIfAsked()
		s.creds.reloadIfDue()
		s.followContainer()
		s.governor.Check()
		s.walker.Expire(clock.Real.Mono())
		s.engine.Stats.Traces.Expire(s.opt.Clock.Mono())
	})
	s.sampler = &sampler{s: c}
	s.tier = &diskTier{s: c}
	s.creds = &credentials{Options: o}
	s.oom = &oomScore{Options: s.opt}
	return s
}

// loadsUnnoticed is how long new connections wait in the listen backlog, so that a short load does not answer them
// with LOADING.
const loadsUnnoticed = 100 * time.Millisecond

// Start starts a server: it listens, loads its data, and is ready when Start returns. Start logs
// any error that it returns.
func Start(o Options) (*Server, error) {
	o.setDefaults()
	s := newServer(&o)
	if err := s.build(); err != nil {
		s.opt.Logf(logs.Warning, "%v", err)
		return nil, err
	}
	if err := s.open(); err != nil {
		_ = s.closeParts()
		return nil, err
	}
	if !s.group.Governs() { // a quorum group member loads its data later
		s.engine.State.Set(state.Loading, false)
	}
	if s.cluster != nil {
		s.cluster.Start()
	}
	s.net.Start()
	s.repl.Start()
	s.group.Start()
	s.housekeeper.running.Go(func() { s.housekeeper.run(s.periodic) })
	s.sampler.running.Go(func() { s.sampler.run(s.periodic) })
	s.listeners.logReady()
	s.supervisor.notify("READY=1\n" + statusReady)
	return s, nil
}

// open opens the server's sockets and files, and loads its data. It logs any error that it returns.
func (s *Server) open() error {
	if err := s.fitClients(); err != nil {
		return err
	}
	s.engine.State.Set(state.Loading, true)
	if err := s.listeners.open(); err != nil {
		return err
	}
	if err := errors.Join(s.openAudit(), s.openCluster()); err != nil {
		s.opt.Logf(logs.Warning, "%v", err)
		return err
	}
	if err := s.metrics.listen(); err != nil {
		return err
	}
	s.showTitle()
	s.host.Meter.Begin()
	if s.opt.OwnProcess {
		s.housekeeper.gc.limitHeap(s.host.Meter.Read()) // for the load; the housekeeper starts only afterwards
	}
	s.hookSettings()
	s.housekeeper.running.Go(func() { s.governor.Run(s.periodic) })
	s.opt.Logf(logs.Notice, "Server initialized")
	s.engine.Stats.Event(history.Start, "Sigrun "+version.Sigrun)
	if s.opt.Loading != nil {
		s.opt.Loading(s)
	}
	return s.load()
}

// load loads the data, and then registers the config hooks for persistence.
func (s *Server) load() error {
	if s.opt.Config.Sentinel() {
		return s.startSentinel(s.replicationPort())
	}
	load := s.openGroup
	if !s.opt.Config.InGroup() {
		load = s.loadFiles
		defer clock.AfterFunc(s.opt.Clock, loadsUnnoticed, s.net.Start)()
	}
	defer s.supervisor.working("Loading the data")()
	if err := load(); err != nil {
		return err
	}
	return s.hookPersistence()
}

// Wait waits until the server has stopped.
func (s *Server) Wait() { <-s.stopped }

// Err returns why the server gave up, or else what failed while it stopped. It is nil after a clean stop. Call it
// after Wait.
func (s *Server) Err() error {
	if err := s.err.Load(); err != nil {
		return *err
	}
	return nil
}

// setErr keeps the first error, because later ones tend to follow from it.
func (s *Server) setErr(err error) {
	if err != nil {
		s.err.CompareAndSwap(nil, &err)
	}
}

// fail ends a server that cannot keep its guarantees. The caller has logged the cause.
func (s *Server) fail(cause error) {
	s.setErr(cause)
	s.opt.Exit(1)
}

// Close stops the server as SHUTDOWN NOSAVE does. It completes the append-only file, but saves no snapshot.
func (s *Server) Close() error { return s.close(false) }

// SaveAndClose is Close, but first saves a snapshot if there are save points. The server
// stops even if that fails.
func (s *Server) SaveAndClose() error { return s.close(len(s.opt.Config.SavePoints()) > 0) }

// closeParts stops the parts that build created, each before those that it uses. They need not have been started.
func (s *Server) closeParts() error {
	defer s.housekeeper.ticker.stop()
	s.endPeriodic()
	s.housekeeper.running.Wait()
	s.Sentinel().Close()
	s.migrations.Close()
	s.evictor.compression.Close()
	s.evictor.reclaimer.Close()
	s.persist.StopJobs() // a loop may be waiting for a job, as in DEBUG RELOAD
	s.sampler.running.Wait()
	s.walker.Close()
	err := s.group.Close()
	s.closeLinks()
	restart := s.beginRestart()
	s.evictor.offloading.Close() // after closeLinks, or a replica would fail to apply its last commands
	err = errors.Join(err, s.metrics.close(), s.net.Close(), s.persist.Close())
	if s.audit != nil {
		s.audit.Close()
	}
	restart.Finish(err)
	s.engine.ClientLog.Flush()
	s.scripts.Close()
	s.modules.close()
	s.engine.Close()
	return errors.Join(err, s.closeStorage())
}

// ListenAt adds a listener to those of the settings, and returns its address. network and addr are
// as for netio.Server.Listen.
func (s *Server) ListenAt(network, addr string) (string, error) {
	ln, err := s.net.Listen(network, addr, netio.ListenOptions{})
	if err != nil {
		return "", err
	}
	if at, err := netip.ParseAddrPort(ln.Addr()); err == nil {
		s.listeners.extraPort.Store(int64(at.Port()))
	}
	return ln.Addr(), nil
}

// Replication returns the server's replication.
func (s *Server) Replication() *link.Service { return s.repl }

// replicationPort is where other servers can replicate from this one.
func (s *Server) replicationPort() int {
	cfg := s.opt.Config
	if port := cfg.Int(config.TLSPort); port != 0 && cfg.Bool(config.TLSReplication) {
		return int(port)
	}
	return int(cmp.Or(cfg.Int(config.Port), s.listeners.extraPort.Load()))
}

// Attach serves the other end of nc as a client. The server owns nc.
func (s *Server) Attach(nc net.Conn) error { return s.net.Attach(nc) }
