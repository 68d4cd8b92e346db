package compat

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// groupStreams is how many streams of each group of commands go through a quorum group. Each write waits for a commit.
var groupStreams = harness.Repeats(0, 12, 300)

// differsInGroup reports whether a step is DEBUG, which is refused through a follower, or counts replicas.
func differsInGroup(s step) bool {
	call, _ := unwrap(s.args(0))
	return len(call) > 0 && slices.Contains([]string{"DEBUG", "WAIT", "WAITAOF"}, strings.ToUpper(call[0]))
}

// TestStreamsThroughAFollower compares Valkey with a quorum group, whose clients all connect to a follower. After each
// stream, all members must have the same data. One of them also has to restore it from its snapshot and its log.
func TestStreamsThroughAFollower(t *testing.T) {
	t.Parallel()
	peer := newSide(t, testkit.StartPeer(t, frequentCron...))
	k := harness.Sigrun.With("hz 500")
	members := harness.StartGroup(t, k, k, k)
	leader, relay, restarted := members.Members[0], members.Members[1], members.Members[2]
	ours := newSide(t, leader.Process) // digests come from its local port
	ours.addr = relay.Public.Addr
	p := &pair{peer: peer, ours: ours}
	t.Cleanup(peer.close)
	t.Cleanup(ours.close)

	// The other groups show the server and its connections, or change users inside of transactions.
	for _, g := range slices.Concat(mixedGroups, []*group{&sortGroup, &transactionGroup, scriptingGroup, &mixedGroup}) {
		streams := g.there().stream()
		for seed := range groupStreams {
			if seed == groupStreams/2 {
				restarted.Do("BGREWRITEAOF")
			}
			st := streams.Example(seed)
			st.steps = slices.DeleteFunc(st.steps, differsInGroup)
			if diff := p.diff(st, g.clients); diff.text != "" && !isMomentary(diff.call) {
				t.Fatalf("%s: %s", g.name, diff.text)
			}
			if !members.Agree() {
				t.Fatalf("%s: the members differ after\n%s", g.name, st)
			}
		}
		restarted.Kill()
		restarted.Restart()
		members.Settle()
		if !members.Agree() {
			t.Fatalf("%s: the members differ after a restart", g.name)
		}
	}
}
