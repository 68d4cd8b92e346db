package vsetcmd

import "sigrun/internal/command"

// rows returns the commands of the module vectorset.
func rows() []*command.Spec {
	const (
		reads, adds = command.ReadOnly, command.Write | command.DenyOOM
		looksUp     = reads | command.Fast

		constant, logarithmic = "O(1)", "O(log N) for N elements"
		vector                = "FP32 blob | VALUES num:int value:double ..."
	)
	return command.OnFirstKey(
		&command.Spec{
			Name: "vadd", Since: "8.0.0", Flags: adds,
			Summary:    "Adds an element to a vector set, or replaces its vector.",
			Complexity: logarithmic,
			Syntax:     "key:key [REDUCE dim:int] (" + vector + ") element [CAS] [NOQUANT | Q8 | BIN] [EF effort:int] [SETATTR json] [M links:int]",
		},
		&command.Spec{
			Name: "vsim", Since: "8.0.0", Flags: reads,
			Summary:    "Finds the elements that are most similar to a vector or to an element.",
			Complexity: logarithmic + "; O(N) with TRUTH, or with a filter that few pass",
			Syntax: "key:key (ELE element | " + vector + `) [WITHSCORES] [WITHATTRIBS] [COUNT num:int] [EPSILON distance:double] [EF effort:int]
			[FILTER expression] [FILTER-EF effort:int] [TRUTH] [NOTHREAD]`,
		},
		&command.Spec{
			Name: "vrem", Since: "8.0.0", Flags: command.Write,
			Summary:    "Removes an element from a vector set.",
			Complexity: logarithmic,
			Syntax:     "key:key element",
		},
		&command.Spec{
			Name: "vsetattr", Since: "8.0.0", Flags: adds | command.Fast,
			Summary:    "Replaces or removes the attributes of an element.",
			Complexity: constant,
			Syntax:     "key:key element json",
		},
		&command.Spec{
			Name: "vgetattr", Since: "8.0.0", Flags: looksUp,
			Summary:    "Returns the attributes of an element.",
			Complexity: constant,
			Syntax:     "key:key element",
		},
		&command.Spec{
			Name: "vemb", Since: "8.0.0", Flags: looksUp,
			Summary:    "Returns the stored vector of an element.",
			Complexity: constant,
			Syntax:     "key:key element [RAW]",
		},
		&command.Spec{
			Name: "vlinks", Since: "8.0.0", Flags: looksUp,
			Summary:    "Lists the neighbours of an element in the graph.",
			Complexity: constant,
			Syntax:     "key:key element [WITHSCORES]",
		},
		&command.Spec{
			Name: "vismember", Since: "8.2.0", Flags: reads,
			Summary:    "Tells whether a vector set has an element.",
			Complexity: constant,
			Syntax:     "key:key element",
		},
		&command.Spec{
			Name: "vcard", Since: "8.0.0", Flags: looksUp,
			Summary:    "Counts the elements of a vector set.",
			Complexity: constant,
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "vdim", Since: "8.0.0", Flags: looksUp,
			Summary:    "Tells how many components the vectors of a set have.",
			Complexity: constant,
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "vinfo", Since: "8.0.0", Flags: looksUp,
			Summary:    "Describes a vector set.",
			Complexity: constant,
			Syntax:     "key:key",
		},
		&command.Spec{
			Name: "vrandmember", Since: "8.0.0", Flags: reads,
			Summary:    "Draws random elements from a vector set.",
			Complexity: "O(M log N) for M of N elements",
			Syntax:     "key:key [count:int]",
		},
		&command.Spec{
			Name: "vrange", Since: "8.4.0", Flags: reads,
			Summary:    "Lists the elements whose names lie in a range.",
			Complexity: "O(M + log N) for M of N elements",
			Syntax:     "key:key start end [count:int]",
		},
	)
}
