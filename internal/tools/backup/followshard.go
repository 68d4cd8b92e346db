package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/follow"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/replstream"
	"sigrun/internal/tools/shared/report"
)

// baseCheckInterval is the time between two checks that the store still has a shard's base.
const baseCheckInterval = 10 * time.Second

// shardArchiver archives one shard, and sees to it that its stream has a base. It implements follow.Owner.
type shardArchiver struct {
	follow.Archiver
	parent      *supervisor
	reconnected event.Wakeup

	// The parent's mutex guards what follows.
	cluster     string              // the name of the cluster that has last listed the shard
	announced   []string            // the shard's addresses in the cluster layout
	members     []string            // the addresses that the shard's own group has named
	connectedAt string              // the address of the last connection, or ""
	memberAddr  string              // the announced address of the member that has last answered, or ""
	lastFailure error               // why the last attempt to connect has failed
	reminder    report.Reminder     // rate-limits warnings about connection failures
	start       replstream.Position // earliest known position under the current replication ID
	base        *archive.Period     // nil while the stream has no base
}

func newShardArchiver(s *supervisor, number int) *shardArchiver {
	a := &shardArchiver{parent: s, reconnected: event.NewWakeup(), cluster: s.layout.Cluster}
	a.Archiver = follow.Archiver{
		Owner: a, Shard: number, Store: s.Store, Name: s.Name, SegmentTime: s.segmentTime,
		StopTimeout: s.Source.Timeout, Out: s.Out,
		Position: func(file io.Reader) (replstream.Position, error) {
			return scanPosition(file, s.Out.Meter("Connecting", report.Keys, 0))
		},
	}
	return a
}

// run archives the shard's stream, resuming from the store if possible, and takes a base backup whenever the stream
// lacks one.
func (a *shardArchiver) run(ctx context.Context) error {
	if err := a.parent.awaitStore(ctx, a.resume); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	var bases sync.WaitGroup
	bases.Go(func() { a.keepBase(ctx) })
	err := a.Run(ctx)
	stop()
	bases.Wait()
	return err
}

// resume lets the archiver continue the newest period of its shard, if there is one.
func (a *shardArchiver) resume(ctx context.Context) error {
	p, ok := a.parent.earlier.resumable(a.Shard)
	if !ok {
		return nil
	}
	if p.IsCutShort() {
		a.Out.Warn("a segment is missing after %v, so a new stream begins", p.End)
		return nil
	}
	err := a.Resume(ctx, p)
	if errors.Is(err, archive.ErrDamaged) {
		a.Out.Warn("%v, so a new stream begins", err)
		return nil
	}
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	a.base = &p
	return err
}

// keepBase takes a base whenever the stream has none, until ctx ends.
func (a *shardArchiver) keepBase(ctx context.Context) {
	select {
	case <-a.parent.started:
	case <-ctx.Done():
	}
	ticker := clock.NewTicker(baseCheckInterval)
	defer ticker.Stop()
	for a.reconnected.Wait(ctx); ctx.Err() == nil; {
		a.takeBase(ctx)
		select {
		case <-ctx.Done():
		case <-a.reconnected:
		case <-ticker.C:
			a.checkBase(ctx)
		}
	}
}

// takeBase returns when the stream has a base. That is a snapshot of this shard alone, so it pauses nothing, and waits
// neither for a move nor for another shard.
func (a *shardArchiver) takeBase(ctx context.Context) {
	var reminder report.Reminder
	for !a.HasBase() && !a.IsRemoved() && ctx.Err() == nil {
		began := clock.Real.Mono()
		err := a.parent.backUp(ctx, a.currentSeed(), 0, a.checkNewBase)
		if err != nil && ctx.Err() == nil {
			reminder.Warn(a.Out, "backup failed, so new writes cannot be restored yet; trying again: %v", err)
		}
		// A server that keeps overrunning its backlog must not be made to take one snapshot after another.
		elapsed := clock.Real.Mono().Sub(began)
		clock.SleepContext(ctx, min(max(elapsed, firstRetry), time.Minute))
	}
}

func (a *shardArchiver) checkNewBase(b *archive.Backup) error {
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	if shard := b.Shards[0]; b.Number(0) != a.Shard || !a.streamHolds(shard.Position) {
		return fmt.Errorf("the snapshot of %s does not belong to the stream that is being archived", shard.Server)
	}
	return nil
}

