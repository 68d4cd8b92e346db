package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sigrun/internal/admin/clientcmd"
	"sigrun/internal/admin/debugcmd"
	"sigrun/internal/admin/infocmd"
	"sigrun/internal/admin/servercmd"
	"sigrun/internal/admin/statscmd"
	"sigrun/internal/cluster/clustercmd"
	"sigrun/internal/cluster/migratecmd"
	"sigrun/internal/command"
	"sigrun/internal/datatype/array/arraycmd"
	"sigrun/internal/datatype/bitmap/bitmapcmd"
	"sigrun/internal/datatype/geo/geocmd"
	"sigrun/internal/datatype/hash/hashcmd"
	"sigrun/internal/datatype/hll/hllcmd"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/list/listcmd"
	"sigrun/internal/datatype/pathhash/pathhashcmd"
	"sigrun/internal/datatype/set/setcmd"
	"sigrun/internal/datatype/stream/streamcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/datatype/zset/zsetcmd"
	"sigrun/internal/exec"
	"sigrun/internal/module/builtin"
	"sigrun/internal/notify/pubsubcmd"
	"sigrun/internal/quorum/quorumcmd"
	"sigrun/internal/repl"
	"sigrun/internal/repl/replcmd"
	"sigrun/internal/telemetry/hotkeys"
)

// handlers are the handlers of all commands that the server has.
func (s *Server) handlers() map[string]command.Handler {
	all := map[string]command.Handler{}
	outgoing := new(migratecmd.Outgoing)
	for _, h := range []map[string]command.Handler{
		exec.Handlers(),
		clientcmd.Handlers(),
		clustercmd.Handlers(s),
		s.acls.Handlers(),
		arraycmd.Handlers(),
		bitmapcmd.Handlers(),
		keycmd.Handlers(),
		geocmd.Handlers(),
		hashcmd.Handlers(),
		listcmd.Handlers(),
		pathhashcmd.Handlers(),
		pubsubcmd.Handlers(),
		hllcmd.Handlers(),
		setcmd.Handlers(),
		streamcmd.Handlers(),
		stringcmd.Handlers(),
		zsetcmd.Handlers(),
		servercmd.CommandHandlers(func() *command.Table { return s.table }),
		statscmd.CommandLogHandlers(),
		servercmd.ConfigHandlers(s.resetCounts, s.configureLinks),
		servercmd.DatabaseHandlers(func(waits bool) func() {
			return s.persist.Saver.BeforeFlushAll(waits && !s.group.Governs()) // a group restarts from its log
		}),
		debugcmd.Handlers(debugcmd.Options{
			Logf: s.opt.Logf, Crash: s.crashOnRequest, Reload: s.reload, LoadAOF: s.reloadAOF,
			Cluster: s.Cluster, FlushSleep: func(d time.Duration) { s.persist.AOF.SetSleep(d) },
			Replication: func(c *command.Ctx, event func(*repl.Node)) { s.repl.Step(exec.WorldOf(c), event) },
		}),
		infocmd.Handlers(s),
		statscmd.LatencyHandlers(),
		statscmd.MemoryHandlers(func(done func()) { s.evictor.reclaimer.Purge(done) }, s),
		migratecmd.Handlers(s.migrateOptions(outgoing)),
		servercmd.Handlers(),
		quorumcmd.Handlers(s),
		replcmd.Handlers(s, func(c *command.Ctx, to *repl.Addr) error { return s.group.Failover(c, to) }),
		servercmd.SaveHandlers(s),
		statscmd.KeyHandlers(s, func() *hotkeys.Largest { return s.housekeeper.largest }),
		statscmd.PrefixHandlers(s.walker),
		statscmd.HistoryHandlers(),
		statscmd.TraceHandlers(),
		s.scripts.Handlers(),
	} {
		maps.Copy(all, h)
	}
	if s.opt.Config.Sentinel() {
		return s.sentinelHandlers(all)
	}
	s.modules.addHandlers(all)
	outgoing.Guard(all)
	wrapFanout(s.core, all)
	s.addGroupHandlers(all)
	all["publish"] = replcmd.WrapPublish(s, all["publish"])
	return all
}

// resetCounts does the part of CONFIG RESETSTAT that lies outside the engine.
func (s *Server) resetCounts() {
	for _, l := range s.net.Loops() {
		l.ResetCounts()
	}
	s.persist.ResetCounts()
	s.repl.ResetStats()
	if s.cluster != nil {
		s.cluster.ResetStats()
		s.slots.ResetStats()
	}
}

// renameCommands applies the rename-command directives. It ignores a command that is in the catalog
// but has no handler in this server.
func (s *Server) renameCommands() error {
	for _, r := range s.opt.Config.Directives().Renames {
		from := strings.ToLower(r.From)
		known := slices.ContainsFunc(builtin.Commands(), func(row *command.Spec) bool { return row.Name == from })
		switch found, free := s.table.Rename(from, strings.ToLower(r.To)); {
		case !found && !known:
			return fmt.Errorf("rename-command %s: No such command in rename-command", r.From)
		case !free:
			return fmt.Errorf("rename-command %s: Target command name already exists", r.From)
		}
	}
	return nil
}
