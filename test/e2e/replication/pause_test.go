package replication

import (
	"math"
	"testing"
)

// Valkey gives neither pause a deadline.
func TestInfoShowsThePausesOfFailoverAndShutdown(t *testing.T) {
	t.Parallel()
	const endless = math.MaxInt64 / 2
	p := syncedPair(t)
	p.beginShutdown()
	p.primary.ExpectPause("shutdown_in_progress write", endless, math.MaxInt64)
	p.primary.Do("SHUTDOWN", "ABORT")
	p.primary.AwaitField("paused_reason", "none")

	p.primary.Do("FAILOVER")
	p.primary.ExpectPause("failover_in_progress write", endless, math.MaxInt64)
	p.primary.Do("FAILOVER", "ABORT")
	p.primary.ExpectPause("none none", 0, 0)
}
