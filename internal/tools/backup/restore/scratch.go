package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/net/client"
	"sigrun/internal/net/netio"
	"sigrun/internal/server"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/migrate/remote"
)

const (
	scratchFile    = "/dump.rdb"
	scratchTimeout = time.Hour // no network is in between
)

// scratch is a server inside this process, with the data of one shard. It has no socket, and its files are in memory.
type scratch struct {
	*remote.Conn
	server  *server.Server
	files   vfs.FS
	skipped int64 // keys that were left out because of their types
}

// load starts a scratch server from shard i of b, without the types to skip. Its clock stands still, so that the data
// does not change while it is copied. The caller must close it.
func load(ctx context.Context, b *archive.Backup, i int, skip Types, out report.Printer) (*scratch, error) {
	files := vfs.NewMem()
	f, err := vfs.Create(files, scratchFile, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size := b.Shards[i].RDBSize
	if err := f.Truncate(size); err != nil { // growing step by step would take several times the memory
		return nil, err
	}
	meter := out.Meter(fmt.Sprintf("Loading shard %d", i+1), report.Bytes, size)
	if err := b.Extract(ctx, i, io.MultiWriter(f, meter)); err != nil {
		return nil, err
	}
	s, err := startScratch(files, b.Total().Databases, clock.NewManual(clock.Real.Wall()))
	if err != nil {
		return nil, fmt.Errorf("Sigrun cannot load shard %d of %s: %w", i+1, b.ID, err)
	}
	if err := s.remove(ctx, skip); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func startScratch(files vfs.FS, databases int, now clock.Clock) (*scratch, error) {
	const usualDatabases = 16
	cfg := config.New(config.Options{
		FS: config.Files(files), WorkDir: "/", Version: version.Valkey, Memory: server.Memory,
	})
	err := errors.Join(
		cfg.Assign(config.Port, "0"),
		cfg.Assign(config.Save, ""),
		cfg.Assign(config.Databases, strconv.Itoa(max(databases, usualDatabases))),
	)
	if err != nil {
		return nil, err
	}
	engine, err := server.Start(server.Options{Config: cfg, FS: files, Clock: now, Driver: netio.DriverNet})
	if err != nil {
		return nil, err
	}
	s := &scratch{server: engine, files: files}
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
	_ = s.server.Close() // it has nothing to save
	s.server.Wait()
}
