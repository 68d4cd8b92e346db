package vsetcmd

import "sigrun/internal/command"

const (
	reads   = command.ReadOnly
	looksUp = command.ReadOnly | command.Fast
	grows   = command.Write | command.DenyOOM
)

const (
	constant    = "O(1)"
	logarithmic = "O(log N) for N elements"

	vectorSyntax = "FP32 blob | VALUES num:int value:double ..."
)

var rows = command.OnFirstKey([]*command.Spec{
	{
		Name: "vadd", Since: "8.0.0", Flags: grows, Parts: command.OnePart,
		Summary:    "Adds an element to a vector set, or replaces its vector.",
		Complexity: logarithmic,
		Syntax: "key:key [REDUCE dim:int] (" + vectorSyntax + ") element " +
			"[CAS] [NOQUANT | Q8 | BIN] [EF effort:int] [SETATTR json] [M links:int]",
	},
	{
		Name: "vsim", Since: "8.0.0", Flags: reads,
		Summary:    "Finds the elements that are most similar to a vector or to an element.",
		Complexity: logarithmic + "; O(N) with TRUTH, or with a filter that few pass",
		Syntax: "key:key (ELE element | " + vectorSyntax + ") [WITHSCORES] [WITHATTRIBS] [COUNT num:int] " +
			"[EPSILON distance:double] [EF effort:int] [FILTER expression] [FILTER-EF effort:int] [TRUTH] [NOTHREAD]",
	},
	{
		Name: "vrem", Since: "8.0.0", Flags: command.Write, Parts: command.OnePart,
		Summary:    "Removes an element from a vector set.",
		Complexity: logarithmic,
		Syntax:     "key:key element",
	},
	{
		Name: "vsetattr", Since: "8.0.0", Flags: grows | command.Fast,
		Summary:    "Replaces or removes the attributes of an element.",
		Complexity: constant,
		Syntax:     "key:key element json",
	},
	{
		Name: "vgetattr", Since: "8.0.0", Flags: looksUp,
		Summary:    "Returns the attributes of an element.",
		Complexity: constant,
		Syntax:     "key:key element",
	},
	{
		Name: "vemb", Since: "8.0.0", Flags: looksUp,
		Summary:    "Returns the stored vector of an element.",
		Complexity: constant,
		Syntax:     "key:key element [RAW]",
	},
	{
		Name: "vlinks", Since: "8.0.0", Flags: looksUp,
		Summary:    "Lists the neighbours of an element in the graph.",
		Complexity: constant,
		Syntax:     "key:key element [WITHSCORES]",
	},
	{
		Name: "vismember", Since: "8.2.0", Flags: reads,
		Summary:    "Tells whether a vector set has an element.",
		Complexity: constant,
		Syntax:     "key:key element",
	},
	{
		Name: "vcard", Since: "8.0.0", Flags: looksUp,
		Summary:    "Counts the elements of a vector set.",
		Complexity: constant,
		Syntax:     "key:key",
	},
	{
		Name: "vdim", Since: "8.0.0", Flags: looksUp,
		Summary:    "Tells how many components the vectors of a set have.",
		Complexity: constant,
		Syntax:     "key:key",
	},
	{
		Name: "vinfo", Since: "8.0.0", Flags: looksUp,
		Summary:    "Describes a vector set.",
		Complexity: constant,
		Syntax:     "key:key",
	},
	{
		Name: "vrandmember", Since: "8.0.0", Flags: reads,
		Summary:    "Draws random elements from a vector set.",
		Complexity: "O(M log N) for M of N elements",
		Syntax:     "key:key [count:int]",
	},
	{
		Name: "vrange", Since: "8.4.0", Flags: reads,
		Summary:    "Lists the elements whose names lie in a range.",
		Complexity: "O(M + log N) for M of N elements",
		Syntax:     "key:key start end [count:int]",
	},
}...)
