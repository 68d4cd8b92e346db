package persist

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/persist/rdbstat"
	"sigrun/internal/storage/aof"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// diskState describes the RDB and AOF files found at startup. The settings choose which to load; the methods here make
// sure that no other file with data is ignored. They log their errors.
type diskState struct {
	*Options
	cfg      aof.Config
	manifest *aof.Manifest

	aofFiles   []string  // names of the AOF files that hold data
	aofWritten time.Time // latest modification time of any AOF file

	hasSnapshot     bool
	snapshot        head // header of the RDB file; zero if there is no file
	snapshotWritten time.Time
}

// newDiskState inspects the RDB and AOF files. Call it before loading, which can change them.
func newDiskState(o *Options) (s *diskState, err error) {
	s = &diskState{Options: o, cfg: o.aofConfig()}
	if s.manifest, err = aof.ReadManifest(&s.cfg); err != nil {
		return nil, err
	}
	if s.manifest.Empty() {
		s.noteAOF(s.cfg.OldPath())
	}
	for _, f := range s.manifest.Files() {
		s.noteAOF(filepath.Join(s.cfg.Dir, f.Name))
	}
	switch info, err := s.FS.Stat(s.rdbPath()); {
	case err != nil:
		s.snapshot.hasData = !errors.Is(err, vfs.ErrNotExist)
	case !info.IsDir():
		s.hasSnapshot, s.snapshot, s.snapshotWritten = true, readHead(s.FS, s.rdbPath()), info.ModTime()
	}
	return s, nil
}

// noteAOF adds a file to what is known about the AOF.
func (s *diskState) noteAOF(path string) {
	info, err := s.FS.Stat(path)
	if errors.Is(err, vfs.ErrNotExist) {
		return
	}
	if err != nil || holdsData(s.FS, filepath.Dir(path), info) {
		s.aofFiles = append(s.aofFiles, filepath.Base(path))
	}
	if err == nil && info.ModTime().After(s.aofWritten) {
		s.aofWritten = info.ModTime()
	}
}

// hasAOF reports whether there is an AOF to load.
func (s *diskState) hasAOF() bool { return !s.manifest.Empty() || len(s.aofFiles) > 0 }

// checkUnlisted is called before a new manifest is created. It looks for AOF files whose manifest is lost, or whose
// configured name or directory has changed.
func (s *diskState) checkUnlisted() error {
	parts, err := partsWithData(s.FS, s.cfg.Dir)
	if err != nil {
		s.Logf(logs.Warning, "Can't open or create append-only dir %s: %s", s.cfg.Dir, vfs.Reason(err))
		return err
	}
	own := slices.DeleteFunc(slices.Clone(parts), func(file string) bool { return aof.NameOf(file) != s.cfg.Name })
	switch {
	case len(own) == 1 && !s.hasAOF() && s.cfg.AdoptFirstBase(s.manifest, own[0]):
		s.Logf(logs.Warning,
			"Found the initial AOF base file %s, but no manifest. An earlier start was probably interrupted. "+
				"Loading the base file.", own[0])
		s.noteAOF(filepath.Join(s.cfg.Dir, own[0]))
	case len(own) > 0:
		return s.refuse("%s holds data of an append-only file, but its manifest is missing. "+
			"Restore the manifest, or move the files away to start without them.", filepath.Join(s.cfg.Dir, own[0]))
	case !s.hasAOF():
		return s.checkOtherAOFs()
	}
	return nil
}

// refuse logs why the server must not start, and returns that as an error.
func (s *diskState) refuse(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	s.Logf(logs.Warning, "Fatal error: %v", err)
	return err
}

// checkOtherAOFs looks for an AOF under another name, in dir and its immediate subdirectories. One that no running
// server holds may be this server's, after a change of the settings. It counts unless the snapshot is newer.
func (s *diskState) checkOtherAOFs() error {
	dir := s.Config.String(config.Dir)
	folders := []string{dir}
	entries, _ := s.FS.List(dir) // the load reports an unreadable directory
	for _, e := range entries {
		if e.IsDir() {
			folders = append(folders, filepath.Join(dir, e.Name()))
		}
	}
	for _, folder := range folders {
		files, _ := s.FS.List(folder) // this server cannot have written an AOF that it cannot list
		for _, f := range files {
			other := s.cfg
			other.Dir, other.Name = folder, aof.NameOf(f.Name())
			// To restore a snapshot, people rename the AOF's folder. Its files keep their name then.
			isSetAside := s.snapshot.hasData && (other.Name == s.cfg.Name || !f.ModTime().After(s.snapshotWritten))
			if aof.IsLoadable(f.Name()) && !isSetAside && holdsData(s.FS, folder, f) && !isInUse(other) {
				return s.refuse("there is no AOF named %s in %s, but %s has data. To load it, correct appenddirname "+
					"and appendfilename. To start without it, move it out of %s, or use another dir.",
					s.cfg.Name, s.cfg.Dir, filepath.Join(folder, f.Name()), dir)
			}
		}
	}
	return nil
}

