package main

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
	replyTimeout = 5 * time.Minute // FLUSHALL and DEBUG of many keys take their time

	pollEvery = time.Millisecond     // when the wait is what is measured
	infoEvery = 5 * time.Millisecond // when the server is busy with what is measured
)

// checked returns value, or ends the cell if err is not nil.
func checked[T any](value T, err error) T {
	harness.Must(err)
	return value
}

// failf ends the cell.
func failf(format string, args ...any) { harness.Must(fmt.Errorf(format, args...)) }

// newKind returns a kind of server that runs with its own defaults.
func newKind(name string, command ...string) harness.Kind {
	return harness.Kind{
		Name:     name,
		Command:  func(testing.TB) []string { return command },
		Untuned:  true,
		Patience: replyTimeout,
	}
}

func binaryOf(k harness.Kind) string { return k.Command(nil)[0] }

// pinned returns k confined to cores.
func pinned(k harness.Kind, cores []int) harness.Kind {
	k.Launch = func(cmd *exec.Cmd) error { return host.StartPinned(cmd, cores) }
	return k
}

// stop kills s, and all servers that share its scope. It may be called again.
func stop(s *harness.Node) { _ = s.T().(*harness.Scope).Close() }

// The figures that the system keeps about a server. Sizes are in bytes.
func cpuNanos(s *harness.Node) int64       { return checked(host.CPUNanos(s.Process.Pid)) }
func resident(s *harness.Node) float64     { return checked(host.Resident(s.Process.Pid)) }
func peakResident(s *harness.Node) float64 { return checked(host.PeakResident(s.Process.Pid)) }
func footprint(s *harness.Node) float64    { return checked(host.Footprint(s.Process.Pid)) }

func usedMemory(s *harness.Node) float64 { return s.Info("memory").Float(s.T(), "used_memory") }

// filesOf returns the setting that lets another server start from the files of s.
func filesOf(s *harness.Node) string { return "dir " + testkit.Quote(s.Process.Dir) }

// pipelineOK sends commands that must all succeed, and returns their replies.
func pipelineOK(c *testkit.Client, commands [][]string) []testkit.Reply {
	replies := c.Pipeline(commands...)
	for i, reply := range replies {
		if reply.IsError() {
			failf("%s: %s", commands[i][0], reply.Text)
		}
	}
	return replies
}

// pollUntil waits until cond holds. Unlike the waits of the harness it keeps its pace, so that it can time events.
func pollUntil(every, limit time.Duration, what string, cond func() bool) {
	began := time.Now()
	for !cond() {
		if time.Since(began) > limit {
			failf("not within %v: %s", limit, what)
		}
		time.Sleep(every)
	}
}

// job is work on another goroutine, which may fail as a cell does.
type job struct {
	done chan struct{}
	err  error
}

func inBackground(work func()) *job {
	j := &job{done: make(chan struct{})}
	go func() {
		defer close(j.done)
		j.err = harness.Try(work)
	}()
	return j
}

// ended may be called by any goroutine.
func (j *job) ended() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// wait returns when the job has ended. If it has failed, so does the cell.
func (j *job) wait() {
	<-j.done
	harness.Must(j.err)
}
