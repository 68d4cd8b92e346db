package catalog

// hyperLogLogRows are the rows of the group hyperloglog.
var hyperLogLogRows = rows{
	{
		Name: "pfadd", Arity: -2, Since: "2.8.9",
		Flags: write | denyOOM | fast, Categories: catHyperLogLog,
		Keys:       keys(at(1, rw|insert)),
		Summary:    "Records elements in a HyperLogLog.",
		Complexity: "O(1) per element",
		Syntax:     "key:key [element ...]",
	},
	{
		Name: "pfcount", Arity: -2, Since: "2.8.9",
		Flags: readOnly | mayReplicate, Categories: catHyperLogLog,
		Keys: keys(
			noted(span(1, -1, rw|access),
				"RW because it may change the internal representation of the key, and propagate to replicas"),
		),
		Summary:    "Estimates how many different elements one or several HyperLogLogs have seen.",
		Complexity: "O(1) for one key, O(N) for N keys",
		Syntax:     "key:key ...",
	},
	{
		Name: "pfdebug", Arity: 3, Since: "2.8.9",
		Flags: write | denyOOM | admin, Categories: catHyperLogLog,
		Keys:       keys(at(2, rw|access)),
		DocFlags:   []string{"syscmd"},
		Summary:    "Inspects a HyperLogLog. For testing the server.",
		Complexity: "Depends on the subcommand",
		Syntax:     "subcommand key:key",
	},
	{
		Name: "pfmerge", Arity: -2, Since: "2.8.9",
		Flags: write | denyOOM, Categories: catHyperLogLog,
		Keys:       keys(at(1, rw|access|insert), span(2, -1, ro|access)),
		Summary:    "Merges HyperLogLogs into one.",
		Complexity: "O(N) for N keys",
		Syntax:     "destkey:key [sourcekey:key2 ...]",
	},
	{
		Name: "pfselftest", Arity: 1, Since: "2.8.9",
		Flags: admin, Categories: catHyperLogLog,
		DocFlags:   []string{"syscmd"},
		Summary:    "Runs the HyperLogLog self-tests. For testing the server.",
		Complexity: "Constant, but takes a few seconds",
	},
}
