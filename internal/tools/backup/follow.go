package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
)

const (
	firstRetry = time.Second
	// longestRetry bounds the delay between two attempts to back up all shards. That delay doubles, because each
	// attempt may pause the cluster's writes and moves.
	longestRetry = 10 * time.Minute
)

// supervisor runs a shardArchiver for each shard, and takes the scheduled backups of all shards. The archivers do not
// depend on each other, on the coordinator or on those backups. Each passes on what it learns about the cluster's
// layout, so any one live shard is enough to find the others.
type supervisor struct {
	Job
	interval time.Duration

	ctx      context.Context // ends all archivers
	earlier  history         // the store's contents at startup
	tried    event.Wakeup    // an archiver has connected, failed to connect, or ended
	started  chan struct{}   // closed once archivers may take their own base backups
	routines sync.WaitGroup

	mu         sync.Mutex             // guards what follows, and the state of each shardArchiver
	archivers  map[int]*shardArchiver // by shard number
	layout     deployment.Layout      // the newest cluster layout seen
	lastBackup time.Time              // time of the last backup of all shards; zero if none
	failures   error                  // errors from archivers that have ended
}

// Follow stores the source's replication streams until ctx ends, in a segment at each segmentTime. It takes a backup at
// each interval, and a base whenever a shard's stream has none. It outlasts any failure of the servers or the store.
// The exception is a source that has never been backed up and cannot be followed, which is most likely a wrong option.
func (j Job) Follow(ctx context.Context, interval, segmentTime time.Duration) error {
	j.Name, j.segmentTime = j.name(), segmentTime
	var earlier history
	var backups []*archive.Backup
	err := j.awaitStore(ctx, func(ctx context.Context) (err error) {
		if backups, err = archive.List(ctx, j.Store); err == nil {
			earlier, err = readHistory(ctx, j.Store, j.Name, backups)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := j.Store.CheckEncryption(backups, j.Name); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	s := &supervisor{
		Job: j, interval: interval, ctx: ctx, earlier: earlier,
		tried: event.NewWakeup(), started: make(chan struct{}), archivers: map[int]*shardArchiver{},
	}
	err = s.run()
	stop()
	s.routines.Wait()
	if err != nil {
		return err
	}
	s.summarize()
	return s.failures
}

// awaitStore repeats read until it succeeds, or ctx ends.
func (j Job) awaitStore(ctx context.Context, read func(context.Context) error) error {
	var reminder report.Reminder
	for err := read(ctx); err != nil; err = read(ctx) {
		reminder.Warn(j.Out, "cannot read the store, trying again until it works: %v", err)
		if !clock.SleepContext(ctx, firstRetry) {
			return err
		}
	}
	return nil
}

func (s *supervisor) run() error {
	s.startKnownShards()
	connected, unreachable := s.awaitFirstAttempts()
	if connected == 0 && len(s.earlier.backups) == 0 {
		return unreachable
	}
	// Try one backup of all shards first, so that each need not take its own base backup. Do not wait for the cluster
	// to settle, which would delay them all.
	if unreachable == nil && s.untilDue() <= 0 {
		_ = s.backUpAll(0) // the next attempt reports a failure that lasts
	}
	close(s.started)

	for retry := firstRetry; clock.SleepContext(s.ctx, max(s.untilDue(), min(retry, s.interval))); {
		if s.untilDue() > 0 { // with a single shard, its base backup counts as the scheduled one
			continue
		}
		err := s.backUpAll(s.Source.Timeout)
		if err == nil || s.ctx.Err() != nil {
			retry = firstRetry
			continue
		}
		retry = min(2*retry, longestRetry, s.interval)
		s.Out.Warn("backup failed, retrying in %v: %v", retry, err)
	}
	return nil
}

// startKnownShards starts archivers for the coordinator and for the shards in the newest backups. The addresses in
// those backups make a restart independent of the one server that the user has named.
func (s *supervisor) startKnownShards() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.archiverOf(deployment.Coordinator)
	for _, b := range archive.Recent(s.earlier.backups) {
		if !b.IsPartial() {
			now := s.Out.Clock.Wall().Time()
			s.lastBackup = now.Add(-max(now.Sub(b.Time), 0)) // a wrong clock must not stop the schedule
		}
		if hasMoved := b.Source != s.Source.Addr; hasMoved {
			continue
		}
		for i, shard := range b.Shards {
			s.noteLayout(deployment.LayoutIn([]byte(shard.Record)), true)
			if len(shard.Members) > 0 {
				s.archiverOf(b.Number(i)).members = shard.Members
			}
		}
	}
}

// awaitFirstAttempts waits until each archiver has connected or tried all its addresses, or until the end.
func (s *supervisor) awaitFirstAttempts() (connected int, failures error) {
	for s.tried.Wait(s.ctx) {
		s.mu.Lock()
		connected, failures = 0, nil
		pending := 0
		for _, a := range s.archivers {
			switch {
			case a.connectedAt != "":
				connected++
			case a.lastFailure != nil:
				failures = errors.Join(failures, a.lastFailure)
			default:
				pending++
			}
		}
		s.mu.Unlock()
		if pending == 0 {
			break
		}
	}
	return connected, failures
}

// archiverOf returns the archiver of a shard, and starts it if necessary. The caller holds mu.
func (s *supervisor) archiverOf(number int) *shardArchiver {
	if s.archivers[number] == nil {
		a := newShardArchiver(s, number)
		s.archivers[number] = a
		s.routines.Go(func() { s.archiverEnded(a, a.run(s.ctx)) })
	}
	return s.archivers[number]
}

func (s *supervisor) archiverEnded(a *shardArchiver, err error) {
	hasLeft := s.ctx.Err() == nil || a.IsRemoved()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures = errors.Join(s.failures, err)
	if hasLeft {
		s.Out.Say("Shard %d has left the cluster.", a.Shard)
		delete(s.archivers, a.Shard)
	}
	s.tried.Raise()
}

// noteLayout starts archivers for the new shards in a layout, and reports whether the layout may be of the source's
// cluster. Only the user's own address can introduce another cluster, because a member's old address may lead anywhere.
// The caller holds mu.
func (s *supervisor) noteLayout(l deployment.Layout, isFromSource bool) (isOurs bool) {
	l.Cluster = cmp.Or(l.Cluster, s.layout.Cluster)
	isOtherCluster := s.layout.Cluster != "" && l.Cluster != s.layout.Cluster
	if isOtherCluster && !isFromSource {
		return false
	}
	if isOtherCluster || l.Version >= s.layout.Version {
		s.layout = l
		for number, addrs := range l.Addrs {
			a := s.archiverOf(number)
			a.cluster, a.announced = l.Cluster, addrs
		}
	}
	return true
}

// untilDue returns how long it is until the next scheduled backup.
func (s *supervisor) untilDue() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	age := s.Out.Clock.Wall().Time().Sub(s.lastBackup)
	return s.interval - max(age, 0)
}

func (s *supervisor) backUpAll(maxWait time.Duration) error {
	s.mu.Lock()
	coordinator := s.archivers[deployment.Coordinator]
	s.mu.Unlock()
	seed := coordinator.currentSeed()
	seed.Alone = false
	return s.backUp(s.ctx, seed, maxWait, (*archive.Backup).CheckCoverage)
}

// backUp takes a backup and makes it the base of its shards' streams. After a backup of all shards, it prunes old
// backups.
func (s *supervisor) backUp(
	ctx context.Context, seed deployment.Seed, maxWait time.Duration, check func(*archive.Backup) error,
) error {
	b, summary, err := s.take(ctx, seed, maxWait, check)
	if err != nil {
		return err
	}
	s.noteBackup(b)
	s.Out.Result("backup", rowOf(b), "%s", summary)
	if b.IsPartial() {
		return nil
	}
	// Counting backups is not enough, because the bases that fill gaps would push out the scheduled ones.
	if err := s.prune(ctx, b, time.Duration(s.Keep-1)*s.interval); err != nil && ctx.Err() == nil {
		s.Out.Warn("%v", err)
	}
	return nil
}

func (s *supervisor) noteBackup(b *archive.Backup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !b.IsPartial() {
		s.lastBackup = b.Time
	}
	for _, base := range b.Alone() {
		if a := s.archivers[base.ShardNumber()]; a != nil && a.streamHolds(base.Start) {
			a.base = &base
		}
	}
}

// summarize prints the time up to which every shard is archived. It is called after all archivers have ended.
func (s *supervisor) summarize() {
	all := slices.Collect(maps.Values(s.archivers))
	last := slices.MinFunc(all, func(a, b *shardArchiver) int { return cmp.Compare(a.Restorable(), b.Restorable()) })
	if last.Restorable() == 0 {
		s.Out.Say("Stopped before any write of %s was archived.", s.subject(last.Shard))
		return
	}
	s.Out.Say("Stopped. All of %s is archived up to %s.", s.Name, report.Time(last.Restorable()))
}

// subject names a shard in messages. The caller holds mu, unless all archivers have ended.
func (s *supervisor) subject(shard int) string {
	if len(s.archivers) == 1 {
		return s.Name
	}
	return fmt.Sprintf("shard %d of %s", shard, s.Name)
}
