package persist

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/persist/rdbstat"
	"sigrun/internal/storage/aof"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// errOrphans aborts a startup that finds AOF files without a manifest. A new AOF could overwrite the only copy of the
// data.
var errOrphans = errors.New("the append-only file has lost its manifest")

// diskState describes the RDB and AOF files found at startup. The settings choose which to load; the methods here make
// sure that no other file with data is silently ignored. They log their errors.
type diskState struct {
	*Options
	cfg      aof.Config
	manifest *aof.Manifest

	aofFiles   []string  // names of the AOF files that hold data
	aofWritten time.Time // latest modification time of any AOF file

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
	case info.Size() > 0 && !info.IsDir():
		s.snapshot, s.snapshotWritten = readHead(s.FS, s.rdbPath()), info.ModTime()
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
		s.Logf(logs.Warning, "Fatal error: %s holds data of an append-only file, but its manifest is missing. "+
			"Restore the manifest, or move the files away to start without them.", filepath.Join(s.cfg.Dir, own[0]))
		return errOrphans
	case !s.hasAOF():
		s.warnOfNeighbours()
		s.warnOfOtherNames(parts)
	}
	return nil
}

// warnOfOtherNames warns about files in the AOF directory that belong to another appendfilename. Startup continues,
// because servers may share the directory and those files are not touched.
func (s *diskState) warnOfOtherNames(files []string) {
	warned := map[string]bool{}
	for _, file := range files {
		if name := aof.NameOf(file); !warned[name] {
			warned[name] = true
			s.Logf(logs.Warning, "WARNING: %s contains no AOF named %s. It contains an AOF named %s, "+
				"which was not loaded. To load that AOF, stop the server and set appendfilename to %[3]s.",
				s.cfg.Dir, s.cfg.Name, name)
		}
	}
}

// warnOfNeighbours warns about anything that looks like an AOF in dir or its immediate subdirectories. Startup
// continues, because the files may be a backup or belong to another server.
func (s *diskState) warnOfNeighbours() {
	isAOF := func(f vfs.FileInfo) bool {
		return !f.IsDir() && f.Size() > 0 && (aof.IsPart(f.Name()) || strings.HasSuffix(f.Name(), ".aof"))
	}
	dir := s.Config.String(config.Dir)
	entries, _ := s.FS.List(dir) // an unreadable directory just yields no warnings
	for _, e := range entries {
		path, files := filepath.Join(dir, e.Name()), []vfs.FileInfo{e}
		if e.IsDir() {
			files, _ = s.FS.List(path)
		}
		if slices.ContainsFunc(files, isAOF) {
			s.Logf(logs.Warning, "WARNING: %s holds an AOF that is not loaded. If that AOF belongs to this server, "+
				"stop the server and correct appenddirname and appendfilename.", path)
		}
	}
}

// ignoredAOF is for a start with appendonly no. If the AOF may have newer data than the
// snapshot, it warns and returns the names of its files.
func (s *diskState) ignoredAOF() []string {
	if len(s.aofFiles) == 0 || s.snapshot.hasData && !s.aofWritten.After(s.snapshotWritten) {
		return nil
	}
	s.Logf(logs.Warning,
		"WARNING: The AOF %s in %s is not loaded because appendonly is no, and no snapshot has its latest changes. "+
			"To load it, stop the server with SHUTDOWN NOSAVE and start it with appendonly yes.", s.cfg.Name,
		s.Config.String(config.Dir))
	return s.aofFiles
}

// olderAOF is the policy for an AOF that is older than the snapshot and holds different data.
type olderAOF int

const (
	keepOlderAOF olderAOF = iota // use the AOF anyway, as Valkey does
	// refuseOlderAOF fails the load. It is used when creating a quorum group: members write no AOF, so the AOF may
	// predate an earlier group, while the snapshot is the backup to restore.
	refuseOlderAOF
)

