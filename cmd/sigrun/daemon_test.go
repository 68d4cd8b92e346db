//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// TestDaemonize: with daemonize yes the program returns, and the server goes on in the
// background with the settings that came by file, standard input or command line.
func TestDaemonize(t *testing.T) {
	for _, by := range []string{"file", "input", "arguments"} {
		dir := t.TempDir()
		port, release, err := testkit.ReservePort()
		testkit.NoError(t, err)
		text := "daemonize yes\nport " + strconv.Itoa(port) + "\nsave 3600 1000000\npidfile pid\nlogfile log\n"
		args := []string{"server", "-"}
		switch by {
		case "file":
			testkit.NoError(t, vfs.WriteFileAtomic(vfs.OS(""), filepath.Join(dir, "x.conf"), []byte(text), 0o600))
			args = []string{"server", "x.conf"}
		case "arguments":
			args = strings.Fields("server --" + strings.ReplaceAll(strings.TrimSpace(text), "\n", " --"))
		}
		c := exec.Command(called(t, testkit.SigrunBinary(t), "redis-server").path, args[1:]...)
		c.Dir, c.Stdin = dir, strings.NewReader(text)
		if out, err := c.CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("%s: got error %v and output %q, want neither", by, err, out)
		}
		var pid int
		testkit.Eventually(t, "its id", func() bool {
			id, err := vfs.ReadFile(vfs.OS(""), filepath.Join(dir, "pid"))
			pid, _ = strconv.Atoi(strings.TrimSpace(string(id)))
			return err == nil && pid > 0
		})
		testkit.Eventually(t, "a server", func() bool {
			log, err := vfs.ReadFile(vfs.OS(""), filepath.Join(dir, "log"))
			return err == nil && strings.Contains(string(log), "Ready to accept connections")
		})
		if pid == c.Process.Pid {
			t.Errorf("%s: the daemon has the launcher's PID, want a new process", by)
		}
		name, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/comm")
		if runtime.GOOS == "linux" && string(name) != "redis-server\n" {
			t.Errorf("%s: the process is called %q, want redis-server", by, name)
		}
		client := testkit.Dial(t, "127.0.0.1:"+strconv.Itoa(port))
		if r, _ := client.MustDo("CONFIG", "GET", "daemonize").Get("daemonize"); r.Text != "yes" {
			t.Errorf("%s: daemonize = %q, want yes", by, r.Text)
		}
		client.Send("SHUTDOWN")
		testkit.Eventually(t, "its end", func() bool { return hasEnded(pid) })
		release()
	}
}

// hasEnded also counts a zombie, because the first process of a container may reap orphans late or never.
func hasEnded(pid int) bool {
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat") // only Linux has it
	return syscall.Kill(pid, 0) != nil || strings.Contains(string(stat), ") Z ")
}
