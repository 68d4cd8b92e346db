package infocmd

import (
	"math"

	"sigrun/internal/repl"
)

// pause is why clients wait, as INFO clients shows it.
type pause struct {
	reason  string
	actions string // the commands that wait: none, write or all
	millis  int64  // until the pause ends by itself
}

// currentPause returns the strictest pause, and among equally strict ones the longest. The caller holds all gates.
func (r *report) currentPause() pause {
	now := r.wall / 1000
	until, all := r.engine.State.PausedUntil()
	if all && until > now {
		return pause{"client_pause", "all", until - now}
	}

	longest := pause{"none", "none", 0}
	consider := func(reason string, paused bool, millis int64) {
		millis = max(millis, 1) // an overdue pause lasts until the next tick
		if paused && millis > longest.millis {
			longest = pause{reason, "write", millis}
		}
	}
	endless := math.MaxInt64 - now // Valkey's figure for a pause without a deadline
	consider("client_pause", until > now, until-now)
	consider("shutdown_in_progress", r.repl.Draining, endless)
	consider("failover_in_progress", r.repl.Failover != repl.NoFailover, endless)
	if r.cluster != nil {
		left, paused := r.cluster.FailoverPause()
		consider("failover_in_progress", paused, left.Milliseconds())
	}
	if r.slots.HandingOver {
		consider("slot_migration_in_progress", true, r.slots.HandoverLeft.Milliseconds())
	} else {
		consider("slot_migration_in_progress", r.slots.Unsettled, endless)
	}
	return longest
}
