//go:build unix

package testkit

import (
	"errors"
	"os"
	"syscall"
)

// terminate asks the process to end in good order.
func terminate(p *os.Process) error { return p.Signal(syscall.SIGTERM) }

// Pause suspends the process, to simulate a machine that hangs.
func (s *Server) Pause() {
	s.paused.Store(true)
	s.signal(syscall.SIGSTOP)
}

// Resume lets a paused process go on.
func (s *Server) Resume() {
	s.signal(syscall.SIGCONT)
	s.paused.Store(false)
}

func (s *Server) signal(sig os.Signal) {
	s.t.Helper()
	if err := s.cmd.Process.Signal(sig); err != nil {
		s.t.Fatalf("%v to %s: %v", sig, s.name, err)
	}
}

// requestCounters makes a sigrun that was built for coverage write its counters and exit.
func requestCounters(p *os.Process) error { return p.Signal(syscall.SIGUSR2) }

// lockFile waits until no other process has locked f. Closing f releases the lock.
func lockFile(f *os.File) error {
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
		if !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}
