package server

import (
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// TestWaitAOFHearsOfSync checks that WAITAOF is answered when the sync ends, on any loop, and not
// at the next cron.
func TestWaitAOFHearsOfSync(t *testing.T) {
	// The clock stands still, so appendfsync everysec never syncs by itself.
	s := startOn(t, vfs.NewMem(), clock.NewManual(1_700_000_000_000_000), "appendonly", "yes")
	s.net.SetCronEvery(time.Hour)
	var waiters []*testkit.Client
	for range 4 {
		c := client(t, s)
		c.MustDo("INCR", "k")
		c.Send("WAITAOF", "1", "0", "0")
		waiters = append(waiters, c)
	}
	testkit.Eventually(t, "four clients that wait", func() bool { return s.engine.Sessions.Waits.Blocked.Load() == 4 })
	testkit.NoError(t, s.persist.AOF.WriteAll())
	for _, c := range waiters {
		r, err := c.Receive()
		testkit.NoError(t, err)
		if len(r.Elems) != 2 || r.Elems[0].Int() != 1 || r.Elems[1].Int() != 0 {
			t.Errorf("WAITAOF = %v, want [1 0]", r)
		}
	}
	if n := s.engine.Sessions.Waits.Blocked.Load(); n != 0 {
		t.Errorf("%d clients still wait", n)
	}
}
