package main

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// TestFailuresReachTheTerminal: wherever the log goes, a failed start says why.
func TestFailuresReachTheTerminal(t *testing.T) {
	sigrun := tool{testkit.SigrunBinary(t)}
	for mistake, want := range map[string]string{
		"--rename-command flushal x":                    ">>> 'rename-command \"flushal\" \"x\"'\nNo such command",
		"--rename-command get x --rename-command set X": "Target command name already exists",
		"--unixsocket missing/socket":                   "Failed opening Unix socket",
		"--aclfile missing":                             "ACL",
		"--dbfilename text":                             "signature",
	} {
		for _, hidden := range []string{"--logfile log", "--loglevel nothing", "--daemonize yes --pidfile pid"} {
			dir := t.TempDir()
			testkit.NoError(t, os.WriteFile(filepath.Join(dir, "text"), []byte("this is no snapshot"), 0o600))
			args := strings.Fields("server --port 0 --unixsocket socket " + hidden + " " + mistake)
			_, got, status := sigrun.run(t, dir, args...)
			if status != 1 || !strings.Contains(got, want) {
				t.Errorf("%s %s: got status %d and %q, want 1 and %q", hidden, mistake, status, got, want)
			}
		}
	}
	if _, got, status := sigrun.run(t, "", "foo"); status != 2 || !strings.Contains(got, "no such command") {
		t.Errorf("sigrun foo: got status %d and %q, want 2 and no such command", status, got)
	}
}

func TestCrashEndsBySignal(t *testing.T) {
	for name, c := range map[string]struct {
		cause func(s *testkit.Server)
		want  syscall.Signal
	}{
		"a signal":       {func(s *testkit.Server) { _ = syscall.Kill(s.Pid, syscall.SIGBUS) }, syscall.SIGBUS},
		"DEBUG SEGFAULT": {func(s *testkit.Server) { s.Dial(t).Send("DEBUG", "SEGFAULT") }, syscall.SIGSEGV},
		"DEBUG PANIC":    {func(s *testkit.Server) { s.Dial(t).Send("DEBUG", "PANIC") }, syscall.SIGABRT},
		"the runtime":    {func(s *testkit.Server) { _ = syscall.Kill(s.Pid, syscall.SIGQUIT) }, syscall.SIGABRT},
	} {
		s := testkit.StartSigrunUnder(t, ulimit("-c 0"))
		c.cause(s)
		s.WaitExit(time.Minute)
		if s.State().Sys().(syscall.WaitStatus).Signal() != c.want {
			t.Errorf("%s: ended with %v, want %v", name, s.State(), c.want)
		}
	}
}

func ulimit(limit string) []string {
	return []string{"sh", "-c", "ulimit " + limit + ` && exec "$@"`, "sh"}
}

// TestSystemdGetsMoreTime: the server asks while it loads, and again and again while it saves.
func TestSystemdGetsMoreTime(t *testing.T) {
	socket := "@sigrun-test-" + strconv.Itoa(testkit.FreePort(t))
	systemd, err := net.ListenPacket("unixgram", socket)
	testkit.NoError(t, err)
	defer systemd.Close()
	expect := func(states ...string) {
		t.Helper()
		testkit.NoError(t, systemd.SetDeadline(time.Now().Add(time.Minute)))
		for buf := make([]byte, 256); len(states) > 0; {
			n, _, err := systemd.ReadFrom(buf)
			if err != nil {
				t.Fatalf("waiting for %q: %v", states[0], err)
			}
			if bytes.Contains(buf[:n], []byte(states[0])) {
				states = states[1:]
			}
		}
	}
	const extend = "EXTEND_TIMEOUT_USEC="
	s := testkit.StartSigrunUnder(t, []string{"env", "NOTIFY_SOCKET=" + socket}, "--supervised", "systemd")
	expect(extend, "READY=1")
	s.Stop()
	expect("STOPPING=1")
	s.Restart("--supervised", "auto", "--save", "3600 1", "--rdb-key-save-delay", "1000000000")
	expect("READY=1")
	s.Do("SET", "k", "v")
	testkit.NoError(t, syscall.Kill(s.Pid, syscall.SIGTERM))
	expect(extend, extend)
}

func TestFileInPlaceOfSocket(t *testing.T) {
	for content, copies := range map[string]int{"": 0, "precious": 1} {
		path := filepath.Join(t.TempDir(), "s")
		testkit.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		testkit.StartSigrun(t, "--unixsocket", path)
		if kept, _ := filepath.Glob(path + ".replaced-*"); len(kept) != copies {
			t.Errorf("kept %q for the content %q, want %d copies", kept, content, copies)
		}
	}
}

// TestUnreadLog: a pipe that nobody reads stops neither commands nor the shutdown.
func TestUnreadLog(t *testing.T) {
	for name, script := range map[string]string{"stdout": `exec "$@" 1<>pipe`, "logfile": `exec "$@" --logfile pipe`} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := testkit.StartSigrunUnder(t, []string{"sh", "-c", "mkfifo pipe && " + script, "sh"})
			c := s.Dial(t)
			for range 800 {
				c.MustDo("DEBUG", "LOG", strings.Repeat("x", 1000))
			}
			if s.Stop() != 0 {
				t.Errorf("the server ended with %v, want status 0", s.State())
			}
		})
	}
}
