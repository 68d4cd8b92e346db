package quorum

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestLoadedScriptsOutlastTheLeader(t *testing.T) {
	g := startThree(t)
	flushed := g.Leader().Do("SCRIPT", "LOAD", "return 'flushed'").Text
	g.Leader().Do("SCRIPT", "FLUSH")
	kept := g.Leader().Do("SCRIPT", "LOAD", "return 'kept'").Text
	expectScripts := func(m *harness.Member) {
		t.Helper()
		m.Expect("$4\r\nkept", "EVALSHA", kept, "0")
		m.Expect("-NOSCRIPT", "EVALSHA", flushed, "0")
	}

	old := g.Leader()
	old.Do("FAILOVER")
	old.AwaitField("role", "slave")
	expectScripts(g.Leader())
	expectScripts(replaceLeader(g))

	for _, m := range g.Members {
		takeSnapshot(m)
	}
	restartAll(g)
	expectScripts(g.Leader())

	empty := g.Followers()[0]
	empty.Kill()
	empty.Wipe()
	empty.Restart()
	g.Settle()
	g.Converge()
	expectScripts(empty)
}

// A follower that failed to apply the command would stop following.
func TestFollowerLoadsAScriptBeyondItsOwnLimit(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	g := harness.StartGroup(t, harness.Sigrun, harness.Sigrun, harness.Sigrun.With("lua-memory-limit 1mb"))
	sha := g.Members[0].Do("SCRIPT", "LOAD", strings.Repeat("do local n = 1 end\n", 10000)).Text
	g.Members[2].AwaitReply("SCRIPT EXISTS "+sha, ":1")
}

// In a group, these commands add to the log.
func TestScriptCommandsWaitLikeWrites(t *testing.T) {
	testkit.Slow(t)
	leader := startThree(t).Leader()
	leader.Do("CLIENT", "PAUSE", "600000", "WRITE")
	leader.Public.Dial().Send("SCRIPT", "LOAD", "return 1")
	leader.Public.Dial().Send("SCRIPT", "FLUSH")
	leader.AwaitField("blocked_clients", "2")
	leader.Do("CLIENT", "UNPAUSE")
	leader.AwaitField("blocked_clients", "0")
}

// A script that catches the error of lua-memory-limit still finishes, so the leader has nothing to take back.
func TestScriptMayHandleItsOwnMemoryLimit(t *testing.T) {
	k := harness.Sigrun.With("lua-memory-limit 1mb")
	leader := harness.StartGroup(t, k, k, k).Leader()
	leader.Do("SETRANGE", "large", "2000000", "x")
	for _, tooMuch := range []string{"server.pcall('GET', 'large')", "pcall(string.rep, 'x', 2000000)"} {
		leader.Expect(":7", "EVAL", "server.call('INCR', 'n'); "+tooMuch+"; return 7", "0")
	}
}
