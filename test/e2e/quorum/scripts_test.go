package quorum

import (
	"cmp"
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

const (
	tooManyValues = "string.rep('x', 2000000)"
	valuesCause   = "not enough memory (lua-memory-limit is 1048576 bytes)"
	changedNone   = ". No data was changed."
)

// startWithScriptLimit starts a group in which no script can hold the value of the key large.
func startWithScriptLimit(t *testing.T) *harness.Group {
	g := startThree(t, "lua-memory-limit 1mb")
	g.Leader().Do("SETRANGE", "large", "2000000", "x")
	return g
}

// A script that catches the error of lua-memory-limit ends in its own way, so the leader has nothing to take back.
func TestScriptMayHandleItsOwnMemoryLimit(t *testing.T) {
	c := startWithScriptLimit(t).Leader().Dial() // a leader that steps down closes it
	writes := int64(0)
	for _, tooMuch := range []string{"server.pcall('GET', 'large')", "pcall(string.rep, 'x', 2000000)"} {
		for ending, want := range map[string]string{
			"return 7":                   ":7",
			"error('unrelated')":         "-ERR user_script:1: unrelated",
			"error('not enough memory')": "-ERR user_script:1: not enough memory",
		} {
			c.Send("EVAL", "server.call('INCR', 'n'); "+tooMuch+"; "+ending, "0")
			expectNext(t, c, want)
			writes++
			if got := c.MustDo("GET", "n").Int(); got != writes {
				t.Fatalf("n is %d after %s and %s, want %d", got, tooMuch, ending, writes)
			}
		}
	}
}

func TestScriptThatFailsAtItsMemoryLimitHasNoEffect(t *testing.T) {
	t.Parallel()
	const replyCause = "not enough memory (the reply of a command is longer than lua-memory-limit)"
	const suspending = "local all = {} for i = 1, 1e6 do all[i] = coroutine.wrap(pause) all[i]() end"
	for name, c := range map[string]struct {
		script, cause, setting string
		inTransaction          bool
	}{
		"values":       {script: tooManyValues, cause: valuesCause},
		"raised again": {script: "error(select(2, pcall(string.rep, 'x', 2000000)))", cause: valuesCause},
		"command":      {script: "server.call('GET', 'large')", cause: replyCause},
		"command raised again": {
			script: "local e = server.pcall('GET', 'large') server.call('PING') error(e)", cause: replyCause,
		},
		"result": {
			script: "local s = string.rep('x', 300000) return {s, s, s, s}",
			cause:  "The reply of the script is longer than lua-memory-limit",
		},
		"long string": {script: "string.rep('xx', 2^31-1)", cause: "not enough memory (a string is limited to 2 GiB)"},
		"coroutines": {
			script: "local function pause() coroutine.yield() end " + suspending,
			cause:  "not enough memory (too many coroutines)", setting: "0",
		},
		"transaction": {script: tooManyValues, cause: valuesCause, inTransaction: true},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "values" {
				testkit.Slow(t)
			}
			g := startWithScriptLimit(t)
			leader := g.Leader()
			leader.Do("CONFIG", "SET", "lua-memory-limit", cmp.Or(c.setting, "1mb"))
			client, want := leader.Dial(), "-ERR Script"
			if c.inTransaction {
				want = "-EXECABORT Transaction"
				client.Pipeline([]string{"MULTI"}, []string{"INCR", "n"}, []string{"EVAL", c.script, "0"})
				client.Send("EXEC")
			} else {
				client.Send("EVAL", "server.call('INCR', 'n') "+c.script, "0")
			}
			expectNext(t, client, want+" discarded because of: "+c.cause+changedNone)
			expectClosed(t, client)
			leader.Process.WaitLog("ran out of memory: " + c.cause)
			g.Members[0].Await("a write", func() bool { return g.Leader().Try("SET", "later", "1").IsOK() })
			g.Settle()
			g.Converge()
			g.Leader().Expect(":0", "EXISTS", "n")
		})
	}
}

// The rest of the transaction must not be committed without the script. Before the first write, that needs no election.
func TestTransactionEndsAtTheMemoryLimitOfItsScript(t *testing.T) {
	c := startWithScriptLimit(t).Leader().Dial() // a leader that steps down closes it
	c.Pipeline([]string{"MULTI"}, []string{"EVAL", tooManyValues, "0"}, []string{"SET", "a", "1"})
	c.Send("EXEC")
	expectNext(t, c, "-EXECABORT Transaction discarded because of: "+valuesCause+changedNone)
	c.Send("EXISTS", "a")
	expectNext(t, c, ":0")
}
