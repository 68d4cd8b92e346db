package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/net/client"
	"sigrun/internal/net/netio"
	"sigrun/internal/server"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

const (
	scratchFile    = "dump.rdb"
	scratchTimeout = time.Hour // generous, since the server is in this process
	// scratchMemory is the maxmemory of a scratch server with a tier. A load goes on if the keys alone take more.
	scratchMemory = "256mb"
)

// Loader says how the shards of a backup are loaded into scratch servers.
type Loader struct {
	SkipTypes Types
	// TierDir is a folder for the scratch servers' files and disk tiers. If it is empty, they keep everything in
	// memory.
	TierDir string
	Out     report.Printer
}

// scratch is a server inside this process, with the data of one shard. It has no socket.
type scratch struct {
	*remote.Conn
	workspace
	server *server.Server
	part   *archive.Part // what it has loaded
	tally
}

// workspace is where a scratch server has its files.
type workspace struct {
	files  vfs.FS
	dir    string
	onDisk bool
}

func inMemory() workspace { return workspace{files: vfs.NewMem(), dir: "/"} }

func (l Loader) newWorkspace() (workspace, error) {
	if l.TierDir == "" {
		return inMemory(), nil
	}
	files := vfs.OS("")
	dir, err := filepath.Abs(filepath.Join(l.TierDir, fmt.Sprintf("sigrun-restore-%x", rng.NewRandom().Uint64())))
	if err == nil {
		err = files.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return workspace{}, fmt.Errorf("cannot write to --tier-dir %s: %s", l.TierDir, vfs.Reason(err))
	}
	return workspace{files: files, dir: dir, onDisk: true}, nil
}

func (w workspace) snapshotPath() string { return filepath.Join(w.dir, scratchFile) }

// discard deletes the workspace's files. It ignores errors: leftovers are harmless, and the folder's name explains
// them.
func (w workspace) discard() {
	if !w.onDisk {
		return
	}
	entries, _ := w.files.List(w.dir)
	for _, entry := range entries {
		_ = w.files.Remove(filepath.Join(w.dir, entry.Name()))
	}
	_ = w.files.Remove(w.dir)
}

// load starts a scratch server with the keys of a part, without the types to skip. The caller must close it.
//
// No key expires before the last archived effect, so each effect finds the data that it found at first. The server's
// clock stands still, so that the data does not change while it is copied.
func (l Loader) load(ctx context.Context, p *archive.Part) (*scratch, error) {
	w, err := l.newWorkspace()
	if err != nil {
		return nil, err
	}
	if err := l.extract(ctx, p, w); err != nil {
		w.discard()
		return nil, Explain(p.Base, err)
	}
	s, err := startScratch(w, clock.NewManual(clock.Real.Wall()), l.replayOf(ctx, p))
	if err != nil {
		w.discard()
		return nil, fmt.Errorf("Sigrun cannot load shard %d of %s: %w", p.ShardNumber(), p.Base.ID, err)
	}
	s.part = p
	if !isWholeFile(p) || p.Start.ID != "" { // a server keeps the expired keys of a file that has a position
		err = s.deleteIf(ctx, func(_ int, key string) bool { return !p.Slots.Has(hashslot.Slot([]byte(key))) })
	}
	if isWholeFile(p) && err == nil {
		err = s.count(ctx)
		s.expired = p.Snapshot().Keys - s.keys
	}
	if err := cmp.Or(err, s.remove(ctx, l.SkipTypes), s.count(ctx)); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// isWholeFile reports whether a part is exactly the file of a backup.
func isWholeFile(p *archive.Part) bool {
	return len(p.Segments) == 0 && !p.Base.IsPartial() && p.Slots == *p.Snapshot().SlotSet()
}

// deleteIf deletes the unwanted keys of all databases. The scan also deletes those that have expired.
func (s *scratch) deleteIf(ctx context.Context, isUnwanted func(db int, key string) bool) error {
	return dataset.Scan(ctx, s.Conn, nil, 0, func(db int, keys []string) error {
		return s.deleteKeys(ctx, slices.DeleteFunc(keys, func(key string) bool { return !isUnwanted(db, key) }))
	})
}

// deleteKeys deletes keys in the selected database.
func (s *scratch) deleteKeys(ctx context.Context, keys []string) error {
	_, err := s.DoAll(ctx, remote.ForKeys("DEL", keys)...)
	return err
}

// count brings the number of keys up to date.
func (s *scratch) count(ctx context.Context) error {
	info, err := s.Info(ctx, "keyspace")
	s.keys = info.Keys()
	return err
}

func (l Loader) extract(ctx context.Context, p *archive.Part, w workspace) error {
	f, err := vfs.Create(w.files, w.snapshotPath(), 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	size := p.Snapshot().RDBSize
	if err := f.Truncate(size); err != nil { // growing step by step would take several times the memory
		return err
	}
	meter := l.Out.Meter(fmt.Sprintf("Loading shard %d", p.ShardNumber()), report.Bytes, size)
	return p.Base.Extract(ctx, p.Shard, io.MultiWriter(f, meter))
}

// startScratch starts a server from the files in w. replay is server.Options.Replay.
func startScratch(w workspace, now clock.Clock, replay func(*exec.Replayer) error) (*scratch, error) {
	cfg := config.New(config.Options{
		FS: config.Files(w.files), WorkDir: w.dir, Version: version.Valkey, Memory: server.Memory,
	})
	err := errors.Join(
		cfg.Assign(config.Port, "0"),
		cfg.Assign(config.Save, ""),
		cfg.Assign(config.RDBVersion, strconv.Itoa(rdb.Version)),  // rdb.Convert reads no other version
		cfg.Assign(config.Databases, strconv.Itoa(math.MaxInt32)), // those that stay empty cost nothing
	)
	if w.onDisk {
		err = errors.Join(err, cfg.Assign(config.TierDir, w.dir), cfg.Assign(config.MaxMemory, scratchMemory))
	}
	if err != nil {
		return nil, err
	}
	engine, err := server.Start(server.Options{
		Config: cfg, FS: w.files, Clock: now, Driver: netio.DriverNet, Replay: replay,
	})
	if err != nil {
		return nil, err
	}
	s := &scratch{server: engine, workspace: w}
	s.Conn = &remote.Conn{Endpoint: client.Endpoint{Addr: "the backup"}, Timeout: scratchTimeout, Dialer: s.dial}
	if n := engine.Persist().Modules.LeftOut(); n > 0 {
		s.close()
		return nil, fmt.Errorf("%d search indexes cannot be loaded", n)
	}
	return s, nil
}

func (s *scratch) dial(context.Context) (net.Conn, error) {
	ours, theirs := net.Pipe()
	return ours, s.server.Attach(theirs)
}

func (s *scratch) close() {
	s.Conn.Close()
	_ = s.server.Close() // a scratch server has nothing to save
	s.server.Wait()
	s.discard()
}
