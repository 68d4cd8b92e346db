package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate/copier"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/verify"
)

const (
	// maxRecoveries is how often in a row a copy may be interrupted before it has been compared.
	maxRecoveries = 5
	// recheckPeriod is how often the primaries and definitions are checked while the user decides.
	recheckPeriod = 2 * time.Second
	// importMode keeps a primary from expiring and evicting keys.
	importMode = "import-mode"
)

// liveCopy is the method that uses package copier. It prepares the servers, copies what is not a key, and recovers
// from failovers. Its proof shows that the copy is complete.
type liveCopy struct {
	*job
	copier *copier.Copier
	proof
	scans     bool // the method is byScan
	byPasses  bool // the proof is a scanProof
	replays   bool // the targets are in import-mode
	mustClear bool // the target has data that the copy replaces

	nextRecheck clock.Mono
	// indexChanged says that copyDefinitions has changed an index since the last comparison of the keys. An index that
	// has been dropped on the target, or has expired there, may have taken its documents along.
	indexChanged bool
}

// proof shows that a running copier has brought everything over.
type proof interface {
	prepare(context.Context) error     // comes before each start of the copier
	check(context.Context) error       // fails if the proof no longer holds; both sides have just been rechecked
	compareCopy(context.Context) error // compares the data while clients write
	conclude(context.Context) error    // see method
	beforeFence(context.Context) error // does what can be done while clients still write
	behindFence(context.Context) error // completes the copy once writes have stopped
	summary() string
}

func newLiveCopy(j *job, report *Report) *liveCopy {
	c := &liveCopy{job: j, scans: report.Method == byScan, mustClear: report.replaces}
	c.byPasses = c.scans || j.target.any(hidesStatistics)
	c.replays = !c.byPasses && j.canImport()
	o := j.options
	c.copier = copier.New(copier.Options{
		Selection: o.Selection, Timeout: o.Timeout, Events: c.scans, Replay: c.replays,
	})
	c.proof = &streamProof{liveCopy: c}
	if c.byPasses {
		c.proof = &scanProof{liveCopy: c}
	}
	return c
}

// canImport reports whether the target can be put into import-mode. That would harm any other keys that it serves.
func (j *job) canImport() bool {
	lacksMode := func(s *serverFacts) bool { return s.noConfig != nil || s.setting(importMode) == "" }
	return !j.target.any(lacksMode) && j.options.Selection.IsAll()
}

func (c *liveCopy) stop() error {
	c.copier.Stop()
	return nil
}

func (c *liveCopy) copy(ctx context.Context) error { return c.recover(ctx, c.start(ctx)) }

// start starts or continues the copier, and waits until the copy has been compared.
func (c *liveCopy) start(ctx context.Context) error {
	if err := c.prepareServers(ctx); err != nil {
		return err
	}
	if c.mustClear {
		if err := deployment.Each(ctx, c.target.primaries, c.clear); err != nil {
			return err
		}
		c.mustClear = false
	}
	// The definitions come first, so that the target indexes the keys as they arrive.
	if _, err := c.copyDefinitions(ctx, Copying); err != nil {
		return err
	}
	if err := c.proof.prepare(ctx); err != nil {
		return err
	}
	c.close()
	c.copier.Start(context.WithoutCancel(ctx), c.source.found, c.target.found) // it may have to watch after a cutover
	if !c.scans {
		if err := c.awaitSnapshots(ctx); err != nil {
			return err
		}
	}
	return c.proof.compareCopy(ctx)
}

// awaitSnapshots waits until the copier has caught up, and shows its progress.
func (c *liveCopy) awaitSnapshots(ctx context.Context) error {
	c.say(Copying, "Copying the snapshots of %s.", listAddrs(c.source.leaders()))
	began, total := clock.Real.Mono(), c.source.sum(c.options.Selection.MaxKeys)
	copied := func() report.Progress {
		stats := c.copier.Stats()
		return report.Progress{Keys: stats.Keys, TotalKeys: total, Bytes: stats.Bytes}
	}
	if err := c.meter(Copying).Watch(copied, func() error { return c.copier.CatchUp(ctx) }); err != nil {
		return err
	}
	took := clock.Real.Mono().Sub(began).Round(time.Millisecond)
	c.say(Copying, "The target has the data after %v, and follows new writes.", took)
	return nil
}

