package shards

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/topology"
)

const (
	retryInterval = 250 * time.Millisecond // between checks of an unsettled cluster
	maxPauses     = 3                      // write pauses allowed per snapshot
	staleSeconds  = 15                     // by default, a primary pings its replicas every 10 s
)

// Snapshot is the data of all shards at one instant, ready to be read.
type Snapshot struct {
	Shards  Set
	Pending []*remote.PendingSnapshot // one for each shard
	Paused  time.Duration             // how long writes were paused; 0 with a single shard
}

// Close hangs up on all servers.
func (s *Snapshot) Close() {
	s.Shards.Close()
	for _, pending := range s.Pending {
		if pending != nil {
			pending.Close()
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
		err := s.begin(ctx, seed, maxPause, out)
		if err == nil {
			return s, nil
		}
		s.Close()
		if s.Paused > 0 {
			pauses++
		}
		exhausted := pauses == maxPauses || clock.Real.Mono() > deadline
		if exhausted || !errors.Is(err, errUnsettled) {
			return nil, err
		}
		if attempt == 0 {
			out.Warn("%v; trying again for up to %v", err, maxWait)
		}
		clock.Sleep(retryInterval)
	}
}

func (s *Snapshot) begin(ctx context.Context, seed Seed, maxPause time.Duration, out report.Printer) (err error) {
	if s.Shards, err = seed.Find(ctx); err != nil {
		return err
	}
	s.Pending = make([]*remote.PendingSnapshot, len(s.Shards))
	if err := s.Shards.pauseMoves(ctx); err != nil {
		return err
	}
	if len(s.Shards) > 1 {
		return s.startInPause(ctx, maxPause)
	}

	only := s.Shards[0]
	if err := only.checkReplica(out); err != nil {
		return err
	}
	if err := only.CheckSlots(ctx); err != nil {
		return err
	}
	if s.Pending[0], err = only.Conn.StartSnapshot(ctx, true); err != nil {
		return err
	}
	return only.CheckSlots(ctx)
}

// checkReplica refuses a replica whose data may be of any age.
func (s *Shard) checkReplica(out report.Printer) error {
	if !s.Info.IsReplica() {
		return nil
	}
	if s.Info["master_link_status"] != "up" {
		return fmt.Errorf("%s is a replica that is not in sync with its primary, so its data may be old or missing",
			s.Conn.Addr)
	}
	if silent := s.Info.Int("master_last_io_seconds_ago"); silent > staleSeconds {
		out.Warn("%s is a replica that has not heard from its primary for %d seconds", s.Conn.Addr, silent)
	}
	return nil
}

// endedMigrations are the final states in CLUSTER GETSLOTMIGRATIONS.
var endedMigrations = []string{"success", "failed", "cancelled"}

// CheckSlots fails unless a cluster node itself claims exactly the shard's slots, and moves none in or out.
func (s *Shard) CheckSlots(ctx context.Context) error {
	if s.Slots == nil {
		return nil
	}
	migrations, err := s.Conn.Do(ctx, "CLUSTER", "GETSLOTMIGRATIONS")
	if err != nil && !remote.Refused(err) { // older servers lack the command
		return err
	}
	for _, m := range migrations.Elems {
		if !slices.Contains(endedMigrations, m.Field("state").Text) {
			return s.unsettled("is moving the slots " + m.Field("slot_ranges").Text)
		}
	}
	table, err := topology.ClusterNodes(ctx, s.Conn.Addr, s.Conn.Do)
	if err != nil {
		return err
	}
	switch myself := table.Myself(); {
	case len(myself.Open) > 0:
		return s.unsettled(fmt.Sprintf("is moving slot %d", myself.Open[0].Slot))
	case *myself.Slots != *s.Slots:
		return s.unsettled("has gained or lost slots")
	}
	return nil
}

func (s *Shard) unsettled(why string) error {
	return fmt.Errorf("%w: %s %s", errUnsettled, s.Conn.Addr, why)
}
