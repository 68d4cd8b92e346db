package infocmd

import (
	"math"

	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/sys/ledger"
)

// ledgerRows returns two INFO fields for each memory account in ledger.Table: its usage and its limit.
func ledgerRows() (rows []row) {
	for i, account := range ledger.Table {
		name := "sigrun_memory_" + account.Name
		rows = append(rows,
			row{name + "_bytes", num(func(r *report) int64 { return r.balances[i] })},
			row{name + "_limit_bytes", num(func(r *report) int64 { return account.Limit(ledgerSettings(r.cfg)) })})
	}
	return rows
}

// balances returns the usage of each memory account, in bytes. r.mem and r.repl must be filled in.
func balances(r *report) [ledger.Accounts]int64 {
	m, e := &r.mem, r.engine
	feedStart := e.Feed.Start() // read Start first, so that it cannot exceed End
	all := [ledger.Accounts]int64{
		ledger.Data:          m.Data + m.Modules + m.Scripts + m.Own,
		ledger.Clients:       m.Clients,
		ledger.Fragmentation: e.Keyspace.Slack() + e.Keyspace.Space().Idle(),
		ledger.Commands:      e.Memory.Held(),
		// r.repl.Memory includes the feed, but is 0 if only the AOF reads the feed.
		ledger.Replication: max(r.repl.Memory, int64(e.Feed.End()-feedStart)),
		ledger.Scripts:     vmBytes(r),
		ledger.Snapshots:   m.Snapshot,
	}
	rest := m.Resident
	for _, bytes := range all {
		rest -= bytes
	}
	all[ledger.Runtime] = max(rest, 0) // memory that is reserved or untouched is not resident
	return all
}

func ledgerSettings(cfg *config.Store) ledger.Settings {
	return ledger.Settings{
		MaxMemory:     int64(min(cfg.Uint(config.MaxMemory), math.MaxInt64)),
		Clients:       exec.MaxClientMemory(cfg),
		CommandExtra:  cfg.Int(config.CommandExtraMemory),
		ReplicaOutput: int64(min(cfg.OutputLimit(config.ReplicaClient).Hard, math.MaxInt64)),
		Backlog:       cfg.Int(config.ReplBacklogSize),
		Lua:           cfg.Int(config.LuaMemoryLimit),
	}
}
