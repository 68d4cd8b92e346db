package variants

import "slices"

// QuorumServerBugs is QuorumBugs and further bugs that only a real server can show.
var QuorumServerBugs = slices.Concat(QuorumBugs, []Edit{
	{File: "internal/quorum/member/bug.go", New: "package member" + quorumBugSource},
	{File: "internal/exec/bug.go", New: "package exec" + quorumBugSource},
	{
		File: "internal/quorum/member/barrier.go",
		Old:  "\tb.Grown()\n\treturn b.feed.End()\n",
		New: `b.Grown()
			if hasBug("free reads early") { b.net.ReleaseReads(b.feed.End()) }
			return b.feed.End()
		`,
	},
	{
		File: "internal/quorum/member/barrier.go",
		Old:  "func (b *barrier) Leased() bool {\n",
		New: `func (b *barrier) Leased() bool {
			if hasBug("skip the lease check") { return !b.fenced.Load() }
		`,
	},
	{
		File: "internal/quorum/member/jobs.go",
		Old:  "\tj.d.clients.killAll(w)\n",
		New:  "if !hasBug(\"keep a deposed leader's output\") { j.d.clients.killAll(w) }\n",
	},
	{
		File: "internal/quorum/member/barrier.go",
		Old:  "\tb.net.Revoke()\n",
		New:  "if !hasBug(\"keep a deposed leader's output\") { b.net.Revoke() }\n",
	},
	{
		File: "internal/quorum/member/member.go",
		Old:  "\t\treturn d.barrier.awaitCommit()\n",
		New:  "if !hasBug(\"name a SAVE before its commit\") { return d.barrier.awaitCommit() }\n",
	},
	{
		File: "internal/exec/effects.go",
		Old:  "func (ew *effectWriter) expiredOrEvicted(key []byte, end uint64) {\n",
		New: `func (ew *effectWriter) expiredOrEvicted(key []byte, end uint64) {
			if hasBug("leave expiry out of the offsets") { return }
		`,
	},
	{
		File: "internal/quorum/wal/tail.go",
		Old:  "\tif err := t.file.Sync(); err != nil {\n",
		New:  "if hasBug(\"never sync the log\") {\n} else if err := t.file.Sync(); err != nil {\n",
	},
	{
		File: "internal/quorum/wal/mark.go",
		Old:  "\treturn m.file.Sync()\n",
		New: `if hasBug("never sync the log") { return nil }
			return m.file.Sync()
		`,
	},
})

// AppendToGroupLog is the function that writes and syncs a member's log, as FileFaults names places.
const AppendToGroupLog = "internal/quorum/wal.(*tail).write"
