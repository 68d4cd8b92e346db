// Package server assembles a server from its parts and runs its startup, periodic work
// and shutdown.
//
// [Server] only builds and connects. Each subject is a type with its own state:
//
//	core           the options and the layers below: keyspace, engine, network, files
//	listeners      the sockets, and through credentials the certificates of TLS
//	loader         loading at the start and for DEBUG RELOAD
//	housekeeper    periodic work, paced by a ticker
//	sampler        the samples of HISTORY
//	evictor        maxmemory
//	stopper        SHUTDOWN, signals and Close
//	supervisor     notifications to systemd
//	metricsSource  /metrics and /readyz
//	auditFile, watchdog, fileLimit, oomScore, title: the settings of those names
package server

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"sigrun/internal/admin/aclcmd"
	"sigrun/internal/admin/servercmd"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/cluster/migratecmd"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/repl/link"
	"sigrun/internal/script"
	"sigrun/internal/sentinel/daemon"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/history"
	"sigrun/internal/telemetry/prefixes"
)

// Server is a running server.
type Server struct {
	*core
	acls       *aclcmd.Store
	scripts    *script.Engine
	migrations migratecmd.Pool

	listeners   *listeners
	loader      *loader
	housekeeper *housekeeper
	evictor     *evictor
	stopper     *stopper
	supervisor  *supervisor
	oom         *oomScore
	telemetry   telemetry
	sentinel    atomic.Pointer[daemon.Daemon] // nil in a server with data
}

// telemetry is the parts that only watch the server.
type telemetry struct {
	audit   *auditFile
	metrics *metricsSource // nil without metrics-port
	sampler *sampler
	walker  *prefixes.Walker
}

// newServer connects the parts around an empty core.
func newServer(o *Options) *Server {
	c := &core{opt: o, feed: feed.New(0)}
	s := &Server{core: c, loader: &loader{core: c}, supervisor: newSupervisor(o)}
	s.housekeeper = newHousekeeper(c, func() {
		s.stopper.runScheduled()
		s.listeners.credentials.reloadIfDue()
		s.telemetry.walker.Expire(clock.Real.Mono())
		s.engine.Stats.Traces.Expire(s.opt.Clock.Mono())
	})
	s.telemetry.audit = &auditFile{core: c}
	s.telemetry.sampler = &sampler{s: c, quit: make(chan struct{}), done: make(chan struct{})}
	s.oom = &oomScore{Options: s.opt}
	s.stopper = &stopper{core: c, loader: s.loader, supervisor: s.supervisor,
		wakeHousekeeper: s.housekeeper.wake, closeParts: s.closeParts, stopped: make(chan struct{}),
		removeSocketFile: func() { s.listeners.removeSocketFile() }}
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
	if err := (fileLimit{s.opt}).fitClients(); err != nil {
		s.release()
		return nil, err
	}
	s.engine.State.Set(state.Loading, true)
	if err := s.listeners.open(); err != nil {
		s.release()
		return nil, err
	}
	if err := errors.Join(s.telemetry.audit.open(), s.openCluster()); err != nil {
		s.opt.Logf(logs.Warning, "%v", err)
		s.release()
		return nil, err
	}
	if err := s.telemetry.metrics.listen(); err != nil {
		s.release()
		return nil, err
	}
	_ = title{s.opt}.show()
	s.host.Meter.Begin()
	s.hookSettings()
	s.opt.Logf(logs.Notice, "Server initialized")
	s.engine.Stats.Event(history.Start, "Sigrun "+version.Sigrun)
	if s.opt.Loading != nil {
		s.opt.Loading(s)
	}
	if err := s.load(); err != nil {
		s.release()
		return nil, err
	}
	if !s.group.Governs() { // a member loads its data later
		s.engine.State.Set(state.Loading, false)
	}
	if s.cluster != nil {
		s.cluster.Start()
	}
	s.net.Start()
	s.repl.Start()
	s.group.Start()
	go s.housekeeper.run()
	go s.telemetry.sampler.run()
	s.listeners.logReady()
	s.supervisor.notify("READY=1\n" + statusReady)
	return s, nil
}

// load loads the data, and from then on lets settings change how it is stored.
func (s *Server) load() error {
	if s.opt.Config.Sentinel() {
		return s.startSentinel(s.replicationPort())
	}
	load := s.loader.openGroup
	if !s.opt.Config.InGroup() {
		load = s.loader.load
		defer clock.AfterFunc(s.opt.Clock, loadsUnnoticed, s.net.Start)()
	}
	defer s.supervisor.working("Loading the data")()
	if err := load(); err != nil {
		return err
	}
	return s.hookPersistence()
}

// Wait waits until the server has stopped.
func (s *Server) Wait() { <-s.stopper.stopped }

// release ends what build made, for a server that did not start.
func (s *Server) release() {
	defer s.housekeeper.ticker.stop()
	_ = s.group.Close()
	s.closeLinks()
	s.migrations.Close()
	s.evictor.compressor.Close()
	s.housekeeper.reclaimer.Close()
	_ = s.telemetry.metrics.close()
	_ = s.telemetry.audit.close()
	_ = s.net.Close()
	s.modules.close()
	_ = s.ks.Close()
}

// Close stops the server as SHUTDOWN NOSAVE does. It completes the append-only file, but saves no snapshot.
func (s *Server) Close() error { return s.stopper.close(false) }

// SaveAndClose is Close, but first saves a snapshot if there are save points. The server
// stops even if that fails.
func (s *Server) SaveAndClose() error { return s.stopper.close(len(s.opt.Config.SavePoints()) > 0) }

// BeginShutdown never blocks, and the caller must call finish. That saves what o and the
// settings ask for and stops the server. If saving fails the server goes on, unless o.Force.
func (s *Server) BeginShutdown(o servercmd.ShutdownOptions) (finish func() error) {
	return s.stopper.begin(o)
}

// ShutdownBySignal schedules a shutdown for the signal of that name. A second SIGINT ends
// the process at once, without waiting for the save.
func (s *Server) ShutdownBySignal(name string, o servercmd.ShutdownOptions) {
	s.stopper.schedule(name, o)
}

// AbortShutdown cancels a shutdown that has not begun or still waits for replicas, and
// reports whether there was one.
func (s *Server) AbortShutdown() bool { return s.stopper.abort() }

// closeParts stops the parts of a running server, each before those that it uses.
func (s *Server) closeParts() error {
	defer s.housekeeper.ticker.stop()
	s.housekeeper.stop()
	s.Sentinel().Close()
	s.migrations.Close()
	s.evictor.compressor.Close()
	s.housekeeper.reclaimer.Close()
	s.persist.StopJobs() // a loop may be waiting for one (DEBUG RELOAD)
	s.telemetry.sampler.stop()
	s.telemetry.walker.Close()
	err := s.group.Close()
	s.closeLinks()
	err = errors.Join(err, s.telemetry.metrics.close(), s.net.Close(), s.telemetry.audit.close(), s.persist.Close())
	s.engine.ClientLog.Flush()
	s.scripts.Close()
	s.modules.close()
	return errors.Join(err, s.ks.Close())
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

// intakeShare is maxmemory divided by what large requests may take while they arrive.
const intakeShare = 16
