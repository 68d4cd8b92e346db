package server

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestWatchdog checks that a stack trace is logged only if the watchdog is on and a loop is stuck for longer than
// watchdog-period.
func TestWatchdog(t *testing.T) {
	t.Parallel()
	const expired = "WATCHDOG TIMER EXPIRED"
	s := testkit.StartSigrun(t, "--enable-debug-command", "yes")
	c := s.Dial(t)
	c.MustDo("DEBUG", "SLEEP", "0.5")
	c.MustDo("CONFIG", "SET", "watchdog-period", "60000")
	c.MustDo("DEBUG", "SLEEP", "0.2")
	if log := s.Log(); strings.Contains(log, expired) {
		t.Errorf("the watchdog fired although no loop was stuck for its period: %s", log)
	}
	c.MustDo("CONFIG", "SET", "watchdog-period", "200")
	testkit.Eventually(t, "the log to show what the loop was doing", func() bool {
		c.MustDo("DEBUG", "SLEEP", "1")
		return strings.Contains(s.Log(), expired) && strings.Contains(s.Log(), "debugcmd.")
	})
	c.MustDo("CONFIG", "SET", "watchdog-period", "0")
}
