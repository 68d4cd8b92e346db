// Package offload decides when values go to the tier on disk, and how many. The keyspace chooses which.
//
// One goroutine keeps a tenth of maxmemory free, so that writers usually notice nothing (worker.go). A client can write
// faster than the disk. So above maxmemory writers wait for that goroutine, as long as it can still make room: see
// Credit. Only when it cannot does the server compress in the foreground, evict keys or refuse writes.
package offload

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/stats"
)

// Options of an Offloader.
type Options struct {
	Keyspace *keyspace.Keyspace // it has a tier
	Clock    clock.Clock        // by which two reads of a value are close together
	Host     *stats.Host
	// Goal returns how many bytes may be in use: maxmemory, less the room that waiting writes have claimed.
	Goal func() int64
	Logf func(level logs.Level, format string, args ...any)
}

// Offloader moves the values of a keyspace to its tier. It is safe for concurrent use.
type Offloader struct {
	opt  Options
	tier *keyspace.Tier
	hand *keyspace.Hand

	calls     atomic.Uint64 // commands so far
	blocked   atomic.Uint32 // the stats.TierState that keeps the worker from writing, or stats.TierOK
	periodAt  atomic.Int64  // when the present period of reads began, by the Mono of opt.Clock
	progress  event.Signal
	rotatedAt int64 // belongs to the caller of Check

	wake, quit chan struct{}
	stopping   sync.Once
	running    sync.WaitGroup
}

// Start returns a running Offloader, which the caller must close. The keyspace's tier is configured.
func Start(opt Options) *Offloader {
	o := &Offloader{opt: opt, tier: opt.Keyspace.Tier, hand: keyspace.NewHand(opt.Keyspace)}
	o.wake, o.quit = make(chan struct{}, 1), make(chan struct{})
	o.nextPeriod()
	workerLock := opt.Keyspace.NewWorkerLock()
	w := &worker{Offloader: o, workerLock: workerLock, tx: opt.Keyspace.NewTxn(workerLock, nil)}
	o.running.Go(w.run)
	return o
}

// Stop ends the work after the present write. Further calls do nothing.
func (o *Offloader) Stop() {
	o.stopping.Do(func() { close(o.quit) })
	o.running.Wait()
}

// Close is Stop without a wait for the disk. The tier fails all reads and writes from then on. o may be nil.
func (o *Offloader) Close() {
	if o == nil {
		return
	}
	o.stopping.Do(func() { close(o.quit) })
	o.tier.Store.Interrupt()
	o.running.Wait()
}

// These parts of maxmemory mark how much room is left.
const (
	freePart  = 10 // stays free
	valuePart = 20 // stays for the values in use, however much the keys take
	batchPart = 64 // is written at a time, within the limits below

	minBatch, maxBatch = 64 << 10, 1 << 20
)

func (o *Offloader) limit() int64 { return cmp.Or(o.tier.Settings().MaxMemory, math.MaxInt64/2) }

func (o *Offloader) goal() int64 { return cmp.Or(o.opt.Goal(), o.limit()) }

func (o *Offloader) used() int64 { return o.opt.Host.Meter.Limited() }

// Slack is by how many bytes writers may exceed the limit before they wait. With less, the worker would have to write
// tiny batches when the tier is nearly full.
func (o *Offloader) Slack() int64 { return min(max(o.limit()/batchPart, minBatch), maxBatch) }

// watermark is the memory in use above which values go cold, as long as the keys leave room for that.
func (o *Offloader) watermark() int64 { return o.goal() - o.limit()/freePart }

// target is the memory in use that the worker aims at.
func (o *Offloader) target() int64 { return max(o.watermark(), o.tier.Fixed()+o.limit()/valuePart) }

// State says whether the tier can take more values, or why not.
func (o *Offloader) State() stats.TierState {
	switch blocked := stats.TierState(o.blocked.Load()); {
	case blocked != stats.TierOK:
		return blocked
	case o.tier.Fixed() >= o.watermark():
		return stats.TierKeysFillMemory
	case o.tier.Store.Room() < 2*o.Slack(): // a full cache keeps freeing one batch
		return stats.TierFull
	}
	return stats.TierOK
}

