package server

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"sigrun/internal/admin/aclcmd"
	"sigrun/internal/admin/statscmd"
	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/datatype/zset/zsetcmd"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/netio"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/member"
	"sigrun/internal/repl/link"
	"sigrun/internal/script"
	"sigrun/internal/server/compress"
	"sigrun/internal/server/defrag"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/history"
	"sigrun/internal/telemetry/prefixes"
)

// minPartitions is the minimum number of partitions, however few loops there are. A snapshot keeps one
// partition locked half of the time, and a command that needs that partition has to wait.
const minPartitions = 32

// build creates the layers of s in dependency order. Nothing listens or runs yet.
func (s *Server) build() error {
	s.panics = s.opt.newPanics()
	s.cpus, s.loops = planThreads(s.opt)
	if err := s.buildStorage(); err != nil {
		return err
	}
	if err := s.buildCommands(); err != nil {
		s.modules.close()
		_ = s.closeStorage()
		return err
	}
	s.buildEngine()
	if err := s.buildNetwork(); err != nil {
		s.engine.Close()
		_ = s.tier.close()
		return err
	}
	s.buildServices()
	return nil
}

// buildStorage creates the keyspace, and the components that measure and limit its memory.
func (s *Server) buildStorage() (err error) {
	if err := s.tier.open(); err != nil {
		return err
	}
	s.ks, err = keyspace.New(keyspace.Options{
		Databases:  s.opt.Config.DatabaseCount(),
		Slotted:    s.opt.Config.Bool(config.ClusterEnabled),
		HashSeed:   s.opt.Config.String(config.HashSeed),
		Partitions: max(minPartitions, 4*s.loops),
		Clock:      s.opt.Clock,
		Tier:       s.tier.store,
	})
	if err != nil {
		return errors.Join(err, s.tier.close())
	}
	s.host = s.newHost()
	s.housekeeper.gc = newCollector(s.ks, s.limiter)
	meter := &processMeter{s: s.core, cgroup: newCgroupReader()}
	s.limiter.Measure, s.limiter.Release = meter.measure, s.release
	if err := cmp.Or(s.configureLimiter(), s.checkDatabaseLimits(), s.tier.configure()); err != nil {
		return errors.Join(err, s.closeStorage())
	}
	s.evictor = &evictor{s: s.core, loops: int64(s.loops + netLoops), kick: event.NewWakeup()}
	s.ks.Space().WatchPieces(s.evictor.setPiece)
	s.evictor.reclaimer = defrag.New(s.ks, s.opt.Config, &s.host.Cycle.Reclaim, s.evictor.toleratedGaps)
	s.evictor.compression = compress.New(compress.Options{
		Keyspace: s.ks, Config: s.opt.Config, Clock: s.opt.Clock, Host: s.host, Panics: s.panics,
		Size: func() int64 { return cmp.Or(s.evictor.limit.Bytes(), s.limiter.Size()) }, OwnProcess: s.opt.OwnProcess,
	})
	s.evictor.offloading = s.tier.newOffloader()
	s.evictor.setUp(s.ks.Rest)
	s.opt.Config.LimitTier(s.evictor.checkTierParts)
	s.walker = &prefixes.Walker{
		Keyspace: s.ks,
		SizeOf: func(o value.Object) (size int) {
			s.panics.Try("measuring a key", func() { size = statscmd.SizeOf(o) })
			return size
		},
		Loading: func() bool { return s.engine.State.Any(state.Loading | state.FirstLoad) },
	}
	s.pool = &budget.Pool{Limiter: s.limiter, Usage: s.evictor.usage}
	return nil
}

func (s *Server) closeStorage() error { return errors.Join(s.ks.Close(), s.tier.close()) }

// buildCommands starts the modules, and makes the command table and the users whose rules refer to it.
func (s *Server) buildCommands() (err error) {
	s.modules = startModules(s.moduleEnv())
	s.scripts = script.New(s.loops+netLoops, func() script.Libraries { return s.persist.Libraries })
	rows := s.commandRows()
	s.acls = aclcmd.NewStore(rows, s.opt.Config, s.opt.FS, s.opt.Logf)
	s.ks.Compression.Codec.Audiences = s.acls.Users.Audiences()
	s.table, err = command.NewTable(rows, s.handlers())
	if err != nil {
		return err
	}
	return errors.Join(s.renameCommands(), s.acls.Start())
}

// buildEngine makes the executor.
func (s *Server) buildEngine() {
	s.engine = exec.NewEngine(exec.Options{
		Keyspace:    s.ks,
		Table:       s.table,
		ACL:         s.acls.Users,
		Config:      s.opt.Config,
		Feed:        s.feed,
		Clock:       s.opt.Clock,
		Host:        s.host,
		Loops:       s.loops + netLoops,
		SlowLimits:  exec.SlowLimits{CPUs: s.cpus, Threads: spareThreads(s.opt, s.loops)},
		Logf:        s.opt.Logf,
		Memory:      s.pool,
		Limiter:     s.limiter,
		Panics:      s.panics,
		Evictor:     s.evictor,
		Removals:    zsetcmd.Removals(),
		Persistence: s.core,
		Scripts:     s.scripts,
		Hooks: exec.Hooks{
			Active: s.housekeeper.endRest, Reconcile: s.modules.reconcile,
			Opened: func(x *session.Session) { s.group.Opened(x) },
			Local:  func(x *session.Session) bool { return s.opt.Config.InGroup() && !member.Public(x) },
		},
	})
	s.replBackground = s.engine.NewBackground()
	s.housekeeper.background, s.housekeeper.sampler = s.engine.NewBackground(), keyspace.NewEvictor()
	s.housekeeper.evictor = s.evictor
	s.evictor.configure()
	if s.opt.Config.Int(config.MetricsPort) != 0 {
		s.metrics = newMetricsSource(s.core, s)
	}
}

