package deployment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

// The shards of a cluster share no clock and no log. Snapshots taken one by one could hold a write and lack an earlier
// one, and a key that moves could be in two of them or in none. So all primaries pause their writes, then all start
// their snapshots, and then all confirm that the pause still holds and that their slots are unchanged. The data is sent
// after the pause.

const (
	retryInterval = 250 * time.Millisecond // between checks of an unsettled cluster
	maxPauses     = 3                      // write pauses allowed per snapshot
	// movePauseSeconds covers the start of the snapshots and the next attempt. If a move between groups does begin too
	// early, the backup notices that from the records in the snapshots.
	movePauseSeconds = "10"
)

// Snapshot is the data of all shards at one instant, ready to be read.
type Snapshot struct {
	// Shards are the primaries. In a cluster of groups they are in the order of their numbers, and may lack slots.
	Shards []*SnapshotShard
	Paused time.Duration // how long writes were paused; 0 with a single shard
}

// SnapshotShard is a primary that has begun its snapshot.
type SnapshotShard struct {
	*Primary
	Pending  *remote.PendingSnapshot
	diskless bool
}

// Close hangs up on all servers.
func (s *Snapshot) Close() {
	for _, shard := range s.Shards {
		shard.Close()
		if shard.Pending != nil {
			shard.Pending.Close()
		}
	}
}

// Snapshot begins a snapshot on each shard. The caller must close it. It waits up to maxWait for a cluster to settle,
// and pauses its writes for at most maxPause at a time.
func (seed Seed) Snapshot(ctx context.Context, maxWait, maxPause time.Duration, out report.Printer) (*Snapshot, error) {
	deadline := clock.Real.Mono().Add(maxWait)
	var pauses int
	for attempt := 0; ; attempt++ {
		s := new(Snapshot)
		err := s.begin(ctx, seed, maxPause)
		if err == nil {
			return s, nil
		}
		s.Close()
		if s.Paused > 0 {
			pauses++
		}
		exhausted := pauses == maxPauses || clock.Real.Mono() > deadline
		if exhausted || !errors.Is(err, ErrUnsettled) {
			return nil, err
		}
		if attempt == 0 {
			out.Warn("waiting up to %v for the cluster: %v", maxWait, err)
		}
		clock.Sleep(retryInterval)
	}
}

func (s *Snapshot) begin(ctx context.Context, seed Seed, maxPause time.Duration) error {
	d, err := survey(ctx, seed, seed.Addr, true)
	if err != nil {
		return err
	}
	for _, p := range slices.Concat(d.Primaries, d.idle) {
		s.Shards = append(s.Shards, &SnapshotShard{Primary: p})
	}
	slices.SortStableFunc(s.Shards, func(a, b *SnapshotShard) int { return a.Number - b.Number })
	if err := cmp.Or(s.pauseMoves(ctx), d.trouble); err != nil {
		return err
	}
	if len(s.Shards) > 1 {
		return s.startInPause(ctx, maxPause)
	}

	only := s.Shards[0]
	if err := only.CheckInSync(); err != nil {
		return err
	}
	if only.Pending, err = only.StartSnapshot(ctx, true); err != nil {
		return err
	}
	return only.CheckSlots(ctx)
}

// pauseMoves lets no further move begin in a cluster of groups. The pause ends by itself.
func (s *Snapshot) pauseMoves(ctx context.Context) error {
	if len(s.Shards) == 0 || s.Shards[0].Number == 0 {
		return nil
	}
	coordinator := s.Shards[0]
	if coordinator.Number != Coordinator || len(leaders(coordinator.Info)) != len(s.Shards) {
		return unsettledf("a shard is joining or leaving")
	}
	if _, err := coordinator.Do(ctx, "QUORUM", "SHARD", "PAUSE", movePauseSeconds); err != nil {
		return err
	}
	info, err := coordinator.Conn.Info(ctx, "shards")
	if err == nil && info["shard_open_move"] != "0" {
		return unsettledf("%s is finishing a move of slots", coordinator.Addr)
	}
	return err
}

func (s *Snapshot) startInPause(ctx context.Context, limit time.Duration) error {
	onAll := func(ctx context.Context, do func(*SnapshotShard, context.Context) error) error {
		return Each(ctx, s.Shards, func(ctx context.Context, _ int, s *SnapshotShard) error { return do(s, ctx) })
	}
	if err := onAll(ctx, (*SnapshotShard).prepare); err != nil {
		return err
	}
	var conns []*remote.Conn
	for _, shard := range s.Shards {
		conns = append(conns, shard.Conn)
	}
	began := clock.Real.Mono()
	err := Pause(ctx, conns, limit, func(ctx context.Context) error {
		if err := onAll(ctx, (*SnapshotShard).start); err != nil {
			return err
		}
		return onAll(ctx, (*SnapshotShard).confirm)
	})
	s.Paused = clock.Real.Mono().Sub(began)
	if errors.Is(err, ErrPauseEnded) {
		return fmt.Errorf("not all shards began their snapshots within the pause of %v; see --max-pause", limit)
	}
	return err
}

// obstacles are the INFO fields that prevent a pause, unless they are missing or have the idle value.
var obstacles = []struct{ field, idle, why string }{
	{"rdb_bgsave_in_progress", "0", "is saving a snapshot"},
	{"aof_rewrite_in_progress", "0", "is rewriting its AOF"},
	{"paused_actions", "none", "is paused already"}, // our UNPAUSE would end the other client's pause
	{"sigrun_cluster_dirty_keys", "0", "still has keys in slots that it no longer owns"},
	{"shard_hidden_slots", "0", "still has keys in slots that it no longer owns"},
}

// prepare checks that the shard can start a snapshot immediately, and connects to it.
func (s *SnapshotShard) prepare(ctx context.Context) error {
	for _, o := range obstacles {
		if value := s.Info[o.field]; value != "" && value != o.idle {
			return unsettledf("%s %s", s.Addr, o.why)
		}
	}
	if s.Info.IsSigrun() {
		s.diskless = true
		return s.Open(ctx)
	}
	// Valkey and Redis delay a diskless snapshot, by five seconds by default.
	delay, err := s.Do(ctx, "CONFIG", "GET", "repl-diskless-sync-delay")
	s.diskless = delay.At(1).Text == "0"
	if remote.Refused(err) {
		return nil
	}
	return err
}

func (s *SnapshotShard) start(ctx context.Context) error {
	paused, err := s.Conn.Info(ctx, "replication")
	if err != nil {
		return err
	}
	if s.Pending, err = s.StartSnapshot(ctx, s.diskless); err != nil {
		return err
	}
	if s.Pending.Offset < paused.Offset() {
		return unsettledf("%s reused a snapshot that it had started for a replica before the pause", s.Addr)
	}
	return nil
}

// confirm checks that nothing can have changed since the snapshot started. Any client can end a pause, for example
// another backup.
func (s *SnapshotShard) confirm(ctx context.Context) error {
	info, err := s.Conn.Info(ctx, "everything")
	if err != nil {
		return err
	}
	if info["paused_actions"] == "none" || unpauses(info) != unpauses(s.Info) {
		return unsettledf("%s has ended the pause early", s.Addr)
	}
	return s.CheckSlots(ctx)
}

func unpauses(info client.Info) int64 { return remote.Calls(info)["client|unpause"] }
