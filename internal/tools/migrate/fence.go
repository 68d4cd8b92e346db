package migrate

import (
	"context"
	"errors"
	"fmt"

	"sigrun/internal/tools/migrate/remote"
)

// A source that cannot become a replica is fenced instead: it refuses writes because it wants
// more replicas than anybody has. Unlike a pause, that cannot run out at the wrong moment. The
// two values tell a later run whether the cut-over finished.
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
	fence := newChanges(j.Source, note{}) // no later run may lift it: the target could have taken over
	err := raiseFence(ctx, fence)
	if err == nil {
		j.say(CuttingOver, "The source now refuses writes. CONFIG SET %s %s undoes that.",
			fenceSetting, fence.found[fenceSetting])
		err = finish()
	}
	if err == nil {
		if err = closeFence(context.WithoutCancel(ctx), j.Source); err != nil {
			err = fmt.Errorf("%w; the target no longer follows the source and may lack writes", err)
		}
	}
	if err != nil {
		return errors.Join(err, fence.restore(ctx, nil))
	}
	return nil
}

func raiseFence(ctx context.Context, fence *changes) error {
	const lagSetting = "min-replicas-max-lag"
	lag, err := fence.conn.Do(ctx, "CONFIG", "GET", lagSetting)
	if err == nil && lag.At(1).Text == "0" { // which would disable the fence
		err = fence.set(ctx, setting{lagSetting, "10"})
	}
	if err != nil {
		return err
	}
	return fence.set(ctx, setting{fenceSetting, fenceClosing})
}

func closeFence(ctx context.Context, source *remote.Conn) error {
	r, err := source.Do(ctx, "CONFIG", "GET", fenceSetting)
	if err != nil {
		return err
	}
	if r.At(1).Text != fenceClosing {
		return errors.New("somebody changed " + fenceSetting + " on the source during the cut-over")
	}
	_, err = source.Do(ctx, "CONFIG", "SET", fenceSetting, fenceClosed)
	return err
}
