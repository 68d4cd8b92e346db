package catalog

// ownRows are the rows of commands that Valkey does not have.
var ownRows = rows{
	{
		Name: "bigkeys", Arity: -1, Since: "0.1.0",
		Flags: readOnly | allDBs | allPartitions, Categories: catKeyspace | catDangerous,
		Tips:       tips("nondeterministic_output", "request_policy:all_shards", "response_policy:special"),
		Summary:    "Lists the largest keys that the latest background scan found.",
		Complexity: "O(1)",
		Syntax:     "[COUNT=count:int] [BY=by:(MEMORY | ELEMENTS)] [TYPE=type]",
	},
	{
		Name: "hotkeys", Arity: -1, Since: "0.1.0",
		Flags: readOnly | allDBs | allPartitions, Categories: catKeyspace | catDangerous,
		Tips:       tips("nondeterministic_output", "request_policy:all_shards", "response_policy:special"),
		Summary:    "Lists the most used keys of the last two minutes, estimated by sampling.",
		Complexity: "O(1)",
		Syntax:     "[COUNT=count:int] [BY=by:(CALLS | TIME)]",
		Sub: rows{
			{
				Name: "hotkeys|get", Since: "8.6.0", Flags: admin | noScript | allDBs | allPartitions,
				Tips:       tips("nondeterministic_output", "request_policy:special", "response_policy:special"),
				Summary:    "Reports the session of HOTKEYS START, or without one the keys with the most calls.",
				Complexity: "O(1)",
			},
			{
				Name: "hotkeys|help", Since: "8.6.1", Flags: loading | stale,
				Summary:    "Describes the forms of HOTKEYS.",
				Complexity: "O(1)",
			},
			{
				Name: "hotkeys|reset", Since: "8.6.0", Flags: admin | noScript | allDBs | allPartitions,
				Tips:       tips("request_policy:special"),
				Summary:    "Forgets the samples, and a session that has ended.",
				Complexity: "O(1)",
			},
			{
				Name: "hotkeys|start", Arity: -2, Since: "8.6.0", Flags: admin | noScript | allDBs | allPartitions,
				Tips:       tips("request_policy:special"),
				Summary:    "Starts a session that charges the time and the bytes of commands to their keys.",
				Complexity: "O(1)",
				Syntax: "METRICS=metrics:(count:int [CPU] [NET]) [COUNT=k:int] [DURATION=seconds:int] " +
					"[SAMPLE=ratio:int] [SLOTS=slots:(count:int slot:int ...)]",
			},
			{
				Name: "hotkeys|stop", Since: "8.6.0", Flags: admin | noScript | allDBs | allPartitions,
				Tips:       tips("request_policy:special"),
				Summary:    "Ends the session of HOTKEYS START, and keeps its results.",
				Complexity: "O(1)",
			},
		},
	},
	{
		Name: "trimslots", Arity: -5, Since: "8.4.0",
		Flags: write | allPartitions, Categories: catKeyspace | catDangerous,
		Summary:    "Deletes the keys of slots that this node does not serve.",
		Complexity: "O(N) for N keys in the slots",
		Syntax:     "RANGES=ranges:(numranges:int slots:(startslot:int endslot:int) ...)",
	},
	{
		Name: "liftlimits", Arity: 1, Since: "0.1.0",
		Flags: admin | noScript | loading | stale, Categories: catConnection,
		Summary:    "Lets this connection send requests and RESTORE values of any size.",
		Complexity: "O(1)",
	},
	{
		Name: "quorum", Arity: -2, Since: "0.1.0",
		Summary:    "Groups the subcommands that change a quorum group.",
		Complexity: "Depends on the subcommand",
		Sub: rows{
			{
				Name: "quorum|add", Arity: 3, Since: "0.1.0", Flags: admin | noScript | noMulti | loading | stale,
				Summary:    "Lets an empty server at an address join the group.",
				Complexity: "O(1)",
				Syntax:     "address",
			},
			{
				Name: "quorum|edits", Arity: 3, Since: "0.1.0",
				Flags:      admin | noScript | noMulti | stale | allPartitions,
				DocFlags:   []string{"syscmd"},
				Summary:    "Shares what has changed in a member's config files. For internal use.",
				Complexity: "O(N) for N settings and users",
				Syntax:     "edits",
			},
			{
				Name: "quorum|help", Arity: 2, Since: "0.1.0", Flags: loading | stale,
				Summary:    "Describes the subcommands of QUORUM.",
				Complexity: "O(1)",
			},
			{
				Name: "quorum|import", Arity: -3, Since: "0.1.0",
				Flags:      admin | noScript | noMulti | mayReplicate | allPartitions,
				DocFlags:   []string{"syscmd"},
				Summary:    "Marks the stages of the stream that moves slots to this shard. For internal use.",
				Complexity: "O(N) for N slots",
				Syntax:     "stage [move]",
			},
			{
				Name: "quorum|record", Arity: 3, Since: "0.1.0",
				Flags:      admin | noScript | mayReplicate | allPartitions | replayOnly,
				DocFlags:   []string{"syscmd"},
				Summary:    "Replaces what a shard knows about its slots and its cluster. For internal use.",
				Complexity: "O(N) for N slots",
				Syntax:     "record",
			},
			{
				Name: "quorum|recover", Arity: 3, Since: "0.1.0", Flags: admin | noScript | noMulti | loading | stale,
				Summary:    "Creates a new group from this member's data, after a majority has lost theirs.",
				Complexity: "O(N) for N keys",
				Syntax:     "ACCEPT-DATA-LOSS",
			},
			{
				Name: "quorum|remove", Arity: 3, Since: "0.1.0", Flags: admin | noScript | noMulti | loading | stale,
				Summary:    "Removes the member at an address from the group.",
				Complexity: "O(1)",
				Syntax:     "address",
			},
			{
				Name: "quorum|shard", Arity: -3, Since: "0.1.0", Flags: admin | noScript | noMulti | stale | noData,
				Summary:    "Adds, removes or lists the shards of a cluster of groups.",
				Complexity: "O(N) for N shards",
				Syntax:     "action:(add:(add-token:'ADD' [address] ...) | REMOVE leaving | LIST | PAUSE seconds:int)",
			},
			{
				Name: "quorum|status", Arity: 3, Since: "0.1.0",
				Flags:      admin | noScript | noMulti | stale | allowBusy | noData,
				DocFlags:   []string{"syscmd"},
				Summary:    "Exchanges the states of two shards. For internal use.",
				Complexity: "O(N) for N shards",
				Syntax:     "status",
			},
		},
	},
}
