package container

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

// TestTmpfs has servers whose files count as their memory.
func TestTmpfs(t *testing.T) {
	needCgroups(t)
	playAll(t, smallSize, allKeysLRU, []cell{
		{"tmpfs-save", savesOnTmpfs}, {"tmpfs-aof", aofOnTmpfs}, {"tmpfs-sync", syncOnTmpfs},
	})
}

// startOnTmpfs returns a server and its dir.
func (tr *trial) startOnTmpfs(settings ...string) (*server, string) {
	dir := tr.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", 0, "size=1g"); err != nil {
		testkit.NotRun(tr, err)
	}
	tr.Cleanup(func() { testkit.NoError(tr, unix.Unmount(dir, unix.MNT_DETACH)) })
	return tr.start(append(settings, "dir "+testkit.Quote(dir), `save ""`)...), dir
}

// fitsOnce is a size of data that leaves room for one file of it, but not for two.
func (z size) fitsOnce() int { return z.limit / 4 }

// run reports whether a saving succeeds while nobody writes.
func (s *server) run(how saving) bool {
	s.Do(how.command)
	s.Await("the end of "+how.command, func() bool { return !s.isSaving() })
	return s.Field(how.status) == "ok"
}

func (s *server) expectTmpfsBlamed() {
	if !strings.Contains(s.Process.Log(), "files on a tmpfs") {
		s.tr.Error("the log does not say why the file does not fit")
	}
}

func savesOnTmpfs(tr *trial) {
	s, dir := tr.startOnTmpfs()
	s.add(tr.fitsOnce(), largeSize)
	if !s.run(bgSave) {
		tr.Fatal("a snapshot that fits has failed")
	}
	s.add(tr.fitsOnce()/2, largeSize)
	expectKeys, before := s.keepsKeys(), hashFiles(tr, dir)
	if s.run(bgSave) || !s.Try("SAVE").IsError() {
		tr.Error("a snapshot that does not fit has succeeded")
	}
	if after := hashFiles(tr, dir); !maps.Equal(before, after) {
		tr.Errorf("the failed snapshots have changed the files from %v to %v", before, after)
	}
	s.expectTmpfsBlamed()
	expectKeys()
}

func aofOnTmpfs(tr *trial) {
	s, _ := tr.startOnTmpfs(withAOF...)
	s.add(tr.fitsOnce()*5/4, largeSize)
	expectKeys := s.keepsKeys()
	if s.run(bgRewrite) {
		tr.Error("a rewrite that does not fit has succeeded")
	}
	s.expectTmpfsBlamed()
	expectKeys()
	s.write([]string{"SET", "last", "write"})
	digest := aof.persisted(s)
	s.Kill()
	s.Restart()
	s.ordinary = s.connect()
	s.expectDigest(digest)

	// The log itself fills the container like a disk.
	s.Await("a refusal", func() bool {
		reply, err := s.ordinary.TryDo("SET", key(0), noise(largeSize))
		return reply.IsError() || isClosed(err) // as for any write that the AOF cannot take
	})
	s.ordinary = s.connect()
	s.Expect("+OK", "CONFIG", "SET", "appendonly", "no")
}

// syncOnTmpfs has a replica get data that fits only without the file in which it arrives.
func syncOnTmpfs(tr *trial) {
	primary := tr.startOutside()
	primary.add(tr.maxMemory()*19/20, largeSize)
	replica, dir := tr.startOnTmpfs()
	replica.ReplicaOf(primary.Port)
	primary.expectCopy(replica)
	primary.ExpectNumber("sync_full", 1)
	replica.expectTmpfsBlamed()
	if files, _ := filepath.Glob(filepath.Join(dir, "*.rdb")); len(files) > 0 {
		tr.Errorf("the sync has left %v", files)
	}
}
