package catalog

// scriptingRows are the rows of the group scripting.
var scriptingRows = rows{
	{
		Name: "eval", Arity: -3, Since: "2.6.0",
		Flags: noScript | stale | skipMonitor | mayReplicate | noMandatoryKeys | movableKeys |
			allPartitions | ofValue,
		Categories: catScripting,
		Keys: keys(
			noted(counted(2, rw|access|update),
				"We cannot tell how the keys will be used so we assume the worst, RW and UPDATE"),
		),
		Summary:    "Runs a script.",
		Complexity: "Depends on the script",
		Syntax:     "script numkeys:int [key:key ...] [arg ...]",
	},
	{
		Name: "eval_ro", Arity: -3, Since: "7.0.0",
		Flags: readOnly | noScript | stale | skipMonitor | noMandatoryKeys | movableKeys |
			allPartitions | ofValue,
		Categories: catScripting,
		Keys: keys(
			noted(counted(2, ro|access),
				"We cannot tell how the keys will be used so we assume the worst, RO and ACCESS"),
		),
		Summary:    "Runs a script in read-only mode.",
		Complexity: "Depends on the script",
		Syntax:     "script numkeys:int [key:key ...] [arg ...]",
	},
	{
		Name: "evalsha", Arity: -3, Since: "2.6.0",
		Flags: noScript | stale | skipMonitor | mayReplicate | noMandatoryKeys | movableKeys |
			allPartitions | ofValue,
		Categories: catScripting,
		Keys:       keys(counted(2, rw|access|update)),
		Summary:    "Runs the script that has a given SHA1 digest.",
		Complexity: "Depends on the script",
		Syntax:     "sha1 numkeys:int [key:key ...] [arg ...]",
	},
	{
		Name: "evalsha_ro", Arity: -3, Since: "7.0.0",
		Flags: readOnly | noScript | stale | skipMonitor | noMandatoryKeys | movableKeys |
			allPartitions | ofValue,
		Categories: catScripting,
		Keys:       keys(counted(2, ro|access)),
		Summary:    "Runs the script that has a given SHA1 digest, in read-only mode.",
		Complexity: "Depends on the script",
		Syntax:     "sha1 numkeys:int [key:key ...] [arg ...]",
	},
	{
		Name: "fcall", Arity: -3, Since: "7.0.0",
		Flags: noScript | stale | skipMonitor | mayReplicate | noMandatoryKeys | movableKeys |
			allPartitions | ofValue,
		Categories: catScripting,
		Keys: keys(
			noted(counted(2, rw|access|update),
				"We cannot tell how the keys will be used so we assume the worst, RW and UPDATE"),
		),
		Summary:    "Runs a function.",
		Complexity: "Depends on the function",
		Syntax:     "function numkeys:int [key:key ...] [arg ...]",
	},
	{
		Name: "fcall_ro", Arity: -3, Since: "7.0.0",
		Flags: readOnly | noScript | stale | skipMonitor | noMandatoryKeys | movableKeys |
			allPartitions | ofValue,
		Categories: catScripting,
		Keys: keys(
			noted(counted(2, ro|access),
				"We cannot tell how the keys will be used so we assume the worst, RO and ACCESS"),
		),
		Summary:    "Runs a function in read-only mode.",
		Complexity: "Depends on the function",
		Syntax:     "function numkeys:int [key:key ...] [arg ...]",
	},
	{
		Name: "function", Arity: -2, Since: "7.0.0",
		Summary:    "Groups the subcommands for functions.",
		Complexity: "Depends on the subcommand",
		Sub: rows{
			{
				Name: "function|delete", Arity: 3, Since: "7.0.0",
				Flags: write | noScript | allPartitions, Categories: catScripting,
				Tips:       tips("request_policy:all_shards", "response_policy:all_succeeded"),
				Summary:    "Removes a library with its functions.",
				Complexity: "O(1)",
				Syntax:     "library-name",
			},
			{
				Name: "function|dump", Arity: 2, Since: "7.0.0",
				Flags: noScript | allPartitions, Categories: catScripting,
				Summary:    "Serializes all libraries.",
				Complexity: "O(N) for N functions",
			},
			{
				Name: "function|flush", Arity: -2, Since: "7.0.0",
				Flags: write | noScript | allPartitions, Categories: catScripting,
				Tips:       tips("request_policy:all_shards", "response_policy:all_succeeded"),
				Summary:    "Removes all libraries.",
				Complexity: "O(N) for N functions",
				Syntax:     "[flush-type:(ASYNC | SYNC)]",
			},
			{
				Name: "function|help", Arity: 2, Since: "7.0.0",
				Flags: loading | stale, Categories: catScripting,
				Summary:    "Shows help for FUNCTION.",
				Complexity: "O(1)",
			},
			{
				Name: "function|kill", Arity: 2, Since: "7.0.0",
				Flags: noScript | allowBusy | allPartitions, Categories: catScripting,
				Tips:       tips("request_policy:all_shards", "response_policy:one_succeeded"),
				Summary:    "Stops the running function.",
				Complexity: "O(1)",
			},
			{
				Name: "function|list", Arity: -2, Since: "7.0.0",
				Flags: noScript | allPartitions, Categories: catScripting,
				Tips:       tips("nondeterministic_output_order"),
				Summary:    "Lists the libraries with their functions.",
				Complexity: "O(N) for N functions",
				Syntax:     "[LIBRARYNAME=library-name-pattern] [WITHCODE]",
			},
			{
				Name: "function|load", Arity: -3, Since: "7.0.0",
				Flags: write | denyOOM | noScript | allPartitions, Categories: catScripting,
				Tips:       tips("request_policy:all_shards", "response_policy:all_succeeded"),
				Summary:    "Creates a library from its source.",
				Complexity: "O(1), plus the time to compile it",
				Syntax:     "[REPLACE] function-code",
			},
			{
				Name: "function|restore", Arity: -3, Since: "7.0.0",
				Flags: write | denyOOM | noScript | allPartitions, Categories: catScripting,
				Tips:       tips("request_policy:all_shards", "response_policy:all_succeeded"),
				Summary:    "Creates libraries from a FUNCTION DUMP payload.",
				Complexity: "O(N) for N functions in the payload",
				Syntax:     "serialized-value [policy:(FLUSH | APPEND | REPLACE)]",
			},
			{
				Name: "function|stats", Arity: 2, Since: "7.0.0",
				Flags: noScript | allowBusy | allPartitions, Categories: catScripting,
				Tips:       tips("nondeterministic_output", "request_policy:all_shards", "response_policy:special"),
				Summary:    "Reports the running function and the number of functions.",
				Complexity: "O(1)",
			},
		},
	},
	{
		Name: "script", Arity: -2, Since: "2.6.0",
		Summary:    "Groups the subcommands for scripts.",
		Complexity: "Depends on the subcommand",
		Sub: rows{
			{
				Name: "script|debug", Arity: -3, Since: "3.2.0",
				Flags: noScript, Categories: catScripting,
				Summary:    "Sets how the next scripts of this connection are debugged.",
				Complexity: "O(1)",
				Syntax:     "mode:(YES | SYNC | NO) [engine {since 9.1.0}]",
			},
			{
				Name: "script|exists", Arity: -3, Since: "2.6.0",
				Flags: noScript | stale, Categories: catScripting,
				Tips:       tips("request_policy:all_shards", "response_policy:agg_logical_and"),
				Summary:    "Checks for each digest whether its script is cached.",
				Complexity: "O(N) for N digests",
				Syntax:     "sha1 ...",
			},
			{
				Name: "script|flush", Arity: -2, Since: "2.6.0",
				Flags: noScript | stale | allPartitions, Categories: catScripting,
				Tips:       tips("request_policy:all_nodes", "response_policy:all_succeeded"),
				Summary:    "Removes all cached scripts.",
				Complexity: "O(N) for N scripts",
				History:    history{{"6.2.0", "ASYNC and SYNC"}},
				Syntax:     "[flush-type:(ASYNC | SYNC) {since 6.2.0}]",
			},
			{
				Name: "script|help", Arity: 2, Since: "5.0.0",
				Flags: loading | stale, Categories: catScripting,
				Summary:    "Shows help for SCRIPT.",
				Complexity: "O(1)",
			},
			{
				Name: "script|kill", Arity: 2, Since: "2.6.0",
				Flags: noScript | allowBusy | allPartitions, Categories: catScripting,
				Tips:       tips("request_policy:all_shards", "response_policy:one_succeeded"),
				Summary:    "Stops the running script.",
				Complexity: "O(1)",
			},
			{
				Name: "script|load", Arity: 3, Since: "2.6.0",
				Flags: noScript | stale, Categories: catScripting,
				Tips:       tips("request_policy:all_nodes", "response_policy:all_succeeded"),
				Summary:    "Caches a script and returns its digest.",
				Complexity: "O(N) for N bytes in the script",
				Syntax:     "script",
			},
			{
				Name: "script|show", Arity: 3, Since: "8.0.0",
				Flags: noScript | stale, Categories: catScripting,
				Summary:    "Prints the source of a cached script.",
				Complexity: "O(1)",
				Syntax:     "sha1",
			},
		},
	},
}
