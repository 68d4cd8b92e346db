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
	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

// queuedEffects is how many effects are divided among the cores at once.
const queuedEffects = 4096

// Replay loads the base of a period into a scratch server, replays the period's effects there, and calls use with a
// connection to that server. No key expires before the last effect, so each finds the data that it found at first.
// Then it deletes the keys of the slots in foreign, which may be nil.
func (l Loader) Replay(
	ctx context.Context, p archive.Period, foreign *hashslot.SlotSet, use func(*remote.Conn) error,
) error {
	w, err := l.newWorkspace()
	if err != nil {
		return err
	}
	if err := l.extract(ctx, p.Base, p.Shard, w); err != nil {
		w.discard()
		return explain(p.Base, err)
	}
	r := &replay{meter: l.Out.Meter("Replaying", report.Bytes, p.End.Offset-p.Start.Offset)}
	// An effect may name any database, and those that stay empty cost nothing.
	s, err := startScratch(w, math.MaxInt32, clock.NewManual(clock.Real.Wall()), func(to *exec.Replayer) error {
		r.to = to
		return p.Replay(ctx, r.run, r.endSegment)
	})
	if err != nil {
		w.discard()
		return fmt.Errorf("cannot replay from %s to %v: %w", p.Base.ID, p.End, err)
	}
	defer s.close()
	end := p.End.String()
	if r.time != 0 {
		end += ", shortly after " + report.Time(r.time)
	}
	l.Out.Say("Replayed %d writes on top of %s, up to %s.", r.effects, p.Base.ID, end)
	if err := s.removeSlots(ctx, foreign); err != nil {
		return err
	}
	return use(s.Conn)
}

// removeSlots deletes the keys that were on their way to or from the shard. slots may be nil.
func (s *scratch) removeSlots(ctx context.Context, slots *hashslot.SlotSet) error {
	if slots == nil || slots.Empty() {
		return nil
	}
	return verify.Scan(ctx, s.Conn, slots, 0, func(_ int, keys []string) error {
		_, err := s.DoAll(ctx, remote.ForKeys("DEL", keys)...)
		return err
	})
}

// Temporary returns an empty store beside the files of scratch servers, and the function that deletes it.
func (l Loader) Temporary(ctx context.Context) (s store.Store, discard func(), err error) {
	w, err := l.newWorkspace()
	s = store.Folder{FS: w.files, Path: w.dir}
	return s, func() {
		files, _ := s.List(ctx, func(string) bool { return true })
		for _, f := range files {
			_ = s.Remove(ctx, f) // as in discard
		}
		w.discard()
	}, err
}

// replay runs the effects of a period. Unlike the load of an AOF, it tolerates no failure.
type replay struct {
	to    *exec.Replayer
	meter *report.Meter

	args    [][]byte // of the queued effects
	queued  int
	effects int64 // so far
	time    int64 // of the last timestamp
}

func (r *replay) run(e *archive.Entry) error {
	if e.Time != 0 {
		r.time = e.Time
	}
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
