// Package copier copies the keys of N primaries to M others while clients write, and keeps the copy up to date. It is
// only a client of both sides, and routes each key by its hash slot.
//
// # How a key gets to the target
//
// Each primary of the source has a worker. The worker poses as a replica, restores the keys of the snapshot on the
// targets, and then reads the stream of effects. It handles an effect in one of two ways:
//
//   - It marks the effect's keys as stale. A moment later it refreshes them: it reads their values from the source with
//     DUMP, and overwrites them on the target. That is always right, and may be repeated, but it costs the size of the
//     whole value.
//   - It replays the effect on the target. That is cheap, but right only if it happens exactly once, and on the same
//     values as on the source. Whenever the worker has a doubt about that, it marks the keys as stale instead.
//
// So no write is ever repeated, whichever server fails. Replay also needs a target that expires no key by itself,
// because the effect that extends a key's life may arrive late. Valkey's import-mode does that.
//
// Where PSYNC is forbidden, a worker has no snapshot, and keyspace events stand in for the stream. Events can be lost,
// and some writes have none. The caller then has to compare both sides, and pass the differences to Refresh.
//
// # Failures
//
// The first failure stops all workers. The caller finds the primaries again, asks FindLoss, and calls Start. That first
// kills the earlier connections to the targets, whose commands may still be on their way. A worker continues its stream
// if the source still has that and no target can have lost a write. Otherwise it deletes its keys on the targets, and
// starts over.
package copier

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

// ErrStartOver is in the error for an effect that the copier cannot follow. Start recovers from it.
var ErrStartOver = errors.New("the copy has to start over")

// Options say what to copy and how.
type Options struct {
	Selection dataset.Selection
	Timeout   time.Duration // how long a server may be silent or make no progress; positive
	Events    bool          // use keyspace events instead of PSYNC
	Replay    bool          // all targets are in import-mode; not with Events
}

// Copier copies from one deployment to another. Its methods may run concurrently, except for Start, Stop and Distrust.
type Copier struct {
	options Options
	workers []*worker
	targets []*deployment.Primary

	ctx     context.Context // ends with the first failure
	stop    context.CancelCauseFunc
	running sync.WaitGroup

	keys, bytes, writes atomic.Int64 // see Stats
	ruleRefusal         atomic.Pointer[error]

	mu      sync.Mutex
	sent    map[string]map[string]int64 // see Sent; by the address of a target
	written map[dbKey]bool              // see Written; nil until Watch
}

// New returns a copier for a target that has none of the selected keys.
func New(o Options) *Copier { return &Copier{options: o} }

// Start begins to copy, or continues after Stop with the primaries as they are now. The work ends with ctx.
func (c *Copier) Start(ctx context.Context, source, target *deployment.Deployment) {
	sameSlots := func(w *worker, primary *deployment.Primary) bool { return *w.source.Slots == *primary.Slots }
	if !slices.EqualFunc(c.workers, source.Primaries, sameSlots) {
		hasWritten := len(c.workers) > 0
		c.workers = nil
		c.keys.Store(0)
		for range source.Primaries {
			c.workers = append(c.workers, &worker{Copier: c, hasWritten: hasWritten, stale: keySet{}})
		}
	}

	c.sent = map[string]map[string]int64{}
	c.ctx, c.stop = context.WithCancelCause(ctx)
	if err := deployment.Each(ctx, target.Primaries, c.killEarlier); err != nil {
		c.stop(err)
	}
	for i, w := range c.workers {
		w.connect(source.Primaries[i], target.Primaries)
		if !keptWrites(c.targets, target.Primaries, w.source) {
			w.position = position{}
		}
		c.running.Go(func() { c.stop(w.run(c.ctx)) })
	}
	c.targets = target.Primaries
}

// Distrust makes the next Start copy some slots again. The copier must be stopped.
func (c *Copier) Distrust(slots *hashslot.SlotSet) {
	for _, w := range c.workers {
		if w.source.Slots.Overlaps(slots) {
			w.position = position{}
		}
	}
}

// keptWrites reports whether the targets of a source still have all writes that they have acknowledged.
func keptWrites(before, now []*deployment.Primary, source *deployment.Primary) bool {
	return slices.EqualFunc(before, now, func(was, is *deployment.Primary) bool {
		return *was.Slots == *is.Slots && (isSame(was, is) || !is.Slots.Overlaps(source.Slots))
	})
}

