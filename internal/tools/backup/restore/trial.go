package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

// trial is a dry run of a restore. It checks that the targets accept the whole backup, without storing anything, before
// their data is deleted.
type trial struct {
	*run
	trials      map[*target]*dataset.Trial
	unsupported map[string]error // the first refusal for each name that --skip-types takes
	sizes       []shardSize
}

// try returns an error unless the targets can take the backup. It changes nothing.
func (r *run) try(ctx context.Context) error {
	t := &trial{run: r, trials: map[*target]*dataset.Trial{}, unsupported: map[string]error{}}
	err := t.tryAll(ctx)
	if len(t.unsupported) > 0 {
		types := slices.Sorted(maps.Keys(t.unsupported))
		for _, name := range types {
			err = errors.Join(err, t.unsupported[name])
		}
		const advice = "Nothing has changed. To leave out ALL data of these types, pass --skip-types"
		return fmt.Errorf("%w\n%s %s", err, advice, strings.Join(append(types, r.SkipTypes...), ","))
	}
	if err != nil {
		return fmt.Errorf("%w\nNothing has changed.", err)
	}
	return nil
}

func (t *trial) tryAll(ctx context.Context) error {
	for _, to := range t.targets {
		t.trials[to] = dataset.NewTrial(to.Conn, to.Info, to.Slots)
		if t.selectsKeys() {
			continue
		}
		if err := to.tryFlush(ctx); err != nil {
			return err
		}
	}
	meter := t.Out.Meter("Checking that the target accepts the data", report.Keys, t.source.Total().Keys)
	for _, i := range t.source.shardsWith(t.source.wanted()) {
		if err := t.tryShard(ctx, i, meter); err != nil {
			return err
		}
	}
	if len(t.unsupported) > 0 { // the size would include what has to be left out
		return nil
	}
	if err := t.checkSelection(); err != nil {
		return err
	}
	return t.checkMemory(ctx, t.sizes)
}

// tryFlush checks that FLUSHALL and FUNCTION FLUSH are permitted, by sending them with an invalid argument, which a
// server checks last. In a cluster, one primary must not be emptied before another refuses.
func (t *target) tryFlush(ctx context.Context) error {
	defer t.Conn.Close() // the server might close an idle connection
	if _, err := t.Conn.Do(ctx, "FLUSHALL", "invalid"); !remote.Refused(err, "syntax error") {
		return err
	}
	_, err := t.Conn.Do(ctx, "FUNCTION", "FLUSH", "invalid")
	if remote.Refused(err, "only supports") || remote.Unknown(err) {
		return nil
	}
	return err
}

func (t *trial) tryShard(ctx context.Context, i int, meter *report.Meter) error {
	source, err := t.loadShard(ctx, i)
	if err != nil {
		return err
	}
	defer source.close()
	info, err := source.Info(ctx, "default")
	if err != nil {
		return err
	}
	memory := info.Int("used_memory_dataset") + info.ColdBytes()
	size := shardSize{memory: memory, payloads: map[*target]int64{}}
	t.sizes = append(t.sizes, size)

	for _, to := range t.targets {
		err := t.tryDefinitions(ctx, source, to)
		if err == nil && to.takesKeysOf(t.source.Shards[i]) {
			size.payloads[to], err = t.tryKeys(ctx, source, to, meter)
		}
		to.Conn.Close() // the server might close an idle connection
		if err != nil {
			return err
		}
	}
	return nil
}

// tryKeys tries the keys that the target would get, and returns the size of their payloads in bytes.
func (t *trial) tryKeys(ctx context.Context, source *scratch, to *target, meter *report.Meter) (int64, error) {
	var total int64
	err := dataset.Scan(ctx, source.Conn, to.Slots, 0, func(db int, keys []string) error {
		meter.Add(len(keys))
		bytes, err := t.trials[to].TryKeys(ctx, source.Conn, db, keys)
		total += bytes
		return err
	})
	maps.Copy(t.unsupported, t.trials[to].Unsupported)
	return total, err
}

// tryDefinitions tries the function libraries, search indexes and dictionaries.
func (t *trial) tryDefinitions(ctx context.Context, source *scratch, to *target) error {
	if t.selectsKeys() {
		return nil
	}
	libraries, err := source.Libraries(ctx)
	if err != nil {
		return err
	}
	for name, code := range libraries {
		if err := t.trials[to].TryLibrary(ctx, code); remote.Refused(err) {
			t.unsupported[functionsType] = fmt.Errorf("the function library %q cannot be copied: %w", name, err)
		} else if err != nil {
			return err
		}
	}

	set, err := (&definitions.Reader{Conn: source.Conn}).Read(ctx)
	if err != nil {
		return err
	}
	err = set.Try(ctx, to.Conn, t.trials[to].Name())
	if remote.Refused(err) {
		t.unsupported[searchType] = cmp.Or(t.unsupported[searchType], err)
		return nil
	}
	return err
}
