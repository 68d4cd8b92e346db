// Package compress decides when values are compressed, and how much time that may take. A batch does the work
// (batch.go), also on the nodes of long lists and streams (nodes.go).
//
// One goroutine compresses idle values in the background, with a bounded share of a core (background.go). A client can
// write faster than that. So at maxmemory the writers compress too, in the time that they would otherwise spend on
// eviction (foreground.go). Both feed the training of dictionaries (trainer.go).
package compress

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/config"
	"sigrun/internal/memory"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/contain"
	"sigrun/internal/telemetry/stats"
)

// Options of a Compressor.
type Options struct {
	Keyspace   *keyspace.Keyspace
	Config     *config.Store
	Clock      clock.Clock // times how long hot values stay uncompressed
	Host       *stats.Host
	Limiter    *memory.Limiter
	Panics     *contain.Panics
	OwnProcess bool // allows the Compressor to force a garbage collection
}

// Compressor compresses the values of a keyspace as the setting value-compression says. It is safe for concurrent use.
type Compressor struct {
	opt    Options
	state  *keyspace.Compression
	codec  *codec.Codec
	settle func() // see Start

	maxMemory atomic.Int64 // 0 for none
	calls     atomic.Uint64
	// renewAt is when hot values lose their protection from compression, by opt.Clock.Mono.
	renewAt  clock.Atomic[clock.Mono]
	counted  atomic.Int64 // dictionary bytes reported to the memory meter
	batches  sync.Pool
	trainer  trainer
	throttle throttle

	wake    event.Wakeup
	ctx     context.Context // Close cancels ctx
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// New returns a Compressor that does nothing until Configure and Start. The keyspace is not in use yet.
func New(o Options) *Compressor {
	c := &Compressor{opt: o, wake: event.NewWakeup()}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.state = &o.Keyspace.Compression
	c.state.Always = o.Config.Bool(config.DebugCompressionAlways)
	c.codec = &c.state.Codec
	c.codec.Contain = func(encode func()) { o.Panics.Try("compressing a value", encode) }
	c.codec.Sample = func(a codec.Audience, plain []byte, size int) {
		if c.trainer.noteValue(a, plain, size) {
			c.wake.Raise()
		}
	}
	c.trainer.codec, c.trainer.limit = c.codec, c.limit
	c.batches.New = func() any { return new(batch) }
	return c
}

// Configure is called at the start, and whenever maxmemory or value-compression changes.
func (c *Compressor) Configure(maxMemory int64) {
	c.maxMemory.Store(maxMemory)
	c.state.Expansion.Allow(0, 0) // until the next Check, which knows the new limit
	c.renewAt.Store(0)
	c.throttle.reset()
	c.throttle.lowest.Store(math.MaxInt64)
}

// Start begins the background work. Call it before any data is loaded. settle is called when compression has freed
// memory and is finished, and must not block.
func (c *Compressor) Start(settle func()) {
	c.settle = settle
	c.running.Go((&worker{Compressor: c}).run)
}

// Close ends the background work after the present batch. Call it once, before closing the keyspace.
func (c *Compressor) Close() {
	c.cancel()
	c.running.Wait()
}

// Check starts work if there is any. Call it at least once a second, with the number of commands so far. It does not
// block.
func (c *Compressor) Check(calls uint64) {
	c.calls.Store(calls)
	used, limit := c.used(), c.limit()
	c.throttle.observe(used)
	if used < limit-limit/nearPart {
		c.throttle.reset()
	}
	c.allowExpansion(used, limit)
	if c.task(used) != nothing || c.codec.Stats.DictionaryBytes.Load() > 0 {
		c.wake.Raise()
	}
}

// protectionTime is how long a value that was decompressed on access is exempt from compression when memory is short.
// If it is still hot afterwards, a few reads decompress it again.
const protectionTime = 10 * time.Second

// allowExpansion sets how much memory reads may use to keep values decompressed until the next Check. Hot values may
// use the free memory. A cache also evicts keys for them, but only up to the expansion policy's reserve.
func (c *Compressor) allowExpansion(used, limit int64) {
	if c.state.Always {
		return
	}
	policy := &c.state.Expansion
	if now := c.opt.Clock.Mono(); now >= c.renewAt.Load() {
		c.renewAt.Store(now.Add(protectionTime))
		policy.Renew(max(limit/fullPart, codec.MaxLength))
	}
	often := limit - limit/roomyPart - used
	hot := limit - limit/fullPart - used - max(often, 0)
	isCache := c.opt.Keyspace.Policy() != eviction.NoEviction
	policy.Allow(often, max(hot, min(policy.Reserve(), (limit-used)/2)))
	policy.AllowEvictions(isCache && used-c.opt.Limiter.Overshoot(limit) <= limit)
}

// These are thresholds for the free memory, as divisors of the memory limit.
const (
	roomyPart = 4  // over 1/4 free: frequently read values are decompressed
	nearPart  = 5  // under 1/5 free: auto mode compresses idle values
	fullPart  = 32 // under 1/32 free: values in use are compressed too
)

// leastData is the keyspace size, in bytes, below which auto mode compresses nothing. The compressor would use more
// memory than it saves.
const leastData = 4 << 20

func (c *Compressor) mode() int64 { return c.opt.Config.Int(config.ValueCompression) }

func (c *Compressor) used() int64 { return c.opt.Host.Meter.Limited() }

// limit is the number of bytes within which the server should stay: maxmemory, or else most of the machine.
func (c *Compressor) limit() int64 {
	if limit := c.maxMemory.Load(); limit > 0 {
		return limit
	}
	if total := c.opt.Host.Machine.TotalMemory; total > 0 {
		return total / 4 * 3
	}
	return math.MaxInt64
}

// enabled reports whether values may be compressed when memory is short.
func (c *Compressor) enabled() bool {
	if c.mode() == config.CompressAuto {
		return c.maxMemory.Load() > 0 && c.opt.Keyspace.Used() >= leastData
	}
	return c.mode() == config.CompressIdle
}

// task is a kind of work.
type task uint8

const (
	nothing     task = iota
	expandAll        // decompress everything, because compression was turned off
	compressOld      // recompress only values that keep an old dictionary alive
	compressIdle
	compressAll // compress every value that is not hot
)

// task returns what the background worker should do when memory use is used bytes.
func (c *Compressor) task(used int64) task {
	limit, enabled, frames := c.limit(), c.enabled(), c.codec.Stats.Frames.Load()
	switch {
	case c.state.Always:
		return nothing
	case c.mode() == config.CompressNothing && frames > 0 && used < limit-limit/roomyPart:
		return expandAll
	case enabled && used > limit-limit/fullPart && c.throttle.benefit.good():
		return compressAll
	case enabled && (used > limit-limit/nearPart || c.mode() == config.CompressIdle):
		return compressIdle
	case c.mode() == config.CompressAuto && c.codec.HasOld():
		return compressOld
	}
	return nothing
}

func (c *Compressor) selectionFor(t task) selection {
	return selection{
		plain:       t != compressOld,
		idleSeconds: uint32(c.opt.Config.Int(config.ValueCompressionIdle)),
		urgent:      t == compressAll,
		retry:       uint64(c.state.Rounds()) < c.trainer.retryUntil.Load(),
	}
}

// compressBatch gathers, encodes and commits one batch. It runs the encoding through unlocked, which may release the
// worker lock meanwhile.
func (c *Compressor) compressBatch(tx *keyspace.Txn, t task, unlocked func(func())) tally {
	b := c.batches.Get().(*batch)
	defer c.batches.Put(b)
	b.gather(tx, c.selectionFor(t))
	if b.tally.gathered == 0 {
		return b.tally
	}
	e := c.codec.Encoder()
	defer c.codec.Return(e)
	// After a panic of zstd, the values without a frame count as incompressible.
	unlocked(func() { c.codec.Contain(func() { b.encode(e) }) })
	b.commit(tx)
	c.opt.Host.Cycle.Compress.Stored.Add(int64(b.tally.stored))
	c.opt.Host.Cycle.Compress.Rejected.Add(int64(b.tally.rejected))
	if c.trainer.note(b) {
		c.wake.Raise()
	}
	return b.tally
}

// payoff tracks whether searching for values to compress is worth its time. It keeps a credit in bytes: what recent
// batches have saved, minus a charge for their work. It is safe for concurrent use, but may then lose an update.
type payoff struct{ credit atomic.Int64 }

// A record is worth looking at if that saves visitCost bytes on average. That is a few percent of the smallest keys.
const (
	visitCost = 4
	triedPart = 16 // compressing must save 1/triedPart of the input to be worthwhile
	maxCredit = 256 << 10
)

func (p *payoff) note(t tally) {
	cost := visitCost*max(t.visited, 1) + t.gathered/triedPart
	p.credit.Store(min(max(p.credit.Load()+t.saved-int64(cost), 0), maxCredit))
}

func (p *payoff) good() bool { return p.credit.Load() > 0 }