// prepareServers changes the settings that the copy needs. They are restored at the end of the run.
func (c *liveCopy) prepareServers(ctx context.Context) error {
	for _, p := range c.source.primaries {
		p.search.Thorough = p.noPsync == nil && c.takesWholeSource()
		if err := c.prepareSource(ctx, p); err != nil && !remote.Refused(err) { // the copy works without
			return err
		}
	}
	if !c.replays {
		return nil
	}
	for _, p := range c.target.primaries {
		if p.setting(importMode) != "yes" { // so it may have expired keys too early
			c.copier.Distrust(p.slots)
		}
		if err := p.changes.set(ctx, setting{importMode, "yes"}); err != nil {
			return err
		}
	}
	return nil
}

func (c *liveCopy) prepareSource(ctx context.Context, p *server) error {
	if !c.scans {
		return p.changes.set(ctx, setting{"repl-diskless-sync-delay", "0"}) // no other replica is about to come
	}
	// Any choice but "off" belongs to an application. Where CONFIG is forbidden, events may be on already.
	const name = "notify-keyspace-events"
	classes, err := p.Do(ctx, "CONFIG", "GET", name)
	if err != nil || classes.At(1).Text != "" {
		return err
	}
	return p.changes.set(ctx, setting{name, "AE"}) // as CONFIG GET spells it
}

// clear deletes the keys that the copy replaces on a primary of the target.
func (c *liveCopy) clear(ctx context.Context, _ int, p *server) error {
	if keys := c.options.Selection; keys.IsAll() && !hasPatterns(keys) {
		_, err := p.Do(ctx, "FLUSHALL", "SYNC") // the new data needs the memory
		if !remote.Refused(err) {
			return err
		}
	}
	return copier.DeleteKeys(ctx, p.Conn, c.options.Selection, hashslot.All())
}

var interruptions = []error{copier.ErrStartOver, deployment.ErrChanged, errCompareAgain}

// isInterruption reports whether the copy can go on after err, once both sides have their primaries.
func isInterruption(err error) bool {
	isCause := func(cause error) bool { return errors.Is(err, cause) }
	return remote.MayBeFailover(err) || slices.ContainsFunc(interruptions, isCause)
}

// recover continues the copy after an interruption, and returns any other error.
func (c *liveCopy) recover(ctx context.Context, err error) error {
	for range maxRecoveries {
		if ctx.Err() != nil || !isInterruption(err) {
			break
		}
		c.say(Copying, "The copy was interrupted: %v", err)
		c.copier.Stop()
		if err := inTurn(ctx, c.source.awaitPrimaries, c.target.awaitPrimaries); err != nil {
			return err
		}
		if addr := c.copier.FindLoss(c.source.found); addr != "" {
			what := addr + " has restarted or taken over, and cannot show that it has all writes"
			if err := c.reportLoss(what); err != nil {
				return err
			}
		}
		c.say(Copying, "Continuing with %s.", listAddrs(c.source.leaders()))
		err = c.start(ctx)
	}
	return err
}

// lossGap is the name of the gap for a source that may have lost writes.
const lossGap = "lost-writes"

func (j *job) reportLoss(what string) error {
	return j.reportGaps(Copying, verify.Gaps{lossGap: what + ". The target may hold their last copy, " +
		"which following the source would delete."})
}

// keepUp notices a failure of the copier, and a failover that has left the old primary reachable.
func (c *liveCopy) keepUp(ctx context.Context) error {
	err := c.copier.Err()
	if now := clock.Real.Mono(); err == nil && now >= c.nextRecheck {
		c.nextRecheck = now.Add(recheckPeriod)
		err = c.refreshAndRecheck(ctx, Copying)
		c.close()
	}
	return c.recover(ctx, err)
}

// refreshAndRecheck copies the definitions that have changed, and makes sure that the primaries are still the same.
func (c *liveCopy) refreshAndRecheck(ctx context.Context, step Step) error {
	if _, err := c.copyDefinitions(ctx, step); err != nil {
		return err
	}
	return c.recheck(ctx)
}

