package persist

import (
	"path/filepath"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/memory"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Replayer executes the commands of an append-only file. Apply runs a command at once, while commands accepted by Queue
// run at the next Flush. Select sets the database for later commands. See aof.LoadOptions.
type Replayer interface {
	Queue(args [][]byte, offset int64) bool
	Flush() []aof.Failure
	Apply(args [][]byte) error
	Select(db int)
}

// Options are what a Manager needs.
type Options struct {
	Keyspace *keyspace.Keyspace
	Config   *config.Store
	FS       vfs.FS
	Feed     *feed.Feed
	Clock    clock.Clock
	PID      int           // for the names of temporary files
	Dirty    *atomic.Int64 // changes since the last save
	Settle   func()        // brings Dirty up to date, with all partitions locked
	Logf     logs.Func
	// Modules is what is saved and loaded beside the keys. It may be nil.
	Modules ModuleState
	// Replay runs the commands of the append-only file being loaded.
	Replay Replayer
	// Commands is the table of commands that Replay supports. If it is nil, every command is accepted.
	Commands *command.Table
	// Safe is called, on any goroutine, when the AOF satisfies the appendfsync policy up to the feed offset upTo, so
	// that the replies held for those writes can be sent.
	Safe func(upTo uint64)
	// Durable is called, on any goroutine, when more of the feed is on disk.
	Durable func()
	// Fatal terminates the server when the AOF cannot meet its durability guarantee.
	Fatal func(cause error)
	// Trouble is called, on any goroutine, when the append-only file can't be written. Replies to read-only commands
	// that are held for feed offsets up to upTo can then be sent.
	Trouble func(upTo uint64)
	// Took receives the duration of AOF disk operations, on any goroutine.
	Took func(event string, elapsed time.Duration)
	// Alive reports whether a process is running. It is nil if that cannot be known.
	Alive func(pid int) bool
	// Limiter ends a load whose data does not fit. It may be nil.
	Limiter *memory.Limiter
	// FreeMemory returns how many more bytes the process can use. It is nil if that cannot be known.
	FreeMemory func() int64
	// CPUs is the number of goroutines that load an RDB in parallel, in addition to the one that reads the file.
	CPUs int
}

// now is the time in Unix seconds.
func (o *Options) now() int64 { return o.Clock.Wall().Unix() }

// rdbPath is the file that snapshots are saved to.
func (o *Options) rdbPath() string {
	return filepath.Join(o.Config.String(config.Dir), o.Config.String(config.DBFilename))
}

// deletesSyncFiles reports whether the snapshots of a full sync must not stay on disk.
func (o *Options) deletesSyncFiles() bool {
	return o.Config.Bool(config.RDBDelSyncFiles) && len(o.Config.SavePoints()) == 0 && !o.Config.Bool(config.AppendOnly)
}

// aofConfig says where the AOF is, by the present settings.
func (o *Options) aofConfig() aof.Config {
	return aof.Config{
		FS:   o.FS,
		Dir:  filepath.Join(o.Config.String(config.Dir), o.Config.String(config.AppendDirName)),
		Name: o.Config.String(config.AppendFilename),
		Logf: o.Logf,
	}
}

// aofSettings are the writer's settings as configured.
func (o *Options) aofSettings() aof.Settings {
	policy := map[int64]aof.Policy{
		config.FsyncEverySec: aof.EverySecond, config.FsyncAlways: aof.Always, config.FsyncNo: aof.Never,
	}[o.Config.Int(config.AppendFsync)]
	return aof.Settings{
		Policy:          policy,
		Timestamps:      o.Config.Bool(config.AOFTimestampEnabled),
		Checksums:       o.Config.Bool(config.AOFChecksum),
		NoSyncOnRewrite: o.Config.Bool(config.NoAppendFsyncOnRewrite),
		KeepHistory:     o.Config.Bool(config.AOFDisableAutoGC),
		IncrementalSync: o.Config.Bool(config.AOFRewriteIncrementalFsync),
	}
}

// knows reports whether the command or subcommand in args exists.
func (o *Options) knows(args [][]byte) bool {
	if o.Commands == nil {
		return true
	}
	spec := command.Select(o.Commands.LookupReplayed(args[0]), args)
	return spec != nil
}

// rdbRules say which RDB files are accepted, by the present settings.
func (o *Options) rdbRules() rdb.LoadOptions {
	return rdb.LoadOptions{
		Databases:    o.Keyspace.Databases(),
		SkipModules:  o.Config.Bool(config.RDBSkipModules),
		Relaxed:      o.Config.Int(config.RDBVersionCheck) == config.RDBVersionRelaxed,
		SkipChecksum: !o.Config.Bool(config.RDBChecksum),
		ShowUserData: !o.Config.Bool(config.HideUserDataFromLog),
		Clock:        o.Clock,
	}
}

// logWarnings logs only warnings. Validation runs use it, so that they do not report having loaded anything.
func (o *Options) logWarnings(level logs.Level, format string, args ...any) {
	if level >= logs.Warning {
		o.Logf(level, format, args...)
	}
}
