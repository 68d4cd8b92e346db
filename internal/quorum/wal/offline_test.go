package wal

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
)

func openOffline(t *testing.T, fs vfs.FS) (o *Offline, entries []*pb.Entry) {
	t.Helper()
	o, err := OpenOffline(fs, testDir)
	must(t, err)
	must(t, o.EachEntry(func(e *pb.Entry) error {
		entries = append(entries, e)
		return nil
	}))
	return o, entries
}

func TestOfflineRefusesALogInUse(t *testing.T) {
	mem, _, _ := sample(t)
	defer open(t, mem).Close()
	if _, err := OpenOffline(mem, testDir); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("OpenOffline = %v, want ErrLocked", err)
	}
}

func TestOfflineSalvagesAllBeforeTheFirstGapThatMatters(t *testing.T) {
	mem, m, names := sample(t)
	want := m.entries[m.snapshot.Index:]
	counts := map[int]bool{}
	for _, name := range names {
		for at := range readFile(t, mem, name) {
			what, disk := fmt.Sprintf("a flip in %s at %d", name, at), mem.Clone()
			flip(t, disk, name, int64(at))
			o, got := openOffline(t, beforeChanges(disk, func(op vfs.Op) { t.Fatalf("%s: unexpected %v", what, op) }))
			// The entries 25 and 26 of the first term were replaced, which only the damaged records may say.
			got = slices.DeleteFunc(got, func(e *pb.Entry) bool { return e.GetIndex() > 24 && e.GetTerm() == 1 })
			mustBeWhole := o.Damage == nil || name == markName || name == names[1]
			if !sameEntries(got, want[:len(got)]) || mustBeWhole && len(got) < len(want) {
				t.Fatalf("%s leaves %d entries (%v), want a prefix of the %d written (all: %v)",
					what, len(got), o.Damage, len(want), mustBeWhole)
			}
			if lost := o.Snapshot().Index == 0; lost != (snapshotFiles.number(name) != 0) {
				t.Fatalf("%s leaves the snapshot %v, want lost = %v", what, o.Snapshot(), !lost)
			}
			counts[len(got)] = true
		}
	}
	if len(counts) != len(want)+1 {
		t.Errorf("the flips left the entry counts %v, want each from 0 to %d", counts, len(want))
	}
}

// editOf returns an edit of the log m, and its result.
func editOf(m model) (Edit, model) {
	longer := func(e *pb.Entry) (*pb.Entry, error) { return entry(e.GetIndex(), e.GetTerm(), 99), nil }
	edited := m
	edited.id.Group, edited.snapshot.Meta = "another", []byte("edited")
	edited.base, edited.baseTerm, edited.compacted = m.snapshot.Index, m.snapshot.Term, m.snapshot.Index
	edited.entries = nil
	for _, e := range m.entries[m.snapshot.Index:] {
		e, _ = longer(e)
		edited.entries = append(edited.entries, e)
	}
	return Edit{Group: edited.id.Group, Meta: edited.snapshot.Meta, Entry: longer}, edited
}

func TestCrashAtEveryOperationOfRewrite(t *testing.T) {
	mem, before, _ := sample(t)
	edit, after := editOf(before)
	chance := rng.New(1)
	o, _ := openOffline(t, beforeChanges(mem, func(op vfs.Op) {
		checkCrashes(t, op.String(), mem, chance, []model{before, after})
	}))
	must(t, o.Rewrite(edit))
	checkCrashes(t, "the end", mem, chance, []model{after})
}

func TestFailedRewriteChangesNothing(t *testing.T) {
	for failing := 1; ; failing++ {
		mem, before, names := sample(t)
		edit, after := editOf(before)
		changes := 0
		o, _ := openOffline(t, vfs.NewFaulty(mem, func(op vfs.Op) vfs.Fault {
			if op.Mutates() {
				changes++
			}
			if op.Mutates() && changes == failing {
				return vfs.Fault{Err: syscall.EIO}
			}
			return vfs.Fault{}
		}))
		err := o.Rewrite(edit)
		what := fmt.Sprintf("a failure of operation %d", failing)
		if err == nil || errors.Is(err, errNotDurable) {
			recovered(t, what, mem, after)
		} else {
			if left, _ := o.log.dir.names(); !slices.Equal(left, names) {
				t.Fatalf("%s leaves the files %v, want %v", what, left, names)
			}
			recovered(t, what, mem, before)
		}
		if changes < failing {
			return
		}
	}
}
