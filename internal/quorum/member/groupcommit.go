package member

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

const (
	// gatherTime is the longest that effects wait for others to join them.
	gatherTime = time.Millisecond
	// gatherSize is how many bytes of effects are always worth a proposal.
	gatherSize = 256 << 10
	// gatherPause is how many commits go without a commit delay after one that was in vain.
	gatherPause = 16
)

// groupCommit decides when effects are proposed. A proposal costs every member a message and a sync, whatever its size.
// So effects gather in two cases:
//
//   - While a proposal is on its way, they wait for its commit.
//   - After that commit, they wait for the next writes of the clients that it has answered. Without this commit delay,
//     busy clients split into two halves that take turns, and each write waits for two commits.
//
// Like PostgreSQL's commit_delay, the second applies only if there are concurrent writes. It also pauses if it does not
// bring the writes together, as with clients that do not wait for replies, or have other work between them.
//
// Sizes are in bytes, and times by the clock's Mono. Any goroutine may call holds; driver.mu guards the other methods.
type groupCommit struct {
	until  clock.Atomic[clock.Mono] // 0 if effects wait for nothing
	enough atomic.Uint64            // effects of at least this size are proposed at once

	delaying bool // the present wait is a commit delay
	delayed  bool // the proposals that are on their way followed a commit delay
	pause    int  // how many more commits go without a commit delay
}

// holds reports whether effects of that size should wait. It calls now only if it has to.
func (g *groupCommit) holds(size uint64, now func() clock.Mono) bool {
	until := g.until.Load()
	return until != 0 && size < g.enough.Load() && now() < until
}

// proposed follows a proposal. size is that of all effects that were waiting.
func (g *groupCommit) proposed(size uint64, now clock.Mono) {
	if fewCameBack := g.delaying && size < g.enough.Load()*3/4; fewCameBack {
		g.pause = gatherPause
	}
	g.delayed, g.delaying = g.delayed || g.delaying, false
	g.wait(gatherSize, now)
}

// committed follows the commit of the last proposal, which releases some effects while others are waiting. It reports
// whether a commit delay begins. The caller then has to make a step after gatherTime.
func (g *groupCommit) committed(released, waiting uint64, now clock.Mono) bool {
	expected := min((released+waiting)*9/10, gatherSize) // a few stragglers must not hold up the rest
	g.pause = max(g.pause-1, 0)
	if manyMissedIt := g.delayed && waiting > released/3; manyMissedIt {
		g.pause = gatherPause
	}
	g.delayed = false
	g.delaying = g.pause == 0 && 0 < waiting && waiting < expected
	if g.delaying {
		g.wait(expected, now)
	} else {
		g.until.Store(0)
	}
	return g.delaying
}

func (g *groupCommit) wait(enough uint64, now clock.Mono) {
	g.enough.Store(enough)
	g.until.Store(now.Add(gatherTime))
}
