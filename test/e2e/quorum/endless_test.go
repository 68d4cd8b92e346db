package quorum

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	soonBusy = "busy-reply-threshold 10"
	// spoil changes an acknowledged key and fills a list, with nothing but its KEYS. So it may run in parallel.
	spoil     = "redis.call('SET', KEYS[1], 'half', 'PX', 1) redis.call('RPUSH', KEYS[2], 'half') "
	spoilOpen = spoil + "_G.redis.call('PUBLISH', 'news', 'half') "
	spin      = "while true do end"
)

func evalOnKeys(script string) []string { return []string{"EVAL", script, "2", "{a}kept", "{a}list"} }

func expectNext(t *testing.T, c *testkit.Client, prefix string) {
	t.Helper()
	if reply, err := c.ReceiveAny(); err != nil || !strings.HasPrefix(string(reply.Raw), prefix) {
		t.Fatalf("got %q and %v, want %q", reply.Raw, err, prefix)
	}
}

// expectUnspoiled waits until the group serves again, and checks that no member has a write of the script.
func expectUnspoiled(g *harness.Group) {
	for _, m := range g.Members {
		m.AwaitReply("PING", "+PONG")
	}
	g.Members[0].Await("a write", func() bool { return g.Leader().Try("SET", "{a}later", "1").IsOK() })
	g.Settle()
	g.Converge()
	g.Leader().Expect("$3\r\nyes", "GET", "{a}kept")
	g.Leader().Expect(":2", "DBSIZE")
}

func TestKilledScriptHasNoEffect(t *testing.T) {
	t.Parallel()
	const library = "#!lua name=lib\nredis.register_function('spin', function(KEYS) " + spoilOpen + spin + " end)"
	const byScript = "-ERR Script killed by user with SCRIPT KILL."
	for name, c := range map[string]struct {
		killer, reply string
		commands      [][]string
	}{
		"open":   {"SCRIPT", byScript, [][]string{evalOnKeys(spoilOpen + spin)}},
		"closed": {"SCRIPT", byScript, [][]string{evalOnKeys(spoil + spin)}},
		"closed, with a message": {"SCRIPT", byScript,
			[][]string{evalOnKeys(spoil + "redis.call('PUBLISH', 'news', 'half') " + spin)}},
		"closed transaction": {"SCRIPT", "-EXECABORT Transaction discarded because of: ERR Script killed", [][]string{
			{"MULTI"}, {"SET", "before", "1"}, evalOnKeys(spoil + spin), {"SET", "after", "1"}, {"EXEC"},
		}},
		"pcall": {"SCRIPT", byScript, [][]string{evalOnKeys(spoilOpen +
			"while true do pcall(function() for i = 1, 1e5 do end redis.pcall('INCR', 'n') end) end")}},
		"only a message": {"SCRIPT", byScript, [][]string{evalOnKeys("redis.call('PUBLISH', 'news', 'half') " + spin)}},
		"function": {"FUNCTION", "-ERR Script killed by user with FUNCTION KILL.",
			[][]string{{"FCALL", "spin", "2", "{a}kept", "{a}list"}}},
		"transaction": {"SCRIPT", "-EXECABORT Transaction discarded because of: ERR Script killed", [][]string{
			{"MULTI"}, {"SET", "before", "1"}, evalOnKeys(spoilOpen + spin), {"SET", "after", "1"}, {"EXEC"},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "open" {
				testkit.Slow(t)
			}
			g := startThree(t, soonBusy, "notify-keyspace-events AK")
			leader, relay := g.Leader(), g.Followers()[0].Public
			replica := harness.Sigrun.Start(t, "replicaof "+leader.Public.HostPort())
			leader.Do("FUNCTION", "LOAD", library)
			leader.Do("SET", "{a}kept", "yes")
			replica.AwaitReply("GET {a}kept", "yes")
			subscriber, worker, runner, killer := leader.Dial(), leader.Dial(), relay.Dial(), relay.Dial()
			subscriber.MustDo("PSUBSCRIBE", "*")
			worker.Send("BLPOP", "{a}list", "0")
			leader.AwaitField("blocked_clients", "1")

			last := len(c.commands) - 1
			for _, command := range c.commands[:last] {
				runner.MustDo(command...)
			}
			runner.Send(c.commands[last]...)
			leader.AwaitReply("PING", "-BUSY")
			killer.MustDo(c.killer, "KILL")
			expectNext(t, runner, c.reply)
			for _, client := range []*testkit.Client{runner, subscriber, worker} {
				expectClosed(t, client)
			}
			expectUnspoiled(g)
			replica.AwaitReply("EXISTS {a}later", ":1")
			if got, want := replica.Digest(), g.Leader().Digest(); got != want {
				t.Errorf("the replica has the digest %s, want %s", got, want)
			}
		})
	}
}

// The client sends the script again to each new leader.
func TestGroupEndsEndlessScriptsByItself(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string][]string{
		"three members": {soonBusy},
		"no lease":      {soonBusy, "quorum-lease no"},
		"no threshold":  {"busy-reply-threshold 0"},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.Slow(t)
			g := startThree(t, settings...)
			g.Leader().Do("CONFIG", "SET", "busy-script-timeout", "100")
			g.Leader().Do("SET", "{a}kept", "yes")
			for range 2 {
				c := g.Leader().Public.Dial()
				c.Send(evalOnKeys(spoilOpen + spin)...)
				expectNext(t, c, "-ERR Script killed because it exceeded busy-script-timeout")
				expectClosed(t, c)
				expectUnspoiled(g)
			}
			restartAll(g)
			expectUnspoiled(g)
		})
	}
}

