package vfs

import (
	"errors"
	"strings"
	"syscall"
	"testing"
)

// TestMountedFile replaces a file that no rename can replace, while each operation fails
// in turn.
func TestMountedFile(t *testing.T) {
	const path, old = "/a file", "the old content"
	for _, readOnlyDir := range []bool{false, true} {
		for _, text := range []string{"short", "a new content that is much longer"} {
			for fail, done := 1, false; !done; fail++ {
				mem, ops := NewMem(), 0
				mounts := []byte(`9 1 8:1 /x /a\040file rw`)
				if err := errors.Join(WriteFileAtomic(mem, path, []byte(old), 0o600), mem.MkdirAll("/proc/self", 0o700),
					WriteFileAtomic(mem, "/proc/self/mountinfo", mounts, 0o600)); err != nil {
					t.Fatal(err)
				}
				err := WriteFileAtomic(NewFaulty(mem, func(op Op) Fault {
					switch {
					case op.Kind == OpRename && op.Path == path:
						return Fault{Err: syscall.EBUSY}
					case readOnlyDir && op.Flag&MakeNew != 0:
						return Fault{Err: syscall.EROFS}
					case op.Mutates():
						ops++
						if ops == fail {
							return Fault{Err: syscall.ENOSPC, Short: 2}
						}
					}
					return Fault{}
				}), path, []byte(text), 0o600)
				now, _ := ReadFile(mem, path)
				staged, _ := ReadFile(mem, StagedName(path))
				done = ops < fail
				if done != (err == nil) || done && (string(now) != text || staged != nil) ||
					string(now) != old && string(staged) != text && !strings.Contains(string(now), text) {
					t.Fatalf("read-only %v, operation %d fails: %v; file %q, staged %q; want a whole text",
						readOnlyDir, fail, err, now, staged)
				}
			}
		}
	}
}

func TestLock(t *testing.T) {
	for _, fsys := range []FS{NewMem(), OS(t.TempDir())} {
		for range 2 {
			unlock, err := fsys.Lock("lock")
			if err != nil {
				t.Fatal(err)
			}
			if _, err := fsys.Lock("lock"); !errors.Is(err, ErrLocked) {
				t.Errorf("second Lock = %v, want ErrLocked", err)
			}
			unlock()
			if Exists(fsys, "lock") {
				t.Error("the lock leaves a file")
			}
		}
	}
}

func TestOverwriteTextLeavesOneWholeText(t *testing.T) {
	const path, old = "/a file", "the old content\n"
	for _, text := range []string{"short\n", "a new content that is much longer\n"} {
		for last, done := 0, false; !done; last++ {
			mem, ops := NewMem(), 0
			if err := WriteFileAtomic(mem, path, []byte(old), 0o600); err != nil {
				t.Fatal(err)
			}
			killed := NewFaulty(mem, func(op Op) Fault {
				ops++
				if ops > last {
					return Fault{Err: syscall.EIO}
				}
				return Fault{}
			})
			done = OverwriteText(killed, path, []byte(text)) == nil
			now, _ := ReadFile(mem, path)
			lines := strings.TrimRight(string(now), "\n") + "\n"
			if lines != old && lines != text || done && string(now) != text {
				t.Fatalf("after %d operations the file has %q, want %q or %q", last, now, old, text)
			}
		}
	}
}
