package catalog

// transactionRows are the rows of the group transactions.
var transactionRows = rows{
	{
		Name: "discard", Arity: 1, Since: "2.0.0",
		Flags: noScript | loading | stale | fast | allowBusy | atOnce, Categories: catTransaction,
		Summary:    "Abandons the transaction and drops its queued commands.",
		Complexity: "O(N) for N queued commands",
	},
	{
		Name: "exec", Arity: 1, Since: "1.2.0",
		Flags: noScript | loading | stale | skipCommandLog | atOnce, Categories: catTransaction,
		Summary:    "Runs the transaction's queued commands atomically.",
		Complexity: "Depends on the queued commands",
	},
	{
		Name: "multi", Arity: 1, Since: "1.2.0",
		Flags: noScript | loading | stale | fast | noMulti | allowBusy | atOnce, Categories: catTransaction,
		Summary:    "Opens a transaction, which queues the commands that follow.",
		Complexity: "O(1)",
	},
	{
		Name: "unwatch", Arity: 1, Since: "2.2.0",
		Flags: noScript | loading | stale | fast | allowBusy, Categories: catTransaction,
		Summary:    "Stops watching all keys on this connection.",
		Complexity: "O(1)",
	},
	{
		Name: "watch", Arity: -2, Since: "2.2.0",
		Flags: noScript | loading | stale | fast | noMulti | allowBusy | atOnce, Categories: catTransaction,
		Keys:       keys(span(1, -1, ro)),
		Summary:    "Makes the next EXEC fail if any of the keys changes first.",
		Complexity: "O(N) for N keys",
		Syntax:     "key:key ...",
	},
}
