package restore

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"sigrun/internal/base/glob"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/verify"
)

// A restore of some keys goes into a target that is in use. It deletes all other keys from each scratch server, and
// then copies what is left. It writes no other key, function or index.

// selectsKeys reports whether the user has asked for only some of the keys in a database.
func (r *run) selectsKeys() bool { return len(r.Keys.Match) > 0 || r.source.Selected != nil }

// isUnselected reports whether the user has not asked for a key. It records which patterns have matched.
func (r *run) isUnselected(db int, key string) bool {
	for _, pattern := range r.Keys.Match {
		r.hasMatched[pattern] = r.hasMatched[pattern] || r.Keys.HasDB(db) && glob.Match([]byte(pattern), []byte(key))
	}
	return !r.Keys.Has(db, key)
}

// selectKeys leaves only the keys in a scratch server that have to be copied, each in the database that it goes to.
func (r *run) selectKeys(ctx context.Context, source *scratch) error {
	if err := source.deleteIf(ctx, r.isUnselected); err != nil {
		return err
	}
	if _, err := source.Do(ctx, "SWAPDB", strconv.Itoa(r.Keys.SourceDB), strconv.Itoa(r.Keys.TargetDB)); err != nil {
		return err
	}
	for _, t := range r.targets {
		err := dataset.Scan(ctx, source.Conn, t.Slots, 0, func(db int, keys []string) error {
			if err := t.Conn.Select(ctx, db); err != nil || !r.selectsKeys() {
				return err
			}
			if r.Replace {
				return checkRules(ctx, source, t, keys)
			}
			return r.dropExisting(ctx, source, t, keys)
		})
		if err != nil {
			return err
		}
	}
	return source.count(ctx)
}

// checkRules fails if overwriting one of the keys would delete a compaction rule to or from a series that stays.
func checkRules(ctx context.Context, source *scratch, t *target, keys []string) error {
	infos, err := t.Conn.Pipeline(ctx, remote.ForKeys("TS.INFO", keys)...) // any other key gets an error reply
	for i, info := range infos {
		var linked []string
		if origin := info.Field("sourceKey"); !origin.Nil {
			linked = append(linked, origin.Text)
		}
		for _, rule := range info.Field("rules").Elems {
			linked = append(linked, rule.At(0).Text)
		}
		for _, other := range linked {
			switch isSelected, err := source.Do(ctx, "EXISTS", other); {
			case err != nil:
				return err
			case isSelected.Int() == 0:
				return fmt.Errorf("overwriting %.100q would delete its compaction rule with %.100q; select both "+
					"series, or delete the rule first", keys[i], other)
			}
		}
	}
	return err
}

// dropExisting deletes those of the keys from the scratch server that the target has too.
func (r *run) dropExisting(ctx context.Context, source *scratch, t *target, keys []string) error {
	replies, err := t.Conn.DoAll(ctx, remote.ForKeys("EXISTS", keys)...)
	if err != nil {
		return err
	}
	var existing []string
	for i, reply := range replies {
		if reply.Int() > 0 {
			existing = append(existing, keys[i])
		}
	}
	source.existing += int64(len(existing))
	if !r.KeepExisting {
		differing, err := verify.Pair{Source: source.Conn, Target: t.Conn}.Read(ctx, existing)
		if err != nil {
			return err
		}
		for key := range differing {
			r.conflicts++
			r.conflict = key
		}
	}
	return source.deleteKeys(ctx, existing)
}

// checkSelection fails if the trial has found nothing to restore, or keys about which the user has to decide.
func (r *run) checkSelection(total tally) error {
	missing := r.Keys
	missing.Match = slices.DeleteFunc(slices.Clone(r.Keys.Match), func(glob string) bool { return r.hasMatched[glob] })
	if len(missing.Match) > 0 || r.Keys.OneDB && total.keys+total.existing == 0 {
		return fmt.Errorf("there are no keys %s as of %s, apart from any that have expired since; if they were "+
			"deleted before that time, choose an earlier one with --until, --before or --id", missing, r.source.AsOf)
	}
	if r.conflicts > 0 {
		return fmt.Errorf("the target has other values for %s, such as %.100q; pass --replace to overwrite only the "+
			"selected keys, or --keep-existing to restore only the missing ones",
			report.Keys(r.conflicts), r.conflict)
	}
	return nil
}

// describe names the copied keys for the last line.
func (r *run) describe(total tally) string {
	text := report.Keys(total.keys)
	if len(r.Keys.Match) > 0 {
		text += fmt.Sprintf(" matching %q", r.Keys.Match)
	}
	if total.existing > 0 {
		text += fmt.Sprintf(" (and kept %s that the target has already)", report.Keys(total.existing))
	}
	return text
}
