package server

import (
	"runtime"
	"runtime/debug"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/telemetry/stats"
)

// collector steers Go's garbage collector. Use it only if the server has the process to itself.
//
// Go sees only its own heap, which holds connections and control state but no data. It collects when that heap has
// doubled, and returns free pages slowly. So it cannot know when the container is nearly full, and it keeps the garbage
// of a burst for minutes, because GET and SET allocate nothing that would start the next collection.
//
// The collector does two things about that. pace tells Go how far its heap may grow. A release (debug.FreeOSMemory)
// forces a collection and returns the free pages, either because Go has stopped collecting or because a command needs
// the memory now.
type collector struct {
	ks      *keyspace.Keyspace
	limiter *memory.Limiter

	// Only the housekeeper's goroutine uses these fields.
	percent   int64         // the GOGC value that pace last set
	limit     int64         // the Go memory limit that pace last set, in bytes
	userLimit int64         // GOMEMLIMIT, in bytes
	calls     uint64        // commands executed at the last check
	cycles    uint64        // collections at the last check
	callsThen uint64        // commands executed when the latest collection was noticed
	cycledAt  clock.Mono    // when the latest collection was noticed
	live      int64         // live heap bytes after the latest collection
	pause     time.Duration // delay from cycledAt to the next forced collection
}

func newCollector(ks *keyspace.Keyspace, limiter *memory.Limiter) *collector {
	return &collector{ks: ks, limiter: limiter, userLimit: debug.SetMemoryLimit(-1), pause: firstPause}
}

// minGarbage is how many bytes must pile up before a collection is worth its cost.
const minGarbage = 4 << 20

// differs reports whether a setting of the collector should change from b to a. Each change stops the world briefly.
func differs(a, b int64) bool { return max(a-b, b-a) > b/16 }

// pace lets the heap double between collections. A small heap may grow by minGarbage.
func (c *collector) pace(m stats.Memory) {
	percent := max(100, 100*minGarbage/max(m.Live, 1<<20))
	if differs(percent, c.percent) {
		c.percent = percent
		debug.SetGCPercent(int(percent))
	}
	c.limitHeap(m)
}

// limitHeap lets the heap in a container grow only until memory is short.
func (c *collector) limitHeap(m stats.Memory) {
	limit := c.userLimit
	if c.limiter.Limit() > 0 {
		// The heap always gets more than its live part and its overhead, or Go would collect garbage without pause.
		least := m.Live + max(m.Live/8, minGarbage) + stats.RuntimeOverhead()
		limit = min(max(m.Runtime+c.limiter.HeapGrowth(), least), limit)
	}
	if differs(limit, c.limit) {
		c.limit = limit
		debug.SetMemoryLimit(limit)
	}
}

// Pools and loops drop their buffers late, so one forced collection after a burst is not enough. But memory that
// survives many collections is probably needed. So the pause between them doubles each time, and is reset when the live
// heap grows. After the longest pause, only a command makes another one due.
const (
	firstPause = 200 * time.Millisecond
	busyPause  = 5 * time.Second // the minimum pause while the server is busy
	lastPause  = 30 * time.Second

	busyCalls   = 100       // more commands than this between two checks mean busy
	liveGrowth  = 512 << 10 // live heap growth, in bytes, that resets the pause
	largeGoSize = 32 << 20  // Go memory, in bytes, that justifies a forced collection
)

// releaseIsDue reports whether it is time to force a collection and return Go's free pages to the OS. Call it about ten
// times a second, with the number of commands executed so far.
func (c *collector) releaseIsDue(m stats.Memory, calls uint64, now clock.Mono) bool {
	busy := calls-c.calls > busyCalls
	c.calls = calls
	if m.Live > c.live+liveGrowth {
		c.pause = firstPause
	}
	if m.GCCycles != c.cycles {
		c.cycles, c.cycledAt, c.live, c.callsThen = m.GCCycles, now, m.Live, calls
	}
	// m.Other counts towards used_memory, where the buffers of a huge request should not linger.
	worthwhile := m.Runtime >= largeGoSize || m.Other > 0 && !busy
	tooSoon := now.Sub(c.cycledAt) < c.pause || busy && now.Sub(c.cycledAt) < busyPause
	isIdle := c.pause == lastPause && calls == c.callsThen
	if !worthwhile || tooSoon || isIdle {
		return false
	}
	c.pause = min(2*(now.Sub(c.cycledAt)), lastPause)
	return true
}

// release implements memory.Limiter.Release. It collects garbage only if that can help, because it takes longest.
func (c *collector) release(missing int64, collect bool) {
	before := c.limiter.Room()
	bigbuf.Purge()
	c.ks.Space().Scavenge(func(returned int64) bool { return returned < missing })
	missing -= c.limiter.Refresh() - before
	if collect && c.limiter.WorthCollecting(stats.RuntimeBytes(), missing) {
		runtime.GC() // a sync.Pool keeps its buffers through one collection
		debug.FreeOSMemory()
	}
}
