package migrate

import (
	"context"
	"errors"
	"fmt"

	"sigrun/internal/tools/migrate/remote"
)

// A source that cannot become a replica is fenced instead: it refuses writes because it wants
// more replicas than anybody has. Unlike a pause, that cannot run out at the wrong moment. The
// two values tell a later run whether the cutover finished.
const (
	fenceSetting = "min-replicas-to-write"
	fenceClosing = "999998"
	fenceClosed  = "999999"
	liftFence    = "CONFIG SET " + fenceSetting + " 0"
)

// fenced stops writes to the source and calls finish. If that fails, writes resume.
func (j *job) fenced(ctx context.Context, finish func() error) error {
	if !j.canFence { // the user has stopped the writers
		return finish()
	}
	// No state file: a later run must not lift the fence, because the target could have taken over.
	fence := newSettingChanges(j.Source, stateFile{})
	if err := j.finishBehind(ctx, fence, finish); err != nil {
		return errors.Join(err, fence.restore(ctx, nil))
	}
	return nil
}

// finishBehind raises the fence, calls finish, and makes the fence final.
func (j *job) finishBehind(ctx context.Context, fence *settingChanges, finish func() error) error {
	if err := raiseFence(ctx, fence); err != nil {
		return err
	}
	j.say(CuttingOver, "The source now refuses writes. CONFIG SET %s %s undoes that.",
		fenceSetting, fence.found[fenceSetting])
	if err := finish(); err != nil {
		return err
	}
	if err := closeFence(context.WithoutCancel(ctx), j.Source); err != nil {
		return fmt.Errorf("%w; the target no longer follows the source and may lack writes", err)
	}
	return nil
}

// raiseFence makes the source refuse writes, and marks the cutover as unfinished.
func raiseFence(ctx context.Context, fence *settingChanges) error {
	const lagSetting = "min-replicas-max-lag"
	lag, err := fence.conn.Do(ctx, "CONFIG", "GET", lagSetting)
	if err != nil {
		return err
	}
	if lag.At(1).Text == "0" { // a maximum lag of 0 would disable the fence
		if err := fence.set(ctx, setting{lagSetting, "10"}); err != nil {
			return err
		}
	}
	return fence.set(ctx, setting{fenceSetting, fenceClosing})
}

// closeFence marks the cutover as finished. It fails if the fence did not stand all the time.
func closeFence(ctx context.Context, source *remote.Conn) error {
	r, err := source.Do(ctx, "CONFIG", "GET", fenceSetting)
	if err != nil {
		return err
	}
	if r.At(1).Text != fenceClosing {
		return errors.New("somebody changed " + fenceSetting + " on the source during the cutover")
	}
	_, err = source.Do(ctx, "CONFIG", "SET", fenceSetting, fenceClosed)
	return err
}
