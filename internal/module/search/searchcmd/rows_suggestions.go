package modulerows

import "sigrun/internal/command"

// Suggestions returns the commands of the module search that work on keys.
func Suggestions() []*command.Spec {
	const search, logarithmic = command.CatSearch, "O(log N) for N strings"
	return onKey(
		row("ft.sugadd", "1.0.0", command.Write|command.DenyOOM, search, logarithmic, "Adds a string to a completion dictionary.",
			"key:key string score:double [INCR] [PAYLOAD bytes]"),
		row("ft.sugdel", "1.0.0", command.Write, search, logarithmic, "Removes a string from a completion dictionary.", "key:key string"),
		row("ft.sugget", "1.0.0", command.ReadOnly, search, "O(M + log N) at worst, if M of N strings have the prefix",
			"Returns the best completions of a prefix.", "key:key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX count:int]"),
		row("ft.suglen", "1.0.0", command.ReadOnly, search, "O(1)", "Counts the strings of a completion dictionary.", "key:key"),
	)
}
