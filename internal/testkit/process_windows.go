package testkit

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// terminate kills the process, because Windows has no SIGTERM.
func terminate(p *os.Process) error { return p.Kill() }

func requestCounters(*os.Process) error { return errors.ErrUnsupported }

// lockFile waits until no other process has locked f. Closing f releases the lock.
func lockFile(f *os.File) error {
	return windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK, 0, 1, 0, &windows.Overlapped{})
}

// Pause skips the test, because Windows has no signal that suspends a process.
func (s *Server) Pause() { NotRun(s.t, errors.New("it needs SIGSTOP")) }

// Resume does nothing; see Pause.
func (s *Server) Resume() {}
