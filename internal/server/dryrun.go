package server

import (
	"errors"
	"strconv"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/net/netio"
	"sigrun/internal/persist"
	"sigrun/internal/repl/link"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/vfs"
)

// dryRunMemory is the most bytes of data that a dry run keeps. It may run beside a busy server.
const dryRunMemory = 1 << 30

// dryRunDatabases is more databases than a server usually has. An AOF does not say how many it needs.
const dryRunDatabases = 65536

// buildScratch returns a server without real files, sockets or periodic work. The caller must call closeParts.
func buildScratch(databases, maxLoops int) (*Server, error) {
	files := vfs.NewMem()
	cfg := config.New(config.Options{FS: config.Files(files), WorkDir: "/", Version: version.Valkey, Memory: Memory})
	o := Options{Config: cfg, FS: files, Clock: clock.Real, Driver: netio.DriverNet, MaxLoops: maxLoops}
	o.setDefaults()
	s := newServer(&o)
	return s, errors.Join(cfg.Assign(config.Databases, strconv.Itoa(databases)), s.build())
}

// Scratch exposes the components of a temporary server without real files, sockets or periodic work.
type Scratch struct {
	Background  *exec.Background
	Feed        *feed.Feed
	Persist     *persist.Manager
	Replication *link.Service
}

// WithScratch calls f with a temporary server that has the given number of databases, and frees it afterwards.
func WithScratch(databases int, f func(Scratch) error) error {
	s, err := buildScratch(databases, 0)
	if err != nil {
		return err
	}
	defer func() { _ = s.closeParts() }()
	return f(Scratch{s.replBackground, s.feed, s.persist, s.repl})
}

// DryRun calls f with a persist.DryRun, which checks data files by loading them into a temporary server.
func DryRun(f func(r *persist.DryRun)) error {
	s, err := buildScratch(dryRunDatabases, 1)
	if err != nil {
		return err
	}
	defer func() { _ = s.closeParts() }()
	r := s.engine.NewReplayer(1)
	defer r.Close()
	limit := int64(dryRunMemory)
	if free := s.host.Machine.Free; free != nil {
		limit = min(limit, free()/2)
	}
	return s.replaying(r, func() error {
		f(persist.NewDryRun(s.persist, limit))
		return nil
	})
}
