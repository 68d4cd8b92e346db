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
// The collector does two things about that. pace tells Go how far its heap may grow. A release (debug.FreeOSMemory)
// forces a collection and returns the free pages, either because Go has stopped collecting or because a command needs
// the memory now.
type collector struct {
	ks *keyspace.Keyspace

	// Only the housekeeper's goroutine uses these fields.
	percent   int64         // the GOGC value that pace last set
	limit     int64         // the Go memory limit that pace last set, in bytes
	userLimit int64         // GOMEMLIMIT, in bytes
	calls     uint64        // commands executed at the last check
	cycles    uint64        // collections at the last check
	cycledAt  clock.Mono    // when the latest collection was noticed
	live      int64         // live heap bytes after the latest collection
	pause     time.Duration // delay from cycledAt to the next forced collection

	// mu guards the fields below, which only makeRoom uses.
	mu       sync.Mutex
	baseline int64 // Go's memory after the last forced collection, in bytes, excluding commands
	least    int64 // the low point of Go's memory since the last forced collection, in bytes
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

// Pools and loops drop their buffers late, so one forced collection after a burst is not enough. But memory that
// survives many collections is probably needed. So the pause between them doubles each time, and is reset when the live
// heap grows.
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
		c.cycles, c.cycledAt, c.live = m.GCCycles, now, m.Live
	}
	// m.Other counts towards used_memory, where the buffers of a huge request should not linger.
	worthwhile := m.Runtime >= largeGoSize || m.Other > 0 && !busy
	tooSoon := now.Sub(c.cycledAt) < c.pause || busy && now.Sub(c.cycledAt) < busyPause
	if !worthwhile || tooSoon {
		return false
	}
	c.pause = min(2*(now.Sub(c.cycledAt)), lastPause)
	return true
}

// makeRoom implements budget.Pool.Granted. Commands have reserved held bytes out of a limit of room. Go's garbage may
// occupy the difference, and the keyspace's idle pages what is then left. makeRoom returns any excess to the OS.
func (c *collector) makeRoom(held, room int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	size := stats.RuntimeBytes()
	c.least = min(c.least, size)
	// Add held in full: reserved memory may lie outside the Go heap, or be about to be copied to a larger slice.
	if size-c.baseline+held > room && size >= c.least+minGarbage {
		debug.FreeOSMemory()
		size = stats.RuntimeBytes()
		c.least = size
		c.baseline = max(size-held/2, 0) // at most half of the reserved bytes are live on the Go heap
	}
	left := room - max(size-c.baseline, held)
	c.ks.Space().Scavenge(func(int64) bool { return c.ks.Space().Idle() > max(left, minGarbage) })
}
