package restore

import (
	"context"
	"fmt"
	"slices"

	"sigrun/internal/base/glob"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/verify"
)

// A restore of some keys goes into a target that is in use. It deletes all other keys from each scratch server, and
// then copies what is left. It writes no other key, function or index.

// keyCounts counts the selected keys in one pass over the backup.
type keyCounts struct {
	existing  int64  // keys that the target already has, and keeps
	conflicts int64  // the existing keys that differ from the backup
	conflict  string // the name of one conflicting key
}

// selectsKeys reports whether the user has asked for only some of the keys.
func (r *run) selectsKeys() bool { return len(r.Match) > 0 || r.source.Selected != nil }

// matches reports whether key matches any Match pattern, or there are none. It records which patterns matched.
func (r *run) matches(key string) bool {
	isSelected := len(r.Match) == 0
	for _, pattern := range r.Match {
		if glob.Match([]byte(pattern), []byte(key)) {
			isSelected, r.hasMatched[pattern] = true, true
		}
	}
	return isSelected
}

// selectKeys leaves only the keys in a scratch server that have to be copied.
func (r *run) selectKeys(ctx context.Context, source *scratch) error {
	err := dataset.Scan(ctx, source.Conn, nil, 0, func(_ int, keys []string) error {
		return source.deleteKeys(ctx, slices.DeleteFunc(keys, r.matches))
	})
	if err != nil {
		return err
	}
	for _, t := range r.targets {
		err := dataset.Scan(ctx, source.Conn, t.Slots, 0, func(db int, keys []string) error {
			if err := t.Conn.Select(ctx, db); err != nil {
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
	return nil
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
	r.counts.existing += int64(len(existing))
	if !r.KeepExisting {
		differing, err := verify.Pair{Source: source.Conn, Target: t.Conn}.Read(ctx, existing)
		if err != nil {
			return err
		}
		for key := range differing {
			r.counts.conflicts++
			r.counts.conflict = key
		}
	}
	return source.deleteKeys(ctx, existing)
}

// checkSelection fails if the trial has found nothing to restore, or keys about which the user has to decide.
func (r *run) checkSelection() error {
	unmatched := slices.DeleteFunc(slices.Clone(r.Match), func(pattern string) bool { return r.hasMatched[pattern] })
	if len(unmatched) > 0 {
		return fmt.Errorf("no key matches %q as of %s, apart from any that have expired since; if the keys were "+
			"deleted before that time, choose an earlier one with --until, --before or --id", unmatched, r.source.AsOf)
	}
	if r.counts.conflicts > 0 {
		return fmt.Errorf("the target has other values for %s, such as %.100q; pass --replace to overwrite only the "+
			"selected keys, or --keep-existing to restore only the missing ones",
			report.Keys(r.counts.conflicts), r.counts.conflict)
	}
	return nil
}

// describeCopied describes the copied keys for the final summary line.
func (r *run) describeCopied() string {
	text := report.Keys(r.copied)
	if len(r.Match) > 0 {
		text += fmt.Sprintf(" matching %q", r.Match)
	}
	if r.counts.existing > 0 {
		text += fmt.Sprintf(" (and kept %s that the target has already)", report.Keys(r.counts.existing))
	}
	return text
}
