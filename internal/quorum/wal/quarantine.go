package wal

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"sigrun/internal/sys/vfs"
)

// damagedPrefix is prepended to the names of quarantined files if the disk is too full to create a directory.
const damagedPrefix = damagedName + "-"

// Quarantine moves the log's files to the subdirectory "damaged", in place of an earlier copy. It leaves an empty Log
// for which Belonged is true. A crash leaves the log as it was, or else the next Open finishes the work.
//
// It needs no new blocks, so a full disk seldom stops it. After ErrNoSpace, only Quarantine and Close may be called.
func (l *Log) Quarantine() error {
	l.damaged = true
	l.mu.Lock()
	l.quarantined = true
	l.mu.Unlock()
	l.install(emptyContents(), Snapshot{})
	// A crash may still leave the old log in place, so sync the mark file, or the damage could look like a torn write.
	// Errors must not stop the quarantine.
	_ = l.mark.sync()
	_ = l.closeFiles()
	if err := l.noteSpace(l.dir.quarantine()); err != nil {
		return err
	}
	l.damaged = false
	return nil
}

// QuarantineAs quarantines files that may be the only copy of some writes. It moves the log to a subdirectory with the
// given name, which no later call replaces. After a crash, or if the disk is too full for a directory, the files stay
// where Log.Quarantine puts them.
func (r Repair) QuarantineAs(name string) error {
	if err := r.log.Quarantine(); err != nil {
		return err
	}
	err := r.log.dir.publish(damagedName, name)
	if errors.Is(err, vfs.ErrNotExist) {
		return nil
	}
	return ignoreNoSpace(err)
}

func (d directory) quarantine() error {
	names, err := d.names()
	if err != nil {
		return err
	}
	if !slices.Contains(names, quarantiningName) {
		if err := d.removeEarlierCopy(names); err != nil {
			return err
		}
		if err := d.beginQuarantine(names); err != nil {
			return err
		}
	}
	return d.finishQuarantine()
}

func (d directory) removeEarlierCopy(names []string) error {
	if err := d.removeAll(names, func(name string) bool { return strings.HasPrefix(name, damagedPrefix) }); err != nil {
		return err
	}
	if !slices.Contains(names, damagedName) {
		return nil
	}
	damaged := directory{d.fs, d.path(damagedName)}
	earlier, err := damaged.names()
	if err != nil {
		return err
	}
	if err := damaged.removeAll(earlier, isLogFile); err != nil {
		return err
	}
	return damaged.sync()
}

// beginQuarantine ends the log in one step: once the file "setting-aside" is there, Open ignores the others.
func (d directory) beginQuarantine(names []string) error {
	f, err := d.fs.OpenFile(d.path(quarantiningName), vfs.Write|vfs.MakeNew, fileMode)
	if err == nil {
		return errors.Join(f.Close(), d.sync())
	}
	// The disk is too full for a new file, so rename an existing one. The mark file sorts first, and is the smallest
	// loss.
	if n := slices.IndexFunc(names, isLogFile); n >= 0 && vfs.IsNoSpace(err) {
		return d.publish(names[n], quarantiningName)
	}
	return retryable(err)
}

func (d directory) finishQuarantine() error {
	names, err := d.names()
	if err != nil {
		return err
	}
	logFiles := slices.DeleteFunc(names, func(name string) bool { return !isLogFile(name) })
	err = d.moveToDamaged(logFiles)
	if errors.Is(err, ErrNoSpace) {
		err = d.renameAll(logFiles, damagedPrefix)
	}
	if err != nil {
		return err
	}
	if err := d.sync(); err != nil {
		return err
	}
	return d.publish(quarantiningName, belongedName)
}

func (d directory) moveToDamaged(names []string) error {
	if err := d.fs.MkdirAll(d.path(damagedName), dirMode); err != nil {
		return retryable(err)
	}
	if err := d.renameAll(names, damagedName+string(filepath.Separator)); err != nil {
		return err
	}
	return d.fs.SyncDir(d.path(damagedName))
}

// renameAll puts prefix before the names of those files that are still there.
func (d directory) renameAll(names []string, prefix string) error {
	for _, name := range names {
		if err := d.fs.Rename(d.path(name), d.path(prefix+name)); err != nil && !errors.Is(err, vfs.ErrNotExist) {
			return retryable(err)
		}
	}
	return nil
}
