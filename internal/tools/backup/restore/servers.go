package restore

import (
	"context"
	"errors"
	"fmt"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/backup/shards"
)

// Servers restores into a running server, quorum group or cluster, whose shards may differ from the backup's. It loads
// each shard of the backup into a scratch server, and copies from there with ordinary writes.
type Servers struct {
	Target  shards.Seed
	Replace bool // delete the data that the target has
	Loader
}

// Restore copies b to the target. Its error says if the target has been changed.
func (o Servers) Restore(ctx context.Context, b *archive.Backup) error {
	set, err := o.Target.Find(ctx)
	if err != nil {
		return err
	}
	defer set.Close()
	r := &run{Servers: o, backup: b}
	for _, s := range set {
		if s.Info.Int("shard_slots_to_move") > 0 {
			return fmt.Errorf("the cluster of %s is moving slots; wait until QUORUM SHARD LIST shows none to move",
				o.Target.Addr)
		}
		if s.Slots == nil || !s.Slots.Empty() {
			r.targets = append(r.targets, newTarget(s))
		}
	}
	if err := r.admit(ctx); err != nil {
		return err
	}
	set.Close() // the servers might close idle connections meanwhile
	if err := check(ctx, b, o.Out); err != nil {
		return err
	}
	if o.Replace {
		if err := r.try(ctx); err != nil {
			return err
		}
	}

	switch err := r.copyShards(ctx); {
	case err != nil && r.changed:
		const advice = "Fix the cause, or omit a data type with --skip-types, and restore again with --replace"
		return fmt.Errorf("%w\nThe target has only a part of the backup. %s", err, advice)
	case err != nil:
		return err
	}
	o.Out.Say("Restored %s from %s into %s.", report.Keys(r.copied), b.ID, o.Target.Addr)
	reportSkipped(r.skipped, o.Out)
	reportExpired(b, r.copied+r.skipped, o.Out)
	return nil
}

// run is one restore into servers.
type run struct {
	Servers
	backup  *archive.Backup
	targets []*target
	meter   *report.Meter

	changed bool  // a target may have been written to
	copied  int64 // keys
	skipped int64 // keys of SkipTypes
}

// admit checks that all targets can and may take the backup.
func (r *run) admit(ctx context.Context) error {
	for _, t := range r.targets {
		if err := t.checkWritable(ctx, r.backup.Total().Databases); err != nil {
			return err
		}
		if r.Replace {
			continue
		}
		switch content, err := t.content(ctx); {
		case err != nil:
			return err
		case content != "":
			return fmt.Errorf("%s already has %s; pass --replace to delete all its data before restoring",
				t.Conn.Addr, content)
		}
	}
	return nil
}

func (r *run) copyShards(ctx context.Context) (err error) {
	r.meter = r.Out.Meter("Restoring", report.Keys, r.backup.Total().Keys)
	for i := range r.backup.Shards {
		if err := r.copyShard(ctx, i); err != nil {
			return err
		}
	}
	for _, t := range r.targets {
		err = errors.Join(err, t.checkComplete(ctx))
	}
	return err
}

func (r *run) copyShard(ctx context.Context, i int) error {
	source, err := r.load(ctx, r.backup, i)
	if err != nil {
		return err
	}
	defer source.close()
	r.skipped += source.skipped
	isFirst := i == 0
	if isFirst { // only now, when there has been enough memory for the load
		if err := r.prepare(ctx); err != nil {
			return err
		}
	}

	for _, t := range r.targets {
		if err := t.copyFunctions(ctx, source); err != nil {
			return err
		}
		if err := t.copySearch(ctx, source, isFirst && r.Replace); err != nil {
			return err
		}
		if !t.takesKeysOf(r.backup.Shards[i]) {
			continue
		}
		if err := t.copyKeys(ctx, source, r.count); err != nil {
			return err
		}
	}
	return nil
}

// prepare leaves all targets empty. It checks them again, because reading the backup may have taken long.
func (r *run) prepare(ctx context.Context) error {
	if err := r.admit(ctx); err != nil {
		return err
	}
	r.changed = true
	if !r.Replace {
		return nil
	}
	for _, t := range r.targets {
		if err := t.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) count(keys int) {
	r.copied += int64(keys)
	r.meter.Add(keys)
}
