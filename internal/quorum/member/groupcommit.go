package member

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

const (
	// maxBatchDelay is the longest time that effects wait to be batched with later ones.
	maxBatchDelay = time.Millisecond
	// fullBatchSize is the batch size, in bytes, at which effects are proposed without further waiting.
	fullBatchSize = 256 << 10
	// delayBackoff is how many commits skip the commit delay after a delay that failed to batch the writes.
	delayBackoff = 16
)

// groupCommit decides when effects are proposed. A proposal costs every member a message and a sync, whatever its size.
// So effects are batched in two cases:
//
//   - While a proposal is on its way, they wait for its commit.
//   - After that commit, they wait for the next writes of the clients that it has answered. Without this commit delay,
//     busy clients split into two halves that take turns, and each write waits for two commits.
//
// Like PostgreSQL's commit_delay, the commit delay applies only if there are concurrent writes. It is suspended for a
// while if it fails to batch them, as with clients that do not wait for replies, or do other work between requests.
//
// Sizes are in bytes, and times are monotonic. Any goroutine may call holds; driver.mu guards the other methods.
type groupCommit struct {
	until  clock.Atomic[clock.Mono] // when the batching wait ends; 0 if there is none
	enough atomic.Uint64            // effects of at least this size are proposed at once

	delaying bool // the present wait is a commit delay
	delayed  bool // the proposals that are on their way followed a commit delay
	pause    int  // how many more commits go without a commit delay
}

// holds reports whether size bytes of pending effects should wait for more. It calls now only if necessary.
func (g *groupCommit) holds(size uint64, now func() clock.Mono) bool {
	until := g.until.Load()
	return until != 0 && size < g.enough.Load() && now() < until
}

// proposed is called for each proposal. size is the total bytes of effects that were pending.
func (g *groupCommit) proposed(size uint64, now clock.Mono) {
	if fewCameBack := g.delaying && size < g.enough.Load()*3/4; fewCameBack {
		g.pause = delayBackoff
	}
	g.delayed, g.delaying = g.delayed || g.delaying, false
	g.wait(fullBatchSize, now)
}

// committed is called when the last proposal in flight commits. released is the bytes just committed, and waiting is
// the bytes not proposed yet. It reports whether a commit delay begins. If so, the caller must step the node after
// maxBatchDelay.
func (g *groupCommit) committed(released, waiting uint64, now clock.Mono) bool {
	expected := min((released+waiting)*9/10, fullBatchSize) // a few stragglers must not hold up the rest
	g.pause = max(g.pause-1, 0)
	if manyMissedIt := g.delayed && waiting > released/3; manyMissedIt {
		g.pause = delayBackoff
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
	g.until.Store(now.Add(maxBatchDelay))
}
