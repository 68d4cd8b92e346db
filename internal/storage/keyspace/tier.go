package keyspace

import (
	"math/bits"
	"sync/atomic"
	"time"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/tier"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/bigbuf"
)

// With a tier, a keyspace holds more values than fit into memory. All keys stay in memory, and only whole values go
// cold (value/cold.go). Package server/offload decides when, and how many.
//
//	tier.go        which values should be in memory
//	offload.go     finding idle values, and replacing them by their stubs
//	offloadnow.go  offloading values that need not be found
//	repack.go      compressing cold values, to make room in a full tier
//	cold.go        giving a command the cold values that it needs, and recalling them
//	fetch.go       reading cold values ahead of their commands
//	tierrestart.go keeping cold values across a planned restart
//	coldwalk.go    reading many cold values, for snapshots and digests
//	lost.go        evicting the keys whose values the disk has lost
//
// Offloading and recalling change nothing that a key holds. So no snapshot, watcher, index or feed hears of them, and
// the record keeps its access and epoch bits.

// Tier is what a keyspace knows about its cold values. It is safe for concurrent use.
//
// Only the code that opens the store, and the offloader, use package tier. Commands get values through [Cold], the
// executor reads them ahead with a [Fetch], a restart uses [Tier.Keep] and [Tier.Resume], and reports read [TierStats].
type Tier struct {
	// Unreadable, unless nil, is called for each cold value that could not be read. It must not block or keep the key.
	// Set it before the keyspace is in use.
	Unreadable func(key []byte, err error)

	store  *tier.Store
	values value.ColdValues

	offloaded, recalled, syncReads atomic.Int64 // see TierStats

	settings atomic.Pointer[TierSettings]
	fixed    atomic.Int64 // see SetFixed
	lost     lostKeys
	marks    []uint8 // backing array of the marks for all partitions
}

// TierShare is what the offloader has decided for one Share. It is safe for concurrent use.
type TierShare struct {
	recallBudget atomic.Int64  // see SetRecallBudget
	period       atomic.Uint32 // see NextPeriod
	bypass       atomic.Bool   // see SetBypass
	Fixed        atomic.Int64  // how many of the bytes that count towards the limit cannot go cold
	laps         []uint8       // of the Share's Hand in each partition, whose lock guards that element
}

// TierSettings say which values may go cold. The sizes are in bytes.
type TierSettings struct {
	MaxMemory            int64 // the maxmemory setting; 0 means no limit
	Memory               int64 // MaxMemory, or a default, capped at the machine's memory
	MinLength, MaxLength int   // bounds on value.Object.FlatLength for a value to be offloaded
	// Available is memory.Limiter.Available, which bounds the cold values of one command. It is nil for no bound.
	Available func(wanted int64) int64
	// Always is for tests. Each Txn offloads the values that it has changed or recalled, before it unlocks them.
	Always bool
}

// Settings returns the last argument of Keyspace.ConfigureTier.
func (tr *Tier) Settings() TierSettings { return *tr.settings.Load() }

// InUse reports whether tr is not nil, and any value is cold.
func (tr *Tier) InUse() bool { return tr != nil && tr.store.Stats.Values.Load() > 0 }

// TierStats are the figures of INFO tier, which docs/reference/metrics.md explains.
type TierStats struct {
	DirectIO bool  // reads and writes bypass the page cache
	Values   int64 // number of cold values

	PlainBytes, LiveBytes    int64 // length of the cold values before compression, and in the file
	CapacityBytes, FreeBytes int64 // total and remaining capacity for values
	FileBytes, MaxFileBytes  int64 // size of the file, and its limit
	FixedBytes               int64 // memory that counts towards maxmemory and cannot go cold

	// These count since ResetCounts.
	Reads, Errors              int64 // values read from the disk, and failed operations
	SyncReads                  int64 // waits for the disk with partitions locked
	Offloaded, Recalled        int64 // values that have gone cold, and that have returned to memory
	WrittenBytes, CleanedBytes int64 // bytes written to the file, and moved by compaction
}

