package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

// trial checks that the targets accept the whole backup, without storing anything, before their data is deleted.
type trial struct {
	*run
	trials      map[*target]*dataset.Trial
	unsupported map[string]error  // the first refusal for each name that --skip-types takes
	memory      map[*target]int64 // about how many bytes each needs; other servers than Sigrun usually need more
}

// try loads all parts, and returns an error unless the targets can take them. It changes nothing.
func (r *run) try(ctx context.Context) (total tally, err error) {
	t := &trial{r, map[*target]*dataset.Trial{}, map[string]error{}, map[*target]int64{}}
	err = r.admit(ctx)
	for _, to := range r.targets {
		t.trials[to] = dataset.NewTrial(to.Conn, to.Info, to.Slots)
		if r.deletes() && err == nil {
			err = t.tryFlush(ctx, to)
		}
	}
	for i := 0; i < len(r.source.Parts) && err == nil; i++ {
		if err = t.tryPart(ctx, r.source.Parts[i]); err == nil {
			total.add(r.loaded.tally)
		}
	}
	if types := slices.Sorted(maps.Keys(t.unsupported)); len(types) > 0 {
		for _, name := range types {
			err = errors.Join(err, t.unsupported[name])
		}
		const advice = "To leave out ALL data of these types, pass --skip-types"
		return total, fmt.Errorf("%w\n%s %s", err, advice, strings.Join(append(types, r.SkipTypes...), ","))
	}
	if err == nil {
		err = cmp.Or(r.checkSelection(total), total.conclude(r.Out, r.source))
	}
	for to, bytes := range t.memory {
		if err == nil {
			err = r.checkMemory(ctx, to, bytes)
		}
	}
	if err == nil {
		err = r.admit(ctx) // again, because reading the backup may have taken long
	}
	return total, err
}

// tryFlush checks that FLUSHALL and FUNCTION FLUSH are permitted, by sending them with an invalid argument, which a
// server checks last. In a cluster, one primary must not be emptied before another refuses.
func (t *trial) tryFlush(ctx context.Context, to *target) error {
	defer to.Close()  // the server might close an idle connection
	if t.Keys.OneDB { // only a refusal of the command counts, not one of this key or its slot
		_, err := to.Do(ctx, "UNLINK", t.trials[to].Name())
		if remote.Refused(err, "to run the") || remote.Unknown(err) {
			return err
		}
		return nil
	}
	if _, err := to.Do(ctx, "FLUSHALL", "invalid"); !remote.Refused(err, "syntax error") {
		return err
	}
	_, err := to.Do(ctx, "FUNCTION", "FLUSH", "invalid")
	if remote.Refused(err, "only supports") || remote.Unknown(err) {
		return nil
	}
	return err
}

func (t *trial) tryPart(ctx context.Context, p *archive.Part) error {
	source, err := t.loadPart(ctx, p)
	if err != nil {
		return err
	}
	info, err := source.Info(ctx, "default")
	if err != nil {
		return err
	}
	lastDB := slices.Max(slices.AppendSeq([]int{0}, maps.Keys(info.Databases())))
	payloads, allPayloads := map[*target]int64{}, int64(1)
	for _, to := range t.targets {
		defer to.Close() // the server might close an idle connection
		if err := to.Select(ctx, lastDB); err != nil {
			return fmt.Errorf("the backup needs %d databases: %w", lastDB+1, err)
		}
		if t.isWhole() && !t.Replace && !t.DryRun { // an empty target has nothing to lose, and its user is waiting
			continue
		}
		if err := t.tryDefinitions(ctx, source, to); err != nil {
			return err
		}
		if payloads[to], err = t.tryKeys(ctx, source, to); err != nil {
			return err
		}
		allPayloads += payloads[to]
	}
	for to, bytes := range payloads {
		share := float64(bytes) / float64(allPayloads)
		t.memory[to] += int64(share * float64(info.Int("used_memory_dataset")+info.ColdBytes()))
	}
	return nil
}

// tryKeys tries the keys that the target would get, and returns the size of their payloads in bytes.
func (t *trial) tryKeys(ctx context.Context, source *scratch, to *target) (total int64, err error) {
	if !to.Slots.Overlaps(&source.part.Slots) {
		return 0, nil
	}
	meter := t.Out.Meter("Checking that the target accepts the data", report.Keys, source.keys)
	err = dataset.Scan(ctx, source.Conn, to.Slots, 0, func(db int, keys []string) error {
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
	if !t.isWhole() {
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
