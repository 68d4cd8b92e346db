package server

import (
	"errors"
	"fmt"
	"os"

	"sigrun/internal/admin/aclcmd"
	"sigrun/internal/admin/statscmd"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/member"
	"sigrun/internal/repl/link"
	"sigrun/internal/script"
	"sigrun/internal/server/compress"
	"sigrun/internal/server/defrag"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/history"
	"sigrun/internal/telemetry/prefixes"
)

// leastShards is the minimum number of shards, however few loops there are. A snapshot keeps one
// shard locked half of the time, and a command that needs that shard has to wait.
const leastShards = 32

// builder makes the parts of a server and joins them. Its fields are what only these steps share.
type builder struct {
	s      *Server
	cpus   int
	loops  int
	pool   *budget.Pool
	panics *contain.Panics
	creds  *credentials
}

// build fills in the core of s, each layer after those that it uses. Nothing listens or runs yet.
func (s *Server) build() error {
	b := &builder{s: s, panics: s.opt.newPanics(), creds: &credentials{Options: s.opt}}
	b.cpus, b.loops = planThreads(s.opt)
	if err := b.storage(); err != nil {
		return err
	}
	if err := b.commands(); err != nil {
		s.modules.close()
		_ = s.ks.Close()
		return err
	}
	s.warnIfNoMaxMemory()
	b.engine()
	if err := b.network(); err != nil {
		return err
	}
	b.services()
	return nil
}

// storage makes the keyspace, and what measures and limits its memory.
func (b *builder) storage() (err error) {
	s := b.s
	s.ks, err = keyspace.New(keyspace.Options{
		Databases: s.opt.Config.DatabaseCount(),
		Slotted:   s.opt.Config.Bool(config.ClusterEnabled),
		HashSeed:  s.opt.Config.String(config.HashSeed),
		Shards:    max(leastShards, 4*b.loops),
		Clock:     s.opt.Clock,
	})
	if err != nil {
		return err
	}
	s.host = s.newHost()
	s.evictor = newEvictor(s.core, b.loops+netLoops)
	s.evictor.compressor = compress.New(compress.Options{
		Keyspace: s.ks, Config: s.opt.Config, Clock: s.opt.Clock, Host: s.host, Panics: b.panics,
		OwnProcess: s.opt.OwnProcess,
	})
	s.walker = &prefixes.Walker{
		Keyspace: s.ks, Clock: s.opt.Clock,
		SizeOf: func(o value.Object) (size int) {
			b.panics.Try("measuring a key", func() { size = statscmd.SizeOf(o) })
			return size
		},
		Loading: func() bool { return s.engine.State.Any(state.Loading | state.FirstLoad) },
	}
	b.pool = newMemoryPool(s.core, s.evictor)
	return nil
}

// commands starts the modules, and makes the command table and the users whose rules refer to it.
func (b *builder) commands() (err error) {
	s := b.s
	s.modules = startModules(moduleEnv(s.core, s.evictor, b.pool, b.panics))
	s.scripts = script.New(func() script.Libraries { return s.persist.Libraries })
	rows := b.commandRows()
	s.acls = aclcmd.NewStore(rows, s.opt.Config, s.opt.FS, s.opt.Logf)
	s.table, err = command.NewTable(rows, b.handlers())
	if err != nil {
		return err
	}
	return errors.Join(b.renameCommands(), s.acls.Start())
}

// engine makes the executor.
func (b *builder) engine() {
	s := b.s
	s.engine = exec.NewEngine(exec.Options{
		Keyspace:   s.ks,
		Table:      s.table,
		ACL:        s.acls.Users,
		Config:     s.opt.Config,
		Feed:       s.feed,
		Clock:      s.opt.Clock,
		Host:       s.host,
		Loops:      b.loops + netLoops,
		SlowLimits: exec.SlowLimits{CPUs: b.cpus, Threads: spareThreads(s.opt, b.loops)},
		Logf:       s.opt.Logf,
		Memory:     b.pool,
		Panics:     b.panics,
		Hooks:      b.engineHooks(),
	})
	s.housekeeper.worker = s.engine.NewBackground()
	s.housekeeper.evictor = s.evictor
	b.creds.clientLog = s.engine.ClientLog
	s.evictor.configure()
	if s.opt.Config.Int(config.MetricsPort) != 0 {
		s.metrics = newMetricsSource(s.core, s)
	}
}

