package offload

import (
	"sigrun/internal/base/invariant"
	"sigrun/internal/telemetry/stats"
)

// measurements is the input of the policy. Its methods are pure functions. All sizes are in bytes.
type measurements struct {
	maxMemory int64 // the maxmemory setting, or a huge number if there is no limit
	reserved  int64 // the part of maxMemory that a waiting write has reserved
	used      int64 // the memory in use that counts towards maxMemory
	fixed     int64 // the estimated part of used that cannot be offloaded, such as keys and small values
	keys      int64 // the estimated number of keys
	diskFree  int64 // the tier's unused capacity; negative if the tier holds too much

	writeState stats.TierState // the result of the last write: TierOK, TierFull or TierFailing

	// Only the worker sets these two fields, and only nextAction reads them.
	backingOff bool // a write has failed, and the retry is not due yet
	mayScan    bool // the data may have changed since the last scan, and the next scan is due
}

// batchSize is how many bytes the worker moves at a time.
func (m measurements) batchSize() int64 { return min(max(m.maxMemory/64, 64<<10), 1<<20) }

// highWatermark is the memory use above which values are offloaded. It leaves a tenth of maxmemory free.
func (m measurements) highWatermark() int64 { return m.maxMemory - m.reserved - m.maxMemory/10 }

// minShare is the memory that values in use can claim against the keys, and cold keys against all other data.
func (m measurements) minShare() int64 { return m.maxMemory / 20 }

// minResident is how many bytes of values stay in memory, even if the keys alone exceed the high watermark. Where
// minShare does not fit, values go cold rather than being evicted. But the CLOCK hand has to pass all keys to find the
// last values, so enough of those stay to make a lap worth its time.
func (m measurements) minResident() int64 {
	const bytesPerKey = 16
	left := m.maxMemory - m.reserved - m.fixed
	return min(m.minShare(), max(left/2, m.keys*bytesPerKey))
}

// excess is how many bytes should be offloaded. It is negative while there is memory to spare.
func (m measurements) excess() int64 { return m.used - max(m.highWatermark(), m.fixed+m.minResident()) }

// action is one step of the worker.
type action string

const (
	backOff        action = "back off"         // do nothing
	offloadBatch   action = "offload"          // move a batch of values to the disk
	recallBatch    action = "recall"           // move a batch of values back to memory
	probeDisk      action = "probe"            // test whether the disk accepts writes again
	clearError     action = "clear error"      // forget the failed write, because a full tier gets no writes anyway
	compact        action = "compact"          // shrink the file if it is too large
	compactAndScan action = "compact and scan" // compact, and then refresh the estimate of the fixed memory
)

// nextAction returns the most urgent work.
func (m measurements) nextAction() action {
	invariant.Assert(m.maxMemory > 0 && m.fixed >= 0, "offload: a measured size is out of range")
	invariant.Assert(!m.backingOff || m.writeState != stats.TierOK, "offload: backing off without a failed write")
	batchFits := m.diskFree >= m.batchSize()
	cannotReachWatermark := m.available() == 0 || m.fixed+m.minResident() > m.highWatermark()
	switch {
	case m.backingOff:
		return backOff
	case m.excess() > 0 && batchFits:
		return offloadBatch
	case m.writeState != stats.TierOK && batchFits:
		return probeDisk
	case m.writeState != stats.TierOK:
		return clearError
	case m.mayScan && m.diskFree < 0 && m.excess() < -m.batchSize():
		return recallBatch
	case m.mayScan && m.used > m.highWatermark() && cannotReachWatermark:
		return compactAndScan
	}
	return compact
}

// state says whether the tier can take more values, or why not.
func (m measurements) state() stats.TierState {
	switch {
	case m.writeState != stats.TierOK:
		return m.writeState
	case m.fixed >= m.highWatermark():
		return stats.TierKeysFillMemory
	case m.diskFree < 2*m.batchSize(): // eviction keeps freeing one batch in a full tier
		return stats.TierFull
	}
	return stats.TierOK
}

// available is how many more bytes the tier can take. It is 0 once the memory that stays exceeds the limit by itself.
func (m measurements) available() int64 {
	exhausted := m.excess() <= 0 && m.fixed+m.minResident() > m.maxMemory-m.reserved
	if m.writeState != stats.TierOK || exhausted {
		return 0
	}
	return max(m.diskFree, 0)
}

// sparedBytes is how much memory the cold keys may take without being evicted. A cold key frees little memory, so
// eviction would empty the tier to make room for a few values. None is spared while values wait for disk space.
func (m measurements) sparedBytes() int64 {
	if m.excess() > 0 && m.diskFree < m.excess()+m.batchSize() {
		return 0
	}
	return m.minShare()
}

// bypassMemory reports whether loaders should write values straight to the disk. The margin is two batches, because
// the worker's last batch may free up to one batch too much. The room that Repack makes in a full tier is left to the
// worker, which fills it with frames.
func (m measurements) bypassMemory() bool {
	return m.excess() > -2*m.batchSize() && m.writeState == stats.TierOK && m.diskFree >= 2*m.batchSize()
}

// recallBudget is how many bytes of cold values reads may bring back to memory until the next measurement.
func (m measurements) recallBudget() int64 {
	if m.writeState == stats.TierFailing {
		return 0
	}
	free := m.maxMemory - m.used
	budget := max(free, 0) / 2
	// A full cache has no free memory. But a recalled value frees disk space, so another value can swap places with it.
	if m.diskFree > -m.batchSize() && free >= -m.batchSize() {
		budget += m.batchSize()
	}
	return budget
}
