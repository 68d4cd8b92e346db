//go:build unix

package server_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// TestTraceBySignal checks that SIGALRM logs a stack trace and leaves the server running.
func TestTraceBySignal(t *testing.T) {
	s := testkit.StartSigrun(t)
	testkit.NoError(t, syscall.Kill(s.Pid, syscall.SIGALRM))
	s.WaitLog("STACK TRACE DONE")
	for _, w := range []string{"Received SIGALRM", "STACK TRACE -", "goroutine "} {
		if !strings.Contains(s.Log(), w) {
			t.Errorf("no %q in the log", w)
		}
	}
	s.Do("PING")
	if status := s.Stop(); status != 0 {
		t.Errorf("exit status = %d, want 0", status)
	}
}

// TestCrashBySignal sends fatal signals, and expects the crash report in the log file in the server's directory. The Go
// runtime's own crash output, triggered here by SIGQUIT, must go there too.
func TestCrashBySignal(t *testing.T) {
	t.Parallel()
	for _, sig := range []syscall.Signal{
		syscall.SIGSEGV, syscall.SIGBUS, syscall.SIGFPE, syscall.SIGABRT, syscall.SIGQUIT,
	} {
		t.Run(sig.String(), func(t *testing.T) {
			s := testkit.StartSigrun(t, "--logfile", "server.log")
			path := filepath.Join(s.Dir, "server.log")
			testkit.NoError(t, syscall.Kill(s.Pid, sig))
			if s.WaitExit(20*time.Second) == 0 {
				t.Error("exit status = 0, want a failure")
			}
			log, err := os.ReadFile(path)
			testkit.NoError(t, err)
			want := []string{
				"crashed by signal: " + strconv.Itoa(int(sig)), "STACK TRACE -", "goroutine ", "BUG REPORT END",
			}
			if sig == syscall.SIGQUIT {
				want = []string{"SIGQUIT", "goroutine "}
			}
			for _, w := range want {
				if !strings.Contains(string(log), w) {
					t.Errorf("no %q in the log", w)
				}
			}
		})
	}
}
