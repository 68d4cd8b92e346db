// Package defrag returns memory to the system after data has been deleted. It decides when
// to work and how hard; packages keyspace and offheap do the work.
//
// Deleted data leaves two kinds of fragmentation. Slack is the free blocks in slabs that are still in use.
// Defragmentation turns it into idle pages, which hold no block but are still resident. Scavenging returns those to the
// system.
package defrag

import (
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/config"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
	"sigrun/internal/telemetry/stats"
)

// Reclaimer defragments and scavenges a keyspace on a goroutine of its own. Its methods are
// safe for concurrent use and, except for Close and those of assist.go, do not block.
type Reclaimer struct {
	ks    *keyspace.Keyspace
	cfg   *config.Store
	stats *stats.Reclaim
	limit func() int64

	check, purge event.Wakeup
	quit         chan struct{}
	running      sync.WaitGroup
	settle       atomic.Bool

	mu     sync.Mutex
	purges []func() // to be called after the next purge

	assists assists

	// Only the Reclaimer's goroutine uses the fields below.
	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
	churn      churn
	slack      slackPolicy
	idle       idlePolicy
	pacer      thread.Pacer
	percent    int64         // the percentage of a core that the current work may use
	purging    bool          // the present work is a purge, which ignores the settings
	resumed    clock.Mono    // the end of the last pause
	worked     time.Duration // time worked since the end of the last cycle
}

// fullSpeed is the percentage of a core for work that cannot wait.
const fullSpeed = 100

// sliceBlocks is how many blocks one defragmentation step may visit. That takes on the order of ten microseconds.
const sliceBlocks = 96

// New returns a Reclaimer that uses the settings in cfg and counts its work in counts. limit returns how many bytes of
// fragmentation the server tolerates at the moment. The caller holds no worker lock.
func New(ks *keyspace.Keyspace, cfg *config.Store, counts *stats.Reclaim, limit func() int64) *Reclaimer {
	r := &Reclaimer{
		ks: ks, cfg: cfg, stats: counts, limit: limit, workerLock: ks.NewWorkerLock(),
		check: event.NewWakeup(), purge: event.NewWakeup(), quit: make(chan struct{}),
	}
	r.tx = ks.NewTxn(r.workerLock, nil)
	return r
}

// Start begins the background work.
func (r *Reclaimer) Start() { r.running.Go(r.run) }

// Close ends the work after the present slice. Call it once, before closing the keyspace.
func (r *Reclaimer) Close() {
	close(r.quit)
	r.running.Wait()
}

// Check starts work if there is enough waste. Call it at least once a second.
func (r *Reclaimer) Check() { r.check.Raise() }

// Settle says that the data has shrunk for good, so that the next Check returns all idle pages.
func (r *Reclaimer) Settle() { r.settle.Store(true) }

// Purge reclaims all that it can, at full speed and whatever the settings say. Then it calls
// done on the Reclaimer's goroutine, unless Close came first.
func (r *Reclaimer) Purge(done func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.purges = append(r.purges, done)
	r.purge.Raise()
}

func (r *Reclaimer) run() {
	for {
		select {
		case <-r.quit:
			return
		case <-r.purge:
			r.purgeNow()
		case <-r.check:
			r.reclaimDue()
		}
	}
}

func (r *Reclaimer) usage() usage {
	return usage{used: r.ks.Used(), slack: r.ks.Slack(), idle: r.ks.Space().Idle(), limit: r.limit(),
		snapshotting: r.ks.Snapshotting()}
}

// reclaimDue defragments and returns idle pages to the OS, as far as slackPolicy and idlePolicy call for it.
func (r *Reclaimer) reclaimDue() {
	u := r.usage()
	set := settingsOf(r.cfg).adjustedFor(u)
	if r.churn.changing(u.used) {
		set.ignoreBytes = set.ignoreWhileChanging
	}
	r.percent = r.slack.effort(u, set)
	if r.percent > 0 {
		r.defragment()
		r.idle.defragmented = true
	}
	if r.settle.Swap(false) {
		r.idle.defragmented = true
	}
	r.percent = set.maxPercent
	r.scavenge(r.idle.due(r.usage(), clock.Real.Mono()))
}