// engineHooks returns the calls from the engine into the other parts. Some of those are built later.
func (b *builder) engineHooks() exec.Hooks {
	s := b.s
	return exec.Hooks{
		DiskError:    s.diskError,
		Evict:        s.evictor.evict,
		EvictFirst:   s.evictor.evictFirst,
		ScriptAccess: b.s.scripts.ScriptAccess,
		Active:       s.housekeeper.endRest,
		Opened: func(w *exec.Worker, x *session.Session) {
			b.creds.logInByCertificate(w, x)
			s.group.Opened(x)
		},
		Reconcile:      s.modules.reconcile,
		DropsEmptyJSON: func() bool { return s.persist.Replication.DropsEmptyJSON() },
		AOFBroken:      func() bool { return s.persist.AOF.Err() != nil },
		RoleChanged: func(replica bool) {
			s.opt.Logger.SetReplica(replica)
			s.evictor.roleChanged()
			s.oom.roleChanged(replica)
			s.engine.Stats.Event(history.Role, roleEvents[replica])
		},
	}
}

var roleEvents = map[bool]string{false: "became a primary", true: "became a replica"}

// netLoops is the number of loops for the connections that an embedding program hands in with Attach.
const netLoops = 1

// network makes the event loops.
func (b *builder) network() (err error) {
	s := b.s
	s.net, err = netio.New(b.netOptions())
	if err != nil {
		return fmt.Errorf("network: %w", err)
	}
	s.engine.Sessions.NewID = s.net.NewID
	s.listeners = &listeners{Options: s.opt, net: s.net, credentials: b.creds}
	return nil
}

func (b *builder) netOptions() netio.Options {
	s := b.s
	return netio.Options{
		Handler:         s.engine,
		Driver:          s.opt.Driver,
		Loops:           b.loops,
		NetLoops:        netLoops,
		Clock:           s.opt.Clock,
		Fixed:           s.opt.Config.Bool(config.IOThreadsAlwaysActive),
		Space:           s.ks.Space(),
		Intake:          func() int { return int(s.opt.Config.Uint(config.MaxMemory) / intakeShare) },
		Handshakes:      max(1, b.cpus/2),
		HandshakeFailed: b.creds.handshakeFailed,
		AcceptFailed: func(err error) {
			s.engine.ClientLog.Logf(logs.Warning, "Accepting client connection: %v", err)
		},
	}
}

// services makes persistence, replication, the member of a group, defragmentation, compression and the ticker.
func (b *builder) services() {
	s := b.s
	s.persist = persist.New(b.persistOptions())
	s.repl = link.New(link.Options{
		Engine:  s.engine,
		Persist: s.persist,
		FS:      s.opt.FS,
		CPUs:    b.cpus,
		Port:    s.replicationPort,
		Dialer:  b.creds.replicationDialer(),
		Exit:    s.opt.Exit,
	})
	s.group = member.New(b.groupOptions(), b.loadedScripts())
	s.listeners.divert = s.group.Divert
	s.housekeeper.reclaimer = defrag.Start(s.ks, s.opt.Config, &s.host.Cycle.Reclaim)
	s.evictor.compressor.Start(s.housekeeper.reclaimer)
	s.housekeeper.ticker = startTicker(restPeriod, s.housekeeper.wake)
}

func (b *builder) persistOptions() persist.Options {
	s := b.s
	return persist.Options{
		Keyspace:   s.ks,
		Config:     s.opt.Config,
		FS:         s.opt.FS,
		Feed:       s.feed,
		Clock:      s.opt.Clock,
		PID:        os.Getpid(),
		Dirty:      &s.engine.Dirty,
		Settle:     s.engine.PublishChanges,
		Logf:       s.opt.Logf,
		Modules:    s.modules.state,
		Commands:   s.table,
		Safe:       b.aofSafe,
		Durable:    s.engine.Durability.Progress.Fire,
		Fatal:      func() { s.opt.Exit(1) },
		Trouble:    s.diskFailed,
		Took:       s.engine.Stats.Delayed,
		Alive:      alive,
		FreeMemory: s.host.Machine.Free,
		CPUs:       b.cpus,
	}
}
