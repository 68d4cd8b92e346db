package variants

// QuorumBugVariable is the environment variable that names the one bug of QuorumBugs which is in effect.
const QuorumBugVariable = "SIGRUN_QUORUM_BUG"

const quorumBugSource = `
import "os"

func hasBug(name string) bool { return os.Getenv("` + QuorumBugVariable + `") == name }
`

// QuorumBugs puts bugs into the state machine of a quorum group and into its log.
var QuorumBugs = []Edit{
	{File: "internal/quorum/bug.go", New: "package quorum" + quorumBugSource},
	{File: "internal/quorum/wal/bug.go", New: "package wal" + quorumBugSource},
	{
		File: "internal/quorum/leadership.go",
		Old:  "t.effects.add(t.lastIndex, len(data)-effectsHeaderSize, whole)\n",
		New: `t.effects.add(t.lastIndex, len(data)-effectsHeaderSize, whole)
			if hasBug("release before the commit") && t.effects.commit(t.lastIndex) {
				n.do(Release{t.effects.released})
			}
		`,
	},
	{
		File: "internal/quorum/leadership.go",
		Old:  "\tif afterHandover {\n",
		New:  "if afterHandover || hasBug(\"skip the wait for the lease\") {\n",
	},
	{
		File: "internal/quorum/consensus.go",
		Old:  "func (c *consensus) store(m *pb.Message) {\n",
		New: `func (c *consensus) store(m *pb.Message) {
			for _, r := range m.GetResponses() {
				if r.GetType() == pb.MsgAppResp && hasBug("acknowledge before the sync") { defer c.deliver(r) }
			}
		`,
	},
	{
		File: "internal/quorum/data.go",
		Old:  "\tif kept {\n",
		New:  "if kept || hasBug(\"keep a deposed leader's data\") {\n",
	},
	{
		File: "internal/quorum/consensus.go",
		Old:  "DisableProposalForwarding: true,",
		New:  `DisableProposalForwarding: !hasBug("forward proposals"),`,
	},
	{
		File: "internal/quorum/consensus.go",
		Old:  "func (c *consensus) receive(m *pb.Message) {\n",
		New: `func (c *consensus) receive(m *pb.Message) {
			if m.GetType() == pb.MsgProp { c.step(m) }
		`,
	},
	{ // It ends a deposed leadership in the middle of the step, and so would hide the bug.
		File: "internal/quorum/consensus.go",
		Old:  "func (c *consensus) campaignEarly() {\n",
		New: `func (c *consensus) campaignEarly() {
			if hasBug("forward proposals") { return }
		`,
	},
	{
		File: "internal/quorum/node.go",
		Old:  "func (c *Config) newID() ID {",
		New: `func (c *Config) newID() ID {
			if hasBug("keep the identity of a wiped member") { return ID(c.Facts().LocalPort) }
		`,
	},
	{
		File: "internal/quorum/discovery.go",
		Old:  "\tif !fromLeader || ",
		New:  `if !fromLeader && !hasBug("keep the identity of a wiped member") || `,
	},
	{
		File: "internal/quorum/wal/recover.go",
		Old:  "\tif r.end.offset < r.syncedOffset() {\n",
		New: `if hasBug("take damage for a torn end") { r.marked.offset = min(r.marked.offset, r.end.offset) }
			if r.end.offset < r.syncedOffset() {
		`,
	},
	{
		File: "internal/quorum/discovery.go",
		Old:  "\tfor _, addr := range n.cfg.Members[1:] {\n",
		New: `spare := (len(n.cfg.Members) - 1) / 2
			for _, addr := range n.cfg.Members[1:] {
				h := d.contact(addr).hello
				if hasBug("found with only a majority") && spare > 0 && (h == nil || h.Belonged) { spare--; continue }
		`,
	},
	{
		File: "internal/quorum/snapshots.go",
		Old:  "n.data.committedOffset() >= s.own.Offset",
		New:  `(n.data.committedOffset() >= s.own.Offset || hasBug("name a snapshot before its commit"))`,
	},
	{
		File: "internal/quorum/priority.go",
		Old:  "\tif !isSteady {\n",
		New:  "if !isSteady || hasBug(\"ignore priorities\") {\n",
	},
	{
		File: "internal/quorum/priority.go",
		Old:  "t.n.now-f.unhealthyAt < t.n.probation.length",
		New:  `t.n.now-f.unhealthyAt < t.n.probation.length && !hasBug("skip the probation")`,
	},
	{
		File: "internal/quorum/priority.go",
		Old:  "n.probation.length *= 2\n",
		New:  "if !hasBug(\"never lengthen the probation\") { n.probation.length *= 2 }\n",
	},
}
