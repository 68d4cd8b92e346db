// Package offload decides when values move to the disk tier, and how many. The keyspace's CLOCK hand chooses which.
//
// A background worker offloads values in batches while memory use is above the high watermark, 90% of maxmemory, so
// writers usually notice nothing. Clients that write faster than the disk reach maxmemory, and then wait for the
// worker. Only when the tier can take no more does the server compress in the foreground, evict keys or refuse writes.
//
//	policy.go   pure functions from measurements to decisions
//	offload.go  taking the measurements, and the API for the server
//	worker.go   the goroutine that carries out the decisions
//	repack.go   making room in a full tier, for a replay
package offload

import (
	"cmp"
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/tier"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/stats"
)

// Options holds the dependencies of an Offloader. All are required.
type Options struct {
	Keyspace *keyspace.Keyspace // Keyspace must have a configured tier.
	Store    *tier.Store        // Store is the file of that tier.
	Clock    clock.Clock        // Clock times the periodic work of Check. Backoff and pacing use the real clock.
	Host     *stats.Host        // Host measures the memory in use, and receives the tier's state for INFO.
	// Goal returns maxmemory less the bytes that waiting writes have reserved, or 0 if there is no limit.
	Goal func() int64
	Logf logs.Func
}

// Offloader moves the values of a keyspace to its tier. It is safe for concurrent use.
type Offloader struct {
	opt  Options
	tier *keyspace.Tier
	hand *keyspace.Hand

	commands    atomic.Uint64            // the server's command count at the last Check
	writeState  atomic.Uint32            // the stats.TierState that resulted from the worker's last write
	periodStart clock.Atomic[clock.Mono] // when the current read period began, by opt.Clock.Mono
	rotatedAt   clock.Mono               // when Check last rotated the read latency histogram, by opt.Clock.Mono
	progress    event.Signal             // the worker fires progress after each step
	repacking   repacking

	wake    event.Wakeup
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// Start returns a running Offloader, which the caller must close.
func Start(opt Options) *Offloader {
	ks := opt.Keyspace
	ctx, cancel := context.WithCancel(context.Background())
	o := &Offloader{opt: opt, tier: ks.Tier, hand: keyspace.NewHand(ks), wake: event.NewWakeup(), cancel: cancel}
	o.nextReadPeriod()
	workerLock := ks.NewWorkerLock()
	w := &worker{Offloader: o, ctx: ctx, workerLock: workerLock, tx: ks.NewTxn(workerLock, nil)}
	o.running.Go(w.run)
	return o
}

// Stop ends the worker, and waits for its current write. Further calls do nothing.
func (o *Offloader) Stop() {
	o.cancel()
	o.running.Wait()
}

// Close ends the worker without waiting for the disk. All later reads and writes of the tier fail. o may be nil.
func (o *Offloader) Close() {
	if o == nil {
		return
	}
	o.cancel()
	o.opt.Store.Interrupt()
	o.running.Wait()
}

// measure returns the current measurements. For the memory that cannot be offloaded, it uses the last estimate of
// publish. It takes no lock.
func (o *Offloader) measure() measurements {
	maxMemory := cmp.Or(o.tier.Settings().MaxMemory, math.MaxInt64/2)
	return measurements{
		maxMemory:  maxMemory,
		reserved:   maxMemory - cmp.Or(o.opt.Goal(), maxMemory),
		used:       o.opt.Host.Meter.Limited(),
		fixed:      o.tier.Fixed(),
		keys:       o.hand.Keys(),
		diskFree:   o.opt.Store.Room(),
		writeState: stats.TierState(o.writeState.Load()),
	}
}

// publish re-estimates the memory that cannot be offloaded, and passes the policy's decisions to the keyspace and to
// INFO.
func (o *Offloader) publish() {
	m := o.measure()
	m.fixed = max(m.used-o.hand.Movable(), 0)
	budget := m.recallBudget()
	if o.tier.Settings().Always {
		budget = 0
	}
	o.tier.SetFixed(m.fixed)
	o.tier.SetBypass(m.bypassMemory())
	o.tier.SetRecallBudget(budget)
	o.opt.Host.Tier.SetState(m.state())
}

// BatchSize is how many bytes the worker moves at a time. Writers may exceed maxmemory by as much before they wait.
// Otherwise the worker would have to write tiny batches when the tier is nearly full.
func (o *Offloader) BatchSize() int64 { return o.measure().batchSize() }

// Available is how many more bytes the worker can move to the tier. The server evicts keys or refuses writes only if
// memory use exceeds maxmemory by more than that. Evicting a cold key raises the result.
func (o *Offloader) Available() int64 { return o.measure().available() }

// SparedBytes returns the value for keyspace.Evictor.SparedBytes, or 0 if o is nil.
func (o *Offloader) SparedBytes() int64 {
	if o == nil || o.tier.Settings().Always {
		return 0
	}
	return o.measure().sparedBytes()
}

// Progress returns an event that fires when the worker has freed memory, or has found that it cannot. Get the event
// before reading the memory use, and call Wake before waiting.
func (o *Offloader) Progress() event.Event { return o.progress.Next() }

// Wake makes the worker check for work. It does not block.
func (o *Offloader) Wake() { o.wake.Raise() }

// Await wakes the worker and waits until it finishes a step.
func (o *Offloader) Await() {
	progress := o.Progress()
	o.Wake()
	progress.Await()
}

// MakeRoom throttles the writers that can neither evict nor be refused: loaders, and the stream from a primary. It
// waits until the worker has nearly caught up, even if keys fill the memory, or until the tier can take no more. The
// owner of tx holds its worker lock and no partition. MakeRoom releases the worker lock while it waits.
func (o *Offloader) MakeRoom(tx *keyspace.Txn) {
	for {
		progress := o.Progress()
		m := o.measure()
		m.used += tx.Usage.Unpublished()
		if m.used > m.maxMemory {
			o.opt.Store.Extend(m.batchSize())
			m.diskFree = o.opt.Store.Room()
		}
		takesMore := m.writeState == stats.TierOK && m.diskFree >= m.batchSize()
		if m.excess() <= 0 || !takesMore {
			return
		}
		o.Wake()
		if m.excess() <= m.minShare()+m.batchSize() {
			return
		}
		tx.Usage.Publish()
		tx.Locks.WithoutWorkerLock(progress.Await)
	}
}

// Check does the periodic work and wakes the worker. One goroutine calls it about ten times a second, with the number
// of commands that the server has run. It does not block.
func (o *Offloader) Check(commands uint64) {
	o.commands.Store(commands)
	now := o.opt.Clock.Mono()
	if now.Sub(o.periodStart.Load()) >= maxReadPeriod {
		o.nextReadPeriod()
	}
	if now.Sub(o.rotatedAt) >= latencyWindow {
		o.rotatedAt = now
		o.opt.Host.Tier.Rotate()
	}
	o.publish()
	o.Wake()
}

// latencyWindow is the least time for which a disk read counts in the latencies of INFO.
const latencyWindow = time.Minute

// maxReadPeriod is the longest time between two calls of nextReadPeriod.
const maxReadPeriod = 30 * time.Second

// nextReadPeriod starts a read period. The keyspace recalls a cold value that is read twice within two periods. Each
// lap of the CLOCK hand starts a period, since a value that is read less often would go cold before its next read.
func (o *Offloader) nextReadPeriod() {
	o.periodStart.Store(o.opt.Clock.Mono())
	o.tier.NextPeriod()
}
