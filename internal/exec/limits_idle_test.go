package exec

import (
	"testing"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/exec/exectest"
)

func TestCronLeavesSettledSessionsAlone(t *testing.T) {
	const sessions = 50
	r := newWorkerRig(t)
	r.Set(config.Timeout, "10")
	for range sessions - 1 {
		r.Connect()
	}
	last := r.Connect()
	cron := func() (inspected int) {
		before := r.w.limits.cronIndex
		r.NextTick(900 * time.Millisecond)
		r.w.limits.cron()
		return (r.w.limits.cronIndex - before + sessions) % sessions
	}
	for range 5 {
		cron()
	}
	exectest.Equal(t, "sessions inspected in a lull", cron(), 10)
	for range 5 {
		cron()
	}
	exectest.Equal(t, "closed before the timeout", last.Conn.Closed(), false)
	exectest.Equal(t, "sessions inspected after the timeout", cron(), sessions*9/10)
}
