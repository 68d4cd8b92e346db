package persist

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// A server with a tier may hold many times its memory, and loading all that takes long. So a clean shutdown leaves the
// tier's file on the disk, and two more files beside it:
//
//	sigrun.restart.data   the records of the cold values (snapshot/cold.go), followed by an RDB of everything else
//	sigrun.restart        which snapshot, AOF and tier file hold the same data; it is written last
//
// The restart files are only an optimization. The next startup first deletes sigrun.restart, and uses the data only if
// the snapshot or AOF that it would load is unchanged. After any mismatch or damage it loads the snapshot or AOF as
// usual.

const (
	restartName     = "sigrun.restart"
	restartDataName = restartName + ".data"
)

// restartFormat is the version of the restart files. Increment it after changing the layout of these files, of tier
// entries, of records and their stubs or of any flat form, or after renumbering the value kinds. TestRestartFormat
// detects most such changes.
const restartFormat = 1

// restartNote is the content of sigrun.restart. The strings are results of fingerprint.
type restartNote struct {
	Format        int
	Tier, Data    string
	Snapshot, AOF string // each is empty if its file was not up to date
	Segments      []byte // see keyspace.Tier.Keep
}

// Restart writes the files that let the next startup reuse the disk tier.
type Restart struct {
	m    *Manager
	note restartNote
	// snapshot and aof say whether the RDB file and the AOF, respectively, are up to date.
	snapshot, aof bool
}

func (o *Options) tierPath(name string) string {
	return filepath.Join(filepath.Dir(o.Keyspace.Tier.Path()), name)
}

// BeginRestart writes the data for the next start. saved says that the snapshot is up to date. The data and the tier
// must not change from now on. The caller holds no worker lock, and calls Finish after Close.
//
// The result is nil if there is nothing to gain or writing failed. The next startup then loads as usual.
func (m *Manager) BeginRestart(saved bool) *Restart {
	r := &Restart{m: m, snapshot: saved, aof: m.AOF.State() == aof.On && m.AOF.Err() == nil}
	onDisk := m.Config.String(config.TierDir) != "" // a test may have its tier in memory
	if !onDisk || !m.Keyspace.Tier.InUse() || !r.snapshot && !r.aof {
		return nil
	}
	m.Logf(logs.Notice, "Saving the keys of the tier, so that the next start need not load their values.")
	segments, err := m.Keyspace.Tier.Keep()
	if err == nil {
		r.note = restartNote{Format: restartFormat, Segments: segments}
		err = vfs.ReplaceFile(m.FS, m.tierPath(restartDataName), m.tierPath(restartDataName+".tmp"), 0o600, r.writeData)
	}
	if err != nil {
		r.abandon(err)
		return nil
	}
	return r
}

func (r *Restart) writeData(w io.Writer) (err error) {
	var snap *keyspace.Snapshot
	var options snapshot.Options
	r.m.Keyspace.StopTheWorld(func(t *keyspace.Txn) {
		options = r.m.Saver.source.snapshotOptions(t, false)
		options.Compress, options.Checksum = false, true
		options.Definitions = r.m.Modules.Records()
		err = snapshot.WriteCold(w, t, options.Header.Repl != nil || r.aof)
		if err == nil {
			snap = t.Global().StartSnapshot(snapshot.NewEncoders(options))
			snap.LeaveOutCold()
			snap.Pacer.UseShortTimeSlices()
		}
	})
	if err == nil {
		err = snapshot.Write(snap, w, options, nil)
	}
	return err
}

// Finish writes sigrun.restart, which makes the restart data valid. If closeErr says that closing the AOF failed, the
// data cannot stand in for the AOF. r may be nil.
func (r *Restart) Finish(closeErr error) {
	if r == nil {
		return
	}
	m := r.m
	r.note.Tier = m.fingerprint(m.Keyspace.Tier.Path())
	r.note.Data = m.fingerprint(m.tierPath(restartDataName))
	if r.snapshot {
		r.note.Snapshot = m.fingerprint(m.rdbPath())
	}
	if r.aof && closeErr == nil {
		cfg := m.aofConfig()
		if manifest, err := aof.ReadManifest(&cfg); err == nil {
			r.note.AOF = m.fingerprint(aofPaths(cfg, manifest)...)
		}
	}
	err := vfs.ReplaceFile(m.FS, m.tierPath(restartName), m.tierPath(restartName+".tmp"), 0o600,
		func(w io.Writer) error { return json.NewEncoder(w).Encode(r.note) })
	if err != nil {
		r.abandon(err)
	}
}

func (r *Restart) abandon(err error) {
	r.m.Logf(logs.Warning, "Can't save the keys of the tier: %s. No data is lost, but the next start loads all of it.",
		vfs.Reason(err))
	r.m.Keyspace.Tier.Discard()
	_ = r.m.FS.Remove(r.m.tierPath(restartDataName)) // the file may not exist
}

