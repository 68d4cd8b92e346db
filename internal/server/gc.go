package server

import (
	"runtime/debug"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/ledger"
	"sigrun/internal/telemetry/stats"
)

// collector steers Go's garbage collector. Use it only if the server has the process to itself.
//
// Go sees only its own heap, which holds connections and control state but no data. It collects when that heap has
// doubled, and returns free pages slowly. So it cannot know when the container is nearly full, and it keeps the garbage
// of a burst for minutes, because GET and SET allocate nothing that would start the next collection.
//
// The collector does two things about that. pace tells Go how far its heap may grow. A release forces a collection and
// returns the free pages, either because Go has stopped collecting or because a command needs the room now.
type collector struct {
	ks *keyspace.Keyspace

	// These belong to the housekeeper.
	percent   int64         // as pace has last set it
	limit     int64         // the same, in bytes
	userLimit int64         // from GOMEMLIMIT
	calls     uint64        // commands executed at the last check
	cycles    uint64        // collections at the last check
	cycledAt  clock.Mono    // when the latest collection was noticed
	live      int64         // bytes that it found in use
	pause     time.Duration // from cycledAt to the next release

	// These belong to makeRoom.
	mu       sync.Mutex
	baseline int64 // bytes that Go needed at the last release, apart from the commands
	least    int64 // the fewest bytes that Go has held since
}

func newCollector(ks *keyspace.Keyspace) *collector {
	return &collector{ks: ks, userLimit: debug.SetMemoryLimit(-1), pause: firstPause}
}

// minGarbage is how many bytes must pile up before a collection is worth its cost.
const minGarbage = 4 << 20

// pace lets the heap double between collections. A small heap may grow by minGarbage, and a heap in a container only as
// far as the ledger allows. Each change stops the world briefly, so pace ignores small ones.
func (c *collector) pace(m stats.Memory, machine *stats.Machine) {
	differs := func(a, b int64) bool { return max(a-b, b-a) > b/16 }
	percent := max(100, 100*minGarbage/max(m.Live, 1<<20))
	if differs(percent, c.percent) {
		c.percent = percent
		debug.SetGCPercent(int(percent))
	}
	if !machine.Limited {
		return
	}
	limit := min(ledger.GoLimit(machine.TotalMemory, m.Mapped+m.Snapshot, m.Live, stats.RuntimeOverhead()), c.userLimit)
	if differs(limit, c.limit) {
		c.limit = limit
		debug.SetMemoryLimit(limit)
	}
}

// Pools and loops let go of their buffers late, so one release after a burst is not enough. But what survives many is
// probably needed. So the pause doubles after each release, and starts again when the live heap grows.
const (
	firstPause = 200 * time.Millisecond
	busyPause  = 5 * time.Second // the least, while the server is busy
	lastPause  = 30 * time.Second

	busyCalls   = 100       // between two checks
	liveGrowth  = 512 << 10 // bytes
	largeGoSize = 32 << 20  // bytes
)

// releaseIsDue should be called about ten times a second, with the commands executed so far and the monotonic time.
func (c *collector) releaseIsDue(m stats.Memory, calls uint64, now clock.Mono) bool {
	busy := calls-c.calls > busyCalls
	c.calls = calls
	if m.Live > c.live+liveGrowth {
		c.pause = firstPause
	}
	if m.GCCycles != c.cycles {
		c.cycles, c.cycledAt, c.live = m.GCCycles, now, m.Live
	}
	// Other shows in used_memory, where the buffers of a huge request should not linger.
	worthwhile := m.Runtime >= largeGoSize || m.Other > 0 && !busy
	tooSoon := now.Sub(c.cycledAt) < c.pause || busy && now.Sub(c.cycledAt) < busyPause
	if !worthwhile || tooSoon {
		return false
	}
	c.pause = min(2*(now.Sub(c.cycledAt)), lastPause)
	return true
}

// makeRoom implements budget.Pool.Granted. The room that commands do not hold may be taken by Go's garbage first, and
// then by the keyspace's idle pages.
func (c *collector) makeRoom(held, room int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	size := stats.RuntimeBytes()
	c.least = min(c.least, size)
	// What is held may lie outside the Go heap, or be about to be copied to a larger slice.
	if size-c.baseline+held > room && size >= c.least+minGarbage {
		debug.FreeOSMemory()
		size = stats.RuntimeBytes()
		c.least = size
		c.baseline = max(size-held/2, 0) // at most half of what is held is alive on the heap
	}
	left := room - max(size-c.baseline, held)
	c.ks.Space().Scavenge(func(int64) bool { return c.ks.Space().Idle() > max(left, minGarbage) })
}
