package stats

import (
	"sync/atomic"

	"sigrun/internal/storage/keyspace"
)

// Host is what is known of a server besides its data and its clients: its identity, its use of the
// machine, and what its periodic work has done.
type Host struct {
	Tier       Tier
	RunID      string // 40 hexadecimal digits
	Executable string // absolute name
	PID        int
	Supervisor string // of the process, as INFO calls it
	Started    int64  // Unix milliseconds
	Machine    Machine
	Meter      *Meter
	KeyCounts  keyspace.KeyCounts
	Clients    atomic.Int64 // bytes that clients take, as their loops have measured them,
	Shared     atomic.Int64 // and the part that several may take together: it counts for each
	Rates      Rates
	Cycle      Cycle
	Knobs      Knobs
	Delays     LatencyMonitor
	Scripts    Scripts
}

// Machine answers questions about the system and about the process as the system sees
// it. Unavailable values are 0.
type Machine struct {
	OS          string        // name, release and architecture
	TotalMemory int64         // bytes that the process can have: the machine's, or a limit below
	Limited     bool          // TotalMemory is a limit
	RSS         func() int64  // bytes of the process that lie in memory
	CPU         func() Usages // time that the process has run

	// Free is how many more bytes of memory the process can use. Nil where that is unknown.
	Free func() int64
	// Thread is how long a thread has run, in microseconds, and whether that is
	// known. Nil where the system tells nothing of threads.
	Thread func(id int) (system, user int64, ok bool)
}

// Usages are times on CPUs in microseconds.
type Usages struct {
	System, User                 int64
	ChildrenSystem, ChildrenUser int64
}

// Cycle counts what the periodic work did. It is safe for concurrent use.
type Cycle struct {
	RoundMicros    atomic.Int64 // spent on periodic work in all
	ExpireMicros   atomic.Int64 // spent on looking for expired keys
	ExpireCapped   atomic.Int64 // times that the search ended because its time was up
	StalePerMille  atomic.Int64 // of the keys with an expiry, those found expired, averaged
	EvictionNanos  atomic.Int64 // spent over the limit of memory, before now
	EvictionSince  atomic.Int64 // monotonic nanoseconds since when memory is over its limit; 0 if it isn't
	EvictedClients atomic.Int64
	LazyFreed      atomic.Int64 // objects freed in the background
	Reclaim        Reclaim
	Compress       Compress
}

// Compress counts the work of compressing values.
type Compress struct {
	Stored          atomic.Int64 // values that were compressed
	Rejected        atomic.Int64 // values that did not shrink
	BackgroundNanos atomic.Int64 // of the compressor's own goroutine
	ForegroundNanos atomic.Int64 // of commands and loaders that had to make room
}

// Reset sets the counts to zero that CONFIG RESETSTAT does.
func (c *Cycle) Reset() {
	c.Reclaim.reset()
	for _, n := range []*atomic.Int64{
		&c.RoundMicros, &c.ExpireMicros, &c.ExpireCapped, &c.StalePerMille, &c.EvictionNanos, &c.EvictedClients,
		&c.LazyFreed,
	} {
		n.Store(0)
	}
}

// Knobs are what DEBUG turns.
type Knobs struct {
	NoActiveExpire atomic.Bool // expired keys stay until a command looks them up
	NoCron         atomic.Bool // no periodic work at all
	NoChecksum     atomic.Bool // RDB files and payloads are read without checking their sums
	TrialScripts   atomic.Bool // scripts may run some commands that are not for them
	NoSlotPause    atomic.Bool // the source of a slot migration does not begin the handover
	NoSlotFailover atomic.Bool // the target does not complete it
}
