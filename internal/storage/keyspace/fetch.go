package keyspace

import (
	"sigrun/internal/base/event"
	"sigrun/internal/storage/tier"
)

// Fetch reads cold values ahead, while no partition is locked, and holds their bytes until Release. Meanwhile
// Cold.Prepare gets them without waiting. Fill it with Cold.Collect. Only Empty and Full may be called while it is
// empty.
type Fetch struct {
	batch *tier.Batch // nil while the Fetch is empty
	limit int64       // bytes at which Collect stops
}

// A request may fetch up to 1/2 of the tier's read memory. Reading ahead for the later requests of its pipeline stops
// once the fetch has reached 1/16.
const requestDivisor, pipelineDivisor = 2, 16

// NewFetch returns an empty Fetch for one request, or for one batch of replayed commands.
func (c Cold) NewFetch() Fetch { return c.newFetch(requestDivisor) }

func (c Cold) newFetch(divisor int64) Fetch {
	return Fetch{limit: max(c.t.cold.tier.store.ReadMemory()/divisor, 1)}
}

// Collect adds the cold values of the keys to f until it is full, and returns how many keys it has looked at. Their
// partitions are locked.
func (c Cold) Collect(f *Fetch, keys []Key) (n int) {
	var l location
	for ; n < len(keys) && !f.Full(); n++ {
		if !c.t.findCold(keys[n], &l) {
			continue
		}
		if f.Empty() {
			f.batch = c.t.cold.tier.store.NewBatch()
		}
		f.batch.Add(l.object().Handle())
	}
	return n
}

// Length returns the total length in bytes of the cold values of keys, whose partitions must be locked. If seen is not
// nil, Length skips the values whose handle IDs are in it, and adds the IDs of the others.
func (c Cold) Length(keys []Key, seen map[uint32]bool) (bytes int64) {
	var l location
	for _, k := range keys {
		if !c.t.findCold(k, &l) || seen[l.object().Handle().ID] {
			continue
		}
		if seen != nil {
			seen[l.object().Handle().ID] = true
		}
		bytes += int64(l.object().ColdLength())
	}
	return bytes
}

// Fits reports whether a command may bring so many more bytes of cold values into memory. As much as the tier reads at
// a time is never refused, and neither is a replay.
func (c Cold) Fits(bytes int64) bool {
	tr := c.t.cold.tier
	available := tr.settings.Load().Available
	return c.t.in(Replay) || available == nil || bytes <= tr.store.ReadMemory() || bytes <= available(bytes)
}

// ForPipeline returns f with the lower size limit that applies to read-ahead for the later requests of a pipeline.
func (f Fetch) ForPipeline() Fetch { return Fetch{f.batch, f.limit * requestDivisor / pipelineDivisor} }

// Empty reports whether f has no values.
func (f Fetch) Empty() bool { return f.batch == nil }

// Full reports whether f takes no more values.
func (f Fetch) Full() bool { return !f.Empty() && f.batch.Bytes() >= f.limit }

// Done reports whether all reads are over, with or without success.
func (f Fetch) Done() bool { return f.batch.Done() }

// Failed reports whether any read has failed, once f is done. Cold.Prepare returns the error.
func (f Fetch) Failed() bool { return f.batch.Failed() }

// Queue queues the reads, and returns the event that fires when f is done. Call Tier.SubmitReads soon.
func (f Fetch) Queue() event.Event { return f.batch.Queue() }

// Wait reads the values ahead of all queued ones, and returns when f is done.
func (f Fetch) Wait() { f.batch.Wait() }

// Retain adds a reference to f's values, so that freeing them takes one more call of Release.
func (f Fetch) Retain() { f.batch.Retain() }

// Release gives up the values, whether they have arrived or not.
func (f Fetch) Release() { f.batch.Release() }

// SubmitReads hands the queued reads to the disk, without waiting. tr may be nil.
func (tr *Tier) SubmitReads() {
	if tr != nil {
		tr.store.Submit()
	}
}
