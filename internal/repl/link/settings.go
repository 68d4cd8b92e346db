package link

import (
	"cmp"
	"math"
	"time"

	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/repl"
)

// settingsOf translates the configuration. port is where this server accepts replicas, and room is how many more
// bytes the process can have.
func settingsOf(cfg *config.Store, port int, room int64) repl.Settings {
	limit := cfg.OutputLimit(config.ReplicaClient)
	return repl.Settings{
		Timeout:     seconds(cfg.Int(config.ReplTimeout)),
		DualChannel: cfg.Bool(config.DualChannelReplicationEnabled),
		Primary: repl.PrimarySettings{
			BacklogSize:   cfg.Int(config.ReplBacklogSize),
			BacklogTTL:    seconds(cfg.Int(config.ReplBacklogTTL)),
			PingPeriod:    seconds(cfg.Int(config.ReplPingReplicaPeriod)),
			Timestamps:    cfg.Bool(config.ReplTimestamps),
			Diskless:      cfg.Bool(config.ReplDisklessSync),
			DisklessDelay: seconds(cfg.Int(config.ReplDisklessSyncDelay)),
			DisklessBatch: int(cfg.Int(config.ReplDisklessSyncMaxReplicas)),
			RDBVersion:    int(cfg.Int(config.ReplRDBVersion)),
			MinReplicas:   int(cfg.Int(config.MinReplicasToWrite)),
			MaxLag:        seconds(cfg.Int(config.MinReplicasMaxLag)),
			HardLimit:     int64(min(limit.Hard, math.MaxInt64)),
			SoftLimit:     int64(min(limit.Soft, math.MaxInt64)),
			SoftLimitFor:  seconds(int64(limit.SoftSeconds)),

			SpillAllowance:   max(room, 0),
			StopWhenReplaced: cfg.Bool(config.StopWritesWhenReplaced),
		},
		Replica: repl.ReplicaSettings{
			User:         cfg.String(config.PrimaryUser),
			Password:     cfg.String(config.PrimaryAuth),
			AnnounceHost: cfg.String(config.ReplicaAnnounceIP),
			AnnouncePort: cmp.Or(int(cfg.Int(config.ReplicaAnnouncePort)), port),
			Version:      version.Valkey,
			KeepData:     cfg.Bool(config.ReplicaRefuseEmptyPrimary) && !isCache(cfg),
		},
	}
}

// isCache reports whether the operator lets any key be evicted. Fresh data then matters more than
// the last copy of the old.
func isCache(cfg *config.Store) bool {
	for _, policy := range cfg.ByDatabase(config.DatabaseMaxMemoryPolicy) {
		if !evictsAnyKey(policy) {
			return false
		}
	}
	return evictsAnyKey(cfg.Int(config.MaxMemoryPolicy)) && cfg.Uint(config.MaxMemory) > 0
}

func evictsAnyKey(policy int64) bool {
	switch policy {
	case config.EvictAllKeysLRU, config.EvictAllKeysLRM, config.EvictAllKeysLFU, config.EvictAllKeysRandom,
		config.EvictAllKeysAdaptive:
		return true
	}
	return false
}

func seconds(n int64) time.Duration { return time.Duration(min(n, math.MaxInt32)) * time.Second }

// configuredPrimary is the setting replicaof, or nil.
func configuredPrimary(cfg *config.Store) *repl.Addr {
	if p := cfg.Primary(); p != (config.Primary{}) {
		return &repl.Addr{Host: p.Host, Port: p.Port}
	}
	return nil
}
