package modulerows

import "sigrun/internal/command"

// onKey gives each row a key as its first argument. Readers need read access to it, and
// writers write access.
func onKey(rows ...*command.Spec) []*command.Spec {
	for _, s := range rows {
		flags := command.KeyRO | command.KeyAccess
		if s.Flags&command.Write != 0 {
			flags = command.KeyRW | command.KeyUpdate
		}
		s.Keys = []command.KeySpec{{Flags: flags, Search: command.SearchIndex, Pos: 1, Find: command.FindRange, Step: 1}}
	}
	return rows
}

// VectorSets returns the commands of the module vectorset.
func VectorSets() []*command.Spec {
	const (
		reads, adds = command.ReadOnly, command.Write | command.DenyOOM
		looksUp     = reads | command.Fast

		constant, logarithmic = "O(1)", "O(log N) for N elements"
		vector                = "FP32 blob | VALUES num:int value:double ..."
	)
	return onKey(
		row("vadd", "8.0.0", adds, 0, logarithmic, "Adds an element to a vector set, or replaces its vector.",
			"key:key [REDUCE dim:int] ("+vector+") element [CAS] [NOQUANT | Q8 | BIN] [EF effort:int] [SETATTR json] [M links:int]"),
		row("vsim", "8.0.0", reads, 0, logarithmic+"; O(N) with TRUTH, or with a filter that few pass",
			"Finds the elements that are most similar to a vector or to an element.",
			"key:key (ELE element | "+vector+`) [WITHSCORES] [WITHATTRIBS] [COUNT num:int] [EPSILON distance:double] [EF effort:int]
			[FILTER expression] [FILTER-EF effort:int] [TRUTH] [NOTHREAD]`),
		row("vrem", "8.0.0", command.Write, 0, logarithmic, "Removes an element from a vector set.", "key:key element"),
		row("vsetattr", "8.0.0", adds|command.Fast, 0, constant, "Replaces or removes the attributes of an element.", "key:key element json"),
		row("vgetattr", "8.0.0", looksUp, 0, constant, "Returns the attributes of an element.", "key:key element"),
		row("vemb", "8.0.0", looksUp, 0, constant, "Returns the stored vector of an element.", "key:key element [RAW]"),
		row("vlinks", "8.0.0", looksUp, 0, constant, "Lists the neighbours of an element in the graph.", "key:key element [WITHSCORES]"),
		row("vismember", "8.2.0", reads, 0, constant, "Tells whether a vector set has an element.", "key:key element"),
		row("vcard", "8.0.0", looksUp, 0, constant, "Counts the elements of a vector set.", "key:key"),
		row("vdim", "8.0.0", looksUp, 0, constant, "Tells how many components the vectors of a set have.", "key:key"),
		row("vinfo", "8.0.0", looksUp, 0, constant, "Describes a vector set.", "key:key"),
		row("vrandmember", "8.0.0", reads, 0, "O(M log N) for M of N elements", "Draws random elements from a vector set.", "key:key [count:int]"),
		row("vrange", "8.4.0", reads, 0, "O(M + log N) for M of N elements", "Lists the elements whose names lie in a range.",
			"key:key start end [count:int]"),
	)
}
