package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/peer"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/follow"
	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/backup/shards"
)

// The delay after a failure doubles, because each attempt may cost the servers a snapshot.
const (
	firstRetry   = time.Second
	longestRetry = 10 * time.Minute
)

// follower keeps an archiver running for each shard, and takes their bases. A base is a backup of all shards.
type follower struct {
	Job
	interval, segmentTime time.Duration

	earlier  history         // what the store had at the start
	streams  map[int]*stream // by the number of the shard
	wanted   peer.Signal     // a stream may have no base
	recorded peer.Signal     // the shards may have changed

	mapVersion     int64 // of the cluster's newest map so far
	hasBase, isDue bool  // whether the store has any base, and whether it needs a new one
}

// stream is the archiver of one shard.
type stream struct {
	follow.Archiver
	base  atomic.Pointer[archive.Position] // of the newest base; nil while one is under way
	stop  context.CancelFunc
	ended chan error // gets the result of Run
}

// Follow stores the source's replication streams until ctx ends, in a segment at each segmentTime. It takes a backup at
// each interval, and whenever a stream has no base. Only a failure at its start ends it earlier.
func (j Job) Follow(ctx context.Context, interval, segmentTime time.Duration) error {
	j.Name = j.name() // the source may change with the leader
	f := &follower{
		Job: j, interval: interval, segmentTime: segmentTime, streams: map[int]*stream{},
		wanted: peer.NewSignal(), recorded: peer.NewSignal(),
	}
	backups, err := archive.List(ctx, f.Store)
	if err == nil {
		f.earlier, err = readHistory(ctx, f.Store, f.Name, backups)
	}
	if err == nil {
		err = f.followShards(ctx)
	}
	if err == nil {
		err = f.run(ctx)
	}
	for _, s := range f.streams {
		s.stop()
	}
	for _, s := range f.streams {
		err = errors.Join(err, <-s.ended)
	}
	return err
}

// current returns an address that leads to the source.
func (f *follower) current() shards.Seed {
	seed := f.Source
	if home := f.streams[shards.Home]; home != nil {
		seed = home.Current()
	}
	seed.Alone = false
	return seed
}

// followShards starts an archiver for each new shard, and stops those of the shards that have left the cluster.
func (f *follower) followShards(ctx context.Context) error {
	sources, version, err := f.current().Groups(ctx)
	if err != nil {
		return err
	}
	if version < f.mapVersion { // the shards that it leaves out still need their archivers
		return fmt.Errorf("%s has lost the cluster's map; see its INFO shards", f.current().Addr)
	}
	f.mapVersion = version
	if len(sources) <= 1 {
		only := f.Source
		only.Alone = true
		sources = map[int]shards.Seed{shards.Home: only}
	}
	for number, s := range f.streams {
		if _, stays := sources[number]; !stays {
			f.Out.Say("Shard %d has left the cluster.", number)
			s.stop()
			delete(f.streams, number)
			err = errors.Join(err, <-s.ended)
		}
	}
	for _, number := range slices.Sorted(maps.Keys(sources)) {
		if f.streams[number] == nil {
			err = errors.Join(err, f.start(ctx, number, sources[number]))
		}
	}
	return err
}

// start returns when a shard's archiver has connected.
func (f *follower) start(ctx context.Context, number int, source shards.Seed) error {
	joined := make(chan struct{})
	markJoined := sync.OnceFunc(func() { close(joined) })
	s := &stream{ended: make(chan error, 1)}
	s.Archiver = follow.Archiver{
		Source: source, Shard: number, Store: f.Store, Name: f.Name, SegmentTime: f.segmentTime, Out: f.Out,
		Position: func(file io.Reader) (archive.Position, error) {
			return scanPosition(file, f.Out.Meter("Connecting", report.Keys, 0))
		},
		Joined: func(from archive.Position, id string) {
			if s.needsBase(from, id) {
				f.wanted.Raise()
			}
			markJoined()
		},
		Recorded: f.recorded.Raise,
	}
	if err := f.resume(ctx, s); err != nil {
		return err
	}
	ctx, s.stop = context.WithCancel(ctx)
	go func() { s.ended <- s.Run(ctx) }()
	select {
	case <-joined:
		f.streams[number] = s
		return nil
	case err := <-s.ended:
		s.stop()
		return err
	}
}