func TestGroupOfOneEndsAnEndlessScript(t *testing.T) {
	t.Parallel()
	g := harness.PlanGroup(t, harness.Sigrun.With(soonBusy, "busy-script-timeout 100"))
	m := g.Members[0]
	m.Start()
	g.Leader().Do("SET", "{a}kept", "yes")
	c := m.Dial()
	c.Send(evalOnKeys(spoil + spin)...)
	expectNext(t, c, "-ERR Script killed because")
	expectClosed(t, c)
	g.Leader().Expect("$3\r\nyes", "GET", "{a}kept")
	m.Expect(":1", "DBSIZE")
}

// A script that has changed nothing costs no election, and its transaction goes on as on a single server.
func TestScriptWithoutEffectsEndsInPlace(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, soonBusy, "busy-script-timeout 100")
	const killed = "-ERR Script killed because"
	c := g.Leader().Dial()
	c.Send("EVAL", "redis.call('DEL', 'missing') "+spin, "0")
	expectNext(t, c, killed)
	c.Pipeline([]string{"MULTI"}, []string{"INCR", "n"}, []string{"EVAL", spin, "0"})
	c.Send("EXEC")
	expectNext(t, c, "*2\r\n:1\r\n"+killed)
	c.MustDo("INCR", "n")

	follower := g.Followers()[0]
	follower.Expect(killed, "EVAL", "redis.pcall('PUBLISH', 'news', 'local') "+spin, "0")
	follower.AwaitReply("GET n", "2")
}

func TestScriptWithinTheTimeoutCommits(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, soonBusy)
	const untilBusy = "redis.call('INCR', 'n') " +
		"while not redis.call('INFO', 'sigrun'):find('sigrun_script_busy:1') do end return redis.call('INCR', 'n')"
	g.Leader().Expect(":2", "EVAL", untilBusy, "0")
	g.Followers()[0].AwaitReply("GET n", "2")
}

func TestOneKillEndsParallelScriptsThatHaveWritten(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "busy-reply-threshold 600000")
	leader := g.Leader()
	leader.Do("SET", "{a}kept", "yes")
	leader.Do("CONFIG", "SET", "busy-reply-threshold", "2000")
	for i := range 2 {
		leader.Dial().Send("EVAL", "redis.call('SET', KEYS[1], 'half') "+spin, "1", "key"+strconv.Itoa(i))
	}
	leader.AwaitReply("PING", "-BUSY")
	// If the keys share a partition, the second script has not begun, and gets BUSY.
	leader.Expect("+OK", "SCRIPT", "KILL")
	expectUnspoiled(g)
}

func TestShardEndsAnEndlessScript(t *testing.T) {
	s := startShards(t, 2, 1, soonBusy, "busy-script-timeout 100")
	s.Add(1)
	owner := s.Owner("{a}kept")
	other := s.Groups[0]
	if other == owner {
		other = s.Groups[1]
	}
	owner.Leader().Do("SET", "{a}kept", "yes")
	subscriber, c := other.Leader().Dial(), owner.Leader().Public.Dial()
	subscriber.MustDo("SUBSCRIBE", "news")
	c.Send(evalOnKeys(spoilOpen + spin)...)
	expectNext(t, c, "-ERR Script killed because")
	expectClosed(t, c)
	owner.Leader().AwaitReply("GET {a}kept", "yes")
	owner.Leader().Expect(":0", "EXISTS", "{a}list")
	owner.Leader().Do("PUBLISH", "news", "later")
	expectNext(t, subscriber, "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$5\r\nlater")
}

func TestAllMembersReportABusyLeader(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	scraped := func() harness.Kind { return harness.Sigrun.With(soonBusy, "metrics-port "+harness.FreePort(t)) }
	g := harness.StartGroup(t, scraped(), scraped(), scraped())
	leader, follower := g.Leader(), g.Followers()[0]
	leader.Do("SET", "{a}kept", "yes")
	port := leader.Do("CONFIG", "GET", "metrics-port").Elems[1].Text
	leader.Dial().Send(evalOnKeys(spoilOpen + spin)...)

	awaitSamples(follower, map[string]float64{`state{state="degraded"}`: 1, "problem": 1})
	follower.AwaitReply("INFO quorum", "A slow script blocks the clients of "+leader.Public.Addr)
	if status, reason := fetch(follower.Node, "/readyz"); status != http.StatusServiceUnavailable {
		t.Errorf("/readyz of a follower = %d %s, want 503", status, reason)
	}
	_, page := fetchAt(t, port, "/metrics")
	for _, sample := range []string{"sigrun_script_busy 1", `sigrun_quorum_state{state="degraded"} 1`} {
		if !strings.Contains(page, "\n"+sample+"\n") {
			t.Errorf("the leader's metrics lack %s", sample)
		}
	}
	leader.Do("SCRIPT", "KILL")
	expectUnspoiled(g)
	awaitSamples(follower, map[string]float64{`state{state="ok"}`: 1, "problem": 0})
}
