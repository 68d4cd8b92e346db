package catalog

// ownRows are the rows of commands that Valkey does not have.
var ownRows = rows{
	{
		Name: "bigkeys", Arity: -1, Since: "0.1.0",
		Flags: readOnly | allDBs | allShards, Categories: catKeyspace | catDangerous,
		Tips:       tips("nondeterministic_output", "request_policy:all_shards", "response_policy:special"),
		Summary:    "Lists the largest keys that the latest background scan found.",
		Complexity: "O(1)",
		Syntax:     "[COUNT=count:int] [BY=by:(MEMORY | ELEMENTS)] [TYPE=type]",
	},
	{
		Name: "hotkeys", Arity: -1, Since: "0.1.0",
		Flags: readOnly | allDBs | allShards, Categories: catKeyspace | catDangerous,
		Tips:       tips("nondeterministic_output", "request_policy:all_shards", "response_policy:special"),
		Summary:    "Lists the most used keys of the last two minutes, estimated by sampling.",
		Complexity: "O(1)",
		Syntax:     "[COUNT=count:int] [BY=by:(CALLS | TIME)] [RESET]",
	},
	{
		Name: "liftlimits", Arity: 1, Since: "0.1.0",
		Flags: admin | noScript | loading | stale, Categories: catConnection,
		Summary:    "Lets this connection send requests and RESTORE values of any size.",
		Complexity: "O(1)",
	},
}
