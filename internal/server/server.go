// Package server assembles a server from its parts and runs its startup, periodic work
// and shutdown.
package server

import (
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"sigrun/internal/admin/aclcmd"
	"sigrun/internal/admin/memory"
	"sigrun/internal/admin/scripts"
	"sigrun/internal/aof"
	"sigrun/internal/audit"
	"sigrun/internal/cgroup"
	"sigrun/internal/clock"
	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/feed"
	"sigrun/internal/keyspace"
	"sigrun/internal/logs"
	"sigrun/internal/migrate"
	"sigrun/internal/netio"
	"sigrun/internal/persist"
	"sigrun/internal/reclaim"
	"sigrun/internal/sampling"
	"sigrun/internal/stats"
	"sigrun/internal/thread"
	"sigrun/internal/version"
	"sigrun/internal/vfs"
)

// Options of a server.
type Options struct {
	Config *config.Store
	Clock  clock.Clock // nil means clock.Real
	FS     vfs.FS      // nil means the machine's files
	// Logf writes a line of the server's log; nil drops it.
	Logf func(level logs.Level, format string, args ...any)
	// Logger is what settings about the log apply to; may be nil.
	Logger *logs.Logger
	// OwnProcess means that the server has the process to itself, so it may tune the
	// garbage collector.
	OwnProcess bool
	// Title, unless empty, is the name of the program in the title of the process. The
	// title is written over the memory of its arguments and of its environment: those
	// of package os must have been copied.
	Title string
	// Driver is how sockets are served.
	Driver netio.Driver
	// Exit is called when the server can't go on: what was promised would not be
	// kept. It should end the server, or the process; nil does neither.
	Exit func(code int)
	// Abort ends the process by a signal, after a crash report. With nil, Exit gets the status
	// that shells show for that signal.
	Abort func(sig syscall.Signal)
	// MaxLoops, unless 0, bounds the number of event loops and of CPUs in use. See LoopsFor.
	MaxLoops int
	// Loading, unless nil, is called with the server when it begins to load its data.
	Loading func(s *Server)
}

// Server is a running server.
type Server struct {
	Options
	ks        *keyspace.Keyspace
	log       *feed.Log
	table     *command.Table
	acls      *aclcmd.Store
	engine    *exec.Engine
	net       *netio.Server
	persist   *persist.Manager
	host      *stats.Host
	evictor   *evictor
	listeners *listeners

	migrations migrate.Pool

	metrics  *metricsSource // nil unless somebody may ask for metrics
	largest  *sampling.Largest
	auditLog *audit.Log // nil while nobody wants to know; changed by settings only
	keeper   *keeper
	resting  atomic.Bool   // the keeper has less to do
	stirred  chan struct{} // wakes the resting keeper

	supervisor *supervisor
	shutdowns  shutdowns
	loaded     atomic.Bool // what was on disk at the start
	stopping   sync.Once
	stopped    chan struct{}
	quit       chan struct{} // ends the cron
	cronDone   chan struct{}
}

// loadsUnnoticed is how long loading may take before clients are served and hear of it. Until
// then they wait in the queue of the listening sockets: who writes as soon as he can connect
// would else be refused, now and then, by a server that has nothing to load.
const loadsUnnoticed = 100 * time.Millisecond

// Start starts a server: it listens, loads its data, and is ready when Start
// returns. Of an error the reason has been logged.
func Start(o Options) (*Server, error) {
	o.setDefaults()
	s := &Server{Options: o, log: feed.New(0), stirred: make(chan struct{}, 1), stopped: make(chan struct{}), quit: make(chan struct{}), cronDone: make(chan struct{})}
	s.supervisor = newSupervisor(&o)
	if err := s.build(); err != nil {
		s.Logf(logs.Warning, "%v", err)
		return nil, err
	}
	if err := (fileLimit{&s.Options}).fitClients(); err != nil {
		s.release()
		return nil, err
	}
	s.engine.State.Set(state.Loading, true)
	if err := s.listeners.open(); err != nil {
		s.release()
		return nil, err
	}
	if err := s.openAudit(); err != nil {
		s.Logf(logs.Warning, "%v", err)
		s.release()
		return nil, err
	}
	if err := s.listenMetrics(); err != nil {
		s.release()
		return nil, err
	}
	_ = title{&s.Options}.show()
	s.host.Meter.Begin()
	s.hookSettings()
	s.Logf(logs.Notice, "Server initialized")
	if s.Loading != nil {
		s.Loading(s)
	}
	stop := clock.AfterFunc(s.Clock, loadsUnnoticed, s.net.Start)
	err := s.load()
	stop()
	if err != nil {
		s.release()
		return nil, err
	}
	s.engine.State.Set(state.Loading, false)
	s.net.Start()
	go s.cron()
	s.listeners.logReady()
	s.supervisor.notify("READY=1\n" + statusReady)
	return s, nil
}

