package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"

	"sigrun/internal/acl"
	"sigrun/internal/admin/aclcmd"
	"sigrun/internal/admin/statscmd"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/builtin"
	"sigrun/internal/net/peer"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/quorumcmd"
	"sigrun/internal/quorum/sharding"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/quorum/transport"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// Group returns the server's quorum group member, which is inactive without quorum-members.
func (s *Server) Group() *member.Member { return s.group }

// Sharding returns the service that joins quorum groups into a cluster. It is nil unless the server is in a quorum
// group and has cluster-enabled.
func (s *Server) Sharding() *sharding.Service { return s.sharding }

func (s *Server) openSharding() {
	s.sharding = sharding.New(sharding.Options{
		Background: s.engine.NewBackground(), Config: s.opt.Config, Clock: s.opt.Clock, Logf: s.opt.Logf,
		ClientLog: s.engine.ClientLog, Feed: s.feed, State: s.engine.State, Durability: &s.engine.Durability,
		Dirty: &s.engine.Dirty, Keyspace: s.ks, Table: s.table,
		Persist: s.persist, Member: s.group, Limit: s.shardLimit, SizeOf: statscmd.SizeOf,
		MaxMemory:     s.evictor.limit.Bytes,
		FanoutOptions: s.fanoutOptions(),
	})
	s.engine.SetCluster(s.sharding)
	s.slots.fanout = s.sharding.Fanout
}

// shardLimit returns about how much data fits into the server. There is no limit without maxmemory, or with a disk
// tier, which frees memory by offloading. It implements sharding.Options.Limit.
func (s *Server) shardLimit() shards.Limit {
	usage := s.pool.Usage()
	if usage.MaxMemory == 0 || s.tier.store != nil {
		return shards.Limit{}
	}
	keepsKeys := func(s *keyspace.Share) bool { return s.Policy() == eviction.NoEviction || s.Policy().Volatile() }
	overhead := max(usage.Used-s.ks.Used(), 0)
	return shards.Limit{
		Capacity: max(usage.MaxMemory-overhead, shards.NoRoom),
		Evicts:   !slices.ContainsFunc(s.ks.Shares(), keepsKeys),
	}
}

func (s *Server) groupOptions() member.Options {
	return member.Options{
		Background: s.replBackground, Config: s.opt.Config, Clock: s.opt.Clock, Logf: s.opt.Logf,
		ClientLog: s.engine.ClientLog, Feed: s.feed, State: s.engine.State, Durability: &s.engine.Durability,
		Local: &s.engine.Local, Keyspace: s.ks, ACL: s.engine.ACL, Connections: &s.engine.Sessions.Counts,
		BufferSize:    s.limiter.Step(),
		Net:           s.net,
		Persist:       s.persist,
		Replication:   s.repl,
		FS:            s.dataFS(),
		Dialer:        peer.Dialer{Source: func() string { return s.opt.Config.String(config.BindSourceAddr) }},
		Credentials:   s.creds.forMembers,
		Listen:        s.opt.listenForMembers,
		Replaying:     s.replayWhileServing,
		Configured:    s.configureLinks,
		Reread:        s.reread,
		LeaderChanged: quorumcmd.AnnounceLeader(s.engine.Sessions.Hub, s.opt.Config),
		Fatal:         s.fail,
	}
}

// reread implements member.Options.Reread.
func (s *Server) reread() (*config.Store, *acl.Users, error) {
	if s.opt.RereadConfig == nil {
		return nil, nil, config.ErrNoFile
	}
	cfg, err := s.opt.RereadConfig()
	if err != nil {
		return nil, nil, err
	}
	users := aclcmd.NewStore(s.commandRows(), cfg, s.opt.FS, func(logs.Level, string, ...any) {})
	return cfg, users.Users, users.Start()
}

func (s *Server) loadedScripts() persist.Scripts {
	return persist.Scripts{
		Loaded:  s.scripts.Loaded,
		Replace: func(bodies []string) { s.scripts.ReplaceLoaded(s.engine, bodies) },
	}
}

// commandRows returns the specs for the command table. The table is fixed at startup, so a data server answers SENTINEL
// only if it starts in a quorum group.
func (s *Server) commandRows() []*command.Spec {
	if cfg := s.opt.Config; cfg.InGroup() && !cfg.Sentinel() {
		return quorumcmd.WithSentinelRows(builtin.Commands())
	}
	return builtin.Commands()
}

// addGroupHandlers adds and wraps the handlers that quorum groups need. It is not called for a Sentinel.
func (s *Server) addGroupHandlers(all map[string]command.Handler) {
	member.Wrap(all, s.Group, s.acls.ReadFile)
	if s.opt.Config.InGroup() {
		maps.Copy(all, quorumcmd.SentinelHandlers(s))
	}
	if s.opt.looksLikeCluster() {
		quorumcmd.InstallCluster(s, all)
	}
}

// forMembers returns the credentials with which the members of a quorum group authenticate each other. quorum-secret
// takes precedence over certificates, because the same CA signs those of clients and of members.
func (c *credentials) forMembers() transport.Credentials {
	if secrets := c.Config.Words(config.QuorumSecret); len(secrets) > 0 {
		return transport.Credentials{Secrets: secrets}
	}
	return transport.Credentials{
		Client: c.dialer(config.TLSCluster).TLS,
		Server: func() *tls.Config {
			accepting, _ := c.acceptingNodes() // tls-cluster cannot be on without certificates
			return accepting
		},
	}
}

func (o *Options) listenForMembers(port int) ([]net.Listener, error) {
	if port > math.MaxUint16 {
		return nil, fmt.Errorf("the default quorum port %d is out of range: set quorum-port, "+
			"and use the same port in quorum-members", port)
	}
	sockets, err := listenOnAll(o, int64(port), net.Listen)
	if err != nil {
		return nil, fmt.Errorf("failed listening on port %d (quorum)", port)
	}
	return sockets, nil
}

// openGroup opens the quorum group at startup. A member calls it instead of loadFiles, and loads its data later.
func (s *Server) openGroup() error {
	if s.opt.Config.Bool(config.AppendOnly) {
		s.opt.Logf(logs.Notice, "The settings of the AOF are ignored, because a quorum group keeps its own log.")
	}
	s.repl.Restore()
	if err := s.group.Open(); err != nil {
		s.opt.Logf(logs.Warning, "%v", err)
		return err
	}
	s.loaded.Store(true)
	return nil
}

// inCluster reports whether the server is a node of a cluster with a bus.
func (o *Options) inCluster() bool {
	return o.Config.Bool(config.ClusterEnabled) && !o.Config.InGroup()
}

// looksLikeCluster reports whether the server is a member of a quorum group that answers cluster clients.
func (o *Options) looksLikeCluster() bool {
	return o.Config.Bool(config.ClusterEnabled) && o.Config.InGroup()
}

var errGroupDir = errors.New("A quorum group member can't change dir while it is running. " +
	"Stop the server and move its files first.")

// keepGroupDir returns the config hook that rejects a change of dir in a quorum group.
func (o *Options) keepGroupDir() func() error {
	dir := o.Config.String(config.Dir)
	return func() error {
		now := o.Config.String(config.Dir)
		if now != dir && o.Config.InGroup() {
			return errGroupDir
		}
		dir = now
		return nil
	}
}
