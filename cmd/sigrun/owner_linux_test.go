package main

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"sigrun/internal/testkit"
)

func TestPrivateFilesReachThoseWhoNeedThem(t *testing.T) {
	s, dir := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0"), t.TempDir()
	sigrun := called(t, testkit.SigrunBinary(t), "sigrun")
	defer syscall.Umask(syscall.Umask(0o022))
	testkit.NoError(t, os.Chmod(dir, 0o750|os.ModeSetgid))
	sigrun.expect(t, dir, "backup . -p "+strconv.Itoa(s.Port), 0, "")
	files, err := filepath.Glob(dir + "/*/*")
	testkit.NoError(t, err)
	info, err := os.Stat(files[0])
	testkit.NoError(t, err)
	if info.Mode() != 0o640 {
		t.Errorf("a backup in a folder for a group has the mode %v, want 0640", info.Mode())
	}

	const server = 4711
	data := t.TempDir()
	if os.Chown(data, server, server) != nil {
		return // only root can restore for another user
	}
	sigrun.expect(t, dir, "restore . --dir "+data, 0, "")
	info, err = os.Stat(filepath.Join(data, "dump.rdb"))
	testkit.NoError(t, err)
	if owner := info.Sys().(*syscall.Stat_t).Uid; owner != server {
		t.Errorf("the restored file belongs to user %d, want the owner of the directory", owner)
	}
}
