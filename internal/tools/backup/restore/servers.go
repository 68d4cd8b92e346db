package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
)

// Servers restores into a running server, quorum group or cluster, whose shards may differ from the backup's. It loads
// each part into a scratch server, and copies from there with ordinary writes.
//
// With patterns or with selected slots, it writes only those keys, and the target may have others. With one database,
// it leaves the target's other databases alone.
type Servers struct {
	Common
	Target deployment.Seed
	Keys   dataset.Selection
	Setup  SetupChoice
	// KeepExisting skips selected keys that the target already has. Without it or Replace, such keys must match the
	// backup.
	KeepExisting bool
}

// Restore copies the data to the target. Its error says if the target has been changed.
func (o Servers) Restore(ctx context.Context, from Source) error {
	set, err := deployment.Find(ctx, o.Target)
	if err != nil {
		return err
	}
	defer set.Close()
	r := &run{Servers: o, source: from, hasMatched: map[string]bool{}}
	defer r.unload()
	for _, s := range set.Primaries {
		t := newTarget(s)
		t.keepsExisting = r.selectsKeys() && !r.Replace
		r.targets = append(r.targets, t)
	}
	var total tally
	if err = r.planSetup(ctx); err == nil && o.Setup != OnlySetup {
		total, err = r.try(ctx)
	}
	if err != nil {
		return unchanged(err)
	}
	for _, t := range r.targets { // first, so that the data is never exposed
		if !t.getsSetup {
			continue
		}
		if err := r.copySetup(ctx, t); err != nil {
			return fmt.Errorf("%w\nThe target may have some of the users and settings, and none of the data.", err)
		}
	}
	if o.Setup == OnlySetup {
		o.sayDone("the users and settings from %s into %s.", from.Parts[0].Base.ID, o.Target.Addr)
		return nil
	}
	if r.deletes() {
		o.Out.Say("The target's data %s gets deleted first.", r.replaced())
	}
	if !o.DryRun {
		err = r.copyParts(ctx, total.keys)
	}
	switch {
	case err != nil && r.selectsKeys():
		return fmt.Errorf("%w\nThe target may have only some of the keys. Fix the cause, and restore again", err)
	case err != nil:
		const advice = "Fix the cause, or omit a data type with --skip-types, and restore again with --replace"
		return fmt.Errorf("%w\nThe target has only a part of the backup. %s %s", err, advice, from.Options)
	}
	databases := "all databases"
	if o.Keys.OneDB {
		databases = fmt.Sprintf("database %d as database %d", o.Keys.SourceDB, o.Keys.TargetDB)
	}
	o.sayDone("%s from %s into %s: %s and %s.", r.describe(total), from.Name, o.Target.Addr, databases, from.Coverage())
	return nil
}

// run is one restore into servers.
type run struct {
	Servers
	source  Source
	targets []*target
	loaded  *scratch // the last part, so that the copy can begin with the one that the trial has ended with

	hasMatched map[string]bool // the patterns that have matched a key
	conflicts  int64           // existing keys that differ from the backup
	conflict   string          // the name of one of them
}

// isWhole reports whether the target is to have nothing but the backup, with its functions and indexes.
func (r *run) isWhole() bool { return !r.selectsKeys() && !r.Keys.OneDB }

// deletes reports whether the restore begins by emptying the databases that replaced names.
func (r *run) deletes() bool { return r.Replace && !r.selectsKeys() }

func (r *run) replaced() dataset.Selection { return r.Keys.Reversed() }

// admit checks that all targets can and may take the backup.
func (r *run) admit(ctx context.Context) error {
	for _, t := range r.targets {
		defer t.Close() // the server might close an idle connection
		if err := t.checkWritable(ctx); err != nil {
			return err
		}
		if r.Replace || r.selectsKeys() {
			continue
		}
		switch content, err := t.content(ctx, r.replaced()); {
		case err != nil:
			return err
		case content != "":
			return fmt.Errorf("%s already has %s; pass --replace to delete all data %s before restoring",
				t.Addr, content, r.replaced())
		}
	}
	return nil
}

// loadPart returns a scratch server with the keys that are to be copied from a part. It lasts until the next call.
func (r *run) loadPart(ctx context.Context, p *archive.Part) (_ *scratch, err error) {
	if r.loaded != nil && r.loaded.part == p {
		return r.loaded, nil
	}
	r.unload()
	if r.loaded, err = r.load(ctx, p); err == nil && !r.isWhole() {
		err = r.selectKeys(ctx, r.loaded)
	}
	return r.loaded, err
}

func (r *run) unload() {
	if r.loaded != nil {
		r.loaded.close()
	}
}

func (r *run) copyParts(ctx context.Context, keys int64) (err error) {
	r.announce(ctx, r.source.Options)
	for _, t := range r.targets {
		if r.deletes() && err == nil {
			err = t.flush(ctx, r.replaced())
		}
	}
	meter := r.Out.Meter("Restoring", report.Keys, keys)
	for i, p := range slices.Backward(r.source.Parts) {
		if err == nil {
			err = r.copyPart(ctx, p, r.Replace && i == len(r.source.Parts)-1, meter)
		}
	}
	if err != nil {
		return err
	}
	for _, t := range r.targets {
		err = errors.Join(err, t.checkComplete(ctx, r.Keys), t.Persist(ctx))
	}
	if err == nil {
		r.announce(ctx, "")
	}
	return err
}

// copyPart copies a part to all targets. dropOthers is as for copySearch.
func (r *run) copyPart(ctx context.Context, p *archive.Part, dropOthers bool, meter *report.Meter) error {
	source, err := r.loadPart(ctx, p)
	if err != nil {
		return err
	}
	missing := source.keys
	for _, t := range r.targets {
		if r.isWhole() {
			if err := t.copyDefinitions(ctx, source, dropOthers); err != nil {
				return err
			}
		}
		err := t.copyKeys(ctx, source, func(keys int) {
			missing -= int64(keys)
			meter.Add(keys)
		})
		if err != nil {
			return err
		}
	}
	if missing > 0 {
		return fmt.Errorf("no server of the target has taken %s of shard %d", report.Keys(missing), p.ShardNumber())
	}
	return nil
}

// announce publishes a message on archive.RestoreChannel, if the restore is of the whole data.
func (r *run) announce(ctx context.Context, message string) {
	for _, t := range r.targets {
		if t.Info.IsSigrun() && r.isWhole() {
			_, _ = t.Conn.Do(ctx, "PUBLISH", archive.RestoreChannel, message) // the user may lack permission
		}
	}
}
