//go:build unix

package server

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// startWithFiles starts a server with a Unix socket and a pid file in dir.
func startWithFiles(t *testing.T, dir string) (s *testkit.Server, socket, pidFile string) {
	socket, pidFile = filepath.Join(dir, "s"), filepath.Join(dir, "pid")
	return testkit.StartSigrun(t, "--unixsocket", socket, "--pidfile", pidFile), socket, pidFile
}

// wantOwner checks that the socket and the pid file lead to s.
func wantOwner(t *testing.T, s *testkit.Server, socket, pidFile string) {
	t.Helper()
	conn, err := net.Dial("unix", socket)
	testkit.NoError(t, err)
	defer conn.Close()
	text, err := os.ReadFile(pidFile)
	testkit.NoError(t, err)
	listener, want := testkit.NewClient(t, conn).Info("process_id"), strconv.Itoa(s.Pid)
	if listener != want || strings.TrimSpace(string(text)) != want {
		t.Fatalf("the socket leads to %s and the pid file to %q, want %s", listener, text, want)
	}
}

func TestSecondServerLeavesALiveSocket(t *testing.T) {
	t.Parallel()
	first, socket, pidFile := startWithFiles(t, t.TempDir())
	second := exec.Command(testkit.SigrunBinary(t), "server", "--port", "0", "--unixsocket", socket, "--pidfile",
		pidFile)
	second.Dir = t.TempDir()
	testkit.NoError(t, second.Start())
	exited := make(chan error, 1)
	go func() { exited <- second.Wait() }()
	defer func() { _ = second.Process.Kill() }()
	testkit.Eventually(t, "the second server gives up", func() bool { return len(exited) > 0 })
	wantOwner(t, first, socket, pidFile)

	first.Kill9()
	first.Restart()
	wantOwner(t, first, socket, pidFile)
}

func TestServerRemovesOnlyItsOwnFiles(t *testing.T) {
	dir := t.TempDir()
	first, socket, pidFile := startWithFiles(t, dir)
	testkit.NoError(t, os.Remove(socket))
	second, _, _ := startWithFiles(t, dir)
	first.Stop()
	wantOwner(t, second, socket, pidFile)
	second.Stop()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("ReadDir = %v, %v; want an empty directory", left, err)
	}
}
