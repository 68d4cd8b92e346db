package bus

import (
	"cmp"
	"math"
	"time"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/config"
)

// Port returns the port on which the bus has to listen. It may be out of range.
func Port(cfg *config.Store) int {
	base := config.Port
	if cfg.Bool(config.TLSCluster) {
		base = config.TLSPort
	}
	return int(cmp.Or(cfg.Int(config.ClusterPort), cfg.Int(base)+nodesconf.BusPortOffset))
}

// maxDuration caps the durations in cluster.Settings.
const maxDuration = 365 * 24 * time.Hour

// settingsOf translates the configuration. busPort is where the bus listens.
func settingsOf(cfg *config.Store, busPort int) cluster.Settings {
	number := func(id config.ID) int { return int(min(cfg.Int(id), math.MaxInt32)) }
	duration := func(id config.ID, unit time.Duration) time.Duration {
		return time.Duration(min(cfg.Uint(id), uint64(maxDuration/unit))) * unit
	}
	noFailover := cfg.Int(config.ClusterReplicaNoFailover)
	return cluster.Settings{
		Address: topology.Address{
			IP:      cfg.String(config.ClusterAnnounceIP),
			Port:    cmp.Or(number(config.ClusterAnnouncePort), number(config.Port)),
			TLSPort: cmp.Or(number(config.ClusterAnnounceTLSPort), number(config.TLSPort)),
			BusPort: cmp.Or(number(config.ClusterAnnounceBusPort), busPort),
			Labels: topology.Labels{
				Hostname:      cfg.String(config.ClusterAnnounceHostname),
				Name:          cfg.String(config.ClusterAnnounceHumanNodeName),
				Zone:          cfg.String(config.AvailabilityZone),
				ClientIPv4:    cfg.String(config.ClusterAnnounceClientIPv4),
				ClientIPv6:    cfg.String(config.ClusterAnnounceClientIPv6),
				ClientPort:    number(config.ClusterAnnounceClientPort),
				ClientTLSPort: number(config.ClusterAnnounceClientTLSPort),
			},
		},
		TLS:              cfg.Bool(config.TLSCluster),
		NodeTimeout:      duration(config.ClusterNodeTimeout, time.Millisecond),
		PingInterval:     duration(config.ClusterPingInterval, time.Millisecond),
		ManualTimeout:    duration(config.ClusterManualFailoverTimeout, time.Millisecond),
		BanFor:           duration(config.ClusterBlacklistTTL, time.Second),
		ReplPingPeriod:   duration(config.ReplPingReplicaPeriod, time.Second),
		GossipPercent:    number(config.ClusterMessageGossipPerc),
		ValidityFactor:   number(config.ClusterReplicaValidityFactor),
		MigrationBarrier: number(config.ClusterMigrationBarrier),
		FullCoverage:     cfg.Bool(config.ClusterRequireFullCoverage),
		ReplicaMigration: cfg.Bool(config.ClusterAllowReplicaMigration),
		NoFailover:       noFailover == config.NoFailoverYes,
		EmptyFailover:    cfg.Bool(config.ClusterEmptyReplicaFailover) && noFailover != config.NoFailoverIfEmpty,
		Priority:         uint32(cfg.Int(config.ClusterReplicaPriority)),
	}
}
