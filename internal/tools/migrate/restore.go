package migrate

import (
	"context"
	"errors"
	"sync"
)

// openNotes reads what earlier runs have noted about the two servers.
func openNotes(j *job, src, dst *survey) {
	var once sync.Once
	notes := notebook{dir: j.options.StateDir, warn: func(err error) {
		once.Do(func() { j.say(Checking, "warning: Runs cannot pass notes to each other (%v).", err) })
	}}
	j.sourceSettings = changesOf(j.Source, src.info, notes)
	j.targetSettings = changesOf(j.Target, dst.info, notes)
	j.lastCutOver = notes.cutOverBetween(j.Source.Addr, j.Target.Addr)
}

// restoreSettings ends a run. Its failures do not change who is in charge, so they are warnings.
func restoreSettings(ctx context.Context, j *job, succeeded bool) {
	// A source that has become a replica needs its login, whatever else went wrong.
	if err := errors.Join(j.sourceSettings.finish(ctx, true), j.targetSettings.finish(ctx, succeeded)); err != nil {
		j.say(Copying, "warning: %v", err)
	}
}

// dropForeignLogin is for a target that has taken over, and that followed the source already when
// it was surveyed. Without a note, what it had before the source's password is unknown. That one
// would fail in its next failover, so it gets its own.
func dropForeignLogin(ctx context.Context, j *job, target *survey) {
	const user, password = 0, 1
	foreign, own := loginTo(j.options.Source), loginTo(j.options.Target)
	_, noted := j.targetSettings.pending[foreign[password].name]
	hasForeign := foreign[password].value != "" && target.setting(foreign[password].name) == foreign[password].value
	if noted || !hasForeign || !target.info.IsReplica() || foreign[password] == own[password] {
		return
	}
	if err := newChanges(j.Target, note{}).set(context.WithoutCancel(ctx), own[user], own[password]); err != nil {
		j.say(CuttingOver, "warning: The target still has the source's password: %v", err)
		return
	}
	j.say(CuttingOver, "The target had the source's login in masteruser and masterauth. It now has its own there.")
}
