package rig

import (
	"fmt"
	"os/exec"
	"testing"
	"time"

	"sigrun/bench/host"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	ReplyTimeout = 5 * time.Minute // FLUSHALL and DEBUG of many keys take their time

	PollEvery = time.Millisecond     // when the wait is what is measured
	InfoEvery = 5 * time.Millisecond // when the server is busy with what is measured
)

// Checked returns value, or ends the cell if err is not nil.
func Checked[T any](value T, err error) T {
	harness.Must(err)
	return value
}

// Failf ends the cell.
func Failf(format string, args ...any) { harness.Must(fmt.Errorf(format, args...)) }

// NewKind returns a kind of server that runs with its own defaults.
func NewKind(name string, command ...string) harness.Kind {
	return harness.Kind{
		Name:      name,
		Command:   func(testing.TB) []string { return command },
		Untuned:   true,
		WaitLimit: ReplyTimeout,
	}
}

// BinaryOf returns the path of the program of a kind from NewKind.
func BinaryOf(k harness.Kind) string { return k.Command(nil)[0] }

// Pinned returns k confined to cores.
func Pinned(k harness.Kind, cores []int) harness.Kind {
	k.Launch = func(cmd *exec.Cmd) error { return host.StartPinned(cmd, cores) }
	return k
}

// Stop kills s, and all servers that share its scope. It may be called again.
func Stop(s *harness.Node) { _ = s.T().(*harness.Scope).Close() }

// CPUNanos returns the CPU time of all threads of s.
func CPUNanos(s *harness.Node) int64 { return Checked(host.CPUNanos(s.Process.Pid)) }

// Resident returns the resident size of s in bytes.
func Resident(s *harness.Node) float64 { return Checked(host.Resident(s.Process.Pid)) }

// PeakResident returns the highest resident size that s has had, in bytes.
func PeakResident(s *harness.Node) float64 { return Checked(host.PeakResident(s.Process.Pid)) }

// Footprint returns the bytes that s and its child processes occupy together.
func Footprint(s *harness.Node) float64 { return Checked(host.Footprint(s.Process.Pid)) }

// UsedMemory returns used_memory of INFO.
func UsedMemory(s *harness.Node) float64 { return s.Info("memory").Float(s.T(), "used_memory") }

// FilesOf returns the setting that lets another server start from the files of s.
func FilesOf(s *harness.Node) string { return "dir " + testkit.Quote(s.Process.Dir) }

// PipelineOK sends commands that must all succeed, and returns their replies.
func PipelineOK(c *testkit.Client, commands [][]string) []testkit.Reply {
	replies := c.Pipeline(commands...)
	for i, reply := range replies {
		if reply.IsError() {
			Failf("%s: %s", commands[i][0], reply.Text)
		}
	}
	return replies
}

// PollUntil waits until cond holds. Unlike the waits of the harness it keeps its pace, so that it can time events.
func PollUntil(every, limit time.Duration, what string, cond func() bool) {
	began := time.Now()
	for !cond() {
		if time.Since(began) > limit {
			Failf("not within %v: %s", limit, what)
		}
		time.Sleep(every)
	}
}

// Job is work on another goroutine, which may fail as a cell does.
type Job struct {
	done chan struct{}
	Err  error
}

// InBackground starts work as a Job.
func InBackground(work func()) *Job {
	j := &Job{done: make(chan struct{})}
	go func() {
		defer close(j.done)
		j.Err = harness.Try(work)
	}()
	return j
}

// Ended may be called by any goroutine.
func (j *Job) Ended() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// Wait returns when the job has ended. If it has failed, so does the cell.
func (j *Job) Wait() {
	<-j.done
	harness.Must(j.Err)
}
