package migrate

import (
	"context"
	"maps"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// tryTarget offers the source's keys and function libraries to the target, and stores nothing there. A fenced target
// would refuse all of them, so tryTarget lifts its fence.
func (c *checker) tryTarget(ctx context.Context) error {
	if c.target.any(isRetired) {
		if c.options.CheckOnly {
			c.warn("The target refuses writes since the last cutover, so its support for each value was not tried.")
			return nil
		}
		c.hasReopened = true // the cutover finds the standbys that do not answer
		if err := c.target.setFence(ctx, c.target.endpoints(), fenceOpen, verify.Gaps{}); err != nil {
			return err
		}
	}
	if c.target.any(func(s *serverFacts) bool { return s.info.IsReplica() }) { // it has the data already
		return nil
	}
	for _, p := range c.pairs() {
		err := c.tryPair(ctx, p)
		c.close()
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *checker) tryPair(ctx context.Context, p pair) error {
	trial := dataset.NewTrial(p.Target, p.to.info, p.Slots)
	switch err := c.tryKeys(ctx, p, trial); {
	case err == nil:
	case ctx.Err() != nil:
		return err
	case c.Method != byReplication:
		c.refuse("The copy would fail: %v.", err)
	default: // replication needs neither DUMP nor RESTORE, and has other limits
		c.warn("It is not certain that the target can hold the data (%v).", err)
	}

	skipsUnknownTypes := c.Method != byReplication || p.to.setting("rdb-skip-modules") == "yes"
	for _, kind := range slices.Sorted(maps.Keys(trial.Unsupported)) {
		if dataset.IsKnownType(kind) || !skipsUnknownTypes {
			c.refuse("The copy would fail: %v.", trial.Unsupported[kind])
		}
	}
	switch {
	case c.options.WholeSource:
		return findMissingFunctions(ctx, p.Source, p.Target, c.gaps)
	case c.options.Selection.IsAll():
		return c.tryLibraries(ctx, p.Source, trial)
	}
	return nil
}

// tryKeys tries all keys if the user asks for a check, or the target has data to lose. Otherwise the copy itself is the
// trial, and some keys of each type are enough.
func (c *checker) tryKeys(ctx context.Context, p pair, trial *dataset.Trial) error {
	try := func(db int, keys []string) error {
		_, err := trial.TryKeys(ctx, p.Source, p.Selection.TargetOf(db), keys)
		return err
	}
	if c.options.CheckOnly || c.replaces {
		return p.Selection.Scan(ctx, p.Source, p.Slots, c.options.Sample, try)
	}
	for db, examples := range c.surveys[p.index].examples {
		belongsElsewhere := func(key string) bool { return !p.to.slots.Has(hashslot.Slot([]byte(key))) }
		if err := p.Source.Select(ctx, db); err != nil {
			return err
		}
		if err := try(db, slices.DeleteFunc(slices.Clone(examples), belongsElsewhere)); err != nil {
			return err
		}
	}
	return nil
}

func (c *checker) tryLibraries(ctx context.Context, source *remote.Conn, trial *dataset.Trial) error {
	libraries, err := source.Libraries(ctx)
	for _, code := range libraries {
		if err == nil {
			err = trial.TryLibrary(ctx, code)
		}
	}
	if remote.Refused(err) {
		c.gaps.AddFunctions(err)
		return nil
	}
	return err
}