// Stats returns the present figures. They are all zero if tr is nil.
func (tr *Tier) Stats() TierStats {
	if tr == nil {
		return TierStats{}
	}
	s := &tr.store.Stats
	return TierStats{
		DirectIO: tr.store.Direct(), Values: s.Values.Load(), FixedBytes: tr.fixed.Load(),
		PlainBytes: tr.values.PlainBytes.Load(), LiveBytes: s.LiveBytes.Load(),
		CapacityBytes: tr.store.Capacity(), FreeBytes: max(tr.store.Room(), 0),
		FileBytes: s.FileBytes.Load(), MaxFileBytes: tr.store.Limits().MaxSize,
		Reads: s.Reads.Load(), Errors: s.Errors.Load(), SyncReads: tr.syncReads.Load(),
		Offloaded: tr.offloaded.Load(), Recalled: tr.recalled.Load(),
		WrittenBytes: s.WrittenBytes.Load(), CleanedBytes: s.CleanedBytes.Load(),
	}
}

// ColdSize returns the figures of value.ColdValues, or zeros if tr is nil. It takes no lock.
func (tr *Tier) ColdSize() (plainBytes, tableElements int64) {
	if tr == nil {
		return 0, 0
	}
	return tr.values.PlainBytes.Load(), tr.values.TableElements.Load()
}

// DataSize returns about how many bytes the data would take if all of it were in memory.
func (ks *Keyspace) DataSize() int64 { return ks.Used() + ks.Tier.Stats().PlainBytes }

// DelayReads makes each read of the disk take longer by d, for DEBUG TIER DELAY.
func (tr *Tier) DelayReads(d time.Duration) { tr.store.DelayReads(d) }

// ResetCounts sets the figures that only grow to 0. tr may be nil.
func (tr *Tier) ResetCounts() {
	if tr == nil {
		return
	}
	s := &tr.store.Stats
	for _, count := range []*atomic.Int64{
		&tr.offloaded, &tr.recalled, &tr.syncReads, &s.Reads, &s.WrittenBytes, &s.CleanedBytes, &s.Errors,
	} {
		count.Store(0)
	}
}

// SetRecallBudget sets how many bytes of cold values reads may bring back into memory until the next call.
func (tr *TierShare) SetRecallBudget(bytes int64) { tr.recallBudget.Store(bytes) }

// SetFixed takes the sum of TierShare.Fixed.
func (tr *Tier) SetFixed(bytes int64) { tr.fixed.Store(bytes) }

// SetBypass sets whether memory is so full that loaders should send values straight to the tier: see Bypass.
func (tr *TierShare) SetBypass(crowded bool) { tr.bypass.Store(crowded) }

// A cold value returns to memory when it is read twice in short succession: in the same period or in consecutive ones.
// A single read is not enough, because it may come from a backup tool that reads all keys.

// periods is the number of distinct periods that a stub can record as the time of its last read. 0 is reserved for
// "never read".
const periods = 1<<value.LastReadBits - 1

// NextPeriod advances the coarse clock that decides whether two reads of a cold value are close enough to bring it back
// into memory.
func (tr *TierShare) NextPeriod() { tr.period.Add(1) }

// noteRead notes a read of the cold value o, and reports whether o should return to memory.
func (tr *TierShare) noteRead(o value.Object) (recall bool) {
	now, last := int(tr.period.Load()%periods)+1, o.LastRead()
	o.SetLastRead(now)
	if last == 0 || (now-last+periods)%periods > 1 || tr.recallBudget.Load() < int64(o.ColdLength()) {
		return false
	}
	tr.recallBudget.Add(-int64(o.ColdLength()))
	return true
}