// checkSnapshot is called after the AOF is loaded. If the snapshot has different data and may be the better source, it
// warns and makes a backup of the snapshot, which the next save would overwrite.
func (s *diskState) checkSnapshot(policy olderAOF) error {
	if !s.snapshotInDoubt() {
		return nil
	}
	same, unreadable := s.snapshotIsLoaded()
	if same {
		return nil
	}
	newer := s.snapshot.hasData && unreadable == nil && s.snapshotIsNewer()
	if newer && policy == refuseOlderAOF {
		return fmt.Errorf("the snapshot %s is newer than the AOF, and their data differs. "+
			"To create the group from the snapshot, set appendonly no. To create it from the AOF, "+
			"move the snapshot away", s.rdbPath())
	}
	s.Logf(logs.Warning, "WARNING: The snapshot %s (written %s) differs from the AOF (written %s). "+
		"To use the snapshot, stop the server, move %s away, restore the snapshot from its .kept copy, "+
		"and start again.",
		s.rdbPath(), s.snapshotWritten.Format(time.DateTime), s.aofWritten.Format(time.DateTime), s.cfg.Dir)
	if newer {
		s.Logf(logs.Warning, "WARNING: The snapshot is newer than the AOF, so the latest writes are missing. "+
			"The server has probably run with appendonly no.")
	}
	if s.snapshot.hasData {
		s.keepSnapshot()
	}
	s.Logf(logs.Warning, "Continuing with the data of the AOF.")
	return nil
}

// snapshotInDoubt reports whether the snapshot may hold anything that the AOF has not seen.
func (s *diskState) snapshotInDoubt() bool {
	if !s.snapshotWritten.After(s.aofWritten) {
		return s.snapshot.hasData && len(s.aofFiles) == 0 && s.snapshot.aofID == ""
	}
	// A shutdown saves after the last write to the AOF. A restored backup has a new file time too,
	// but was created earlier.
	fromThisAOF := s.snapshot.aofID != unknownAOF && s.snapshot.aofID == identify(s.cfg)
	return !fromThisAOF || s.aofWritten.Unix() > s.snapshot.created.Unix()
}

// snapshotIsNewer reports whether the snapshot appears to supersede the AOF. It must have no AOF ID and a later file
// time. In addition it must have been started after the last AOF write, or the AOF must be empty.
func (s *diskState) snapshotIsNewer() bool {
	return s.snapshot.aofID == "" && s.snapshotWritten.After(s.aofWritten) &&
		(s.snapshot.created.After(s.aofWritten) || len(s.aofFiles) == 0)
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

// keepSnapshot copies the RDB file to a ".kept" backup, unless an identical backup exists. If the copy would fill the
// disk, or fails, it renames the file instead.
func (s *diskState) keepSnapshot() {
	path := s.rdbPath()
	earlier, _ := vfs.Glob(s.FS, path+".kept-*") // after an error we just make another copy
	for _, kept := range earlier {
		if sameContent(s.FS, path, kept) {
			s.Logf(logs.Warning, "A copy of the snapshot is kept in %s", kept)
			return
		}
	}
	kept, err := vfs.FreeName(s.FS, path+".kept-"+s.snapshotWritten.UTC().Format("20060102-150405.000"))
	if err == nil && s.hasRoomForCopy() && vfs.Copy(s.FS, path, 0, kept) == nil {
		s.Logf(logs.Warning, "A copy of the snapshot is kept in %s", kept)
		return
	}
	if err == nil {
		err = s.FS.Rename(path, kept)
	}
	if err != nil {
		s.Logf(logs.Warning, "WARNING: Can't keep the snapshot: %s. The next save will replace it.", vfs.Reason(err))
		return
	}
	s.Logf(logs.Warning, "The snapshot could not be copied, so it has been moved to %s", kept)
}

// hasRoomForCopy reports whether the disk has space for both a copy of the snapshot and the next save.
func (s *diskState) hasRoomForCopy() bool {
	info, err := s.FS.Stat(s.rdbPath())
	return err == nil && s.FS.Available(filepath.Dir(s.rdbPath())) >= 2*info.Size()
}

// sameContent reports whether two files can be read and are equal.
func sameContent(fsys vfs.FS, a, b string) bool {
	infoA, errA := fsys.Stat(a)
	infoB, errB := fsys.Stat(b)
	if errA != nil || errB != nil || infoA.Size() != infoB.Size() {
		return false
	}
	sumA, errA := sumOfFile(fsys, a)
	sumB, errB := sumOfFile(fsys, b)
	return errA == nil && errB == nil && bytes.Equal(sumA, sumB)
}

func sumOfFile(fsys vfs.FS, path string) ([]byte, error) {
	f, err := vfs.OpenData(fsys, path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return sum.Sum(nil), err
}