// AOFBroken implements exec.Persistence.
func (s *core) AOFBroken() bool { return s.persist.AOF.Err() != nil }

// DropsEmptyJSON implements exec.Persistence.
func (s *core) DropsEmptyJSON() bool { return s.persist.Replication.DropsEmptyJSON() }

func (s *Server) roleChanged(replica bool) {
	s.opt.Logger.SetReplica(replica)
	s.evictor.roleChanged()
	s.oom.roleChanged(replica)
	s.engine.Stats.Event(history.Role, roleEvents[replica])
}

var roleEvents = map[bool]string{false: "became a primary", true: "became a replica"}

// netLoops is the number of loops for the connections that an embedding program hands in with Attach.
const netLoops = 1

// buildNetwork makes the event loops.
func (s *Server) buildNetwork() (err error) {
	s.net, err = netio.New(netio.Options{
		Handler:        s.engine,
		Driver:         s.opt.Driver,
		Loops:          s.loops,
		NetLoops:       netLoops,
		Clock:          s.opt.Clock,
		Fixed:          s.opt.Config.Bool(config.IOThreadsAlwaysActive),
		Space:          s.ks.Space(),
		Halted:         s.engine.Halted,
		Limiter:        s.limiter,
		PaysForBuffers: s.paysForSockets,
		MaxConns:       func() int64 { return s.opt.Config.Int(config.MaxClients) },
		Handshakes:     max(1, s.cpus/2),
		HandshakeFailed: func(err error, remote, local string) {
			s.engine.ClientLog.Logf(logs.Warning, "Error accepting a client connection: %v (addr=%s laddr=%s)",
				err, remote, local)
		},
		AcceptFailed: func(err error) {
			s.engine.ClientLog.Logf(logs.Warning, "Accepting client connection: %v", err)
		},
	})
	if err != nil {
		return fmt.Errorf("network: %w", err)
	}
	s.engine.Sessions.NewID = s.net.NewID
	s.listeners = &listeners{Options: s.opt, net: s.net, credentials: s.creds}
	return nil
}

// buildServices creates persistence, replication, the quorum group member, the background workers that free memory, and
// the housekeeper's ticker.
func (s *Server) buildServices() {
	s.persist = persist.New(s.persistOptions())
	s.repl = link.New(link.Options{
		Background: s.replBackground, Applier: s.engine.NewApplier(s.cpus), Config: s.opt.Config,
		Clock: s.opt.Clock, Logf: s.opt.Logf, Feed: s.feed, State: s.engine.State, Durability: &s.engine.Durability,
		Local: &s.engine.Local, Keyspace: s.ks, Host: s.host, Event: s.engine.Stats.Event, RoleChanged: s.roleChanged,
		Limiter: s.limiter,
		Persist: s.persist,
		FS:      s.dataFS(),
		Port:    s.replicationPort,
		Dialer:  s.creds.replicationDialer(),
		Fatal:   s.fail,
	})
	s.group = member.New(s.groupOptions(), s.loadedScripts())
	s.listeners.divert = s.group.Divert
	s.tier.start(s.evictor.offloading)
	s.ks.Reclaim, s.ks.Relieve, s.ks.FitsPiece = s.evictor.makeRoomForReplay, s.evictor.relieve, s.limiter.FitsPiece
	s.evictor.reclaimer.Start()
	s.evictor.compression.Start(s.evictor.reclaimer.Settle)
	s.governor = s.newGovernor()
	s.limiter.Tightened = s.governor.Tightened
	s.housekeeper.ticker = startTicker(restPeriod, s.housekeeper.wake)
}

func (s *Server) persistOptions() persist.Options {
	return persist.Options{
		Keyspace:   s.ks,
		Config:     s.opt.Config,
		FS:         s.dataFS(),
		Feed:       s.feed,
		Clock:      s.opt.Clock,
		PID:        os.Getpid(),
		Dirty:      &s.engine.Dirty,
		Settle:     s.engine.PublishChanges,
		Logf:       s.opt.Logf,
		Modules:    s.modules.state,
		Commands:   s.table,
		Safe:       s.aofSafe,
		Durable:    s.engine.Durability.Progress.Fire,
		Fatal:      s.fail,
		Trouble:    s.diskFailed,
		Took:       s.engine.Stats.Delayed,
		Alive:      alive,
		Limiter:    s.limiter,
		FreeMemory: s.host.Machine.Free,
		CPUs:       s.cpus,
	}
}
