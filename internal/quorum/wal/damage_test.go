package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

func readFile(t testing.TB, fs vfs.FS, name string) []byte {
	t.Helper()
	b, err := vfs.ReadFile(fs, filepath.Join(testDir, name))
	must(t, err)
	return b
}

// writeFile durably overwrites a file in place.
func writeFile(t testing.TB, fs vfs.FS, name string, b []byte) {
	t.Helper()
	f, err := vfs.Create(fs, filepath.Join(testDir, name), fileMode)
	must(t, err)
	must(t, syncAndClose(f, writeAll(f, b)))
}

func flip(t testing.TB, fs vfs.FS, name string, offset int64) {
	t.Helper()
	b := readFile(t, fs, name)
	b[offset] ^= 1 << (offset % 8)
	writeFile(t, fs, name, b)
}

func wantDamage(t testing.TB, err error) {
	t.Helper()
	if !isDamage(err) {
		t.Fatalf("got %v, want damage", err)
	}
}

// sample returns a closed log with several segments, a snapshot and replaced entries, which has been compacted.
func sample(t testing.TB) (mem *vfs.Mem, m model, names []string) {
	mem = vfs.NewMem()
	l := create(t, options(mem))
	appendEach(t, l, 1, 25, 80)
	adopt(t, l, 17, "the payload")
	must(t, l.Compact(10))
	m = model{id: testID, belonged: true, state: State{2, 3, 24}, compacted: 10, payload: []byte("the payload")}
	m.snapshot = Snapshot{Index: 17, Term: 1, Meta: []byte("meta"), Size: 11}
	for i := range uint64(24) {
		m.entries = append(m.entries, entry(i+1, 1, 80))
	}
	m.entries = append(m.entries, entry(25, 2, 10))
	must(t, l.Append([]Batch{
		{State{1, 0, 24}, []*pb.Entry{entry(25, 1, 5), entry(26, 1, 5)}},
		{State{2, 0, 24}, m.entries[24:]},
		{State: m.state},
	}))
	must(t, l.Close())
	names, err := l.dir.names()
	must(t, err)
	if len(names) < 5 || slices.Contains(names, segmentFiles.name(1)) {
		t.Fatalf("the sample has the files %v, want at least 5, without segment 1", names)
	}
	return mem, m, names
}

// damagedOrWhole opens fs, which must be reported as damaged or else agree with m. It reports which.
func damagedOrWhole(t testing.TB, what string, fs vfs.FS, m model) (damaged bool) {
	t.Helper()
	l, err := Open(options(fs))
	damaged = isDamage(err)
	if damaged {
		err = l.Quarantine()
		m = model{belonged: true}
	}
	if err == nil {
		err = m.compare(l)
	}
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	return damaged
}

func TestEveryFlipAndCutIsFoundOrHarmless(t *testing.T) {
	testkit.Slow(t)
	mem, m, names := sample(t)
	for _, name := range names {
		content := readFile(t, mem, name)
		for at := range content {
			what := fmt.Sprintf("%s at %d", name, at)
			matters := name != markName && content[at] != 0
			flipped, cut := mem.Clone(), mem.Clone()
			flip(t, flipped, name, int64(at))
			if !damagedOrWhole(t, "a flip in "+what, flipped, m) && matters {
				t.Fatalf("a flip in %s went unnoticed", what)
			}
			writeFile(t, cut, name, content[:at])
			if !damagedOrWhole(t, "a cut of "+what, cut, m) && matters {
				t.Fatalf("a cut of %s went unnoticed", what)
			}
		}
	}
}

func TestAnyMissingFilesAreDamage(t *testing.T) {
	mem, m, names := sample(t)
	for set := 1; set < 1<<len(names)-1; set++ {
		disk := mem.Clone()
		for n, name := range names {
			if set>>n&1 != 0 {
				must(t, disk.Remove(filepath.Join(testDir, name)))
			}
		}
		if !Exists(options(disk)) || !damagedOrWhole(t, "missing files", disk, m) {
			t.Errorf("the loss of the set %b of %v went unnoticed", set, names)
		}
	}
}

func TestMisplacedFilesAreDamage(t *testing.T) {
	mem, m, names := sample(t)
	other := vfs.NewMem()
	l := open(t, other)
	must(t, l.Restart(Identity{Group: testID.Group, Member: 8}, State{}, nil))
	appendEach(t, l, 1, 25, 80)
	adopt(t, l, 17, "another one")
	for _, name := range names {
		contents := [][]byte{readFile(t, other, name)}
		for _, from := range names {
			if from != name {
				contents = append(contents, readFile(t, mem, from))
			}
		}
		for n, content := range contents {
			disk := mem.Clone()
			writeFile(t, disk, name, content)
			if !damagedOrWhole(t, name, disk, m) {
				t.Errorf("content %d in %s went unnoticed", n, name)
			}
		}
	}
}

