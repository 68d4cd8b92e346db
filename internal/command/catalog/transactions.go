package catalog

import "sigrun/internal/command/getkeys"

// transactionRows are the rows of the group transactions.
var transactionRows = rows{
	{
		Name: "discard", Arity: 1, Since: "2.0.0",
		Flags: noScript | loading | stale | fast | allowBusy | notQueued, Categories: catTransaction,
		Summary:    "Abandons the transaction and drops its queued commands.",
		Complexity: "O(N) for N queued commands",
	},
	{
		Name: "exec", Arity: -1, Since: "1.2.0",
		Flags: noScript | loading | stale | skipCommandLog | movableKeys | notQueued, Categories: catTransaction,
		GetKeys:    getkeys.Exec,
		Keys:       keys(noted(hidden(ro|access), "Each condition names a key")),
		Summary:    "Runs the transaction's queued commands atomically, if all conditions hold.",
		Complexity: "Depends on the queued commands",
		Syntax: "[condition:(IFEQ=ifeq:(key:key value) | IFNE=ifne:(key:key value) | NX=absent:key | XX=present:key) " +
			"... {since 9.2.0}]",
	},
	{
		Name: "multi", Arity: 1, Since: "1.2.0",
		Flags: noScript | loading | stale | fast | noMulti | allowBusy | notQueued, Categories: catTransaction,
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
		Flags:      noScript | loading | stale | fast | noMulti | allowBusy | notQueued | noValues,
		Categories: catTransaction,
		Keys:       keys(span(1, -1, ro)),
		Summary:    "Makes the next EXEC fail if any of the keys changes first.",
		Complexity: "O(N) for N keys",
		Syntax:     "key:key ...",
	},
}
