// Package folder reads and edits the folder of a quorum group's member while that member is not running.
package folder

import (
	"fmt"
	"path/filepath"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/vfs"
)

// Folder is an open folder. Nobody else can use it until Close.
//
// Uncommitted entries are included, as in a recovery. A member learns of a commit only later, so the group may well
// have acknowledged entries that look uncommitted.
type Folder struct {
	*wal.Offline
	Path      string
	Meta      *quorum.Metadata // after the last entry; empty without a snapshot
	Last      Place
	Committed Place // the last entry that this member knew to be committed
}

// Place is the point in a log after an entry.
type Place struct {
	Index, Term uint64
	Offset      uint64 // the feed offset that the data have reached
}

// Open reads and checks a folder. Its errors are those of wal.OpenOffline, or name an entry that makes no sense.
func Open(fsys vfs.FS, path string) (*Folder, error) {
	log, err := wal.OpenOffline(fsys, path)
	if err != nil {
		return nil, err
	}
	f := &Folder{Offline: log, Path: path}
	if err := f.summarize(); err != nil {
		log.Close()
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return f, nil
}

func (f *Folder) summarize() error {
	snapshot := f.Snapshot()
	r, err := quorum.NewReader(snapshot)
	if err != nil {
		return err
	}
	f.Last = Place{snapshot.Index, snapshot.Term, snapshot.Offset}
	f.Committed = f.Last
	err = f.EachEntry(func(e *pb.Entry) error {
		_, err := r.Next(e)
		f.Last = Place{e.GetIndex(), e.GetTerm(), max(r.End(), snapshot.Offset)}
		if f.Last.Index <= f.State().Commit {
			f.Committed = f.Last
		}
		return err
	})
	f.Meta = r.Metadata()
	if f.Meta.Level > quorum.Level {
		return fmt.Errorf("it has the format level %d, but this release of Sigrun reads only %d",
			f.Meta.Level, quorum.Level)
	}
	return err
}

// HasData reports whether the folder has an intact snapshot. A member that had only begun to join has none.
func (f *Folder) HasData() bool { return f.Snapshot().Index != 0 }

// Databases returns how many databases the group has. HasData must be true.
func (f *Folder) Databases() (count int, err error) {
	var clusterEnabled, setting string
	if _, err := fmt.Sscanf(f.Meta.Layout, "cluster-enabled %s %s %d", &clusterEnabled, &setting, &count); err != nil {
		return 0, fmt.Errorf("the group's settings %q: %w", f.Meta.Layout, err)
	}
	return count, nil
}

// EachEffect calls apply with the effects from the snapshot's offset up to end, which must be a boundary between atomic
// units of the feed. Each call gets complete units, and the offset of the first. The slice is valid only during the
// call.
func (f *Folder) EachEffect(end uint64, apply func(offset uint64, units []byte) error) error {
	snapshot := f.Snapshot()
	r, err := quorum.NewReader(snapshot)
	if err != nil {
		return err
	}
	var units []byte
	var term uint64
	return f.EachEntry(func(e *pb.Entry) error {
		if e.GetTerm() != term {
			term, units = e.GetTerm(), units[:0]
		}
		start := r.End()
		effects, err := r.Next(e)
		units = append(units, effects...)
		if err != nil || r.End() == start {
			return err
		}
		whole := units
		units = units[:0]
		if from, to := max(start, snapshot.Offset), min(r.End(), end); from < to {
			return apply(from, whole[from-start:to-start])
		}
		return nil
	})
}

// Within returns the paths of the folders in dir that seem to hold a log, whatever their names are.
func Within(fsys vfs.FS, dir string) (paths []string) {
	entries, _ := fsys.List(dir) // an unreadable directory counts as empty
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if _, err := fsys.List(path); err == nil && wal.Exists(wal.Options{FS: fsys, Dir: path}) {
			paths = append(paths, path)
		}
	}
	return paths
}
