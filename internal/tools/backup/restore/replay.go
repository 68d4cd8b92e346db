package restore

import (
	"context"
	"fmt"

	"sigrun/internal/exec"
	"sigrun/internal/storage/aof"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/replstream"
	"sigrun/internal/tools/shared/report"
)

// queuedEffects is how many effects are divided among the cores at once.
const queuedEffects = 4096

// replayOf returns the function that runs the effects of a part, or nil if it has none.
func (l Loader) replayOf(ctx context.Context, p *archive.Part) func(*exec.Replayer) error {
	if len(p.Segments) == 0 {
		return nil
	}
	return func(to *exec.Replayer) error {
		r := &replay{to: to, meter: l.Out.Meter("Replaying", report.Bytes, p.End.Offset-p.Start.Offset)}
		if err := p.Replay(ctx, r.run, r.endSegment); err != nil {
			return fmt.Errorf("cannot replay up to %v: %w", p.End, err)
		}
		l.Out.Say("Replayed %d writes on top of shard %d in %s, up to %v at %s.",
			r.effects, p.ShardNumber(), p.Base.ID, p.End, report.Time(p.Time))
		return nil
	}
}

// replay runs the effects of a period. Unlike the load of an AOF, it tolerates no failure.
type replay struct {
	to    *exec.Replayer
	meter *report.Meter

	args    [][]byte // arguments of all queued effects
	queued  int
	effects int64 // number of effects replayed so far
}

func (r *replay) run(e *replstream.Entry) error {
	if !e.IsEffect {
		return nil
	}
	r.effects++
	r.to.Select(e.DB)
	first := len(r.args)
	r.args = append(r.args, e.Args...)
	if r.to.Queue(r.args[first:len(r.args):len(r.args)], e.Position.Offset) {
		r.queued++
		if r.queued < queuedEffects {
			return nil
		}
		return r.flush()
	}
	if err := r.flush(); err != nil {
		return err
	}
	if err := r.to.Apply(e.Args); err != nil {
		return failed(aof.NewFailure(e.Position.Offset, e.Args, err))
	}
	return nil
}

func (r *replay) flush() error {
	failures := r.to.Flush()
	r.args, r.queued = r.args[:0], 0
	if len(failures) > 0 {
		return failed(failures[0])
	}
	return nil
}

func (r *replay) endSegment(s *archive.Segment) error {
	r.meter.Add(int(s.Size()))
	return r.flush()
}

func failed(f aof.Failure) error {
	return fmt.Errorf("the command %s at offset %d fails: %w", f.Command, f.Offset, f.Err)
}
