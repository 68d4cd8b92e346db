package slots

import (
	"math"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
)

// host implements migration.Host while the world is stopped.
type host struct {
	s *Service
	w *exec.World
}

func (h host) CountKeys(slot int) int { return h.w.Tx.HashSlots().Total(slot) }

func (h host) DeleteKeys(slot int) {
	for h.s.sweeper.deleteBatch(h.w.Tx, slot) {
	}
}

func (h host) MayDelete() bool { return h.s.sweeper.mayDelete() }

func (h host) Dial(j *migration.Job) migration.Link { return newExporter(h.s, j) }

func (h host) Snapshot(j *migration.Job) { j.Link().(*exporter).snapshot(h.w) }

func (h host) AwaitReplicas(wait migration.ReplicaWait) {
	wait.Job.Link().(*importer).awaitReplicas(h.w, wait)
}

func (h host) Propagate(command []string) {
	h.s.Feed.AppendControl(resp.AppendCommand(nil, command...))
}

func (h host) Reserve(source string, slots *hashslot.SlotSet) { h.s.bus.Reserve(source, slots) }
func (h host) Grant(target string, slots *hashslot.SlotSet)   { h.s.bus.Grant(h.w, target, slots) }
func (h host) Claim(slots *hashslot.SlotSet)                  { h.s.bus.Claim(h.w, slots) }
func (h host) EndMigration(slots *hashslot.SlotSet)           { h.s.bus.EndMigration(slots) }

func monotonic() time.Duration { return time.Duration(clock.Real.Mono()) }

// conditions returns the time, the settings and the state of the server.
func (s *Service) conditions() migration.Conditions {
	cfg := s.Config
	return migration.Conditions{
		Now:             monotonic(),
		Timeout:         time.Duration(cfg.Int(config.ReplTimeout)) * time.Second,
		HandoverTimeout: time.Duration(cfg.Int(config.ClusterManualFailoverTimeout)) * time.Millisecond,
		NodeTimeout:     time.Duration(min(cfg.Int(config.ClusterNodeTimeout), math.MaxInt32)) * time.Millisecond,
		MaxBacklog:      cfg.Int(config.SlotMigrationMaxFailoverReplBytes),
		MaxJobs:         int(cfg.Int(config.ClusterSlotMigrationLogMaxLen)),
		DirtySlotTTL:    cfg.Int(config.ClusterDirtySlotTTL),
		Auth:            authArguments(cfg),
		Loading:         s.State.Any(state.Loading),
		WritesHeld:      s.State.Any(state.WritesHeld | state.Stopping),
		Closed:          s.ctx.Err() != nil,
		PreventPause:    s.Host.Knobs.NoSlotPause.Load(),
		PreventFailover: s.Host.Knobs.NoSlotFailover.Load(),
	}
}

// authArguments returns the arguments of AUTH with which a source logs in, as a replica would.
func authArguments(cfg *config.Store) []string {
	user := cfg.String(config.PrimaryUser)
	password := cfg.String(config.PrimaryAuth)
	switch {
	case password == "":
		return nil
	case user == "":
		return []string{password}
	}
	return []string{user, password}
}
