package migrate

import (
	"context"
	"maps"
	"slices"

	"sigrun/internal/tools/migrate/keycopy"
	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

// tryTarget offers the source's keys and function libraries to a target whose data is about to be replaced. It stores
// nothing there.
func (c *checker) tryTarget(ctx context.Context, j *job) error {
	trial := keycopy.NewTrial(j.Target, c.dst.info, nil)
	err := verify.Scan(ctx, j.Source, nil, j.options.Sample, func(db int, keys []string) error {
		_, err := trial.TryKeys(ctx, j.Source, db, keys)
		return err
	})
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return err
	case c.Method == byScan:
		c.refuse("The copy would fail: %v.", err)
	default: // replication needs neither DUMP nor RESTORE, and has other limits
		c.warn("It is not certain that the target can hold the data (%v).", err)
	}

	skipsUnknownTypes := c.Method == byScan || c.dst.setting("rdb-skip-modules") == "yes"
	for _, kind := range slices.Sorted(maps.Keys(trial.Unsupported)) {
		if verify.Comparable(kind) || !skipsUnknownTypes {
			c.refuse("The copy would fail: %v.", trial.Unsupported[kind])
		}
	}

	return c.tryLibraries(ctx, j.Source, trial)
}

func (c *checker) tryLibraries(ctx context.Context, source *remote.Conn, trial *keycopy.Trial) error {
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
