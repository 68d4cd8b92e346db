package testkit

import (
	"os"
	"slices"
)

// coverDir is where the processes that tests start write their coverage counters, or "" outside `make cover`.
var coverDir = os.Getenv("SIGRUN_COVER")

// Covering reports whether tests and servers count the statements that they execute, which costs time and memory.
func Covering() bool { return coverDir != "" }

func init() {
	// `go test` points GOCOVERDIR to a folder of its own, and drops what other programs write there.
	if Covering() {
		_ = os.Setenv("GOCOVERDIR", coverDir) // it fails only for a malformed name
	}
}

// collectCoverage lets a sigrun write its counters before it is killed. A paused one loses them, because it must not
// run again.
func (s *Server) collectCoverage() {
	isSigrun := slices.Contains(s.cmd.Args, os.Getenv("SIGRUN_BIN"))
	if !Covering() || !isSigrun || s.paused.Load() || s.Exited() {
		return
	}
	if requestCounters(s.cmd.Process) == nil {
		poll(stopTimeout, s.Exited)
	}
}