func aofPaths(cfg aof.Config, manifest *aof.Manifest) []string {
	paths := []string{cfg.ManifestPath()}
	for _, f := range manifest.Files() {
		paths = append(paths, filepath.Join(cfg.Dir, f.Name))
	}
	return paths
}

// fingerprint describes files well enough to notice that one has been changed or replaced: by its name, its size, its
// time and the bytes at both ends. It is empty if a file cannot be read.
func (o *Options) fingerprint(paths ...string) string {
	var text strings.Builder
	for _, path := range paths {
		info, sum, err := sumOfEnds(o.FS, path)
		if err != nil {
			return ""
		}
		fmt.Fprintf(&text, "%s %d %d %08x\n", info.Name(), info.Size(), info.ModTime().UnixNano(), sum)
	}
	return text.String()
}

// resume loads the restart data that the last shutdown left next to the tier's file, provided that it matches the AOF,
// or the snapshot if manifest is nil. If ok is false, the keyspace is empty.
func (m *Manager) resume(manifest *aof.Manifest) (position Position, ok bool) {
	// In a quorum group, the offloader is already running at this point.
	if m.Config.String(config.TierDir) == "" || m.Config.InGroup() {
		return position, false
	}
	defer func() { _ = m.FS.Remove(m.tierPath(restartDataName)) }() // the file may not exist
	began := m.Clock.Mono()
	note, err := m.takeRestartNote()
	if errors.Is(err, vfs.ErrNotExist) {
		return position, false
	}
	if err == nil {
		err = m.checkRestartNote(note, manifest)
	}
	if err == nil {
		position, err = m.loadRestartData(note)
	}
	if err != nil {
		m.Logf(logs.Notice, "Not using the tier of the last run: %v. Loading all data.", err)
		return Position{}, false
	}
	m.Logf(logs.Notice, "DB loaded beside %d values that have stayed in the tier: %.3f seconds",
		m.Keyspace.Tier.Stats().Values, m.Clock.Mono().Sub(began).Seconds())
	return position, true
}

// takeRestartNote reads sigrun.restart and durably deletes it. The tier is about to change, so the file must not be
// used twice.
func (m *Manager) takeRestartNote() (note restartNote, err error) {
	text, err := vfs.ReadFile(m.FS, m.tierPath(restartName))
	if err != nil {
		return note, err
	}
	err = errors.Join(m.FS.Remove(m.tierPath(restartName)), m.FS.SyncDir(filepath.Dir(m.Keyspace.Tier.Path())))
	return note, errors.Join(err, json.Unmarshal(text, &note))
}

func (m *Manager) checkRestartNote(note restartNote, manifest *aof.Manifest) error {
	unchanged := func(then string, paths ...string) bool { return then != "" && then == m.fingerprint(paths...) }
	switch {
	case note.Format != restartFormat:
		return errors.New("another version of the server has written it")
	case !unchanged(note.Tier, m.Keyspace.Tier.Path()), !unchanged(note.Data, m.tierPath(restartDataName)):
		return errors.New("its files have changed since")
	case manifest == nil && !unchanged(note.Snapshot, m.rdbPath()):
		return errors.New("the snapshot is not the one that was saved with it")
	case manifest != nil && !unchanged(note.AOF, aofPaths(m.aofConfig(), manifest)...):
		return errors.New("the AOF is not the one that was written with it")
	}
	return nil
}

func (m *Manager) loadRestartData(note restartNote) (Position, error) {
	f, err := vfs.Open(m.FS, m.tierPath(restartDataName))
	if err != nil {
		return Position{}, err
	}
	defer f.Close()
	l := m.loader
	defer l.Modules.IgnoreChanges()()
	l.progress.begin(l.now(), fileSize(f))

	var position Position
	var cold snapshot.ColdStats
	src := bufio.NewReader(f)
	m.Keyspace.WithTxn(func(t *keyspace.Txn) { cold, err = snapshot.LoadCold(src, t, note.Segments) })
	if err == nil {
		head, rest := peekHead(src, l.rdbRules())
		position = head.position
		_, err = l.read(rest, 0, cold.KeepsExpired, false)
	}
	if err != nil {
		m.Keyspace.WithTxn(m.dropData)
		return Position{}, err
	}
	l.loadedKeys.Add(cold.Loaded)
	l.expiredKeys.Add(cold.Expired)
	return position, nil
}

// resumeAOF tries to load the restart data instead of the AOF, and returns the result that loading the AOF would have
// had.
func (m *Manager) resumeAOF(found *diskState) (loaded aof.LoadResult, ok bool) {
	loaded.Position, loaded.Found = m.resume(found.manifest)
	if !loaded.Found {
		return loaded, false
	}
	for _, f := range found.manifest.Files() {
		if info, err := m.FS.Stat(filepath.Join(found.cfg.Dir, f.Name)); err == nil {
			loaded.Total += info.Size()
			if f.Type == aof.Base {
				loaded.Base = info.Size()
			}
		}
	}
	return loaded, true
}
