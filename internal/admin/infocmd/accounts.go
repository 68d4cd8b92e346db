package infocmd

// accountTable says what the resident memory is used for. The rest is the account "runtime". Only the data has a limit
// of its own. r.mem and r.repl must be filled in.
var accountTable = []struct {
	name  string
	bytes func(r *report) int64
}{
	{"data", func(r *report) int64 { return r.mem.Limited() }},
	{"clients", func(r *report) int64 { return r.mem.Clients + r.mem.Tracking }},
	{"gaps", func(r *report) int64 { return r.engine.Keyspace.Slack() + r.engine.Keyspace.Space().Idle() }},
	{"commands", func(r *report) int64 { return r.engine.Memory.Held() }},
	// r.repl.Memory includes the feed, but is 0 if only the AOF reads the feed.
	{"replication", func(r *report) int64 { return max(r.repl.Memory, r.engine.Feed.Retained()) }},
	{"scripts", vmBytes},
	{"snapshots", func(r *report) int64 { return r.mem.Snapshot }},
}

// accountRows returns the INFO fields about the limits of memory, and one for each account.
func accountRows() []row {
	rows := []row{
		{"sigrun_memory_limit", num(func(r *report) int64 { return r.engine.Limiter.Limit() })},
		{"sigrun_memory_room", num(func(r *report) int64 { return r.engine.Limiter.Room() })},
		{"sigrun_memory_short", flag(func(r *report) bool { return r.engine.Limiter.Short() })},
		{"sigrun_memory_data_limit_bytes", num(func(r *report) int64 { return r.engine.Memory.Usage().MaxMemory })},
	}
	for i, account := range accountTable {
		rows = append(rows, row{"sigrun_memory_" + account.name + "_bytes", num(func(r *report) int64 {
			return r.balances[i]
		})})
	}
	return append(rows, row{"sigrun_memory_runtime_bytes", num(unaccounted)})
}

func balances(r *report) (all []int64) {
	for _, account := range accountTable {
		all = append(all, account.bytes(r))
	}
	return all
}

func unaccounted(r *report) int64 {
	rest := r.mem.Resident
	for _, bytes := range r.balances {
		rest -= bytes
	}
	return max(rest, 0) // memory that is reserved or untouched is not resident
}