// isInUse reports whether a running server holds an AOF.
func isInUse(cfg aof.Config) bool {
	unlock, ok := cfg.Lock()
	if ok {
		unlock()
	}
	return !ok
}

// checkIgnoredAOF is for a start with appendonly no. It fails if the AOF may have newer data than the snapshot.
func (s *diskState) checkIgnoredAOF() error {
	wasNeverOn := !s.manifest.Empty() && len(s.manifest.Incrs) == 0 // BGREWRITEAOF alone has written it
	isOlder := s.hasSnapshot && !s.aofWritten.After(s.snapshotWritten)
	if len(s.aofFiles) == 0 || wasNeverOn || isOlder || isInUse(s.cfg) {
		return nil
	}
	return s.refuse("appendonly is no, but the AOF %s in %s is newer than any snapshot. "+
		"To load it, set appendonly yes. To start without it, move it away.", s.cfg.Name, s.aofPlace())
}

// aofPlace returns the folder that has the files of the AOF.
func (s *diskState) aofPlace() string {
	if s.manifest.Empty() {
		return filepath.Dir(s.cfg.OldPath())
	}
	return s.cfg.Dir
}

// checkSnapshot is called after the AOF is loaded. It fails if the snapshot has later writes, and otherwise tells file
// whether the snapshot is needed any more.
func (s *diskState) checkSnapshot(file *rdbFile) error {
	if !s.snapshotInDoubt() {
		if s.snapshotWritten.After(s.aofWritten) { // the last shutdown has saved it
			file.claim(s.rdbPath())
		}
		return nil
	}
	same, unreadable := s.snapshotIsLoaded()
	switch {
	case same:
		file.claim(s.rdbPath())
		return nil
	case s.snapshot.hasData && unreadable == nil && s.snapshotIsNewer():
		return s.refuse("the snapshot %s is newer than the AOF, and their data differs. To load the snapshot, "+
			"move the AOF %s out of %s. To load the AOF, move the snapshot away.",
			s.rdbPath(), s.cfg.Name, s.aofPlace())
	}
	file.disown(s.rdbPath())
	s.Logf(logs.Warning, "The snapshot %s (written %s) differs from the AOF (written %s), which is loaded. "+
		"To load the snapshot instead, run SHUTDOWN NOSAVE, move %s away, and start again.",
		s.rdbPath(), s.snapshotWritten.Format(time.DateTime), s.aofWritten.Format(time.DateTime), s.cfg.Dir)
	return nil
}

// snapshotInDoubt reports whether the snapshot may hold anything that the AOF has not seen.
func (s *diskState) snapshotInDoubt() bool {
	if !s.snapshotWritten.After(s.aofWritten) {
		return s.snapshot.hasData && len(s.aofFiles) == 0 && s.snapshot.mayLackAOF()
	}
	// A shutdown saves after the last write to the AOF. A restored backup has a new file time too,
	// but was created earlier.
	fromThisAOF := s.snapshot.aofID != unknownAOF && s.snapshot.aofID == identify(s.cfg)
	return !fromThisAOF || s.aofWritten.Unix() > s.snapshot.created.Unix()
}

// snapshotIsNewer reports whether the snapshot appears to supersede the AOF. It must name no AOF, and have a later file
// time. In addition it must have been started after the last AOF write, or the AOF must be empty. That start is known
// to the second, so the same second counts only if the AOF was certainly off.
func (s *diskState) snapshotIsNewer() bool {
	created, written := s.snapshot.created.Unix(), s.aofWritten.Unix()
	isLater := created > written || created == written && s.snapshot.aofID == noAOF
	return s.snapshot.mayLackAOF() && s.snapshotWritten.After(s.aofWritten) && (isLater || len(s.aofFiles) == 0)
}

// snapshotIsLoaded reports whether the keyspace has the data of the snapshot.
func (s *diskState) snapshotIsLoaded() (same bool, err error) {
	s.Logf(logs.Notice, "Comparing the data of the AOF with the snapshot %s", s.rdbPath())
	f, err := vfs.OpenData(s.FS, s.rdbPath())
	if err == nil {
		defer f.Close()
		same, err = rdbstat.Same(f, s.rdbRules(), s.Keyspace)
	}
	if err != nil {
		s.Logf(logs.Warning, "Can't read the snapshot: %v", err)
	}
	return same, err
}