func (c *liveCopy) recheck(ctx context.Context) error {
	err := deployment.Each(ctx, c.sides(), func(ctx context.Context, _ int, s *side) error { return s.recheck(ctx) })
	if err != nil {
		return err
	}
	if err := c.proof.check(ctx); err != nil {
		return err
	}
	gaps := verify.Gaps{}
	c.findOtherDatabases(gaps)
	for i, p := range c.target.found.Primaries { // the keys may be the copy's, or those of other applications
		if evicted := c.options.Selection.Evictions(c.target.primaries[i].info, p.Info); evicted > 0 {
			pool := c.options.Selection.Pool(p.Addr, p.Info)
			gaps["evictions"] = fmt.Sprintf("%s has evicted %d keys. Raise its %s.", pool.Name, evicted, pool.Setting)
		}
	}
	return c.reportGaps(Copying, gaps)
}

// cutOver tries again after a failover, which leaves the source in charge.
func (c *liveCopy) cutOver(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		err := c.tryCutOver(ctx)
		if err == nil && c.canFence() {
			return c.stop()
		}
		if err == nil || attempt == maxRecoveries {
			return err
		}
		if err := c.recover(ctx, err); err != nil {
			return err
		}
	}
}

func (c *liveCopy) tryCutOver(ctx context.Context) (err error) {
	if !c.canFence() && c.writers == nil { // the user has stopped the writers
		if c.writers, err = watchWriters(ctx, c); err != nil {
			return err
		}
	}
	if err := c.refreshAndRecheck(ctx, CuttingOver); err != nil {
		return err
	}
	// The last of these keeps the pause short.
	if err := inTurn(ctx, c.prepareCutOver, c.proof.beforeFence, c.copier.CatchUp); err != nil {
		return err
	}
	standbys, err := c.awaitStandbys(ctx, c.target.found.Standbys)
	if err != nil {
		return err
	}
	if c.writers != nil {
		return c.complete(ctx, c.writers.awaitSilence, standbys)
	}
	return c.fenced(ctx, func() error {
		if c.byPasses {
			return c.complete(ctx, c.proof.behindFence, standbys)
		}
		tooSlow := errors.New("the target did not catch up within --max-pause")
		limited, cancel := context.WithTimeoutCause(ctx, c.options.MaxPause, tooSlow)
		defer cancel()
		return c.complete(limited, c.proof.behindFence, standbys)
	})
}

// complete calls copyRest, and makes the target and these standbys of it ready for clients.
func (c *liveCopy) complete(ctx context.Context, copyRest task, standbys []client.Endpoint) error {
	if err := copyRest(ctx); err != nil {
		return err
	}
	if _, err := c.awaitStandbys(ctx, standbys); err != nil {
		return err
	}
	if err := c.refreshAndRecheck(ctx, CuttingOver); err != nil {
		return err
	}
	if err := c.copier.Hold(ctx); err != nil || !c.replays {
		return err
	}
	// Also if a run without a state file has set it.
	return deployment.Each(ctx, c.target.primaries, func(ctx context.Context, _ int, p *server) error {
		_, err := p.Do(ctx, "CONFIG", "SET", importMode, "no")
		return err
	})
}

// copyDefinitions gives each primary of the target the function libraries and search definitions of the source. It
// reports the gaps, and returns how many indexes and dictionaries it has changed.
func (c *liveCopy) copyDefinitions(ctx context.Context, step Step) (changed int, err error) {
	if !c.takesWholeSource() {
		return 0, nil
	}
	gaps := verify.Gaps{}
	functions := copyFunctions
	if c.options.WholeSource {
		functions = findMissingFunctions
	}
	from := c.source.primaries[0] // all must have the same, which the comparison checks
	for _, to := range c.target.primaries {
		if err := functions(ctx, from.Conn, to.Conn, gaps); err != nil {
			return 0, err
		}
		comparison, err := c.indexMove().Compare(ctx, from.search, to.search, c.options.accepts)
		if err != nil {
			return 0, err
		}
		c.indexChanged = c.indexChanged || comparison.IndexDiffers()
		copied, err := comparison.Copy(ctx, to.Conn)
		if err != nil {
			return 0, err
		}
		changed = max(changed, copied)
		maps.Copy(gaps, comparison.Gaps)
	}
	if changed > 0 {
		c.say(step, "Copied %d search indexes and dictionaries.", changed)
	}
	return changed, c.reportGaps(step, gaps)
}