// resume lets an archiver continue the newest period of its shard, if there is one.
func (f *follower) resume(ctx context.Context, s *stream) error {
	periods := f.earlier.of(s.Shard)
	if len(periods) == 0 {
		return nil
	}
	p := periods[len(periods)-1]
	if p.IsCutShort() {
		f.Out.Warn("a segment is missing after %v, so a new stream begins", p.End)
		return nil
	}
	err := s.Resume(ctx, p.Stream)
	if errors.Is(err, archive.ErrDamaged) {
		f.Out.Warn("%v, so a new stream begins", err)
		return nil
	}
	s.base.Store(&p.Start)
	return err
}

// needsBase takes the arguments of Archiver.Joined. A base that was ahead of the archiver at a failover may have writes
// that the new primary lacks.
func (s *stream) needsBase(from archive.Position, id string) bool {
	base := s.base.Load()
	mayBeAhead := base == nil || base.ID == from.ID && base.Offset > from.Offset
	return from.ID == "" || from.ID != id && mayBeAhead
}

// run follows the shards and takes bases until ctx ends. If the store has no base, a first failure is returned.
func (f *follower) run(ctx context.Context) error {
	schedule := clock.NewTimer(f.interval)
	defer schedule.Stop()
	f.hasBase = len(f.earlier.periods) > 0
	if f.hasBase {
		newest := f.earlier.periods[len(f.earlier.periods)-1].Base.Time
		schedule.Reset(f.interval - max(time.UnixMicro(f.Out.Clock.Wall()).Sub(newest), 0))
	}
	// A server that keeps overrunning its backlog must not also be made to take one snapshot after another.
	for rest := firstRetry; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-f.recorded:
		case <-f.wanted:
			f.isDue = true
		case <-schedule.C:
			f.isDue, rest = true, firstRetry
			schedule.Reset(f.interval)
		}
		tookBase, err := f.catchUp(ctx)
		if err != nil {
			return err
		}
		if tookBase {
			clock.SleepContext(ctx, min(rest, f.interval/2))
			rest = min(2*rest, f.interval)
		}
	}
}

// catchUp follows the present shards, and takes a base if one is due. It tries again until it succeeds or ctx ends.
func (f *follower) catchUp(ctx context.Context) (tookBase bool, err error) {
	for delay := firstRetry; ; delay = min(2*delay, longestRetry) {
		err := f.followShards(ctx)
		f.isDue = f.takeWish() || f.isDue
		if err == nil && f.isDue {
			err = f.takeBase(ctx)
			tookBase = err == nil
		}
		switch {
		case err == nil || ctx.Err() != nil:
			f.isDue, f.hasBase = false, f.hasBase || tookBase
			return tookBase, nil
		case !f.hasBase:
			return false, err
		}
		f.Out.Warn("backup failed, retrying in %v: %v", delay, err)
		clock.SleepContext(ctx, delay)
	}
}

// takeWish reports whether a stream has asked for a base. The next one serves all that have asked so far.
func (f *follower) takeWish() bool {
	select {
	case <-f.wanted:
		return true
	default:
		return false
	}
}

func (f *follower) takeBase(ctx context.Context) error {
	for _, s := range f.streams {
		s.base.Store(nil)
	}
	job := f.Job
	job.Source = f.current()
	b, err := job.take(ctx)
	if err != nil {
		return err
	}
	for i := range b.Shards {
		if s := f.streams[b.Number(i)]; s != nil {
			s.base.Store(&b.Shards[i].Position)
		}
	}
	// The bases that fill gaps must not push out those of the schedule.
	span := time.Duration(f.Keep-1) * f.interval
	if err := job.prune(ctx, b, span); err != nil && ctx.Err() == nil {
		f.Out.Warn("%v", err)
	}
	return nil
}
