package move

import (
	"context"
	"errors"
	"fmt"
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
	fence := changes{conn: j.Source}
	err := fence.set(ctx, setting{"min-replicas-max-lag", "10"}, setting{fenceSetting, fenceClosing}) // a lag of 0 would disable it
	if err == nil {
		j.say(CuttingOver, "The source now refuses writes. %s undoes that.", liftFence)
		err = finish()
	}
	if err == nil {
		if err = j.closeFence(context.WithoutCancel(ctx)); err != nil {
			err = fmt.Errorf("%w; the target no longer follows the source and may lack writes", err)
		}
	}
	if err != nil {
		return errors.Join(err, fence.undo(ctx))
	}
	return nil
}

func (j *job) closeFence(ctx context.Context) error {
	r, err := j.Source.Do(ctx, "CONFIG", "GET", fenceSetting)
	if err != nil {
		return err
	}
	if r.At(1).Text != fenceClosing {
		return errors.New("somebody changed " + fenceSetting + " on the source during the cut-over")
	}
	_, err = j.Source.Do(ctx, "CONFIG", "SET", fenceSetting, fenceClosed)
	return err
}
