package restore

import (
	"context"
	"errors"
	"fmt"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
)

// Servers restores into a running server, quorum group or cluster, whose shards may differ from the backup's. It loads
// each shard of the backup into a scratch server, and copies from there with ordinary writes.
//
// With Match or with selected slots, it writes only those keys, and the target may have others.
type Servers struct {
	Target deployment.Seed
	Match  []string // glob patterns; a key has to match one, unless there are none
	// Replace deletes all data of the target first. If only some keys are selected, it overwrites those instead.
	Replace bool
	// KeepExisting skips selected keys that the target already has. Without it or Replace, such keys must match the
	// backup.
	KeepExisting bool
	Loader
}

// Restore copies the data to the target. Its error says if the target has been changed.
func (o Servers) Restore(ctx context.Context, from Source) error {
	set, err := deployment.Find(ctx, o.Target)
	if err != nil {
		return err
	}
	defer set.Close()
	r := &run{Servers: o, source: from, hasMatched: map[string]bool{}}
	for _, s := range set.Primaries {
		if s.Info.Int("shard_slots_to_move") > 0 {
			return fmt.Errorf("the cluster of %s is moving slots; wait until QUORUM SHARD LIST shows none to move",
				o.Target.Addr)
		}
		t := newTarget(s)
		t.keepsExisting = r.selectsKeys() && !r.Replace
		r.targets = append(r.targets, t)
	}
	if err := r.admit(ctx); err != nil {
		return err
	}
	set.Close() // the servers might close idle connections meanwhile
	if err := from.check(ctx, o.Out); err != nil {
		return err
	}
	if o.Replace || r.selectsKeys() {
		if err := r.try(ctx); err != nil {
			return err
		}
	}

	switch err := r.copyShards(ctx); {
	case err != nil && r.changed && r.selectsKeys():
		return fmt.Errorf("%w\nThe target may have only some of the keys. Fix the cause, and restore again", err)
	case err != nil && r.changed:
		const advice = "Fix the cause, or omit a data type with --skip-types, and restore again with --replace"
		return fmt.Errorf("%w\nThe target has only a part of the backup. %s %s", err, advice, from.Options)
	case err != nil:
		return err
	}
	r.announce(ctx, "")
	r.leftOut.report(o.Out)
	o.Out.Say("Restored %s from %s into %s: %s.", r.describeCopied(), from.ID, o.Target.Addr, from.Coverage())
	return nil
}

// run is one restore into servers.
type run struct {
	Servers
	source  Source
	targets []*target
	meter   *report.Meter

	hasTried   bool  // the dry run, if any, is over
	changed    bool  // a target may have been written to
	copied     int64 // number of keys copied
	leftOut    leftOut
	counts     keyCounts       // used only when restoring selected keys
	hasMatched map[string]bool // the Match patterns that have matched a key
}

// admit checks that all targets can and may take the backup.
func (r *run) admit(ctx context.Context) error {
	for _, t := range r.targets {
		if err := t.checkWritable(ctx, r.source.Total().Databases); err != nil {
			return err
		}
		if r.Replace || r.selectsKeys() {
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
	r.meter = r.Out.Meter("Restoring", report.Keys, r.source.Total().Keys)
	r.counts, r.hasTried = keyCounts{}, true
	for _, i := range r.source.shardsWith(r.source.wanted()) {
		if err := r.copyShard(ctx, i); err != nil {
			return err
		}
	}
	for _, t := range r.targets {
		err = errors.Join(err, t.checkComplete(ctx))
	}
	return err
}

// loadShard starts a scratch server with the keys that are to be copied from shard i. The caller must close it.
func (r *run) loadShard(ctx context.Context, i int) (*scratch, error) {
	source, err := r.load(ctx, r.source.Backup, i, r.source.wanted())
	if err != nil || !r.selectsKeys() {
		return source, err
	}
	if expired := source.leftOut.expired; expired > 0 && !r.hasTried {
		r.Out.Say("Any selected keys among the %s that expired after the backup are left out.", report.Keys(expired))
	}
	source.leftOut = leftOut{}
	if err := r.selectKeys(ctx, source); err != nil {
		source.close()
		return nil, err
	}
	return source, nil
}

func (r *run) copyShard(ctx context.Context, i int) error {
	source, err := r.loadShard(ctx, i)
	if err != nil {
		return err
	}
	defer source.close()
	r.leftOut.add(source.leftOut)
	isFirst := !r.changed
	if isFirst { // flush the targets only after a shard has fit in memory
		if err := r.prepare(ctx); err != nil {
			return err
		}
	}

	copiedBefore := r.copied
	for _, t := range r.targets {
		if !r.selectsKeys() {
			if err := t.copyDefinitions(ctx, source, isFirst && r.Replace); err != nil {
				return err
			}
		}
		if !t.takesKeysOf(r.source.Shards[i]) {
			continue
		}
		if err := t.copyKeys(ctx, source, r.count); err != nil {
			return err
		}
	}
	expected, err := source.countKeys(ctx)
	if missing := expected - (r.copied - copiedBefore); err == nil && missing > 0 {
		return fmt.Errorf("no server of the target has taken %s of shard %d", report.Keys(missing), r.source.Number(i))
	}
	return err
}

// prepare empties all targets for a restore of the whole data. It checks them again, because
// reading the backup may have taken long.
func (r *run) prepare(ctx context.Context) error {
	if err := r.admit(ctx); err != nil {
		return err
	}
	r.announce(ctx, r.source.Options)
	r.changed = true
	if !r.Replace || r.selectsKeys() {
		return nil
	}
	for _, t := range r.targets {
		if err := t.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// announce publishes a message on archive.RestoreChannel, if the restore is of the whole data.
func (r *run) announce(ctx context.Context, message string) {
	for _, t := range r.targets {
		if t.Info.IsSigrun() && !r.selectsKeys() {
			_, _ = t.Conn.Do(ctx, "PUBLISH", archive.RestoreChannel, message) // the user may lack permission
		}
	}
}

func (r *run) count(keys int) {
	r.copied += int64(keys)
	r.meter.Add(keys)
}
