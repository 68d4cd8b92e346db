package migrate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestDrainClosesTheClientsThatStay(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"replication", "stream"} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			from, to := peer(t), sigrun(t)
			expectClosed := func(c *testkit.Client) {
				t.Helper()
				if _, err := c.TryDo("PING"); err == nil {
					t.Error("the connection is still open")
				}
			}
			app, subscriber := from.Dial(), from.Dial()
			app.MustDo("CLIENT", "SETNAME", "shop")
			subscriber.MustDo("SUBSCRIBE", "news")
			m := between(t, from, to)
			m.NoWayBack, m.Drain = method == "stream", time.Nanosecond
			m.succeeds(t)
			contains(t, m.output.String(), "127.0.0.1 name=shop (1)", "run this command again")
			expectClosed(app)
			expectClosed(subscriber)

			late := from.Dial()
			late.MustDo("PING")
			m.succeeds(t)
			contains(t, m.output.String(), "Nothing to do")
			expectClosed(late)
			if method == "replication" {
				to.ExpectNumber("sync_partial_ok", 1) // the link of the way back has stayed
			}
			m.succeeds(t)
			contains(t, m.output.String(), "No client is connected")
		})
	}
}

func TestSwappedURLsOfAReplicaCloseNothing(t *testing.T) {
	t.Parallel()
	f := harness.StartFleet(t, harness.Sigrun, harness.Sigrun)
	reader := f.Replicas[0].Dial()
	m := between(t, f.Replicas[0], f.Primary)
	m.Drain = time.Nanosecond
	m.fails(t, "in the wrong order")
	reader.MustDo("PING")
}

func TestCachedScriptsAreCopied(t *testing.T) {
	t.Parallel()
	from, to := peer(t, "slowlog-log-slower-than 0", "slowlog-max-len 1000"), sigrun(t)
	var sha string
	m := between(t, from, to)
	m.onAsk = func() { sha = from.Do("SCRIPT", "LOAD", "return 7").Text }
	m.succeeds(t)
	contains(t, m.output.String(), "Copied all 1 cached scripts")
	to.Expect(":7", "EVALSHA", sha, "0")
}

func TestUsersAndSettingsAreOfferedAndCopied(t *testing.T) {
	t.Parallel()
	from, to := peer(t, "timeout 7000"), harness.StartCluster(t, 1, harness.Sigrun, harness.Sigrun)
	do(t, from, "ACL SETUSER app on >s3cret ~app:* +get")
	target := to.Nodes[0].Addr
	contains(t, moveNow(t, 0, from.Addr, target, "--check"),
		`timeout is "7000"`, "pass --copy-users and --copy-settings")
	contains(t, moveNow(t, 0, from.Addr, target, "--no-cut-over --copy-users --copy-settings"),
		`Copied user "app"`, "warning: A restart of the target would undo")
	for _, n := range to.Nodes {
		n.Expect("+OK", "ACL", "DRYRUN", "app", "GET", "app:1")
		contains(t, n.Run("CONFIG GET timeout").String(), "7000")
	}
}

// The new server could hold four times as much, by compression or on its tier.
func TestInteropWayBackStaysOpen(t *testing.T) {
	t.Parallel()
	const limit = 16 << 20
	for _, c := range []struct{ policy, tier, method string }{
		{"allkeys-lru", `""`, "replication"},
		{"noeviction", "tier", "replication"},
		{"allkeys-lru", "tier", "stream"},
		{"noeviction", `""`, "stream"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			settings := []string{fmt.Sprint("maxmemory ", limit), "maxmemory-policy " + c.policy}
			old := valkey(t, append(settings, "repl-backlog-size 1mb")...)
			new := sigrun(t, append(settings, "maxmemory 64mb", "tier-dir "+c.tier)...)
			if c.method == "stream" {
				do(t, old, "ACL SETUSER default -failover")
			}
			do(t, old, "SET first 1")
			m := between(t, old, new)
			m.succeeds(t)
			contains(t, m.output.String(), "method: "+c.method, "SET value-compression auto ", " maxmemory 67108864")
			contains(t, new.Run("CONFIG GET maxmemory").String(), fmt.Sprint(limit))

			value := strings.Repeat("value", 200)
			for batch := range 64 {
				var commands [][]string
				for i := range 1000 {
					commands = append(commands, []string{"SET", fmt.Sprint(batch, ":", i), value})
				}
				new.Client().Pipeline(commands...)
			}
			keys := new.Run("DBSIZE").Int()
			m.Source, m.Target = m.Target, m.Source
			m.succeeds(t)
			used := old.Number("used_memory")
			t.Logf("%d keys take %d bytes on the old server", keys, used)
			if used > limit+limit/10 || used < limit*2/3 {
				t.Errorf("the old server uses %d bytes, want about %d", used, limit)
			}
			contains(t, do(t, old, "CONFIG GET maxmemory").String(), fmt.Sprint(limit))
		})
	}
}
