package server

import (
	"runtime"
	"runtime/debug"

	"sigrun/internal/sys/ledger"
	"sigrun/internal/telemetry/stats"
)

// The Go heap holds only connections and control state. It may double between collections, and may
// grow by at least gcBallast. Without that minimum, a server with few clients would collect its few
// megabytes constantly.
const (
	gcPercent = 100
	gcBallast = 4 << 20
	gcMost    = 1600 // percent
)

// gcTuner sets how often Go collects garbage. Use it only if the server has the process to itself.
type gcTuner struct {
	live   int64
	gaveAt int64 // when memory was given back last, in nanoseconds
	left   int64 // bytes that Go held then

	limit     int64 // Go's soft memory limit in bytes, as fit has last set it; 0 before that
	userLimit int64 // the limit before the first call of fit, from GOMEMLIMIT
	idleGC
}

// tune sets the GC percentage for a heap of live bytes. That stops the world briefly, so it ignores
// small changes.
func (g *gcTuner) tune(live int64) {
	if live <= 0 || live > g.live*3/4 && live < g.live*5/4 {
		return
	}
	g.live = live
	debug.SetGCPercent(int(min(max(gcPercent, gcPercent*gcBallast/live), gcMost)))
}

// fit has Go collect early when doubling the heap would exceed the process's memory limit of total bytes. Go cannot
// work that out itself, because the data is outside its heap. Like tune, fit ignores small changes.
func (g *gcTuner) fit(m stats.Memory, total int64) {
	if g.limit == 0 {
		g.userLimit = debug.SetMemoryLimit(-1)
	}
	limit := ledger.GoLimit(total, m.Mapped, m.Live, stats.RuntimeOverhead())
	if tolerance := g.limit / 16; limit > g.limit-tolerance && limit < g.limit+tolerance {
		return
	}
	g.limit = limit
	debug.SetMemoryLimit(min(limit, g.userLimit))
}

// Returning memory to the system forces a collection. So giveBack waits until Go holds giveBackFrom
// bytes, and runs at most once in giveBackEvery nanoseconds.
const (
	giveBackFrom  = 32 << 20
	giveBackEvery = 5e9
	giveBackAgain = 30e9 // if there was little to give the last time
)

// giveBack returns to the system the memory that a burst has left, such as the buffers of huge
// requests and replies.
func (g *gcTuner) giveBack(m stats.Memory, now int64) {
	wait := int64(giveBackEvery)
	if m.Runtime < g.left+giveBackFrom/2 {
		wait = giveBackAgain
	}
	if m.Runtime < giveBackFrom || now-g.gaveAt < wait {
		return
	}
	debug.FreeOSMemory()
	g.gaveAt, g.left = now, m.Runtime
}

// idleGC forces a collection when the server is nearly idle. Otherwise the buffers of a huge
// request would count as memory in use until the next collection, which may be minutes away.
type idleGC struct {
	calls    uint64 // commands executed at the last check
	cycles   uint64 // collections so far
	cycledAt int64  // when the latest one was noticed, in nanoseconds
	asked    bool   // a forced collection has yet to be noticed
	tries    int    // forced collections that left more than floor
	floor    int64  // estimate of the bytes that stay live for good
}

// idleGC forces a collection if three things hold: the live heap is idleGCBytes above the floor,
// the last collection was idleGCAfter nanoseconds ago, and at most idleGCCalls commands ran since
// the last check. Pools and loops release their memory late, so it tries idleGCTries times, and
// doubles the delay each time. What survives all tries becomes the new floor.
const (
	idleGCBytes = 512 << 10
	idleGCAfter = int64(200e6)
	idleGCCalls = 100
	idleGCTries = 4
	idleGCEmpty = 3 << 20 // caps the first floor, which may be measured late; an empty server needs less
)

// collectIfIdle should be called about ten times a second. calls is the commands executed so far,
// and now is in nanoseconds.
func (g *idleGC) collectIfIdle(m stats.Memory, calls uint64, now int64) {
	busy := calls-g.calls > idleGCCalls
	g.calls = calls
	if g.cycles == 0 {
		g.floor = min(m.Live, idleGCEmpty)
	}
	if m.GCCycles != g.cycles {
		g.cycles, g.cycledAt = m.GCCycles, now
		if g.asked {
			g.tries++
		}
		if m.Live < g.floor+idleGCBytes || g.tries == idleGCTries {
			g.floor, g.tries = m.Live, 0
		}
		g.asked = false
	}
	if busy || g.asked || m.Live < g.floor+idleGCBytes || now-g.cycledAt < idleGCAfter<<g.tries {
		return
	}
	g.asked = true
	runtime.GC()
}
