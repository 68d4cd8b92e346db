package migrate

import (
	"context"
	"errors"
	"sync"
)

// loadState reads what earlier runs have stored about the two servers.
func loadState(j *job, src, dst *serverFacts) {
	var once sync.Once
	dir := stateDir{dir: j.options.StateDir, warn: func(err error) {
		once.Do(func() {
			j.say(Checking, "warning: Cannot use the state file, so settings changed by an interrupted "+
				"run may not be restored (%v).", err)
		})
	}}
	j.sourceSettings = settingChangesOf(j.Source, src.info, dir)
	j.targetSettings = settingChangesOf(j.Target, dst.info, dir)
	j.lastCutOver = dir.cutOverBetween(j.Source.Addr, j.Target.Addr)
}

// restoreSettings ends a run. Its failures do not change who is in charge, so they are warnings.
func restoreSettings(ctx context.Context, j *job, succeeded bool) {
	sourceErr := j.sourceSettings.finish(ctx, true) // a source that has become a replica always needs its login
	targetErr := j.targetSettings.finish(ctx, succeeded)
	if err := errors.Join(sourceErr, targetErr); err != nil {
		j.say(Copying, "warning: %v", err)
	}
}

// dropForeignLogin takes the source's password off a target that has taken over, because its next failover would fail
// with it. That is needed only if the target followed the source before this run, and no state file says what it had
// before. It then gets its own login.
func dropForeignLogin(ctx context.Context, j *job, target *serverFacts) {
	const user, password = 0, 1 // indexes of loginSettings
	own := loginSettings(j.options.Target)
	foreign := loginSettings(j.options.Source)[password]

	_, willBeRestored := j.targetSettings.pending[foreign.name]
	hasForeign := foreign.value != "" && foreign != own[password] && target.setting(foreign.name) == foreign.value
	if willBeRestored || !hasForeign || !target.info.IsReplica() {
		return
	}

	permanent := newSettingChanges(j.Target, stateFile{})
	if err := permanent.set(context.WithoutCancel(ctx), own[user], own[password]); err != nil {
		j.say(CuttingOver, "warning: The target still has the source's password: %v", err)
		return
	}
	j.say(CuttingOver, "Replaced the source's login in the target's masteruser and masterauth with the "+
		"target's own login.")
}
