package stats

import (
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
)

// Host is what is known of a server besides its data and its clients: its identity, its use of the
// machine, and what its periodic work has done.
type Host struct {
	Tier       Tier
	RunID      string // 40 hexadecimal digits
	Executable string // absolute path
	PID        int
	Supervisor string // process_supervised in INFO
	Started    clock.UnixMilli
	Machine    Machine
	Meter      *Meter
	KeyCounts  keyspace.KeyCounts
	Clients    atomic.Int64 // bytes used by clients, as last measured by their loops
	Shared     atomic.Int64 // bytes that clients may share, counted once for each client
	Rates      Rates
	Cycle      Cycle
	Knobs      Knobs
	Delays     LatencyMonitor
	Scripts    Scripts

	TotalMemory   atomic.Int64 // bytes of RAM, or the container's limit if that is lower; 0 if unknown
	MemoryLimited atomic.Bool  // TotalMemory is a limit
}

// Machine answers questions about the system and about the process as the system sees
// it. Unavailable values are 0.
type Machine struct {
	OS  string        // name, release and architecture
	CPU func() Usages // time that the process has run

	// RSS returns the resident set size in bytes, and the part of it that files back.
	RSS func() (all, ofFiles int64)
	// Free is how many more bytes of memory the process can use. Nil where that is unknown.
	Free func() int64
	// Thread is how long a thread has run, in microseconds, and whether that is
	// known. Nil where the system tells nothing of threads.
	Thread func(id int) (system, user int64, ok bool)
}

// Usages holds CPU times in microseconds.
type Usages struct {
	System, User                 int64
	ChildrenSystem, ChildrenUser int64
}

// Cycle counts what the periodic work did. It is safe for concurrent use.
type Cycle struct {
	RoundMicros    atomic.Int64             // total time spent on periodic work
	ExpireMicros   atomic.Int64             // time spent on active expiry
	ExpireCapped   atomic.Int64             // active expiry cycles that hit their time limit
	StalePerMille  atomic.Int64             // reported as expired_stale_perc, in tenths of a percent
	EvictionNanos  atomic.Int64             // time spent over the memory limit, excluding the current period
	EvictionSince  clock.Atomic[clock.Mono] // since when memory is over its limit; 0 if it isn't
	EvictedClients atomic.Int64
	LazyFreed      atomic.Int64 // objects freed in the background
	Reclaim        Reclaim
	Compress       Compress
}

// Compress counts the work of compressing values.
type Compress struct {
	Stored          atomic.Int64 // values that were compressed
	Rejected        atomic.Int64 // values that did not shrink
	BackgroundNanos atomic.Int64 // time spent by the background compressor
	ForegroundNanos atomic.Int64 // time spent by commands and loaders that had to free memory
}

// Reset clears the counters for CONFIG RESETSTAT.
func (c *Cycle) Reset() {
	c.Reclaim.reset()
	for _, n := range []*atomic.Int64{
		&c.RoundMicros, &c.ExpireMicros, &c.ExpireCapped, &c.StalePerMille, &c.EvictionNanos, &c.EvictedClients,
		&c.LazyFreed,
	} {
		n.Store(0)
	}
}

// Knobs are the switches that the DEBUG command sets.
type Knobs struct {
	NoActiveExpire atomic.Bool // expired keys stay until a command looks them up
	NoCron         atomic.Bool // no periodic work at all
	NoChecksum     atomic.Bool // RDB files and payloads are read without checking their sums
	TrialScripts   atomic.Bool // scripts may run DEBUG PROTOCOL, DEBUG SLEEP and CLIENT LIST
	NoSlotPause    atomic.Bool // the source of a slot migration does not begin the handover
	NoSlotFailover atomic.Bool // the target of a slot migration does not complete the handover
}