// A generalized CLOCK decides which values go cold (Smith, "Sequentiality and Prefetching in Database Systems", 1978).
// A hand cycles through the keys of each partition. It skips a written value for the rest of the lap, and a read value
// for several laps. So a bulk load displaces its own values, and not those that are being read.
//
// The access bits of the records would not do. They count seconds or minutes, and a fast writer replaces all values in
// memory within a second. Under an LRM policy they do not see reads at all. A record has no further bits to spare, so
// each partition has an array of marks, which keys share by their hashes.

// recency is the CLOCK state of one Share in one partition. All keys of the partition share its marks by hash. A mark
// is the first lap in which the hand may offload a key's value.
type recency struct {
	marks []uint8 // nil without a tier; the length is a power of two
	lap   uint8
}

func (part *partition) recency(s *Share) recency { return recency{part.marks, s.Tier.laps[part.index]} }

// The number of laps of the CLOCK hand, including the current one, for which a value stays in memory after an access.
const (
	lapsAfterWrite = 1
	lapsAfterRead  = 4
)

// bytesPerMark sizes recency.marks: there is one mark per this many bytes of memory. It is the size of the smallest
// value that is usually offloaded.
const bytesPerMark = 256

func (r recency) mark(hash uint64) *uint8 {
	return &r.marks[hash>>dict.SpareBits&uint64(len(r.marks)-1)]
}

func (r recency) noteRead(hash uint64) { *r.mark(hash) = r.lap + lapsAfterRead }

func (r recency) noteWrite(hash uint64) {
	if !r.spares(hash) {
		*r.mark(hash) = r.lap + lapsAfterWrite
	}
}

// spares reports whether the key with this hash was used too recently to be offloaded.
func (r recency) spares(hash uint64) bool { return *r.mark(hash)-r.lap-1 < lapsAfterRead }

// ConfigureTier applies the settings to a keyspace with a tier. It returns the bytes of memory that the tier needs for
// them. All partitions are locked, or not in use yet.
func (ks *Keyspace) ConfigureTier(s TierSettings) (memory int64) {
	const minMarks, maxMarks = 64, 1 << 26 // per partition
	ks.Tier.settings.Store(&s)
	wanted := min(max(s.Memory/bytesPerMark/int64(len(ks.partitions)), minMarks), maxMarks)
	n := 1 << (bits.Len64(uint64(wanted)) - 1)
	if tr := ks.Tier; len(tr.marks) != n*len(ks.partitions) {
		bigbuf.FreeArray(tr.marks)
		tr.marks = bigbuf.Array[uint8](nil, n*len(ks.partitions))
		clear(tr.marks)
		for i, part := range ks.partitions {
			part.marks = tr.marks[i*n:][:n]
		}
	}
	return int64(len(ks.Tier.marks))
}

// ReadMemory returns how much of a limit on data the values from the tier may take until their commands have run. A
// longer value does not go to the tier.
func ReadMemory(limit int64) int64 { return max(limit/16, 1<<20) }

// mayOffload reports whether o is eligible for the disk tier. tb is o's table, and db its database, which is
// ignored if tb is staged.
func (ks *Keyspace) mayOffload(tb *table, db int, o value.Object) bool {
	if o.Cold() {
		return false
	}
	s, length := ks.Tier.settings.Load(), o.FlatLength()
	longest := s.MaxLength
	if share := tb.account.Share(); share.DB >= 0 { // a write has to bring the value back
		longest = min(longest, int(ReadMemory(share.Limit.Bytes())))
	}
	return max(s.MinLength, 1) <= length && length <= longest && !ks.indexNeeds(tb, db, o.Rec.Key(), o)
}

// indexNeeds reports whether a search index needs the value o in memory while key holds it.
func (ks *Keyspace) indexNeeds(tb *table, db int, key []byte, o value.Object) bool {
	if tb.column != nil {
		needs := tb.column.needs.Load()
		return needs != nil && (*needs)(key, o)
	}
	return ks.indexer != nil && ks.indexer.Needs(db, key, o)
}
