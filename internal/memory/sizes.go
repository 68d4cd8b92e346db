package memory

import "time"

// These constants decide what is admitted. A divisor d stands for the fraction 1/d.
const (
	// The reserve is the unit in which the process keeps away from its limit. The part that grows with the limit covers
	// the page tables, among other things.
	minReserve, reserveDivisor = 8 << 20, 128
	// spareReserves is how many reserves the data leaves to everything else.
	spareReserves = 4

	// The margin is the unit in which the data may miss its limit.
	minMargin, marginDivisor = 1 << 20, 16
	// overdraftMargins is by how many margins a command that is already running may take the data above its limit.
	overdraftMargins = 6
	// ampleDivisor says how much of the limit has to be free for nobody to need compression.
	ampleDivisor = 5

	// leastWorthwhile is the size below which neither gaps are worth closing, nor data worth compressing. The
	// compressor alone takes about as much.
	leastWorthwhile = 4 << 20
	// bestRatio is the most that compression is expected to gain. Data that is further above its limit is evicted or
	// refused at once.
	bestRatio = 8

	// FreeBytes is what a command gets without asking, however full the server is. It is also the unit in which it asks
	// for more. FreeDataBytes is the largest single amount of stored data that this can cover.
	FreeBytes, FreeDataBytes = 512 << 10, 16 << 10
	// GarbageFactor is the resident memory that a live byte on the Go heap costs: the heap doubles between collections.
	GarbageFactor = 2
	// SharedDivisor limits what could wait instead to a part of the room: the copies for a snapshot, and the reads that
	// can start again while another read waits for memory.
	SharedDivisor = 4

	// SteadyUses is how many uses of a compressed value, each soon after the last, show that it is in steady use. With
	// fewer, a backup tool that reads all keys would expand them all.
	SteadyUses = 4
	// GracePeriod is how long the cause of a shortage may go without progress before it is dropped.
	GracePeriod = time.Second
)

// reserveOf returns the reserve of a process with that limit. It is 10 MiB for 256 MiB.
func reserveOf(limit int64) int64 {
	return min(minReserve+limit/reserveDivisor, limit/(2*spareReserves))
}

// negligibleOf returns the size below which a buffer or a queue is not to blame for a shortage.
func negligibleOf(limit int64) int64 { return reserveOf(limit) / spareReserves }

// capacityOf returns the most data that a process with that limit may hold, if its largest piece has that size. A piece
// exists up to three times while it is saved or loaded. Half of the spare reserves are enough for a small one.
func capacityOf(limit, piece int64) int64 {
	reserve := reserveOf(limit)
	return max(limit-spareReserves*reserve-2*max(piece-reserve, 0), limit/bestRatio)
}

// limitFor returns the lowest limit of a process that may hold that much data.
func limitFor(data int64) int64 {
	return (data + spareReserves*minReserve) / (reserveDivisor - spareReserves) * reserveDivisor
}

// marginOf returns the margin of data with that limit. It is 11 MiB for 176 MiB.
func marginOf(limit int64) int64 { return max(limit/marginDivisor, minMargin) }
