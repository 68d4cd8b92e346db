package persist

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"strconv"
	"sync"
	"sync/atomic"

	"sigrun/internal/config"
	"sigrun/internal/memory"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// loader reads snapshots and the AOF into the keyspace. Its statistics may be read during a load.
type loader struct {
	*Options
	libraries *Libraries
	history   *history
	version   *fileVersion
	file      *rdbFile

	// replacing keeps a reload and an import from replacing the data at the same time.
	// Nobody waits for it while holding a worker lock.
	replacing sync.Mutex

	// mayEvict is set while the snapshot is loaded at the start. No other load may evict, because the commands of an
	// AOF or a primary that follow it would rebuild a part of an evicted value.
	mayEvict bool

	progress    progress
	loadedKeys  atomic.Int64 // keys loaded from the last RDB file
	expiredKeys atomic.Int64
	evictedKeys atomic.Int64
	shardRecord atomic.Value // see Manager.LoadedShardRecord
}

// loadAOF loads the append-only file. If mend is set, it may truncate an incomplete command at the end of the file.
func (l *loader) loadAOF(
	manifest *aof.Manifest, cfg aof.Config, truncate bool, t aof.Tolerance,
) (aof.LoadResult, error) {
	defer l.Modules.IgnoreChanges()()
	l.progress.begin(l.now(), 0)
	o := l.aofOptions(cfg, t)
	o.Truncated = truncate
	loaded, err := aof.Load(manifest, o)
	if loaded.Note != "" {
		l.history.inherit(rdb.Lineage(loaded.Note))
	}
	l.progress.failedCommands.Add(loaded.Failures.Count)
	return loaded, err
}

// aofOptions say how to load an append-only file into the keyspace.
func (l *loader) aofOptions(cfg aof.Config, t aof.Tolerance) *aof.LoadOptions {
	return &aof.LoadOptions{
		Space:     l.Keyspace.Space(),
		Config:    cfg,
		Clock:     l.Clock,
		Tolerance: t,
		Known:     l.knows,
		Apply:     l.replay,
		Queue:     l.queue,
		Flush:     l.Replay.Flush,
		CheckRoom: func() error { return l.checkRoom(0) },
		Expect: func(size int) {
			l.Keyspace.WithTxn(func(t *keyspace.Txn) { t.MakeRoomForPiece(memory.Loader, size) })
		},
		NewFile: func(string) {
			l.progress.before.Store(l.progress.loaded.Load())
			l.Replay.Select(0)
		},
		Progress: func(done, total int64) {
			l.progress.total.Store(total)
			l.progress.loaded.Store(done)
		},
		LoadRDB: func(f vfs.File, _ string) (int64, error) {
			stats, err := l.read(f, fileSize(f), true, false)
			return stats.Bytes, err
		},
	}
}

// replay runs a command of the append-only file.
func (l *loader) replay(args [][]byte) error {
	l.progress.keyLoadDelay(l.Config.Int(config.KeyLoadDelay))
	if l.libraries.replay(args) {
		return nil
	}
	if err := l.checkRoom(0); err != nil {
		return err
	}
	return l.Replay.Apply(args)
}

// queue tries to add a command to the replay batch, and reports whether it did. key-load-delay disables batching,
// and so does a shortage of memory, which replay checks for after each command.
func (l *loader) queue(args [][]byte, offset int64) bool {
	l.Limiter.Poll()
	return l.Config.Int(config.KeyLoadDelay) == 0 && !l.Limiter.Short() && l.Replay.Queue(args, offset)
}

var errEmptyFile = errors.New("the RDB file has zero bytes")

// loadRDB loads the snapshot at the start, if there is one.
func (l *loader) loadRDB() error {
	path := l.rdbPath()
	f, err := vfs.OpenData(l.FS, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		l.Logf(logs.Warning, "Fatal error: can't open the RDB file %s for reading: %s", path, vfs.Reason(err))
		return err
	}
	defer f.Close()
	if size, err := f.Size(); err == nil && size == 0 && !isDir(l.FS, path) {
		l.Logf(logs.Warning, "Fatal error: the RDB file %s has zero bytes, as after a failed copy. "+
			"Restore it, or delete it to start without data.", path)
		return errEmptyFile
	}
	l.mayEvict = true
	position, err := l.loadFile(f, false)
	l.mayEvict = false
	if evicted := l.evictedKeys.Load(); evicted > 0 {
		l.Logf(logs.Warning, "Memory is short. %d keys of the snapshot were evicted during the load.", evicted)
		position = Position{} // the data no longer matches that position
		l.history.inherit("")
	}
	l.history.restore(position, l.Keyspace.Databases())
	return err
}

func isDir(fsys vfs.FS, path string) bool {
	info, err := fsys.Stat(path)
	return err == nil && info.IsDir()
}

// loadFile loads the snapshot f and returns the replication position stored in it. With merge, its keys may overwrite
// existing keys. Expired keys are kept if a replica or primary may still have them.
func (l *loader) loadFile(f vfs.File, merge bool) (Position, error) {
	path := l.rdbPath()
	defer l.Modules.IgnoreChanges()()
	began := l.Clock.Mono()
	l.progress.begin(l.now(), fileSize(f))
	position := parseHead(io.NewSectionReader(f, 0, fileSize(f)), l.rdbRules()).position
	stats, err := l.read(f, fileSize(f), position.ID != "" || l.history.active(), merge)
	if err != nil {
		l.Logf(logs.Warning, "Fatal error loading the DB, check server logs. Exiting. %s: %v", path, err)
		return Position{}, &snapshot.LoadError{Path: path, Err: err}
	}
	l.Logf(logs.Notice, "DB loaded from disk: %.3f seconds", l.Clock.Mono().Sub(began).Seconds())
	if stats.ModuleKeys > 0 { // keys were skipped, so the position no longer matches the data
		return Position{}, nil
	}
	l.file.claim(path)
	l.file.writeNote(path)
	return position, nil
}

