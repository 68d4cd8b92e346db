package server

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/persist"
	"sigrun/internal/server/offload"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/tier"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// diskTier opens the tier of a server, and applies its settings. Without a tier it does nothing.
type diskTier struct {
	s     *core
	fs    vfs.FS
	store *tier.Store // nil without a tier
	marks int64       // bytes of the tier's recency table reported to the memory meter

	// The shutdown sets these once no client can change the data any more.
	planned bool // keep the tier's contents for the next start
	saved   bool // the snapshot is up to date
}

// open opens the store if the settings ask for one. Its error says what to do.
func (d *diskTier) open() (err error) {
	cfg := d.s.opt.Config
	dir := cfg.String(config.TierDir)
	d.fs = d.s.opt.FS
	switch {
	case cfg.Sentinel(), dir == "" && !cfg.Bool(config.DebugTierAlways):
		return nil
	case dir == "":
		d.fs, dir = vfs.NewMem(), "/tier"
	case !filepath.IsAbs(dir):
		dir = filepath.Join(cfg.String(config.Dir), dir)
	}
	if err := d.check(); err != nil {
		return err
	}
	d.store, err = tier.Open(tier.Options{
		FS: d.fs, Dir: dir, Affordable: d.s.limiter.Batch,
		TableGrew: func(bytes int64) { d.s.host.Meter.AddOwn(bytes) },
		ReadsGrew: func(bytes int64) { d.s.host.Clients.Add(bytes) },
		// A cold value is read whole.
		Counted:  func(length int64, n int) { d.s.ks.Space().CountPiece(length, n) },
		ReadTook: func(elapsed time.Duration) { d.s.host.Tier.ReadTook(elapsed) },
	})
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("Another server is using tier-dir %s. Stop that server, or give this one its own tier-dir",
			dir)
	case err != nil:
		return fmt.Errorf("Can't write to tier-dir %s: %s. Create that directory for the server's user, "+
			"or choose another tier-dir", dir, vfs.Reason(err))
	}
	return nil
}

// check returns an error for settings with which a tier cannot work.
func (d *diskTier) check() error {
	cfg := d.s.opt.Config
	switch size := cfg.Int(config.TierMaxSize); {
	case d.s.dataLimit() == 0 && !cfg.Bool(config.DebugTierAlways):
		return errors.New("tier-dir needs maxmemory: set maxmemory to the memory that the keys and the values in use " +
			"may take, such as 'maxmemory 8gb'")
	case 0 < size && size < tier.MinSize:
		return fmt.Errorf("tier-max-size must be 0 or at least %dmb", tier.MinSize>>20)
	}
	return nil
}

// newOffloader returns nil without a tier. Call it after open, once the keyspace exists.
func (d *diskTier) newOffloader() *offload.Offloader {
	if d.store == nil {
		return nil
	}
	s := d.s
	return offload.New(offload.Options{
		Keyspace: s.ks, Store: d.store, Clock: s.opt.Clock, Host: s.host, Logf: s.opt.Logf,
	})
}

// start starts the result of newOffloader.
func (d *diskTier) start(offloader *offload.Offloader) {
	if d.store == nil {
		return
	}
	s := d.s
	s.ks.Tier.Unreadable = d.logUnreadable
	how := "with direct I/O"
	if !d.store.Direct() {
		how = "through the page cache, because its file system has no direct I/O"
	}
	switch {
	case d.fs != s.opt.FS: // an in-memory tier for tests needs no log line
	case d.store.Capacity() == 0 && d.store.Limits().Percent > 0:
		s.opt.Logf(logs.Warning, "The disk of tier-dir %s is too full to hold any values. Free some space there.",
			d.store.Dir())
	default:
		s.opt.Logf(logs.Notice, "The tier in %s can hold %d MB of values, %s.",
			d.store.Dir(), d.store.Capacity()>>20, how)
	}
	offloader.Start()
}

func (d *diskTier) logUnreadable(key []byte, err error) {
	const longest = 200
	which := "a key (hide-user-data-from-log hides its name)"
	if !d.s.opt.Config.Bool(config.HideUserDataFromLog) {
		which = fmt.Sprintf("the key %q", key[:min(len(key), longest)])
	}
	d.s.engine.ClientLog.Logf(logs.Warning, "Can't read the value of %s from the tier in %s: %s. "+
		"Restart the server to load it from the AOF or the last snapshot, or delete the key.",
		which, d.store.Dir(), vfs.Reason(err))
}

// configure applies the settings. The caller has locked all partitions, or no client is served yet.
func (d *diskTier) configure() error {
	if d.store == nil {
		return nil
	}
	if err := d.check(); err != nil {
		return err
	}
	d.apply()
	return nil
}

// apply is configure without the check. A tier that loses its only limit keeps its values, and takes no new ones.
func (d *diskTier) apply() {
	if d.store == nil {
		return
	}
	cfg := d.s.opt.Config
	limit := d.s.dataLimit()
	// The tier's recency table is sized by this value, so cap an absurd maxmemory at the machine's memory.
	memory := min(cmp.Or(limit, unlimitedTierMemory), d.s.limiter.Size())
	readMemory := keyspace.ReadMemory(memory)
	settings := keyspace.TierSettings{
		MaxMemory: limit, Memory: memory,
		MinLength: int(cfg.Int(config.TierMinValueSize)), MaxLength: int(readMemory),
		Available: d.s.limiter.Available,
	}
	if cfg.Bool(config.DebugTierAlways) {
		settings.Always, settings.MinLength = true, 1
	}
	marks := d.s.ks.ConfigureTier(settings)
	d.s.host.Meter.AddOwn(marks - d.marks)
	d.marks = marks
	size := cfg.Int(config.TierMaxSize) // a negative size is a percentage
	d.store.SetLimits(tier.Limits{
		MaxSize: max(size, 0), Percent: max(-size, 0), ReadMemory: readMemory,
		Timeout: time.Duration(cfg.Int(config.TierTimeout)) * time.Millisecond,
	})
}

// unlimitedTierMemory takes the place of maxmemory while there is none.
const unlimitedTierMemory = 256 << 20

// beginRestart saves what the next start needs to reuse the disk tier, if the shutdown is clean. The result may be nil.
func (s *Server) beginRestart() *persist.Restart {
	if s.tier.store == nil || !s.tier.planned {
		return nil
	}
	defer s.supervisor.working("Saving the keys of the tier")()
	s.evictor.offloading.Stop()
	return s.persist.BeginRestart(s.tier.saved)
}

// planRestart records whether the next start may reuse the disk tier. It is called after saveLast has succeeded. saved
// says that a snapshot was written.
func (s *Server) planRestart(saved bool) {
	halfOfAScript := s.engine.State.ScriptsMustEnd()
	s.tier.planned, s.tier.saved = !s.group.Governs() && !halfOfAScript, saved
}

// close closes the tier's store. Call it after closing the keyspace.
func (d *diskTier) close() error {
	if d.store == nil {
		return nil
	}
	return d.store.Close()
}

// HasTier reports whether the server has a tier on disk.
func (s *Server) HasTier() bool { return s.tier.store != nil }
