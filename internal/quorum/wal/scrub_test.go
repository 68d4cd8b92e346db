package wal

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// scrubAll makes one whole pass, in steps of budget bytes.
func scrubAll(l *Log, budget int64) error {
	s := Scrubber{Log: l}
	for {
		if err := s.Scrub(budget); err != nil || !s.pass.isCurrent() {
			return err
		}
	}
}

// replaceFiles makes the steps that a member makes for a damaged log.
func replaceFiles(t *testing.T, l *Log) {
	t.Helper()
	last, _ := l.LastIndex()
	l.Repair.Begin()
	if !l.Repair.InProgress() || l.Repair.WantsSnapshot(last) || l.Repair.WantsCompaction() {
		t.Fatal("the log does not wait for Roll")
	}
	must(t, l.Repair.Roll())
	if !l.Repair.WantsSnapshot(last) || !l.Repair.WantsSnapshot(last-1) || l.Repair.WantsCompaction() {
		t.Fatal("the log does not want a snapshot, even one without its last entry")
	}
	term, _ := l.Term(last)
	staged, err := stage(l, Snapshot{Index: last, Term: term}, []byte("from memory"))
	must(t, err)
	must(t, l.Adopt(staged))
	if l.Repair.WantsSnapshot(last) || !l.Repair.WantsCompaction() {
		t.Fatal("the log does not wait for Compact")
	}
	must(t, l.Compact(last))
	if l.Repair.InProgress() || l.Repair.WantsSnapshot(last) || l.Repair.WantsCompaction() {
		t.Fatal("the log still counts as damaged")
	}
}

// Open is the oracle: Scrub must find whatever would make the next start fail.
func TestScrubFindsWhatOpenWould(t *testing.T) {
	mem, _, names := sample(t)
	harms := map[string]func(fs vfs.FS, name string, at int){
		"flip": func(fs vfs.FS, name string, at int) { flip(t, fs, name, int64(at)) },
		"cut":  func(fs vfs.FS, name string, at int) { writeFile(t, fs, name, readFile(t, fs, name)[:at]) },
	}
	found := 0
	for _, name := range names {
		for at := 0; at < len(readFile(t, mem, name)); at += testkit.Cases(7, 1) + at/64 {
			for kind, harm := range harms {
				what, disk := fmt.Sprintf("a %s in %s at %d", kind, name, at), mem.Clone()
				l := open(t, disk)
				harm(disk, name, at)
				if scrubAll(l, int64(1+at%300)) != nil {
					found++
					replaceFiles(t, l)
					must(t, scrubAll(l, 1<<20))
				}
				restarted, err := Open(options(disk.Clone()))
				if err != nil || restarted.State() != l.State() {
					t.Fatalf("after %s: Open = %v, want success and the same hard state", what, err)
				}
			}
		}
	}
	if found < 300 {
		t.Errorf("found %d corruptions, want at least 300", found)
	}
}

func TestScrubFindsMissingAndUnreadableFiles(t *testing.T) {
	mem, _, names := sample(t)
	for _, name := range names {
		failing := false
		l := open(t, vfs.NewFaulty(mem.Clone(), func(op vfs.Op) (f vfs.Fault) {
			if failing && op.Kind == vfs.OpRead && filepath.Base(op.Path) == name {
				f.Err = syscall.EIO
			}
			return f
		}))
		failing = true
		if scrubAll(l, 100) == nil {
			t.Errorf("%s cannot be read, and Scrub says nothing", name)
		}

		disk := mem.Clone()
		l = open(t, disk)
		must(t, disk.Remove(filepath.Join(testDir, name)))
		if scrubAll(l, 100) == nil && !l.FilesRemoved() {
			t.Errorf("%s is missing, and Scrub says nothing", name)
		}
	}
}

func TestScrubRaisesNoFalseAlarm(t *testing.T) {
	for seed := range uint64(20) {
		s := newScript(t, seed, options(vfs.NewMem()))
		scrubber := Scrubber{Log: s.log}
		for range 200 {
			s.step()
			if scrubber.Log != s.log { // the script has opened the files again
				scrubber = Scrubber{Log: s.log}
			}
			must(t, scrubber.Scrub(int64(1+seed*seed*10)))
		}
	}
}
