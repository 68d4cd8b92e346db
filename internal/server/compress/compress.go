// Package compress decides when values are compressed, and how much time that may take. A batch does the work
// (batch.go), also on the nodes of long lists and streams (nodes.go).
//
// One goroutine compresses idle values in the background, with a bounded share of a core (background.go). A client can
// write faster than that. So at maxmemory the writers compress too, in the time that they would otherwise spend on
// eviction (foreground.go). Both feed the training of dictionaries (trainer.go). Whoever cannot evict waits for a
// search of all keys instead of failing (search.go).
package compress

import (
	"context"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/config"
	"sigrun/internal/memory"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/contain"
	"sigrun/internal/telemetry/stats"
)

// Options of a Compressor.
type Options struct {
	Keyspace   *keyspace.Keyspace
	Config     *config.Store
	Clock      clock.Clock // ages what is known about steady use
	Host       *stats.Host
	Size       func() int64 // the most data that the server can hold
	Panics     *contain.Panics
	OwnProcess bool // allows the Compressor to force a garbage collection
}

// Compressor compresses the values of a keyspace as the setting value-compression says. It is safe for concurrent use.
type Compressor struct {
	opt    Options
	state  *keyspace.Compression
	codec  *codec.Codec
	settle func() // see Start

	limited   atomic.Bool // the data has a limit
	rescuing  atomic.Bool // see Rescue
	calls     atomic.Uint64
	counted   atomic.Int64 // dictionary bytes reported to the memory meter
	batches   sync.Pool
	trainer   trainer
	shares    atomic.Pointer[[]*Share]
	searching atomic.Bool // a search may be running in some Share

	wake    event.Wakeup
	ctx     context.Context // Close cancels ctx
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// Share compresses the values under one limit, in its own time and by its own measurements. It is safe for concurrent
// use.
type Share struct {
	*Compressor
	keys *keyspace.Share

	throttle throttle
	lead     atomic.Pointer[lead]
	search   search
	// retryUntil is the sweep round until which incompressible values are tried again, because there is a new
	// dictionary.
	retryUntil atomic.Uint64

	rounds // only the background worker uses them
}

// NewShare returns the Share for keys, whose Room must be able to measure it by the next call of Configure.
func (c *Compressor) NewShare(keys *keyspace.Share) *Share { return &Share{Compressor: c, keys: keys} }

func (c *Share) usage() memory.Usage { return c.keys.Room.Usage() }

// New returns a Compressor that does nothing until Configure and Start. The keyspace is not in use yet.
func New(o Options) *Compressor {
	c := &Compressor{opt: o, wake: event.NewWakeup()}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.state = &o.Keyspace.Compression
	c.state.Always = o.Config.Bool(config.DebugCompressionAlways)
	c.state.Expansion.Never = c.state.Always
	c.shares.Store(new([]*Share))
	c.codec = &c.state.Codec
	c.codec.Contain = func(encode func()) { o.Panics.Try("compressing a value", encode) }
	c.codec.Sample = func(a codec.Audience, plain []byte, size int) {
		if c.trainer.noteValue(a, plain, size) {
			c.wake.Raise()
		}
	}
	c.trainer.codec, c.trainer.limit = c.codec, o.Size
	c.batches.New = func() any { return new(batch) }
	return c
}

// Configure is called at the start, and whenever a limit or value-compression changes, with all Shares.
func (c *Compressor) Configure(limited bool, shares []*Share) {
	c.limited.Store(limited)
	c.rescuing.Store(false)
	c.state.Expansion.SetIdle(c.idleSeconds())
	for _, s := range *c.shares.Swap(&shares) {
		s.search.moveTo(noSearch)
	}
	for _, s := range shares {
		s.throttle.reset()
	}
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
	c.state.Expansion.SetIdle(c.idleSeconds())
	aged := c.state.Expansion.Age(c.opt.Clock.Mono())
	hasWork, fits := c.codec.Stats.DictionaryBytes.Load() > 0, true
	for _, s := range *c.shares.Load() {
		if aged {
			s.keys.Room.Clear()
		}
		u := s.usage()
		if u.Ample(0) {
			s.throttle.reset()
		}
		hasWork, fits = hasWork || s.task(&u) != nothing, fits && u.Free() >= 0
	}
	if fits {
		c.rescuing.Store(false)
	}
	if hasWork {
		c.wake.Raise()
	}
}

func (c *Compressor) idleSeconds() uint32 {
	return uint32(c.opt.Config.Int(config.ValueCompressionIdle))
}

func (c *Compressor) mode() int64 { return c.opt.Config.Int(config.ValueCompression) }

// Rescue allows compression against the setting, until the data is within its limit. It is for a replay that would fail
// otherwise: turning compression off leaves those values compressed that have no room.
func (c *Compressor) Rescue() { c.rescuing.Store(true) }

// Enabled reports whether values may be compressed when memory is short.
func (c *Compressor) Enabled() bool {
	if c.mode() == config.CompressAuto {
		// By their present size, the first gains would turn compression off again.
		return c.limited.Load() && memory.WorthCompressing(c.opt.Keyspace.Used()+max(c.codec.Stats.Saved(), 0))
	}
	return c.mode() == config.CompressIdle || c.rescuing.Load()
}

// task is a kind of work.
type task uint8

const (
	nothing     task = iota
	expandAll        // decompress everything, because compression was turned off
	compressOld      // recompress only values that keep an old dictionary alive
	compressIdle
	compressAll // compress the values that were used lately too
)

// task returns what the background worker should do at u.
func (c *Share) task(u *memory.Usage) task {
	enabled, frames := c.Enabled(), c.codec.Stats.Frames.Load()
	switch {
	case c.state.Always:
		return nothing
	case c.mode() == config.CompressNothing && frames > 0 && u.Ample(0):
		return expandAll
	case enabled && u.Full() && c.throttle.benefit.good():
		return compressAll
	case enabled && (!u.Ample(0) || c.mode() == config.CompressIdle):
		return compressIdle
	case c.mode() == config.CompressAuto && c.codec.HasOld():
		return compressOld
	}
	return nothing
}

func (c *Share) selectionFor(t task, u *memory.Usage) selection {
	hasNothingElse := c.search.stage.Load() >= takingAll && u.Free() < 0
	return selection{
		plain:       t != compressOld,
		idleSeconds: c.idleSeconds(),
		urgent:      t == compressAll,
		inUse:       t == compressAll && (u.Evicts() && u.Crowded || hasNothingElse),
		retry:       uint64(c.keys.Rounds()) < c.retryUntil.Load(),
	}
}

// compressBatch gathers, encodes and commits one batch. It runs the encoding through unlocked, which may release the
// worker lock meanwhile, and calls between after each value.
func (c *Share) compressBatch(tx *keyspace.Txn, s selection, unlocked func(func()), between func()) tally {
	b := c.batches.Get().(*batch)
	defer c.batches.Put(b)
	b.sweep.Share = c.keys
	b.gather(tx, s)
	if b.tally.gathered == 0 {
		return b.tally
	}
	e := c.codec.Encoder()
	defer c.codec.Return(e)
	// After a panic of zstd, the values without a frame count as incompressible.
	unlocked(func() { c.codec.Contain(func() { b.encode(e, between) }) })
	b.commit(tx)
	c.opt.Host.Cycle.Compress.Stored.Add(int64(b.tally.stored))
	c.opt.Host.Cycle.Compress.Rejected.Add(int64(b.tally.rejected))
	if c.trainer.note(b) {
		c.wake.Raise()
	}
	return b.tally
}

// payoff tracks whether searching for values to compress is worth its time. It keeps a credit in bytes: what recent
// batches have gained, minus a charge for their work. It is safe for concurrent use, but may then lose an update.
type payoff struct{ credit atomic.Int64 }

// A record is worth looking at if that saves visitCost bytes on average. That is a few percent of the smallest keys.
const (
	visitCost = 4
	triedPart = 16 // compressing must save 1/triedPart of the input to be worthwhile
	maxCredit = 256 << 10
)

func (p *payoff) note(t tally, gain int64) {
	cost := visitCost*max(t.visited, 1) + t.gathered/triedPart
	p.credit.Store(min(max(p.credit.Load()+gain-int64(cost), 0), maxCredit))
}

func (p *payoff) good() bool { return p.credit.Load() > 0 }
