package searchcmd

import "sigrun/internal/command"

// suggestionRows returns the commands of the module search that work on keys.
func suggestionRows() []*command.Spec {
	const search, logarithmic = command.CatSearch, "O(log N) for N strings"
	return command.OnFirstKey(
		&command.Spec{
			Name: "ft.sugadd", Since: "1.0.0", Flags: command.Write | command.DenyOOM, Categories: search,
			Summary:    "Adds a string to a completion dictionary.",
			Complexity: logarithmic,
			Syntax:     "key:key string score:double [INCR] [PAYLOAD bytes]",
		},
		&command.Spec{
			Name: "ft.sugdel", Since: "1.0.0", Flags: command.Write, Categories: search,
			Summary:    "Removes a string from a completion dictionary.",
			Complexity: logarithmic,
			Syntax:     "key:key string",
		},
		&command.Spec{
			Name: "ft.sugget", Since: "1.0.0", Flags: command.ReadOnly, Categories: search,
			Summary:    "Returns the best completions of a prefix.",
			Complexity: "O(M + log N) at worst, if M of N strings have the prefix",
			Syntax:     "key:key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX count:int]",
		},
		&command.Spec{
			Name: "ft.suglen", Since: "1.0.0", Flags: command.ReadOnly, Categories: search,
			Summary:    "Counts the strings of a completion dictionary.",
			Complexity: "O(1)",
			Syntax:     "key:key",
		},
	)
}
