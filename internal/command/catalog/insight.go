package catalog

// windowSyntax describes the time window options that the HISTORY subcommands share.
const windowSyntax = "[LAST=seconds:int] [UNTIL=unix-time:int]"

// insightRows are Sigrun's commands that show what a server holds and does. The console is built on them.
var insightRows = rows{
	{
		Name: "prefixes", Arity: -1, Since: "0.1.0",
		Flags: readOnly | noScript | noMulti, Categories: catKeyspace,
		Tips:       tips("nondeterministic_output", "request_policy:all_shards", "response_policy:special"),
		Summary:    "Counts the keys of the database and their memory by prefix.",
		Complexity: "O(N) for N keys, in the background",
		Syntax: "[MATCH=pattern] [TYPE=type] [NOTTL] [MINMEMORY=bytes:int] [SEPARATOR=separator] [DEPTH=depth:int] " +
			"[COUNT=count:int] [WITHKEYS] [MAXAGE=max-age-ms:int] [TIMEOUT=timeout-ms:int]",
	},
	{
		Name: "history", Arity: -2, Since: "0.1.0",
		Summary:    "Groups the subcommands that show the last 24 hours of the server.",
		Complexity: "Depends on the subcommand",
		Sub: rows{
			{
				Name: "history|commands", Arity: -2, Since: "0.1.0",
				Flags: noScript | loading | stale | allowBusy | noData, Categories: catDangerous,
				Tips:       tips("nondeterministic_output", "request_policy:all_nodes", "response_policy:special"),
				Summary:    "Lists the commands that took the most time in a window.",
				Complexity: "O(N) for N minutes",
				Syntax:     windowSyntax,
			},
			{
				Name: "history|events", Arity: -2, Since: "0.1.0",
				Flags:      admin | noScript | loading | stale | allowBusy | noData,
				Tips:       tips("nondeterministic_output", "request_policy:all_nodes", "response_policy:special"),
				Summary:    "Lists saves, full syncs, flushes, and changes of role, settings and users.",
				Complexity: "O(N) for N events",
				Syntax:     windowSyntax,
			},
			{
				Name: "history|help", Arity: 2, Since: "0.1.0", Flags: loading | stale,
				Summary:    "Describes the subcommands of HISTORY.",
				Complexity: "O(1)",
			},
			{
				Name: "history|metrics", Arity: -2, Since: "0.1.0",
				Flags: noScript | loading | stale | allowBusy | noData, Categories: catDangerous,
				Tips:       tips("nondeterministic_output", "request_policy:all_nodes", "response_policy:special"),
				Summary:    "Returns the rates, latency and memory of the server over time.",
				Complexity: "O(N) for N samples",
				Syntax:     windowSyntax + " [FIELDS=metric ...]",
			},
		},
	},
	{
		Name: "trace", Arity: -2, Since: "0.1.0",
		Summary:    "Groups the subcommands that collect the commands of other clients.",
		Complexity: "Depends on the subcommand",
		Sub: rows{
			{
				Name: "trace|help", Arity: 2, Since: "0.1.0", Flags: loading | stale,
				Summary:    "Describes the subcommands of TRACE.",
				Complexity: "O(1)",
			},
			{
				Name: "trace|read", Arity: 3, Since: "0.1.0", Flags: admin | noScript | loading | stale | noData,
				Tips:       tips("nondeterministic_output"),
				Summary:    "Takes the commands that a trace has collected.",
				Complexity: "O(N) for N commands",
				Syntax:     "id:int",
			},
			{
				Name: "trace|start", Arity: -2, Since: "0.1.0",
				Flags:      admin | noScript | loading | stale | allDBs | noData,
				Summary:    "Starts to collect the commands that match a filter, with their times and reply sizes.",
				Complexity: "O(1)",
				Syntax: "[COMMAND=command-pattern] [KEY=key-pattern] [CLIENT=client-pattern] [USER=user-pattern] " +
					"[SLOWER=microseconds:int] [SAMPLE=ratio:int] [COUNT=count:int] [DURATION=seconds:int]",
			},
			{
				Name: "trace|stop", Arity: 3, Since: "0.1.0", Flags: admin | noScript | loading | stale | noData,
				Summary:    "Ends a trace.",
				Complexity: "O(1)",
				Syntax:     "id:int",
			},
		},
	},
}
