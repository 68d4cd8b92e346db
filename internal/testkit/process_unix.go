//go:build unix

package testkit

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// terminate asks the process to shut down gracefully.
func terminate(p *os.Process) error { return p.Signal(syscall.SIGTERM) }

// Pause suspends the process, to simulate a machine that hangs. On Linux it returns when all threads have stopped.
func (s *Server) Pause() {
	s.paused.Store(true)
	s.signal(syscall.SIGSTOP)
	deadline := time.Now().Add(eventuallyTimeout)
	for hasRunningThreads(s.cmd.Process.Pid) {
		if time.Now().After(deadline) {
			s.t.Fatalf("%s does not stop", s.name)
		}
		time.Sleep(time.Millisecond)
	}
}

// hasRunningThreads reports whether /proc knows a thread of a process that is neither stopped nor dead.
func hasRunningThreads(pid int) bool {
	files, _ := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/stat") // the pattern is valid
	return slices.ContainsFunc(files, func(file string) bool {
		stat, err := os.ReadFile(file)
		state := bytes.TrimSpace(stat[bytes.LastIndexByte(stat, ')')+1:])
		return err == nil && len(state) > 0 && !bytes.ContainsAny(state[:1], "TtZX")
	})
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