// streamHolds reports whether the stream has a position, or is going to reach it. The caller holds the parent's mutex.
func (a *shardArchiver) streamHolds(p replstream.Position) bool {
	return p.ID != "" && p.ID == a.start.ID && p.Offset >= a.start.Offset
}

// checkBase forgets the base backup if it is gone from the store, as when an operator has replaced a full or broken
// disk.
func (a *shardArchiver) checkBase(ctx context.Context) {
	base := a.currentBase()
	if base == nil || !base.Base.IsGone(ctx) {
		return
	}
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	if a.base == base {
		a.Out.Warn("the store no longer has the backup %s, so the archive needs a new one", base.Base.ID)
		a.base = nil
	}
}

func (a *shardArchiver) currentBase() *archive.Period {
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	return a.base
}

// currentSeed returns the address that has last led to the shard.
func (a *shardArchiver) currentSeed() deployment.Seed {
	source := a.parent.freshSource()
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	addr := cmp.Or(a.connectedAt, source.Addr)
	mayLeadToAnyShard := addr == source.Addr && len(a.parent.layout.Addrs) > 1 // as a load balancer does
	if mayLeadToAnyShard {
		addr = cmp.Or(a.memberAddr, addr)
	}
	return seedAt(source, addr)
}

// seedAt returns a seed with the source's login that stands for the one server or group at an address.
func seedAt(source deployment.Seed, addr string) deployment.Seed {
	if addr != source.Addr {
		source.Endpoint, source.Sentinel = source.At(addr), ""
	}
	source.Alone = true
	return source
}

// Seeds implements follow.Owner.
func (a *shardArchiver) Seeds() (seeds []deployment.Seed) {
	source := a.parent.freshSource()
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	addrs := slices.Concat(a.announced, a.members, []string{source.Addr})
	if a.Shard == deployment.Coordinator { // a single group may be reachable only through the user's address
		addrs = slices.Insert(addrs, 0, source.Addr)
	}
	for _, addr := range addrs {
		seeds = append(seeds, seedAt(source, addr))
	}
	return seeds
}

// Identify implements follow.Owner.
func (a *shardArchiver) Identify(seed deployment.Seed, server *deployment.Primary) error {
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	isOurs := a.parent.noteLayout(server.Layout(), seed.Addr == a.parent.Source.Addr)
	if !isOurs || server.OwnNumber() != a.Shard {
		return fmt.Errorf("%s is not shard %d of the cluster; see its INFO shards", server.Conn.Addr, a.Shard)
	}
	if members := server.Members(); len(members) > 0 {
		a.members = members
	}
	a.memberAddr = server.Info["quorum_self"]
	return nil
}

// Connected implements follow.Owner.
func (a *shardArchiver) Connected(seed deployment.Seed, from, start replstream.Position) {
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	a.connectedAt, a.lastFailure, a.reminder = seed.Addr, nil, report.Reminder{}
	isNewStream := from.ID == ""
	// A base that was ahead of the archiver at a failover may have writes that the new primary lacks.
	baseIsAhead := a.base != nil && a.base.Start.ID == from.ID && a.base.Start.Offset > from.Offset
	if isNewStream || baseIsAhead && start.ID != from.ID {
		a.base = nil
	}
	if isNewStream || start.ID != a.start.ID {
		a.start = start
	}
	a.reconnected.Raise()
	a.parent.tried.Raise()
}

// Unreachable implements follow.Owner.
func (a *shardArchiver) Unreachable(err error) {
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	if isRepeated := a.lastFailure != nil; isRepeated { // a new shard is often a moment behind the map
		a.reminder.Warn(a.Out, "cannot follow %s, trying again: %v", a.parent.subject(a.Shard), err)
	}
	a.lastFailure = err
	a.parent.tried.Raise()
}

// Recorded implements follow.Owner.
func (a *shardArchiver) Recorded(record []byte) {
	layout := deployment.LayoutIn(record)
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	a.parent.noteLayout(layout, a.connectedAt == a.parent.Source.Addr)
}

// HasBase implements follow.Owner.
func (a *shardArchiver) HasBase() bool { return a.currentBase() != nil }

// IsRemoved implements follow.Owner. The map of a second cluster, which somebody may have started by mistake in place
// of a lost coordinator, removes nothing.
func (a *shardArchiver) IsRemoved() bool {
	a.parent.mu.Lock()
	defer a.parent.mu.Unlock()
	layout := &a.parent.layout
	return a.Shard != deployment.Coordinator && a.cluster == layout.Cluster && layout.Addrs[a.Shard] == nil
}
