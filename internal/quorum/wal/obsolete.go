package wal

import "sync"

// obsolete is the files that are no longer part of the log, and have yet to be deleted. Deleting some gigabytes takes
// seconds, for which no append should wait. Open deletes those that a crash has left.
type obsolete struct {
	dir        directory
	background func(work func() error) // see Options.Background

	deleting sync.Mutex // held during I/O; taken before mu
	mu       sync.Mutex
	names    []string
}

// add deletes the named files, in the background if Options.Background is set.
func (o *obsolete) add(names []string) error {
	if len(names) == 0 {
		return nil
	}
	o.mu.Lock()
	o.names = append(o.names, names...)
	o.mu.Unlock()
	if o.background == nil {
		return o.deleteAll()
	}
	o.background(o.deleteAll)
	return nil
}

// deleteAll returns when no deletion of an added file is pending or under way, so that another log may use the names.
// After an error, the remaining files stay until the next Open.
func (o *obsolete) deleteAll() error {
	o.deleting.Lock()
	defer o.deleting.Unlock()
	o.mu.Lock()
	names := o.names
	o.names = nil
	o.mu.Unlock()
	return o.dir.removeAll(names, isLogFile)
}

// snapshotNames returns the name of a snapshot's file, or nothing if ref stands for no snapshot.
func snapshotNames(ref snapshotRef) []string {
	if ref.index == 0 {
		return nil
	}
	return []string{snapshotFiles.name(ref.number)}
}

// segmentNames returns the names of the segments in [from, to).
func segmentNames(from, to uint64) (names []string) {
	for segment := from; segment < to; segment++ {
		names = append(names, segmentFiles.name(segment))
	}
	return names
}
