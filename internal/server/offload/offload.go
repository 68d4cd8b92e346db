// Package offload decides when values move to the disk tier, and how many. The keyspace's CLOCK hand chooses which.
//
// A background worker offloads values in batches while a Share is above the high watermark, 90% of its limit, so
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
	"sigrun/internal/sys/offheap"
	"sigrun/internal/telemetry/stats"
)

// Options holds the dependencies of an Offloader. All are required.
type Options struct {
	Keyspace *keyspace.Keyspace // Keyspace must have a configured tier.
	Store    *tier.Store        // Store is the file of that tier.
	Clock    clock.Clock        // Clock times the periodic work of Check. Backoff and pacing use the real clock.
	Host     *stats.Host        // Host receives the tier's state for INFO.
	Logf     logs.Func
}

// Offloader moves the values of a keyspace to its tier. It is safe for concurrent use.
type Offloader struct {
	opt    Options
	tier   *keyspace.Tier
	shares atomic.Pointer[[]*Share]

	commands   atomic.Uint64 // the server's command count at the last Check
	writeState atomic.Uint32 // the stats.TierState that resulted from the worker's last write
	rotatedAt  clock.Mono    // when Check last rotated the read latency histogram, by opt.Clock.Mono
	progress   event.Signal  // the worker fires progress after each step

	wake    event.Wakeup
	ctx     context.Context // Stop and Close cancel ctx
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// Limits is what the server allows one Share, in bytes.
type Limits struct {
	MaxMemory int64   // 0 if there is no limit
	Goal      int64   // the present limit, less the bytes that waiting writes have reserved
	Used      int64   // what counts towards MaxMemory
	DiskPart  float64 // the fraction of the tier that the Share may fill
}

// Share moves the values under one limit, with a hand and a part of the disk of its own. It is safe for concurrent use.
type Share struct {
	*Offloader
	keys   *keyspace.Share
	limits func() Limits
	hand   *keyspace.Hand

	periodStart clock.Atomic[clock.Mono] // when the current read period began, by opt.Clock.Mono
	repacking   repacking
	scans       // only the worker uses them
}

// New returns an Offloader that does nothing until Configure and Start.
func New(opt Options) *Offloader {
	o := &Offloader{opt: opt, tier: opt.Keyspace.Tier, wake: event.NewWakeup()}
	o.ctx, o.cancel = context.WithCancel(context.Background())
	return o
}

// NewShare returns the Share for keys. limits must be safe for concurrent use.
func (o *Offloader) NewShare(keys *keyspace.Share, limits func() Limits) *Share {
	s := &Share{Offloader: o, keys: keys, limits: limits, hand: keyspace.NewHand(keys)}
	s.nextReadPeriod()
	return s
}

// Configure says which Shares there are. o may be nil.
func (o *Offloader) Configure(shares []*Share) {
	if o != nil {
		o.shares.Store(&shares)
	}
}

// Start begins the background work. The caller must close o.
func (o *Offloader) Start() {
	ks := o.opt.Keyspace
	workerLock := ks.NewWorkerLock()
	w := &worker{Offloader: o, workerLock: workerLock, tx: ks.NewTxn(workerLock, nil)}
	o.running.Go(w.run)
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
func (s *Share) measure() measurements {
	l := s.limits()
	maxMemory := cmp.Or(l.MaxMemory, math.MaxInt64/2)
	return measurements{
		maxMemory:  maxMemory,
		reserved:   maxMemory - cmp.Or(l.Goal, maxMemory),
		used:       l.Used,
		fixed:      s.keys.Tier.Fixed.Load(),
		keys:       s.hand.Keys(),
		diskFree:   s.diskFree(l.DiskPart),
		writeState: stats.TierState(s.writeState.Load()),
	}
}

func (s *Share) diskFree(part float64) int64 {
	free := s.opt.Store.Room()
	if part == 1 {
		return free
	}
	return min(free, s.unusedOf(part))
}

func (s *Share) unusedOf(part float64) int64 {
	return int64(part*float64(s.opt.Store.Capacity())) - s.keys.Total().Load(offheap.Cold)
}

// publish re-estimates the memory that cannot be offloaded, and passes the policy's decisions to the keyspace.
func (s *Share) publish() measurements {
	m := s.measure()
	m.fixed = max(m.used-s.hand.Movable(), 0)
	budget := m.recallBudget()
	if s.tier.Settings().Always {
		budget = 0
	}
	s.keys.Tier.Fixed.Store(m.fixed)
	s.keys.Tier.SetBypass(m.bypassMemory())
	s.keys.Tier.SetRecallBudget(budget)
	return m
}

// publishAll publishes all Shares, and their sums for INFO. That shows the state of the first one that is not well.
func (o *Offloader) publishAll() {
	fixed, state := int64(0), stats.TierOK
	for _, s := range *o.shares.Load() {
		m := s.publish()
		fixed += m.fixed
		if state == stats.TierOK && (m.keys > 0 || m.writeState != stats.TierOK || !o.opt.Keyspace.Split()) {
			state = m.state()
		}
	}
	o.tier.SetFixed(fixed)
	o.opt.Host.Tier.SetState(state)
}

// BatchSize is how many bytes the worker moves at a time. Writers may exceed maxmemory by as much before they wait.
// Otherwise the worker would have to write tiny batches when the tier is nearly full.
func (s *Share) BatchSize() int64 { return s.measure().batchSize() }

// Available is how many more bytes the worker can move to the tier. The server evicts keys or refuses writes only if
// memory use exceeds maxmemory by more than that. Evicting a cold key raises the result.
func (s *Share) Available() int64 { return s.measure().available() }

// Overfull reports whether s holds more than its part of the tier.
func (s *Share) Overfull() bool { return s.measure().diskFree < 0 }

// FitsInto reports whether what s has in the tier is at most that fraction of it.
func (s *Share) FitsInto(part float64) bool { return s.unusedOf(part) >= 0 }

// SparedBytes returns the value for keyspace.Evictor.SparedBytes, or 0 if s is nil.
func (s *Share) SparedBytes() int64 {
	if s == nil || s.tier.Settings().Always {
		return 0
	}
	return s.measure().sparedBytes()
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
func (s *Share) MakeRoom(tx *keyspace.Txn) {
	for {
		progress := s.Progress()
		m := s.measure()
		m.used += s.keys.Unpublished(tx)
		if m.used > m.maxMemory {
			s.opt.Store.Extend(m.batchSize())
			m.diskFree = s.measure().diskFree
		}
		takesMore := m.writeState == stats.TierOK && m.diskFree >= m.batchSize()
		if m.excess() <= 0 || !takesMore {
			return
		}
		s.Wake()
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
	for _, s := range *o.shares.Load() {
		if now.Sub(s.periodStart.Load()) >= maxReadPeriod {
			s.nextReadPeriod()
		}
	}
	if now.Sub(o.rotatedAt) >= latencyWindow {
		o.rotatedAt = now
		o.opt.Host.Tier.Rotate()
	}
	o.publishAll()
	o.Wake()
}

// latencyWindow is the least time for which a disk read counts in the latencies of INFO.
const latencyWindow = time.Minute

// maxReadPeriod is the longest time between two calls of nextReadPeriod.
const maxReadPeriod = 30 * time.Second

// nextReadPeriod starts a read period. The keyspace recalls a cold value that is read twice within two periods. Each
// lap of the CLOCK hand starts a period, since a value that is read less often would go cold before its next read.
func (s *Share) nextReadPeriod() {
	s.periodStart.Store(s.opt.Clock.Mono())
	s.keys.Tier.NextPeriod()
}