func (o *Options) setDefaults() {
	if o.Clock == nil {
		o.Clock = clock.Real
	}
	if o.FS == nil {
		o.FS = vfs.OS("")
	}
	if o.Logf == nil {
		o.Logf = func(logs.Level, string, ...any) {}
	}
	if o.Exit == nil {
		o.Exit = func(int) {}
	}
	if exit := o.Exit; o.Abort == nil {
		o.Abort = func(sig syscall.Signal) { exit(128 + int(sig)) }
	}
}

// leastShards is how many shards there are even with few loops: a snapshot is in one of them
// half of the time, and whoever needs that one waits.
const leastShards = 32

// build makes the parts and joins them.
func (s *Server) build() (err error) {
	cpus, loops := runtime.GOMAXPROCS(0), s.loops() // the former minds the cgroup's CPU limit
	if s.MaxLoops > 0 && max(cpus, loops) > s.MaxLoops {
		cpus, loops = min(cpus, s.MaxLoops), min(loops, s.MaxLoops)
		s.Logf(logs.Warning, "The system limits the threads of this process. Event loops: %d.", loops)
	}
	if s.OwnProcess {
		// Loops keep their threads. A snapshot takes all the time that it gets: those who
		// write and sync the log, whom loops wait for, must not stand in line behind it.
		runtime.GOMAXPROCS(max(cpus, loops+background))
		thread.Spare.Store(true)
	}
	s.acls = aclcmd.NewStore(s.Config, s.FS, s.Logf)
	scripted := scripts.New(func() scripts.Libraries { return s.persist.Libraries })
	if s.table, err = command.NewTable(catalog.Specs(), s.handlers(scripted)); err != nil {
		return err
	}
	if err := errors.Join(s.renameCommands(), s.acls.Start()); err != nil {
		return err
	}
	s.ks, err = keyspace.New(keyspace.Options{
		Databases: int(s.Config.Int(config.Databases)),
		HashSeed:  s.Config.String(config.HashSeed),
		Shards:    max(leastShards, 4*loops),
		Clock:     s.Clock,
	})
	if err != nil {
		return err
	}
	s.host = s.newHost()
	s.tellMemory()
	s.evictor = newEvictor(s, loops+1)
	s.engine = exec.NewEngine(exec.Options{
		Keyspace: s.ks, Table: s.table, ACL: s.acls.Users, Config: s.Config, Feed: s.log, Clock: s.Clock, Host: s.host,
		Loops: loops + 1, Logf: s.Logf,
		Hooks: exec.Hooks{DiskError: s.diskError, Evict: s.evictor.evict, OnlyReads: scripted.OnlyReads, Active: s.stir, Opened: s.certify},
	})
	s.keeper = &keeper{s: s, worker: s.engine.NewBackground()}
	s.largest = sampling.NewLargest(memory.SizeOf)
	s.evictor.configure()
	if s.Config.Int(config.MetricsPort) != 0 {
		s.metrics = newMetricsSource(s)
	}
	creds := &credentials{Options: &s.Options}
	s.net, err = netio.New(netio.Options{Handler: s.engine, Driver: s.Driver, Loops: loops, NetLoops: 1, Clock: s.Clock,
		Space:           s.ks.Space(),
		Intake:          func() int { return int(s.Config.Uint(config.MaxMemory) / intakeShare) },
		Handshakes:      max(1, cpus/2),
		HandshakeFailed: creds.handshakeFailed,
		AcceptFailed:    func(err error) { s.Logf(logs.Warning, "Accepting client connection: %v", err) }})
	if err != nil {
		return fmt.Errorf("network: %w", err)
	}
	s.listeners = &listeners{Options: &s.Options, net: s.net, credentials: creds}
	s.persist = persist.New(persist.Options{
		Keyspace: s.ks, Config: s.Config, FS: s.FS, Log: s.log, Clock: s.Clock,
		Version: version.Valkey, PID: os.Getpid(), Dirty: &s.engine.Dirty, Settle: s.engine.PublishChanges, Logf: s.Logf,
		Safe: s.net.Release, Durable: s.engine.PollBlocked, Fatal: func() { s.Exit(1) },
		Trouble: s.diskFailed, Took: s.engine.Stats.Delayed, Alive: alive, Commands: s.table, CPUs: cpus,
	})
	s.keeper.reclaimer = reclaim.Start(s.ks, s.Config, &s.host.Cycle.Reclaim)
	return nil
}

// background is how many goroutines can run at once besides the loops. More would also
// collect garbage at once, and take the processors from the loops.
const background = 2

// loops is how many event loops the server may use.
func (s *Server) loops() int {
	if s.Config.IsGiven(config.IOThreads) { // 1, Valkey's default, is one loop only if somebody said so
		return int(s.Config.Int(config.IOThreads))
	}
	return usableCPUs()
}

// usableCPUs is how many CPUs there are for the process, a started one included.
func usableCPUs() int {
	n := runtime.GOMAXPROCS(0) // which minds the control group's limit, but takes less than 2 for 2
	if limit := cgroup.CPULimit(vfs.OS("")); limit > 0 {
		n = min(n, int(math.Ceil(limit)))
	}
	return n
}

