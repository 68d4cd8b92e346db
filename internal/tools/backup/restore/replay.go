package restore

import (
	"context"
	"fmt"
	"math"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/exec"
	"sigrun/internal/storage/aof"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/replstream"
	"sigrun/internal/tools/shared/report"
)

// queuedEffects is how many effects are divided among the cores at once.
const queuedEffects = 4096

// Replay calls use with a connection to a scratch server that has the data of a part.
func (l Loader) Replay(ctx context.Context, p *archive.Part, use func(*remote.Conn) error) error {
	s, err := l.replay(ctx, p)
	if err != nil {
		return err
	}
	defer s.close()
	return use(s.Conn)
}

// replay loads the base of a part into a scratch server, runs the part's effects there, and deletes the keys of other
// slots. No key expires before the last effect, so each effect finds the data that it found at first. The caller must
// close the server.
func (l Loader) replay(ctx context.Context, p *archive.Part) (*scratch, error) {
	w, err := l.newWorkspace()
	if err != nil {
		return nil, err
	}
	if err := l.extract(ctx, p.Base, p.Shard, w); err != nil {
		w.discard()
		return nil, Explain(p.Base, err)
	}
	r := &replay{meter: l.Out.Meter("Replaying", report.Bytes, p.End.Offset-p.Start.Offset)}
	// An effect may name any database, and those that stay empty cost nothing.
	s, err := startScratch(w, math.MaxInt32, clock.NewManual(clock.Real.Wall()), func(to *exec.Replayer) error {
		r.to = to
		return p.Replay(ctx, r.run, r.endSegment)
	})
	if err != nil {
		w.discard()
		return nil, fmt.Errorf("cannot replay from %s to %v: %w", p.Base.ID, p.End, err)
	}
	s.declareSlots(&p.Slots)
	if err := s.keepSlots(ctx, &p.Slots); err != nil {
		s.close()
		return nil, err
	}
	base := p.Base.ID
	if p.Slots.Len() < hashslot.Slots {
		base = fmt.Sprintf("shard %d in %s", p.ShardNumber(), base)
	}
	l.Out.Say("Replayed %d writes on top of %s, up to %v at %s.", r.effects, base, p.End, report.Time(p.Time))
	return s, nil
}

// Temporary returns an empty store beside the files of scratch servers, and the function that deletes it.
func (l Loader) Temporary(ctx context.Context) (s archive.Store, discard func(), err error) {
	w, err := l.newWorkspace()
	s.Store = store.Folder{FS: w.files, Path: w.dir}
	return s, func() {
		files, _ := s.List(ctx, func(string) bool { return true })
		for _, f := range files {
			_ = s.Remove(ctx, f) // leftover files are harmless
		}
		w.discard()
	}, err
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
