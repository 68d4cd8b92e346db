package server

import (
	"errors"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/persist"
	"sigrun/internal/sys/vfs"
)

// rehearsalMemory is the most bytes of data that a rehearsal keeps. It may run beside a busy server.
const rehearsalMemory = 1 << 30

// rehearsalDatabases is more databases than a server usually has. An AOF does not say how many it needs.
const rehearsalDatabases = "65536"

// Rehearse calls f with a rehearsal on a server that has neither files nor sockets.
func Rehearse(f func(r *persist.Rehearsal)) error {
	files := vfs.NewMem()
	cfg := config.New(config.Options{FS: config.Files(files), WorkDir: "/", Version: version.Valkey, Memory: Memory})
	o := Options{Config: cfg, FS: files, Clock: clock.Real, Driver: netio.DriverNet, MaxLoops: 1}
	o.setDefaults()
	s := newServer(&o)
	if err := errors.Join(cfg.Assign(config.Databases, rehearsalDatabases), s.build()); err != nil {
		return err
	}
	defer s.release()
	r := s.engine.NewReplayer(1)
	defer r.Close()
	limit := int64(rehearsalMemory)
	if free := s.host.Machine.Free; free != nil {
		limit = min(limit, free()/2)
	}
	return s.loader.replaying(r, func() error {
		f(persist.NewRehearsal(s.persist, limit))
		return nil
	})
}
