package persist

import (
	"context"
	"io"
	"path/filepath"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Group is the storage side of a quorum group. The group keeps its own log and snapshots, so there is no AOF, and the
// RDB file is only a backup. It is safe for concurrent use.
type Group struct {
	m       *Manager
	scripts Scripts
}

// Scripts gets and sets the scripts of SCRIPT LOAD, which only a group's snapshots hold. Both functions are called with
// all partitions locked.
type Scripts struct {
	Loaded  func() (bodies []string)
	Replace func(bodies []string)
}

// Committed is called when a save takes its snapshot. The save calls wait before it renames its file into place. wait
// blocks until the quorum group has committed the snapshot's data. It returns false if that may never happen, or if the
// context ends first.
type Committed func() (wait func(context.Context) bool)

// NewGroup returns the Group for m, and makes all saves of m wait for committed. Call it before serving clients.
func NewGroup(m *Manager, committed Committed, scripts Scripts) Group {
	m.Saver.source.committed = committed
	return Group{m, scripts}
}

// SetShardRecord makes every snapshot store the result of record in rdb.Header.ShardRecord. record is called with all
// partitions locked. Call SetShardRecord before serving clients.
func (m *Manager) SetShardRecord(record func() []byte) { m.Saver.source.record = record }

// LoadedShardRecord returns the rdb.Header.ShardRecord of the RDB file that Group.LoadFiles has read, or nil.
func (m *Manager) LoadedShardRecord() []byte {
	record, _ := m.loader.shardRecord.Load().([]byte)
	return record
}

// Open takes the place of Manager.Open, and loads nothing. It reports whether the RDB file or the AOF has data. It logs
// its error, after which the server must exit.
func (g Group) Open() (hasFiles bool, err error) {
	g.SetHidden(true)
	g.m.file.inGroup.Store(true)
	found, err := g.m.prepare()
	if err != nil {
		return false, err
	}
	return len(found.aofFiles) > 0 || found.snapshot.hasData, nil
}

// LoadFiles loads the AOF or the RDB file like Manager.Open, but does not start the AOF writer. It loads the AOF even
// with appendonly no if the RDB file has no data. Options.Replay must be set.
func (g Group) LoadFiles() error {
	m := g.m
	m.jobs.beginLoad()
	defer m.jobs.end()
	found, err := m.prepare()
	switch {
	case err != nil:
	case m.Config.Bool(config.AppendOnly) || !found.snapshot.hasData:
		_, err = m.loadForAOF(found)
	default:
		if err = found.checkIgnoredAOF(); err == nil {
			err = m.loader.loadRDB()
		}
	}
	if err == nil && found.snapshot.hasData && !g.LoadsAOF() {
		m.Logf(logs.Warning, "Creating the quorum group from the snapshot %s, saved at %s. "+
			"Writes made after that time are not included.",
			m.rdbPath(), found.snapshot.created.Format(time.DateTime))
	}
	return err
}

// LoadsAOF reports whether LoadFiles would load an AOF with data.
func (g Group) LoadsAOF() bool {
	found, err := newDiskState(&g.m.Options)
	return err == nil && len(found.aofFiles) > 0 && (g.m.Config.Bool(config.AppendOnly) || !found.snapshot.hasData)
}

// PositionOfFile returns the replication position stored in an RDB file, or false if the file cannot be read. The ID is
// empty if the file stores no position.
func PositionOfFile(fsys vfs.FS, path string) (Position, bool) {
	h := readHead(fsys, path)
	return h.position, h.err == nil
}

// StopAOF switches the AOF off, whatever the settings say. The caller has locked all partitions.
func (g Group) StopAOF() { _ = g.m.Rewriter.setAppendOnly(false) } // only switching on can fail

// SetHidden sets whether the local data may differ from the group's. While hidden is true, no automatic save starts.
func (g Group) SetHidden(hidden bool) { g.m.Replication.importer.emptied.Store(hidden) }

// StartSnapshot begins a snapshot for the group. t has locked all partitions. The caller must call write once, without
// a worker lock; until then the snapshot counts as a background save. An error is ErrSaving or the like: try again
// later.
func (g Group) StartSnapshot(t *keyspace.Txn) (write func(w io.Writer) error, err error) {
	s := g.m.Saver
	img, err := s.beginStream(t, true)
	if err != nil {
		return nil, err
	}
	img.options.Header.Scripts = g.scripts.Loaded()
	return func(w io.Writer) error {
		defer s.endStream()
		err := s.source.write(img, untilCancelled{w, s.jobs})
		if s.jobs.cancelled() {
			return ErrSaving
		}
		return err
	}, nil
}

// Export writes the data, committed or not, to the named RDB file in dir, and returns the file's path. exclusively must
// run its argument with all partitions locked. Errors of StartSnapshot are passed on.
func (g Group) Export(name string, stopTheWorld func(func(t *keyspace.Txn))) (path string, err error) {
	m := g.m
	path = filepath.Join(m.Config.String(config.Dir), name)
	return path, vfs.ReplaceFile(m.FS, path, path+".tmp", 0o644, func(w io.Writer) error {
		var write func(io.Writer) error
		var err error
		stopTheWorld(func(t *keyspace.Txn) { write, err = g.StartSnapshot(t) })
		if err != nil {
			return err
		}
		return write(w)
	})
}

// GroupState is what a group's snapshot holds besides the data.
type GroupState struct {
	DB          int    // database selected by the replication stream at the snapshot
	ShardRecord []byte // see rdb.Header
	scripts     []string
}

// Load replaces the data by a snapshot of size bytes. It frees the old data first, and keeps expired keys. exclusively
// runs its argument with all partitions locked. The caller holds no worker lock. After an error, which may be that of
// ctx, the server is empty.
func (g Group) Load(
	ctx context.Context, src io.Reader, size int64, stopTheWorld func(func(t *keyspace.Txn)),
) (state GroupState, err error) {
	m := g.m
	m.loader.replacing.Lock()
	defer m.loader.replacing.Unlock()
	m.jobs.cancel(backgroundSaving)
	m.jobs.beginLoad()
	defer m.jobs.end()
	stopTheWorld(func(t *keyspace.Txn) { g.install(t, m.Keyspace.NewStaging(), m.Modules.BeginLoad(), &Libraries{}) })
	m.Keyspace.AwaitFrees()

	keys, modules, libraries := m.Keyspace.NewStaging(), m.Modules.BeginLoad(), &Libraries{}
	defer keys.Discard()
	defer modules.Discard()
	head, src := peekHead(src, m.rdbRules())
	m.loader.progress.begin(m.now(), size)
	_, err = m.loader.readInto(src, target{
		size: size, keepExpired: true, staging: keys, libraries: libraries, imports: new([]rdb.SlotImport),
		modules: modules, group: &state, watch: ctx.Err,
	})
	if err != nil {
		return GroupState{}, err
	}
	modules.Stage(keys)
	stopTheWorld(func(t *keyspace.Txn) {
		g.install(t, keys, modules, libraries)
		g.scripts.Replace(state.scripts)
	})
	state.DB = max(head.position.DB, 0)
	return state, nil
}

func (g Group) install(t *keyspace.Txn, keys *keyspace.Staging, modules ModuleLoad, libraries *Libraries) {
	t.Global().Replace(keys)
	modules.Install(t.Global(), true)
	g.m.Libraries.FlushLibraries()
	for _, code := range libraries.Sources() {
		g.m.Libraries.KeepLibrary(code)
	}
}
