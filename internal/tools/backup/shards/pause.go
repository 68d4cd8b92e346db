package shards

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// The shards of a cluster share no clock and no log. Snapshots taken one by one could hold a write and lack an earlier
// one, and a key that moves could be in two of them or in none. So all primaries pause their writes, then all start
// their snapshots, and then all confirm that the pause still holds and that their slots are unchanged. The data is sent
// after the pause.
//
// The pause has a timeout, and is never extended. So the servers end it themselves if this process dies.

// pausing holds one shard's state during the cluster-wide write pause.
type pausing struct {
	*Shard
	diskless bool
	pending  *remote.PendingSnapshot
}

func (s *Snapshot) startInPause(ctx context.Context, limit time.Duration) error {
	all := make([]pausing, len(s.Shards))
	for i, shard := range s.Shards {
		all[i].Shard = shard
	}
	type step = func(*pausing, context.Context) error
	onAll := func(ctx context.Context, do step) error {
		return s.Shards.Each(ctx, func(ctx context.Context, i int, _ *Shard) error { return do(&all[i], ctx) })
	}
	if err := onAll(ctx, (*pausing).prepare); err != nil {
		return err
	}

	// Our timer starts before any server's pause, so it also expires first.
	began := clock.Real.Mono()
	elapsed := func() time.Duration { return clock.Real.Mono().Sub(began) }
	tooSlow := fmt.Errorf("not all shards began their snapshots within the pause of %v; see --max-pause", limit)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, tooSlow)
	defer cancel()
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
		defer cancel()
		_ = onAll(ctx, (*pausing).resume)
		s.Paused = elapsed()
		for i := range all {
			s.Pending[i] = all[i].pending
		}
	}()

	pause := func(p *pausing, ctx context.Context) error {
		_, err := p.Conn.Do(ctx, "CLIENT", "PAUSE", strconv.FormatInt(limit.Milliseconds(), 10), "WRITE")
		return err
	}
	for _, do := range []step{pause, (*pausing).startSnapshot, (*pausing).confirm} {
		err := onAll(ctx, do)
		if elapsed() >= limit { // ctx's timer can fire late, and a dial timeout has a different error
			return tooSlow
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// obstacles are the INFO fields that prevent a pause, unless they are missing or have the idle value.
var obstacles = []struct{ field, idle, why string }{
	{"rdb_bgsave_in_progress", "0", "is saving a snapshot"},
	{"aof_rewrite_in_progress", "0", "is rewriting its AOF"},
	{"paused_actions", "none", "is paused already"}, // our UNPAUSE would end the other client's pause
	{"sigrun_cluster_dirty_keys", "0", "still has keys in slots that it no longer owns"},
	{"shard_hidden_slots", "0", "still has keys in slots that it no longer owns"},
}

// prepare checks that the shard can start a snapshot immediately.
func (p *pausing) prepare(ctx context.Context) error {
	if err := p.CheckSlots(ctx); err != nil {
		return err
	}
	for _, o := range obstacles {
		if value := p.Info[o.field]; value != "" && value != o.idle {
			return p.unsettled(o.why)
		}
	}
	if p.IsSigrun() {
		p.diskless = true
		return nil
	}
	// Valkey and Redis delay a diskless snapshot, by five seconds by default.
	delay, err := p.Conn.Do(ctx, "CONFIG", "GET", "repl-diskless-sync-delay")
	p.diskless = delay.At(1).Text == "0"
	if remote.Refused(err) {
		return nil
	}
	return err
}

func (p *pausing) startSnapshot(ctx context.Context) error {
	paused, err := p.Conn.Info(ctx, "replication")
	if err != nil {
		return err
	}
	if p.pending, err = p.Conn.StartSnapshot(ctx, p.diskless); err != nil {
		return err
	}
	if p.pending.Offset < paused.Offset() {
		return p.unsettled("reused a snapshot that it had started for a replica before the pause")
	}
	return nil
}

// confirm checks that nothing can have changed since the snapshot started. Any client can end a pause, for example
// another backup.
func (p *pausing) confirm(ctx context.Context) error {
	info, err := p.Conn.Info(ctx, "everything")
	if err != nil {
		return err
	}
	if info["paused_actions"] == "none" || unpauses(info) != unpauses(p.Info) {
		return p.unsettled("has ended the pause early")
	}
	return p.CheckSlots(ctx)
}

func unpauses(info client.Info) int64 { return remote.Calls(info)["client|unpause"] }

// resume never fails, so that one dead shard does not keep the others paused. Its own pause runs out.
func (p *pausing) resume(ctx context.Context) error {
	_, _ = p.Conn.Do(ctx, "CLIENT", "UNPAUSE")
	return nil
}
