package wal

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// takesSpace reports whether a full disk may refuse op in a way that the log has to survive.
func takesSpace(op vfs.Op) bool {
	switch op.Kind {
	case vfs.OpWrite, vfs.OpOpen, vfs.OpRename, vfs.OpMkdir:
		return op.Mutates()
	}
	return op.Kind == vfs.OpSync && isTemp(op.Path)
}

// Each call is repeated, with a disk that fills up one operation later each time, until it succeeds.
func TestFullDiskAtEveryOperation(t *testing.T) {
	refused := map[string]int{}
	for seed := range uint64(harness.Repeats(testkit.Fewer(40), 80, 300)) {
		mem, chance := vfs.NewMem(), rng.New(seed)
		room := 0
		s := newScript(t, seed, options(vfs.NewFaulty(mem, func(op vfs.Op) vfs.Fault {
			if !takesSpace(op) {
				return vfs.Fault{}
			}
			room--
			if room >= 0 {
				return vfs.Fault{}
			}
			return vfs.Fault{Err: syscall.ENOSPC, Short: int(chance.Uint64n(uint64(max(op.Size, 1))))}
		})))
		s.call = func(op func() error) {
			for attempt := 0; ; attempt++ {
				room = attempt
				err := op()
				if err == nil {
					return
				}
				what := fmt.Sprintf("seed %d, %s, attempt %d", seed, s.doing, attempt)
				if !errors.Is(err, ErrNoSpace) {
					t.Fatalf("%s: error = %v, want ErrNoSpace", what, err)
				}
				refused[s.doing]++
				s.checkRefused(t, what, mem, chance)
			}
		}
		for range 80 {
			s.step()
			recovered(t, "after "+s.doing, mem.TornClone(chance), s.now)
		}
	}
	for _, name := range []string{"open", "create", "append", "adopt", "compact", "restart", "set aside"} {
		if refused[name] == 0 {
			t.Errorf("%q never found the disk full", name)
		}
	}
}

// checkRefused checks that a call that returned ErrNoSpace had no effect.
func (s *script) checkRefused(t *testing.T, what string, mem *vfs.Mem, chance *rng.Source) {
	possible := []model{s.now}
	if s.doing == "set aside" {
		possible = s.possible()
	}
	if s.log != nil {
		if _, err := identify(s.log, possible); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	recovered(t, what+", killed", mem.Clone(), possible...)
	recovered(t, what+", power cut", mem.TornClone(chance), possible...)
}

// fillable is a disk that can refuse new files and directories, and the growth of temporary files.
type fillable struct {
	vfs.FS
	full bool
}

func newFillable() *fillable {
	d := &fillable{}
	d.FS = vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) vfs.Fault {
		grows := op.Kind == vfs.OpWrite && isTemp(op.Path)
		creates := op.Kind == vfs.OpOpen && op.Mutates() && !isTemp(op.Path)
		mkdir := op.Kind == vfs.OpMkdir && op.Path != testDir
		if d.full && (grows || creates || mkdir) {
			return vfs.Fault{Err: syscall.ENOSPC, Short: op.Size / 2}
		}
		return vfs.Fault{}
	})
	return d
}

func TestFullDiskShowsEarly(t *testing.T) {
	disk := newFillable()
	l := create(t, options(disk))
	expect := func(low, needsUpkeep, needsSpare bool) {
		t.Helper()
		if l.LowOnSpace() != low || l.NeedsUpkeep() != needsUpkeep || l.NeedsSpare() != needsSpare {
			t.Fatalf("LowOnSpace, NeedsUpkeep, NeedsSpare = %v, %v, %v, want %v, %v, %v",
				l.LowOnSpace(), l.NeedsUpkeep(), l.NeedsSpare(), low, needsUpkeep, needsSpare)
		}
		checkNoLeftovers(t, l)
	}
	expect(false, true, true)
	disk.full = true
	must(t, l.Upkeep())
	expect(true, true, false)
	appendEach(t, l, 1, 2, 500)
	expect(true, true, false)
	second := []Batch{{State{Term: 1}, []*pb.Entry{entry(2, 1, 500)}}}
	if err := l.Append(second); !errors.Is(err, ErrNoSpace) {
		t.Fatal(err)
	}
	disk.full = false
	must(t, l.Upkeep())
	expect(true, false, false)
	must(t, l.Append(second))
	expect(false, true, true)
	must(t, l.Upkeep())
	expect(false, false, false)
}