// fileSize is the size of f in bytes, or 0 if that is unknown.
func fileSize(f vfs.File) int64 {
	size, err := f.Size()
	if err != nil {
		return 0
	}
	return size
}

// read loads an RDB into the keyspace. size is its length in bytes, used to presize the hash tables; 0 disables that.
func (l *loader) read(src io.Reader, size int64, keepExpired, merge bool) (rdb.LoadStats, error) {
	var imports []rdb.SlotImport
	defer func() { l.history.imports.Loaded(imports) }()
	modules := l.Modules.BeginLoad()
	stats, err := l.readInto(src, target{
		imports: &imports, size: size, keepExpired: keepExpired, merge: merge, libraries: l.libraries,
		modules: modules,
	})
	if err == nil {
		l.Keyspace.StopTheWorld(func(t *keyspace.Txn) { modules.Install(t.Global(), false) })
		l.version.keep(stats.KeptVersion)
		l.history.inherit(stats.Lineage)
	}
	return stats, err
}

// target says where the content of an RDB goes.
type target struct {
	size        int64 // RDB size in bytes; may be an estimate
	keepExpired bool
	merge       bool
	staging     *keyspace.Staging // nil for the visible databases
	libraries   *Libraries
	imports     *[]rdb.SlotImport
	modules     ModuleLoad
	openSlots   func(list string) // may be nil
	group       *GroupState       // may be nil
	watch       func() error      // optional; called periodically, and an error aborts the load
}

// readInto loads an RDB, on as many cores as there are.
func (l *loader) readInto(src io.Reader, to target) (rdb.LoadStats, error) {
	newSink := func() sink {
		keys := snapshot.NewLoader(l.Keyspace, l.Config.Limits(), to.keepExpired)
		keys.CheckRoom = l.checkRoom
		if to.merge {
			keys.Merge()
		}
		if to.staging != nil {
			keys.Stage(to.staging)
		}
		if l.mayEvict {
			keys.Evicted = &l.evictedKeys
		}
		return sink{keys, l, to.libraries, to.modules, to.openSlots, to.group}
	}
	first := newSink()
	defer first.Close()
	first.Expect(to.size)
	var helpers []rdb.SharedSink
	if l.Config.Int(config.KeyLoadDelay) == 0 {
		for range l.CPUs {
			s := newSink()
			defer s.Close()
			helpers = append(helpers, s)
		}
	}
	o := l.rdbRules()
	o.Helpers, o.Log = helpers, l.Logf
	o.Progress, o.ProgressEvery = l.progress.at, l.Config.Int(config.LoadingProcessEventsIntervalBytes)
	if to.watch != nil {
		o.Progress = func(offset int64) error { return errors.Join(l.progress.at(offset), to.watch()) }
	}
	var into rdb.Sink = first
	if l.Config.Bool(config.ClusterEnabled) {
		into = clusterSink{first, to.imports}
	}
	stats, err := rdb.Load(first.Unlocked(roomChecker{src, l}), o, into)
	l.loadedKeys.Store(stats.Loaded)
	l.expiredKeys.Store(stats.Expired)
	return stats, err
}

// sink is where a file's contents go: keys to the keyspace, the rest to the
// loader.
type sink struct {
	*snapshot.Loader
	of        *loader
	libraries *Libraries
	modules   ModuleLoad
	openSlots func(list string) // may be nil
	group     *GroupState       // may be nil
}

// Key implements rdb.Sink. It waits after each key if key-load-delay says so.
func (s sink) Key(key []byte, meta rdb.Meta, typ byte, r *rdb.Reader) error {
	err := s.Loader.Key(key, meta, typ, r)
	s.of.progress.keyLoadDelay(s.of.Config.Int(config.KeyLoadDelay))
	return err
}

// Aux implements rdb.Sink.
func (s sink) Aux(name, value []byte) error {
	s.of.history.noteWriter(string(name), string(value))
	if bytes.EqualFold(name, []byte("used-mem")) {
		n, _ := strconv.ParseInt(string(value), 10, 64)
		s.of.progress.usedMem.Store(n)
	}
	if string(name) == "cluster-slot-states" && s.openSlots != nil {
		s.openSlots(string(value))
	}
	if string(name) == rdb.AuxScript && s.group != nil {
		s.group.scripts = append(s.group.scripts, string(value))
	}
	if string(name) == rdb.AuxShardRecord && s.group != nil {
		s.group.ShardRecord = bytes.Clone(value)
	}
	if string(name) == rdb.AuxShardRecord && s.group == nil {
		s.of.shardRecord.Store(bytes.Clone(value))
	}
	return nil
}

// Function implements rdb.FunctionSink.
func (s sink) Function(code []byte) error {
	s.libraries.KeepLibrary(code)
	return nil
}

// ModuleAux implements rdb.ModuleAuxSink.
func (s sink) ModuleAux(r *rdb.ModuleReader, when rdb.ModuleWhen) error {
	return s.modules.Read(r, when, s.DB())
}

// clusterSink also takes slot imports. Any other server refuses a file that has them.
type clusterSink struct {
	sink
	imports *[]rdb.SlotImport
}

// SlotImport implements rdb.SlotImportSink.
func (s clusterSink) SlotImport(name []byte, ranges []rdb.SlotRange) error {
	*s.imports = append(*s.imports, rdb.SlotImport{Name: string(name), Ranges: ranges})
	return nil
}