func (r *Reclaimer) purgeNow() {
	r.mu.Lock()
	waiting := r.purges
	r.purges = nil
	r.mu.Unlock()
	r.percent, r.purging = fullSpeed, true
	defer func() { r.purging = false }()
	// Monitoring tools purge often, so a pass over all keys has to be worth it.
	for pass := 0; pass < 2 && r.usage().slack > r.usage().used/purgePart; pass++ {
		r.defragment()
	}
	r.scavenge(r.ks.Space().Idle())
	for _, done := range waiting {
		done()
	}
}

// purgePart sets when a purge defragments: only if slack exceeds 1/purgePart of the bytes in use.
const purgePart = 32

// defragment makes one pass over the keyspace, unless it is interrupted.
func (r *Reclaimer) defragment() {
	r.resumed = clock.Real.Mono()
	r.stats.BeginPass(r.resumed)
	defer func() { r.stats.EndPass(clock.Real.Mono()) }()
	before := r.usage()
	var pass keyspace.Compaction
	for !r.interrupted() {
		r.stats.Percent.Store(r.percent)
		if r.step(&pass) {
			r.slack.passed(before, pass.Mover.Gained, pass.Skipped)
			return
		}
		cycleEnded := r.pause()
		if cycleEnded && !r.purging {
			// More may have been deleted since the pass began, and settings may have changed.
			u := r.usage()
			set := settingsOf(r.cfg).adjustedFor(u)
			if !set.enabled {
				return
			}
			r.percent = min(max(r.percent, r.slack.effort(u, set)), set.maxPercent)
		}
	}
}

func (r *Reclaimer) step(pass *keyspace.Compaction) (done bool) {
	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	r.resumed = clock.Real.Mono() // waiting for the worker lock does not count as work
	before := *pass
	done = pass.Step(r.tx, sliceBlocks)
	r.count(&before, pass)
	return done
}

// count adds the work of one slice to the statistics.
func (r *Reclaimer) count(before, pass *keyspace.Compaction) {
	r.stats.Hits.Add(pass.Mover.Moved - before.Mover.Moved)
	r.stats.Misses.Add(pass.Mover.Stayed - before.Mover.Stayed)
	r.stats.KeyHits.Add(pass.KeysMoved - before.KeysMoved)
	r.stats.KeyMisses.Add(pass.KeysStayed - before.KeysStayed)
}

// scavenge returns about n bytes of idle pages to the system.
func (r *Reclaimer) scavenge(n int64) {
	r.resumed = clock.Real.Mono()
	r.stats.Scavenged.Add(r.ks.Space().Scavenge(func(returned int64) bool {
		if returned > 0 {
			r.pause()
		}
		return returned < n && !r.interrupted()
	}))
}

// interrupted reports whether the present work has to make way for Close or a purge.
func (r *Reclaimer) interrupted() bool {
	select {
	case <-r.quit:
		return true
	default:
		return !r.purging && len(r.purge) > 0
	}
}

// maxRest caps the sleep between two cycles, because the work before it can seem very long on a stalled machine.
const maxRest = 100 * time.Millisecond

// pause is called between two steps. After active-defrag-cycle-us of work it ends the cycle, and sleeps long enough to
// use only r.percent of a core.
func (r *Reclaimer) pause() (cycleEnded bool) {
	r.worked += clock.Real.Mono().Sub(r.resumed)
	cycleEnded = r.worked >= time.Duration(r.cfg.Int(config.ActiveDefragCycleUS))*time.Microsecond
	mayRest := r.percent < fullSpeed && !r.interrupted()
	if cycleEnded && mayRest {
		clock.Sleep(min(r.worked*time.Duration(fullSpeed-r.percent)/time.Duration(r.percent), maxRest))
	} else {
		r.pacer.Yield()
	}
	if cycleEnded {
		r.worked = 0
	}
	r.resumed = clock.Real.Mono()
	return cycleEnded
}
