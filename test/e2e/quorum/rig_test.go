package quorum

import (
	"os"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestMain(m *testing.M) {
	harness.SetParallelism(6) // a group takes most of a second to form
	os.Exit(m.Run())
}

// startThree starts a group of three members with the same settings, as a parallel test.
func startThree(t *testing.T, settings ...string) *harness.Group {
	t.Parallel()
	k := harness.Sigrun.With(settings...)
	return harness.StartGroup(t, k, k, k)
}

// replaceLeader kills the leader and starts it again, and returns the new one.
func replaceLeader(g *harness.Group) *harness.Member {
	old := g.Leader()
	old.Kill()
	leader := g.Leader()
	old.Restart()
	g.Settle()
	return leader
}

// restartAll kills all members at once, and starts them again.
func restartAll(g *harness.Group) {
	for _, m := range g.Members {
		m.Kill()
	}
	for _, m := range g.Members {
		m.Restart()
	}
	g.Settle()
}

// takeSnapshot makes a member take a snapshot of all that it has applied.
func takeSnapshot(m *harness.Member) {
	const line = "Wrote the group's snapshot"
	before := strings.Count(m.Process.Log(), line)
	m.Do("BGREWRITEAOF")
	m.Await("a snapshot", func() bool {
		return strings.Count(m.Process.Log(), line) > before && m.Field("quorum_snapshot_in_progress") == "0"
	})
}

// withoutMajority stops all members but the leader, so that nothing commits.
func withoutMajority(g *harness.Group, leader *harness.Member) (resume func()) {
	followers := slices.DeleteFunc(slices.Clone(g.Members), func(m *harness.Member) bool { return m == leader })
	for _, m := range followers {
		m.Process.Pause()
	}
	return func() {
		for _, m := range followers {
			m.Process.Resume()
		}
	}
}

// expectClosed checks that the server closes a connection without another reply.
func expectClosed(t *testing.T, c *testkit.Client) {
	t.Helper()
	if reply, err := c.ReceiveAny(); !testkit.IsClosed(err) {
		t.Fatalf("got %v and %v instead of the end of the connection", reply, err)
	}
}
