package faults

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// process is a server that may well refuse to start, or end at any time. That is no failure of the test. It is good
// for one client.
type process struct {
	*testkit.Server
	c *conn // nil if it did not start
}

var errExited = errors.New("the server has exited")

// maxSilence is how long a server may take for a reply, or for its exit.
const maxSilence = time.Minute

// startProcess starts a server in dir. If it could not start, it has exited. The error is about one that hangs.
func startProcess(t *testing.T, dir string, args ...string) (*process, error) {
	program := testkit.Program{Name: "sigrun", Command: harness.Sigrun.Command(t), Dir: dir}
	s, err := program.TryStart(t, append(args, "--io-threads-always-active", "yes")...)
	p := &process{Server: s}
	switch {
	case errors.Is(err, testkit.ErrExited):
		return p, nil
	case err != nil:
		return p, fmt.Errorf("%w\n%s", err, s.Log())
	}
	p.c, _ = dial(s.Addr) // the server may have exited since; do reports that
	return p, nil
}

// do runs a command. errExited is the only error that a server may cause.
func (p *process) do(args ...string) (testkit.Reply, error) {
	if p.c == nil {
		return testkit.Reply{}, errExited
	}
	if err := p.c.SetDeadline(time.Now().Add(maxSilence)); err != nil {
		return testkit.Reply{}, err
	}
	reply, err := p.c.do(args...)
	switch {
	case err == nil:
		return reply, nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return reply, fmt.Errorf("no reply to %v within %v\n%s", args, maxSilence, goroutinesOf(p.Server))
	case p.await() != nil: // the connection goes a moment before the process
		return reply, fmt.Errorf("%v: %w, but the server goes on", args, err)
	}
	return reply, errExited
}

// kill ends the process, if it has not ended.
func (p *process) kill() {
	p.Kill9()
	if p.c != nil {
		_ = p.c.Close()
	}
}

// await waits until the process has ended by itself.
func (p *process) await() error {
	if !endsWithin(p.Server, maxSilence) {
		return fmt.Errorf("still there after %v", maxSilence)
	}
	return nil
}

// endsWithin waits until s has exited, and reports whether that happened in time.
func endsWithin(s *testkit.Server, limit time.Duration) bool {
	for began := time.Now(); !s.Exited() && time.Since(began) < limit; {
		time.Sleep(time.Millisecond)
	}
	return s.Exited()
}

// goroutinesOf has a server that is stuck tell what its goroutines are doing, which ends it.
func goroutinesOf(s *testkit.Server) string {
	p, err := os.FindProcess(s.Pid)
	if err == nil {
		err = p.Signal(syscall.SIGQUIT)
	}
	if err != nil {
		return fmt.Sprint("no dump of the stalled server: ", err)
	}
	endsWithin(s, maxSilence)
	_, goroutines, _ := strings.Cut(s.Log(), "SIGQUIT")
	return goroutines
}

// crashed reports whether a process has ended in a way that no server may, given its state and its output.
func crashed(state *os.ProcessState, output string) bool {
	status, ok := state.Sys().(syscall.WaitStatus)
	killed := ok && status.Signaled() && status.Signal() == syscall.SIGKILL
	orderly := state.ExitCode() == 0 || state.ExitCode() == 1
	panicked := strings.Contains(output, "goroutine ") || strings.Contains(output, "BUG:")
	return panicked || !killed && !orderly
}