func TestOpenAndQuarantineOnFullDisk(t *testing.T) {
	disk := newFillable()
	l := create(t, options(disk))
	appendEach(t, l, 1, 20, 100)
	must(t, l.Close())
	disk.full = true
	l = open(t, disk)
	must(t, l.Quarantine())
	must(t, l.Close())
	l, _ = recovered(t, "full", disk, model{belonged: true})
	readFile(t, disk, damagedPrefix+segmentFiles.name(2))

	disk.full = false
	must(t, l.Restart(testID, State{}, nil))
	must(t, l.Quarantine())
	if names, _ := l.dir.names(); strings.Join(names, " ") != "belonged damaged" {
		t.Errorf("the directory has %v, want [belonged damaged]", names)
	}
}

func TestRefusedCompactionDoesNotHappenLater(t *testing.T) {
	mem, m, _ := sample(t)
	var fault vfs.Fault
	l := open(t, vfs.NewFaulty(mem, func(vfs.Op) vfs.Fault { return fault }))
	fault.Err = syscall.ENOSPC
	if err := l.Compact(17); !errors.Is(err, ErrNoSpace) || !l.LowOnSpace() {
		t.Fatal(err)
	}
	fault.Err = nil
	must(t, l.Upkeep())
	recovered(t, "after Upkeep", mem.Clone(), m)
}

// An I/O error other than a full disk or damage must reach the caller, and leave a log that opens.
func TestIOErrorAtEveryOperation(t *testing.T) {
	testkit.Slow(t)
	for failAt := range harness.Repeats(600, 1000, 3000) {
		mem, ops := vfs.NewMem(), 0
		var failed *vfs.Op
		s := newScript(t, uint64(failAt%3), options(vfs.NewFaulty(mem, func(op vfs.Op) vfs.Fault {
			if op.Mutates() {
				ops++
			}
			if !op.Mutates() || ops != failAt/3+1 {
				return vfs.Fault{}
			}
			failed = &op
			return vfs.Fault{Err: syscall.EIO, Short: op.Size / 2}
		})))
		s.call = func(op func() error) {
			err := op()
			if failed == nil {
				must(t, err)
				return
			}
			mayIgnore := failed.Kind == vfs.OpRemove && isTemp(failed.Path) || s.doing == "set aside"
			if errors.Is(err, ErrNoSpace) || isDamage(err) || !mayIgnore && !errors.Is(err, syscall.EIO) {
				t.Fatalf("%s: a failure of %v gave %v, want a plain EIO", s.doing, failed, err)
			}
			checkCrashes(t, s.doing, mem, rng.New(1), s.possible())
			panic(errStop)
		}
		s.runUntilStopped()
	}
}

var errStop = errors.New("the script is to stop")

func (s *script) runUntilStopped() {
	defer func() {
		if r := recover(); r != nil && r != errStop {
			panic(r)
		}
	}()
	for {
		s.step()
	}
}

// Any error but ErrNoSpace would end the process, whose memory may have the last copy of the data.
func TestRemovedFolderCountsAsAFullDisk(t *testing.T) {
	for name, take := range map[string]func(l *Log, s *Staged) error{
		"adopt":   (*Log).Adopt,
		"restart": func(l *Log, s *Staged) error { return l.Restart(l.Identity(), l.State(), s) },
	} {
		o := options(vfs.NewMem())
		l := create(t, o)
		appendEach(t, l, 1, 4, 10)
		staged, err := stage(l, Snapshot{Index: 2, Term: 1}, nil)
		testkit.NoError(t, err)
		paths, err := vfs.Glob(o.FS, o.Dir+"/*")
		testkit.NoError(t, err)
		for _, path := range paths {
			testkit.NoError(t, o.FS.Remove(path))
		}
		if err := take(l, staged); !errors.Is(err, ErrNoSpace) || !l.FilesRemoved() {
			t.Errorf("%s: error = %v, want ErrNoSpace and the removal noticed", name, err)
		}
	}
}

// The log would go on appending to files that no later start can see.
func TestReplacedFolderCountsAsRemoved(t *testing.T) {
	for name, fsys := range map[string]vfs.FS{"in memory": vfs.NewMem(), "on disk": vfs.OS(t.TempDir())} {
		o := options(fsys)
		l := create(t, o)
		testkit.NoError(t, l.Upkeep())
		if l.FilesRemoved() {
			t.Fatalf("%s: untouched files are reported as removed", name)
		}
		path := o.Dir + "/" + markName
		content, err := vfs.ReadFile(fsys, path)
		testkit.NoError(t, err)
		testkit.NoError(t, fsys.Rename(path, path+".old"))
		testkit.NoError(t, vfs.ReplaceFile(fsys, path, path+".new", 0o600, func(w io.Writer) error {
			return writeAll(w, content)
		}))
		testkit.NoError(t, l.Upkeep())
		if !l.FilesRemoved() {
			t.Errorf("%s: replacing the file with a copy went unnoticed", name)
		}
	}
}