func TestDamageWhileOpen(t *testing.T) {
	for what, harm := range map[string]func(fs vfs.FS, name string){
		"flip":   func(fs vfs.FS, name string) { flip(t, fs, name, int64(len(readFile(t, fs, name)))*3/10-15) },
		"cut":    func(fs vfs.FS, name string) { writeFile(t, fs, name, readFile(t, fs, name)[:20]) },
		"remove": func(fs vfs.FS, name string) { must(t, fs.Remove(filepath.Join(testDir, name))) },
	} {
		mem, _, _ := sample(t)
		l := open(t, mem)
		harm(mem, segmentFiles.name(3))
		if _, err := l.Entries(11, 25, math.MaxUint64); !isDamage(err) {
			t.Errorf("%s: Entries = %v, want a DamageError", what, err)
		}
		harm(mem, snapshotFiles.name(1))
		f, err := l.OpenSnapshot()
		if err == nil {
			_, err = io.ReadFull(f.Payload(), make([]byte, f.Size))
			wantDamage(t, err)
			whole, size := f.Whole()
			_, err = open(t, vfs.NewMem()).Receive(whole, size, nil)
		}
		wantDamage(t, err)
	}
}

func TestUnreadableFileIsNoDamage(t *testing.T) {
	mem, m, names := sample(t)
	for _, name := range names {
		for _, kind := range []vfs.OpKind{vfs.OpOpen, vfs.OpRead} {
			disk := mem.Clone()
			l, err := Open(options(vfs.NewFaulty(disk, func(op vfs.Op) vfs.Fault {
				if op.Kind == kind && filepath.Base(op.Path) == name {
					return vfs.Fault{Err: syscall.EIO}
				}
				return vfs.Fault{}
			})))
			if l != nil || isDamage(err) || !errors.Is(err, syscall.EIO) {
				t.Fatalf("%v %s: Open = %v, want no log and a plain EIO", kind, name, err)
			}
			recovered(t, name, disk, m)
		}
	}
}

func TestNewerVersionAsksForUpgrade(t *testing.T) {
	mem, _, names := sample(t)
	for _, name := range names {
		disk := mem.Clone()
		b := readFile(t, disk, name)
		signature := b[bytes.Index(b, []byte("SIGRUN")):]
		signature[magicSize]++
		appendChecksum(signature[:signatureSize-crcSize], 0)
		writeFile(t, disk, name, b)
		if l, err := Open(options(disk)); l != nil || isDamage(err) || !strings.Contains(err.Error(), "upgrade") {
			t.Errorf("%s: Open = %v, want no log and the advice to upgrade", name, err)
		}
	}
}

func TestReceiveReportsTheProgressOfItsCheck(t *testing.T) {
	whole := wholeFile(t, Snapshot{Index: 3, Term: 2}, make([]byte, 2*copyBufferSize+1))
	var parts []int
	checked := func(n int) { parts = append(parts, n) }
	_, err := open(t, vfs.NewMem()).Receive(bytes.NewReader(whole), int64(len(whole)), checked)
	must(t, err)
	if want := []int{copyBufferSize, copyBufferSize, 1}; !slices.Equal(parts, want) {
		t.Errorf("it reported %v, want %v", parts, want)
	}
}

func TestReceiveRefusesBadFiles(t *testing.T) {
	whole := wholeFile(t, Snapshot{Index: 3, Term: 2, Meta: []byte("meta")}, []byte("payload"))
	l := open(t, vfs.NewMem())
	refuse := func(b []byte, size int) {
		t.Helper()
		if _, err := l.Receive(bytes.NewReader(b), int64(size), nil); err == nil || isDamage(err) {
			t.Fatalf("Receive(%q, %d) = %v, want an error other than DamageError", b, size, err)
		}
		checkNoLeftovers(t, l)
	}
	for at := range whole {
		flipped := bytes.Clone(whole)
		flipped[at] ^= 0x80
		refuse(flipped, len(whole))
		refuse(whole[:at], len(whole))
		refuse(whole, at)
	}
}

// reseal gives the records of a segment valid checksums, so that the fuzzer gets past them.
func reseal(b []byte, segment uint64) {
	end := signatureSize
	for end+frameSize <= len(b) && b[end+frameSize-1] != 0 {
		size := int64(frameSize) + int64(le.Uint32(b[end+crcSize:]))
		if size > int64(len(b)-end) {
			break
		}
		end += int(size)
	}
	seal(b[signatureSize:end], segmentSeed(segment))
}

// FuzzOpen overwrites a part of one file. Open must not panic, and a log that it accepts must work.
func FuzzOpen(f *testing.F) {
	mem, _, names := sample(f)
	for n := range names {
		f.Add(uint8(n), uint16(30), []byte{1, 2, 3}, false)
		f.Add(uint8(n), uint16(170), []byte{9}, true)
	}
	f.Fuzz(func(t *testing.T, file uint8, offset uint16, patch []byte, resealed bool) {
		disk, name := mem.Clone(), names[int(file)%len(names)]
		b := readFile(t, disk, name)
		copy(b[int(offset)%len(b):], patch)
		if segment := segmentFiles.number(name); resealed && segment != 0 {
			reseal(b, segment)
		}
		writeFile(t, disk, name, b)
		l, err := Open(options(disk))
		if isDamage(err) {
			must(t, l.Quarantine())
		} else if err != nil {
			return // a newer version
		}
		first, _ := l.FirstIndex()
		last, _ := l.LastIndex()
		entries, err := l.Entries(first, last+1, math.MaxUint64)
		if err != nil || uint64(len(entries)) != last+1-first || l.Growth() < 0 {
			t.Fatalf("got %d entries, %v, want all from %d to %d and Growth >= 0", len(entries), err, first, last)
		}
		if l.Identity() != (Identity{}) {
			appendEach(t, l, last+1, last+2, 700)
			must(t, l.Compact(last))
		}
		must(t, l.Close())
		open(t, disk)
	})
}