// Credit is how many bytes of the memory in use the worker can still move to the tier. Only memory that exceeds the
// limit by more than this is a reason to evict or to refuse. Evicting a cold key raises the credit.
func (o *Offloader) Credit() int64 {
	if o.tier.Fixed() >= o.watermark() {
		return 0
	}
	return o.room()
}

func (o *Offloader) room() int64 {
	if stats.TierState(o.blocked.Load()) != stats.TierOK {
		return 0
	}
	return max(o.tier.Store.Room(), 0)
}

// Progress returns an event that fires when the worker has made room, or has found that it cannot. Get it before
// looking at the memory in use, and call Wake before waiting for it.
func (o *Offloader) Progress() event.Event { return o.progress.Next() }

// Wake has the worker look at the memory in use. It does not block.
func (o *Offloader) Wake() {
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// Await waits for the next Progress.
func (o *Offloader) Await() {
	progress := o.Progress()
	o.Wake()
	progress.Await()
}

// MakeRoom is for the writers that can neither evict nor be refused: loaders, and the stream from a primary. It waits
// until the worker has caught up, and reports false if the tier takes nothing more. It goes on however much memory the
// keys take. The owner of tx holds its worker lock, which MakeRoom may leave, and has no partition locked.
func (o *Offloader) MakeRoom(tx *keyspace.Txn) (ok bool) {
	for {
		progress := o.Progress()
		excess := o.opt.Host.Meter.LimitedFor(tx) - o.target()
		switch {
		case excess <= 0:
			return true
		case o.room() < o.Slack():
			return false
		}
		o.Wake()
		if excess <= o.limit()/valuePart+o.Slack() {
			return true
		}
		tx.Usage.Publish()
		tx.Locks.WithoutWorkerLock(progress.Await)
	}
}

// Check starts work if there is any. One goroutine calls it about ten times a second, with the number of commands so
// far. It does not block.
func (o *Offloader) Check(calls uint64) {
	o.calls.Store(calls)
	if o.opt.Clock.Mono()-o.periodAt.Load() >= maxPeriod {
		o.nextPeriod()
	}
	if now := o.opt.Clock.Mono(); now-o.rotatedAt >= readTimesPeriod {
		o.rotatedAt = now
		o.opt.Host.Tier.Rotate()
	}
	o.measure()
	o.Wake()
}

// readTimesPeriod is for how many nanoseconds the time of a read counts in INFO, at least.
const readTimesPeriod = 60e9

// maxPeriod is the longest period of reads, in nanoseconds: see keyspace.Tier.NextPeriod. Each lap of the hand ends a
// period too. A value that is read less often than that would only go cold again before its next read.
const maxPeriod = 30e9

func (o *Offloader) nextPeriod() {
	o.periodAt.Store(o.opt.Clock.Mono())
	o.tier.NextPeriod()
}

// measure tells the keyspace how much cannot go cold, and how much reads may recall.
func (o *Offloader) measure() {
	used := o.used()
	o.tier.SetFixed(max(used-o.hand.Movable(), 0))
	o.tier.SetCrowded(used > o.target()-2*o.Slack() && o.room() > 0) // the worker stops up to a batch below its target

	// In a full cache nothing is free. But a recalled value frees its room in the tier, so another can take its place.
	allowance := max(o.limit()-used, 0) / 2
	canSwap := o.tier.Store.Room() > -o.Slack() && used <= o.limit()+o.Slack()
	if canSwap {
		allowance += o.Slack()
	}
	if stats.TierState(o.blocked.Load()) == stats.TierFailing || o.tier.Settings().Always {
		allowance = 0
	}
	o.tier.Allow(allowance)
	o.opt.Host.Tier.SetState(o.State())
}
