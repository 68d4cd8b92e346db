package wal

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// beforeChanges returns mem, with a call of f before each operation that can change it.
func beforeChanges(mem *vfs.Mem, f func(op vfs.Op)) vfs.FS {
	return vfs.NewFaulty(mem, func(op vfs.Op) vfs.Fault {
		if op.Mutates() {
			f(op)
		}
		return vfs.Fault{}
	})
}

// recovered opens fs, which must hold one of the possible logs.
func recovered(t *testing.T, what string, fs vfs.FS, possible ...model) (*Log, model) {
	t.Helper()
	exists := Exists(options(fs))
	l, err := Open(options(fs))
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	m, err := identify(l, possible)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	if m.belonged && !exists {
		t.Fatalf("%s: Exists = false, want true", what)
	}
	checkNoLeftovers(t, l)
	return l, m
}

// checkCrashes checks what becomes of mem if the power is cut now, or if the process is killed and the power cut later.
func checkCrashes(t *testing.T, what string, mem *vfs.Mem, chance *rng.Source, possible []model) {
	recovered(t, what+", power cut", mem.CrashClone(chance), possible...)
	for _, disk := range []*vfs.Mem{mem.TornClone(chance), mem.Clone()} {
		opening := true
		l, seen := recovered(t, what+", torn or killed", beforeChanges(disk, func(vfs.Op) {
			if opening && chance.Uint64n(8) == 0 {
				recovered(t, what+", power cut in Open", disk.TornClone(chance), possible...)
			}
		}), possible...)
		opening = false
		// What Open has returned must survive a power cut, and the log must accept more writes.
		if seen.id != (Identity{}) && chance.Uint64n(2) == 0 {
			e := entry(seen.last()+1, seen.state.Term, 50)
			must(t, l.Append([]Batch{{seen.state, []*pb.Entry{e}}}))
			seen.entries = append(slices.Clip(seen.entries), e)
		}
		recovered(t, what+", power cut after Open", disk.TornClone(chance), seen)
	}
}

// The model has the vote and the snapshot too. So this also finds a compaction that forgets the vote, and a log that
// disagrees with its snapshot.
func TestCrashAtEveryOperation(t *testing.T) {
	struck := map[string]int{}
	for seed := range uint64(harness.Repeats(testkit.Fewer(20), 40, 150)) {
		mem, chance := vfs.NewMem(), rng.New(seed)
		var s *script
		s = newScript(t, seed, options(beforeChanges(mem, func(op vfs.Op) {
			struck[s.doing]++
			checkCrashes(t, fmt.Sprintf("seed %d, %s, before %v", seed, s.doing, op), mem, chance, s.possible())
		})))
		for range 60 {
			s.step()
			checkCrashes(t, fmt.Sprintf("seed %d, after %s", seed, s.doing), mem, chance, s.possible())
		}
	}
	for _, a := range actions {
		if struck[a.name] == 0 && a.name != "apply" {
			t.Errorf("no crash in %q", a.name)
		}
	}
}

func TestRecordsBehindTornOneStayDead(t *testing.T) {
	mem := vfs.NewMem()
	l := create(t, options(mem))
	start, oldMark := l.tail.end.offset, readFile(t, mem, markName)
	appendEach(t, l, 1, 4, 30)
	writeFile(t, mem, markName, oldMark)
	flip(t, mem, segmentFiles.name(1), start)

	mem = mem.Clone()
	l = open(t, mem)
	appendEach(t, l, 1, 2, 30) // the very same bytes, so the checksums of the old 2 and 3 would fit
	if last, _ := open(t, mem.Clone()).LastIndex(); last != 1 {
		t.Errorf("LastIndex = %d, want 1", last)
	}
}

// After a failed sync, Linux keeps the pages readable and calls them clean. Only another write gets them to the disk.
func TestOpenWritesUnmarkedRecordsAgain(t *testing.T) {
	mem := vfs.NewMem()
	failing := false
	l := create(t, options(vfs.NewFaulty(mem, func(op vfs.Op) vfs.Fault {
		if failing && op.Kind == vfs.OpSync {
			return vfs.Fault{Err: syscall.ENOSPC}
		}
		return vfs.Fault{}
	})))
	failing = true
	err := l.Append([]Batch{{Entries: []*pb.Entry{entry(1, 0, 100)}}})
	if err == nil || errors.Is(err, ErrNoSpace) {
		t.Fatalf("Append with a failed sync = %v, want an error other than ErrNoSpace", err)
	}
	var ops []string
	open(t, beforeChanges(mem.Clone(), func(op vfs.Op) {
		if op.Path == l.dir.path(segmentFiles.name(1)) {
			ops = append(ops, fmt.Sprint(op.Kind, op.Size))
		}
	}))
	rewrite := fmt.Sprint(vfs.OpWrite, frameSize+entryFieldsSize+100)
	if ops[0] != rewrite || ops[len(ops)-1] != fmt.Sprint(vfs.OpSync, 0) {
		t.Errorf("Open did %q, want %q first and a sync last", ops, rewrite)
	}
}

// The mark is not synced here, so a power cut could turn the damage into a torn write.
func TestCrashInQuarantineKeepsDamageVisible(t *testing.T) {
	for _, reopens := range []bool{false, true} {
		mem, chance := vfs.NewMem(), rng.New(1)
		found := false
		check := func(op vfs.Op) {
			syncsMark := op.Kind == vfs.OpSync && filepath.Base(op.Path) == markName
			for n := 0; found && !syncsMark && n < 20; n++ {
				checkQuarantine(t, mem.TornClone(chance))
			}
		}
		l := create(t, options(beforeChanges(mem, check)))
		appendEach(t, l, 1, 5, 30)
		flip(t, mem, segmentFiles.name(1), l.tail.end.offset-1)
		if reopens {
			mem = mem.Clone()
			var err error
			l, err = Open(options(beforeChanges(mem, check)))
			wantDamage(t, err)
		}
		found = true
		must(t, l.Quarantine())
	}
}

// checkQuarantine checks that the log in fs is damaged or quarantined, and that its first segment ends up in the
// quarantine directory.
func checkQuarantine(t *testing.T, fs vfs.FS) {
	damagedOrWhole(t, "after a power cut", fs, model{belonged: true})
	if !bytes.Contains(readFile(t, fs, damagedName+"/"+segmentFiles.name(1)), []byte(testID.Group)) {
		t.Fatal("the quarantined copy of the first segment has lost its content")
	}
}