// isSame reports whether a primary is known to have kept its acknowledged writes.
func isSame(was, is *deployment.Primary) bool {
	return was.Info.Identity() != "" && was.Info.Identity() == is.Info.Identity()
}

// FindLoss returns the address of a primary of the source whose history does not lead to all writes that the targets
// have, or "". The next Start would delete those writes. The copier must be stopped.
func (c *Copier) FindLoss(source *deployment.Deployment) string {
	for _, w := range c.workers {
		for _, p := range source.Primaries {
			isKnown := slices.ContainsFunc(c.workers, func(other *worker) bool { return isSame(other.source, p) })
			// After a promotion or a restart, the second ID is the old one, with the offset at which the two part.
			hasAll := w.reached.ID != "" && p.Info["master_replid2"] == w.reached.ID &&
				p.Info.Int("second_repl_offset") > w.reached.Offset
			if w.hasWritten && !isKnown && !hasAll && p.Slots.Overlaps(w.source.Slots) {
				return p.Addr
			}
		}
	}
	return ""
}

var errStopped = errors.New("the copy has been stopped")

// Stop ends the work, and waits for that.
func (c *Copier) Stop() {
	if c.stop != nil {
		c.stop(errStopped)
		c.running.Wait()
	}
}

// Err returns the failure that has ended the work, or nil.
func (c *Copier) Err() error { return context.Cause(c.ctx) }

// Stats count what a copier has done.
type Stats struct {
	Keys   int64 // keys of the present snapshots that have been copied
	Bytes  int64 // total size of the values that have been copied
	Writes int64 // effects or events for selected keys
	// RuleRefusal is why the target has last refused a compaction rule of a time series, or nil.
	RuleRefusal error
}

// Stats returns the counts so far.
func (c *Copier) Stats() Stats {
	return Stats{c.keys.Load(), c.bytes.Load(), c.writes.Load(), *cmp.Or(c.ruleRefusal.Load(), new(error))}
}

// Sent returns how many commands of each name the copier has sent to a primary of the target since Start. The names are
// in lower case.
func (c *Copier) Sent(addr string) map[string]int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	sent := map[string]int64{}
	for name, count := range c.sent[addr] {
		sent[strings.ToLower(name)] += count
	}
	return sent
}

func (c *Copier) countSent(addr string, commands []remote.Command) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sent[addr] == nil {
		c.sent[addr] = map[string]int64{}
	}
	for _, command := range commands {
		c.sent[addr][command[0]]++
	}
}

// CatchUp returns when the targets have all writes that the sources have acknowledged before the call.
func (c *Copier) CatchUp(ctx context.Context) error {
	return c.askAll(ctx, func(w *worker, ctx context.Context) error {
		if err := w.readToEnd(ctx); err != nil {
			return err
		}
		return w.refreshAll(ctx)
	})
}

func (c *Copier) askAll(ctx context.Context, run func(*worker, context.Context) error) error {
	var results []<-chan error
	for _, w := range c.workers {
		results = append(results, w.ask(func(ctx context.Context) error { return run(w, ctx) }))
	}
	return c.await(ctx, results...)
}

// CatchUpKeys is CatchUp for some keys of one source, in any database. source is an index of its Primaries.
func (c *Copier) CatchUpKeys(ctx context.Context, source int, keys []string) error {
	w := c.workers[source]
	return c.await(ctx, w.ask(func(ctx context.Context) error {
		if err := w.readToEnd(ctx); err != nil {
			return err
		}
		return w.refreshIfStale(ctx, keys)
	}))
}

// Refresh copies keys of one source again, and deletes those on the target that the source lacks.
func (c *Copier) Refresh(ctx context.Context, source, db int, keys []string) error {
	w := c.workers[source]
	return c.await(ctx, w.ask(func(ctx context.Context) error { return w.refresh(ctx, db, keys) }))
}

// await waits for the results of requests. If ctx ends first, the workers still finish them.
func (c *Copier) await(ctx context.Context, results ...<-chan error) error {
	for _, result := range results {
		select {
		case err := <-result:
			if err != nil {
				c.stop(err)
				return c.Err() // the first failure, which may have caused this one
			}
		case <-c.ctx.Done():
			return c.Err()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
