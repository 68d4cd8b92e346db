package backup

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/peer"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/follow"
	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/backup/shards"
)

// The delay after a failed base doubles, because each attempt may cost the server a snapshot.
const (
	firstRetry   = time.Second
	longestRetry = 10 * time.Minute
)

// follower takes the bases for an archiver.
type follower struct {
	Job
	archiver *follow.Archiver
	interval time.Duration

	joined chan struct{}                    // closed by the first connection
	wanted peer.Signal                      // the stream may have no base
	base   atomic.Pointer[archive.Position] // of the newest base; nil while one is under way
}

// Follow stores the source's replication stream until ctx ends, in a segment at each segmentTime. It takes a backup at
// each interval, and whenever the stream has no base. Only a failure at its start ends it earlier.
func (j Job) Follow(ctx context.Context, interval, segmentTime time.Duration) error {
	j.Name = j.name() // the source may change with the leader
	f := &follower{Job: j, interval: interval, joined: make(chan struct{}), wanted: peer.NewSignal()}
	f.archiver = &follow.Archiver{
		Source: j.Source, Store: j.Store, Name: j.Name, SegmentTime: segmentTime, Out: j.Out,
		Position: positionOf(j.Out), Joined: f.onJoin,
	}
	newest, err := f.resume(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	bases := make(chan error, 1)
	go func() {
		defer cancel()
		bases <- f.takeBases(ctx, newest)
	}()
	err = f.archiver.Run(ctx)
	cancel()
	return errors.Join(<-bases, err)
}

func positionOf(out report.Printer) func(io.Reader, *shards.Shard) (archive.Position, error) {
	return func(file io.Reader, of *shards.Shard) (archive.Position, error) {
		shard, err := scan(file, of, out.Meter("Connecting", report.Keys, 0))
		if err == nil && shard.Position.ID == "" {
			err = errors.New("the server does not name its position")
		}
		return shard.Position, err
	}
}

// resume lets the archiver continue the newest period, and returns the time of its base. That is zero if there is none.
func (f *follower) resume(ctx context.Context) (time.Time, error) {
	backups, err := archive.List(ctx, f.Store)
	if err != nil {
		return time.Time{}, err
	}
	h, err := readHistory(ctx, f.Store, f.Name, backups)
	if err != nil || len(h.periods) == 0 {
		return time.Time{}, err
	}
	p := h.periods[len(h.periods)-1]
	if p.IsCutShort() {
		f.Out.Warn("a segment is missing after %v, so a new stream begins", p.End)
		return p.Base.Time, nil
	}
	err = f.archiver.Resume(ctx, p.Stream)
	if errors.Is(err, archive.ErrDamaged) {
		f.Out.Warn("%v, so a new stream begins", err)
		return p.Base.Time, nil
	}
	f.base.Store(&p.Start)
	return p.Base.Time, err
}

// onJoin asks for a base unless the stream is known to have one. A base that was ahead of the archiver at a failover
// may have writes that the new primary lacks.
func (f *follower) onJoin(from archive.Position, id string) {
	base := f.base.Load()
	mayBeAhead := base == nil || base.ID == from.ID && base.Offset > from.Offset
	if from.ID == "" || from.ID != id && mayBeAhead {
		f.wanted.Raise()
	}
	select {
	case <-f.joined:
	default:
		close(f.joined)
	}
}

// takeBases runs until ctx ends. newest is the time of the last base. Without one, a first failure is returned.
func (f *follower) takeBases(ctx context.Context, newest time.Time) error {
	select {
	case <-ctx.Done():
		return nil
	case <-f.joined:
	}
	age := max(time.UnixMicro(f.Out.Clock.Wall()).Sub(newest), 0)
	timer := clock.NewTimer(f.interval)
	defer timer.Stop()
	if !newest.IsZero() {
		timer.Reset(f.interval - age)
	}
	for retry, hasBase := firstRetry, !newest.IsZero(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-f.wanted:
		case <-timer.C:
		}
		timer.Reset(f.interval)
		switch err := f.takeBase(ctx); {
		case err == nil || ctx.Err() != nil:
			retry, hasBase = firstRetry, true
		case !hasBase:
			return err
		default:
			f.Out.Warn("backup failed, retrying in %v: %v", retry, err)
			timer.Reset(retry)
			retry = min(2*retry, longestRetry)
		}
	}
}

func (f *follower) takeBase(ctx context.Context) error {
	f.base.Store(nil)
	job := f.Job
	job.Source = f.archiver.Current()
	b, err := job.take(ctx)
	if err != nil {
		return err
	}
	f.base.Store(&b.Shards[0].Position)
	if err := job.prune(ctx, b); err != nil && ctx.Err() == nil {
		f.Out.Warn("%v", err)
	}
	return nil
}