// replaying calls f, in which r runs the commands of an append-only file.
func (s *Server) replaying(r *exec.Replayer, f func() error) error {
	defer s.engine.State.Set(state.Replaying, false)
	s.engine.State.Set(state.Replaying, true)
	s.persist.Replay = replayer{r}
	return f()
}

// replayer has the errors of persist.Replayer.
type replayer struct{ *exec.Replayer }

func (r replayer) Apply(argv [][]byte) error {
	err := r.Replayer.Apply(argv)
	if errors.Is(err, exec.ErrUnknown) {
		return aof.UnknownCommandError("unknown command '" + string(argv[0]) + "'")
	}
	return err
}

// loading keeps everybody else from the data, of which half is there, until done is
// called.
func (s *Server) loading() (done func()) {
	s.engine.State.Set(state.Loading, true)
	return func() { s.engine.State.Set(state.Loading, false) }
}

// reload is DEBUG RELOAD.
func (s *Server) reload(t *keyspace.Txn, noSave, noFlush bool) error {
	defer s.loading()()
	return s.persist.Reload(t, noSave, noFlush)
}

// reloadLog is DEBUG LOADAOF. The replayer's gate comes and goes outside t: it
// may have to wait for a global transaction, which waits for t's gate.
func (s *Server) reloadLog(t *keyspace.Txn) error {
	defer s.loading()()
	var r *exec.Replayer
	t.Outside(func() { r = s.engine.NewReplayer(s.persist.CPUs) })
	defer t.Outside(func() { r.Close() })
	return s.replaying(r, func() error { return s.persist.ReloadAOF(t) })
}

// load loads the data from disk.
func (s *Server) load() error {
	defer s.supervisor.working("Loading the data")()
	r := s.engine.NewReplayer(s.persist.CPUs)
	defer r.Close()
	if err := s.replaying(r, s.persist.Open); err != nil {
		return err
	}
	// INFO tells how many there are, unless rename-command has taken the command away.
	_ = r.Apply([][]byte{[]byte("FUNCTION"), []byte("LIST")})
	s.engine.Durability.SetStore(s.persist.AOF)
	s.loaded.Store(true)
	return s.hookPersistence()
}

// Wait waits until the server has stopped.
func (s *Server) Wait() { <-s.stopped }

// release ends what build made, for a server that did not start.
func (s *Server) release() {
	s.migrations.Close()
	s.keeper.reclaimer.Close()
	_ = s.metrics.close()
	_ = s.closeAudit()
	_ = s.net.Close()
	_ = s.ks.Close()
}

// Close stops the server as SHUTDOWN NOSAVE does: what the append-only file was
// promised is written, no snapshot is saved.
func (s *Server) Close() error { return s.close(false) }

// SaveAndClose is Close, but first saves a snapshot if there are save points. The server
// stops even if that fails.
func (s *Server) SaveAndClose() error { return s.close(len(s.Config.SavePoints()) > 0) }

var errScriptAborted = errors.New("no snapshot was saved: a script had to be aborted halfway")

func (s *Server) close(save bool) error {
	closed := make(chan error, 1)
	go func() { closed <- s.closeInTurn(save) }()
	poll := clock.NewTicker(reloadPoll)
	defer poll.Stop()
	for {
		select {
		case err := <-closed:
			return err
		case <-poll.C:
			if s.engine.State.Any(state.Busy) {
				s.engine.State.EndScripts() // a save may be waiting for one that never ends
			}
		}
	}
}

// closeInTurn waits for any shutdown under way, which may be saving the data.
func (s *Server) closeInTurn(save bool) (err error) {
	for !s.shutdowns.begin() {
		clock.Sleep(reloadPoll)
	}
	defer s.shutdowns.end()
	if save && !s.hasStopped() {
		s.awaitReload()
		if err = s.saveLast(true); err == nil && s.engine.State.ScriptsMustEnd() {
			err = errScriptAborted
		}
	}
	return errors.Join(err, s.end(func() {}))
}

// end stops everything, calls last and lets Wait return.
func (s *Server) end(last func()) (err error) {
	s.stopping.Do(func() {
		s.engine.State.EndScripts()
		close(s.quit)
		<-s.cronDone
		s.migrations.Close()
		s.keeper.reclaimer.Close()
		s.persist.StopJobs() // a loop may be waiting for one (DEBUG RELOAD)
		err = errors.Join(s.metrics.close(), s.net.Close(), s.closeAudit(), s.persist.Close(), s.ks.Close())
		last()
		close(s.stopped)
	})
	return err
}

// ListenAt lets clients in at another address than those of the settings: a
// network and an address as for netio.Server.Listen. It returns where that is.
func (s *Server) ListenAt(network, addr string) (string, error) {
	ln, err := s.net.Listen(network, addr, netio.ListenOptions{})
	if err != nil {
		return "", err
	}
	return ln.Addr(), nil
}

// Attach serves the other end of nc as a client. The server owns nc.
func (s *Server) Attach(nc net.Conn) error { return s.net.Attach(nc) }

// intakeShare is maxmemory divided by what large requests may take while they arrive.
const intakeShare = 16
