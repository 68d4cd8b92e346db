package harness

import (
	"testing"
	"time"
)

const (
	// defaultWaitLimit is long enough for a slow machine with much else to do. Only a failing test waits so long.
	defaultWaitLimit = time.Minute

	shortestPause = time.Millisecond
	longestPause  = 25 * time.Millisecond
)

// Await waits until cond holds, and ends the test if that takes more than a minute. The text says what the test is
// waiting for. Unlike testkit.Eventually, it asks less often the longer it waits, because each question to a server
// costs CPU time.
func Await(t testing.TB, what string, cond func() bool) {
	t.Helper()
	await(t, defaultWaitLimit, what, cond)
}

func await(t testing.TB, waitLimit time.Duration, what string, cond func() bool) {
	t.Helper()
	began := time.Now()
	for !cond() {
		waited := time.Since(began)
		if waited > waitLimit {
			t.Fatalf("timed out after %v waiting for %s", waitLimit, what)
		}
		time.Sleep(min(max(waited/8, shortestPause), longestPause))
	}
}
