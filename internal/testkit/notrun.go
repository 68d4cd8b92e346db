package testkit

import (
	"errors"
	"fmt"
	"os"
	"testing"
)

// All reports whether the whole suite runs, as in `make test-all`, which sets SIGRUN_TESTS=all. Otherwise only the
// tests that need nothing but Go run, and random tests try fewer cases.
func All() bool { return os.Getenv("SIGRUN_TESTS") == "all" }

// Cases returns how many cases, rounds or clients a test should use: all if [All] is true, and quick otherwise.
func Cases(quick, all int) int {
	if All() {
		return all
	}
	return quick
}

// Slow skips a test under -short, which `make test` passes. It is for tests that need only Go, but take about a second
// of CPU time or more. Plain `go test` and every build of `make test-all` run them.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("too slow for -short")
	}
}

// Fewer returns a number of seeds or rounds: n, or under -short a fifth of n, rounded up. rapid cuts its cases in the
// same way.
func Fewer(n int) int {
	if testing.Short() {
		return (n + 4) / 5
	}
	return n
}

// Long skips a test unless [All] is true. It is for tests that need more than Go, or take many seconds.
func Long(t testing.TB, why string) {
	t.Helper()
	if !All() {
		t.Skip("left to `make test-all`: " + why)
	}
}

// NotRun skips a test that this machine lacks the means for, or fails it if
// SIGRUN_FAULTS_REQUIRED=1. `go test` is silent about skipped tests, so NotRun also adds a
// line to the file SIGRUN_NOT_RUN, which make prints.
func NotRun(t testing.TB, why error) {
	t.Helper()
	if path := os.Getenv("SIGRUN_NOT_RUN"); path != "" {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		NoError(t, err)
		_, err = fmt.Fprintf(f, "%s: NOT RUN: %v\n", t.Name(), why)
		NoError(t, errors.Join(err, f.Close()))
	}
	if os.Getenv("SIGRUN_FAULTS_REQUIRED") == "1" {
		t.Fatalf("%s: NOT RUN, though all faults are required: %v", t.Name(), why)
	}
	t.Skipf("%s: NOT RUN: %v", t.Name(), why)
}
