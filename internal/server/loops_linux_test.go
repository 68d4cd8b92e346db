//go:build !portable

package server

import (
	"strconv"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

func TestAlwaysActiveUsesEveryLoop(t *testing.T) {
	c := testkit.StartSigrun(t, "--io-threads", "3", "--io-threads-always-active", "yes").Dial(t)
	if got := c.Info("sigrun_loops_active"); got != "3" {
		t.Fatalf("%s loops are active at the start, want 3", got)
	}
	for _, step := range []struct{ setting, value, active string }{
		{"io-threads", "2", "2"},
		{"io-threads-always-active", "no", "1"},
		{"io-threads", "3", "1"},
		{"io-threads-always-active", "yes", "3"},
	} {
		c.MustDo("CONFIG", "SET", step.setting, step.value)
		testkit.Eventually(t, step.active+" active loops after "+step.setting+" "+step.value, func() bool {
			return activeLoops(c) == step.active
		})
	}
}

// activeLoops asks, and then leaves the server idle for most of the time. With the race detector, constant asking is so
// much load that the server rightly keeps a second loop.
func activeLoops(c *testkit.Client) string {
	const idlePerBusy = 4
	began := time.Now()
	active := c.ReadInfo("sigrun")["sigrun_loops_active"]
	time.Sleep(idlePerBusy * time.Since(began))
	return active
}

// Backup scripts skip a save if this figure is 0.
func TestUnsavedChangesCountAllLoops(t *testing.T) {
	s := testkit.StartSigrun(t, "--io-threads", "2")
	writer, observer := s.Dial(t), s.Dial(t)
	for writes := 1; writes <= 20; writes++ {
		writer.MustDo("INCR", "n")
		if got := observer.Info("rdb_changes_since_last_save"); got != strconv.Itoa(writes) {
			t.Fatalf("%s changes after %d writes", got, writes)
		}
	}
}
