// Package testkit is the shared test rig. It starts Sigrun or a real Valkey as a
// separate process, and talks to it byte for byte. Package scripttest adds scripts of
// commands with recorded replies.
//
// The rig must not trust the code under test. It therefore has its own RESP reader and
// imports nothing from the server.
//
// Environment:
//
//	SIGRUN_TESTS  "all" adds the tests that need real servers or many seconds, and "exhaustive" their long forms
//	SIGRUN_PEER   a valkey-server to compare with, instead of the one in .cache
//	SIGRUN_BIN    a sigrun to test, instead of building one
//	SIGRUN_PORTS  "low-high", the ports that servers may take
//	SIGRUN_COVER  the folder for the counters of SIGRUN_BIN, which `make cover` has built
//
// A test program prints its hash seed, and SIGRUNTEST_HASH_SEED gives it that seed again.
package testkit

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"
)

const (
	// The polling interval grows within these limits, because querying a server costs CPU time.
	shortestPause = time.Millisecond
	longestPause  = 5 * time.Millisecond
	// eventuallyTimeout is how long Eventually waits. It is generous, for slow and busy machines; only a failing test
	// waits that long.
	eventuallyTimeout = time.Minute
)

// Root returns the project's directory: the nearest ancestor that holds cmd/sigrun. A go.mod would not tell, because
// some tests have a module of their own.
func Root(t testing.TB) string {
	t.Helper()
	dir, err := FindRoot()
	NoError(t, err)
	return dir
}

// FindRoot returns the project's directory: the nearest ancestor of the working directory that contains cmd/sigrun.
var FindRoot = sync.OnceValues(func() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "sigrun", "main.go")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("run it inside the project: there is no cmd/sigrun upwards from here")
		}
		dir = parent
	}
})

// Eventually waits until cond holds, and ends the test if it does not within a
// minute. The text says what was waited for.
func Eventually(t testing.TB, what string, cond func() bool) {
	t.Helper()
	if !poll(eventuallyTimeout, cond) {
		t.Fatalf("timed out after %v waiting for: %s", eventuallyTimeout, what)
	}
}

// BestTime fails the test unless measure returns at most limit in one of the given number of runs. Even an idle machine
// delays a run now and then. A busy one may delay all, so BestTime leaves the test to `make test-all`.
func BestTime(t testing.TB, what string, limit time.Duration, runs int, measure func() time.Duration) {
	t.Helper()
	Long(t, "it measures real time")
	var times []time.Duration
	for range runs {
		took := measure()
		if took <= limit {
			return
		}
		times = append(times, took)
	}
	t.Fatalf("%s took %v, want at most %v", what, times, limit)
}

// poll checks cond until it holds or d has passed, and reports whether it held.
func poll(d time.Duration, cond func() bool) bool {
	began := time.Now()
	for !cond() {
		waited := time.Since(began)
		if waited > d {
			return false
		}
		time.Sleep(min(max(waited/8, shortestPause), longestPause))
	}
	return true
}

// NoError fails the test at once if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Allocs fails the test if a call of f makes more than limit Go heap
// allocations on average. The race detector allocates by itself, so a race
// build calls f but does not count.
func Allocs(t testing.TB, limit float64, f func()) {
	t.Helper()
	if Race {
		f()
		return
	}
	if got := testing.AllocsPerRun(100, f); got > limit {
		t.Errorf("%v allocations a call, at most %v allowed", got, limit)
	}
}

// Allocated returns the total bytes allocated on the Go heap during run, by any
// goroutine.
func Allocated(run func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}
