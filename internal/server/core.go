package server

import (
	"sync/atomic"
	"syscall"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster/bus"
	"sigrun/internal/cluster/fanout"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/memory"
	"sigrun/internal/net/netio"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/sharding"
	"sigrun/internal/repl/link"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/stats"
)

// Options of a server.
type Options struct {
	Config *config.Store
	Clock  clock.Clock // nil means clock.Real
	FS     vfs.FS      // nil means the OS file system
	// RereadConfig returns the Config that a new start would get. It is nil if the settings come from no file.
	RereadConfig func() (*config.Store, error)
	// Logf writes a line of the server's log; nil drops it.
	Logf logs.Func
	// Logger receives the log settings; may be nil.
	Logger *logs.Logger
	// OwnProcess means that the server has the process to itself, so it may tune the
	// garbage collector.
	OwnProcess bool
	// Title, unless empty, is the program's name in the process title. Setting the title overwrites the memory of the
	// arguments and the environment, so the caller must first replace the strings in os.Args and os.Environ with
	// copies.
	Title string
	// Driver is how sockets are served.
	Driver netio.Driver
	// Exit is called when the server cannot go on without breaking its guarantees. It should end
	// the server or the process; nil does neither.
	Exit func(code int)
	// Abort ends the process by a signal, after a crash report. With nil, Exit gets the status
	// that shells show for that signal.
	Abort func(sig syscall.Signal)
	// MaxLoops, unless 0, bounds the number of event loops and of CPUs in use. See LoopsFor.
	MaxLoops int
	// Loading, unless nil, is called with the server when it begins to load its data.
	Loading func(s *Server)
	// Replay, unless nil, is called once the files are loaded. It may run further commands as if they were at the end
	// of the AOF. No key expires before it returns. An error makes Start fail. A member of a quorum group does not call
	// it.
	Replay func(r *exec.Replayer) error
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
	exit := o.Exit
	if o.Abort == nil {
		o.Abort = func(sig syscall.Signal) { exit(128 + int(sig)) }
	}
}

// core holds the layers that every part of the server works on. Server.build fills it in,
// and it never changes afterwards. Parts refer to the core, not to the Server, so their other
// fields show what they need from each other.
type core struct {
	container   atomic.Pointer[container] // as configureLimiter has last read it
	tmpfsWrites atomic.Int64              // bytes that files on a tmpfs have asked for

	opt     *Options
	ks      *keyspace.Keyspace
	feed    *feed.Feed
	modules *modules
	table   *command.Table
	engine  *exec.Engine
	net     *netio.Server
	persist *persist.Manager
	repl    *link.Service
	group   *member.Member
	cluster *bus.Service // nil without cluster-enabled, and in a quorum group
	// slots is empty without cluster-enabled. In a quorum group, only slots.fanout is set.
	slots    slotServices
	sharding *sharding.Service // set only in a quorum group with cluster-enabled
	host     *stats.Host
	limiter  *memory.Limiter

	replBackground *exec.Background // shared by repl and group
}

// slotServices groups the services that must be told when hash slots change owners.
type slotServices struct {
	*slots.Service
	fanout *fanout.Service
}

// SetView implements bus.Keys.
func (sh slotServices) SetView(w *exec.World, v *topology.View) {
	sh.fanout.SetView(v)
	sh.Service.SetView(w, v)
}
