package testkit

import (
	"fmt"
	"os"
	"testing"
)

// level is how much a run of the tests does. Each level includes the ones before it.
type level int

const (
	levelDefault level = iota
	levelAll
	levelExhaustive
)

var levels = map[string]level{"": levelDefault, "all": levelAll, "exhaustive": levelExhaustive}

// currentLevel reads SIGRUN_TESTS. It panics on an unknown value, which would otherwise skip tests in silence.
func currentLevel() level {
	name := os.Getenv("SIGRUN_TESTS")
	l, known := levels[name]
	if !known {
		panic(fmt.Sprintf(`SIGRUN_TESTS is %q, but must be "all", "exhaustive" or empty`, name))
	}
	return l
}

// All reports whether the whole suite runs, as in `make test-all`, which sets SIGRUN_TESTS=all. Otherwise only the
// tests that need nothing but Go run, and random tests try fewer cases.
func All() bool { return currentLevel() >= levelAll }

// Exhaustive reports whether the suites run in their long form, which can take hours. `make test-exhaustive` sets
// SIGRUN_TESTS=exhaustive for that. It implies [All].
func Exhaustive() bool { return currentLevel() == levelExhaustive }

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
		t.Skip("too slow for -short; `make test-all` and plain `go test` run it")
	}
}

// SlowUnderRace is [Slow] for a test that only the race detector makes slow.
func SlowUnderRace(t testing.TB) {
	t.Helper()
	if Race {
		Slow(t)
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
		t.Skipf("left to `make test-all` (%s)", why)
	}
}

// OnlyIfExhaustive skips a test unless [Exhaustive] is true. It is for tests that take minutes, or need an idle
// machine.
func OnlyIfExhaustive(t testing.TB, why string) {
	t.Helper()
	if !Exhaustive() {
		t.Skipf("left to `make test-exhaustive` (%s)", why)
	}
}

// SkipUnderRace leaves a test to the builds without the race detector.
func SkipUnderRace(t testing.TB, why string) {
	t.Helper()
	if Race {
		t.Skipf("not for the race detector (%s)", why)
	}
}

// NotRun skips a test that this machine lacks the means for, or fails it if SIGRUN_FAULTS_REQUIRED=1. The message has
// the test's name, so that make's summary lists each such test.
func NotRun(t testing.TB, why error) {
	t.Helper()
	if os.Getenv("SIGRUN_FAULTS_REQUIRED") == "1" {
		t.Fatalf("NOT RUN, though all faults are required: %v", why)
	}
	t.Skipf("NOT RUN on this machine: %s: %v", t.Name(), why)
}
