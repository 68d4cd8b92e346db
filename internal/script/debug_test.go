package script_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// test/e2e/clients/cli compares the debugger's output with Valkey's. These tests are about its isolation.

func wantReply(t *testing.T, got testkit.Reply, part string) {
	t.Helper()
	if !strings.Contains(got.String(), part) {
		t.Errorf("got %.300s, want %q in it", got, part)
	}
}

func startForDebugging(t *testing.T, args ...string) *testkit.Server {
	return testkit.StartSigrun(t,
		append(args, "--save", "", "--enable-debug-command", "yes", "--busy-reply-threshold", "600000")...)
}

func debugging(t *testing.T, s *testkit.Server, mode, script string) *testkit.Client {
	t.Helper()
	c := s.Dial(t)
	c.MustDo("SCRIPT", "DEBUG", mode)
	wantReply(t, c.Do("EVAL", script, "0"), "Stopped at")
	return c
}

// finish continues a script to its end and returns its reply.
func finish(t *testing.T, c *testkit.Client) testkit.Reply {
	t.Helper()
	defer c.Close()
	wantReply(t, c.Do("continue"), "<endsession>")
	r, err := c.Receive()
	testkit.NoError(t, err)
	return r
}

// In these commands, @ stands for a key and # for a small number.
const (
	coreCommands = "set @ #;append @ x;get @;incr @;del @;type @;rpush @ # #;lrange @ 0 -1;blpop @ @ 0;sadd @ #;" +
		"sunionstore @ @ @;hset @ # v;hgetall @;hpexpireat @ 9000000000000 fields 1 #;hpexpiretime @ fields 1 #;zadd @ # #;zpopmin @;" +
		"xadd @ 1-* f v;xrange @ - +;setrange @ 70000 x;pexpireat @ 9000000000000;pexpiretime @;rename @ @;copy @ @ db # replace;" +
		"move @ #;select #;swapdb # #;sort @ by k* get k*;keys @;dbsize;flushdb;flushall"
	seriesCommands = "ts.add @ #0 # on_duplicate sum labels a #;ts.create @ labels a #;ts.createrule @ @ " +
		"aggregation sum 10;" +
		"ts.deleterule @ @;ts.range @ - + latest;ts.mget filter a=#;ts.queryindex a=#;rename @ @;renamenx @ @;del @;swapdb 0 #"
	moduleCommands = "json.set @ $ [#];json.arrappend @ $ #;json.mget @ @ $;vadd @ values 2 1 # e#;vrem @ e#;vrange " +
		"@ - +;vemb @ e#;" +
		"ft.sugadd @ a# 1 incr;ft.suglen @;ft.sugdel @ a#;bf.add @ #;cf.add @ #;cf.count @ #;tdigest.create @;tdigest.add @ #;" +
		"tdigest.max @;cms.initbydim @ 8 2;cms.incrby @ # 1;copy @ @ replace;rename @ @;del @;unlink @ @;flushdb"
)

// randomScript calls some of a list of commands, and returns all their replies.
func randomScript(r *rng.Source, list string) string {
	commands := strings.Split(list, ";")
	script := "return {"
	for range 12 {
		words := strings.Fields(commands[r.Uint64n(uint64(len(commands)))])
		for i, word := range words {
			n := strconv.Itoa(int(r.Uint64n(3)))
			words[i] = strings.NewReplacer("@", "k"+n, "#", n).Replace(word)
		}
		script += "server.pcall('" + strings.Join(words, "','") + "'),"
	}
	return script + "}"
}

// compareWithRealRuns checks that random scripts reply the same in a debugging sandbox as in a normal run, and that the
// sandboxed run leaves the data unchanged.
func compareWithRealRuns(t *testing.T, s *testkit.Server, commands string, scripts int) {
	c, r := s.Dial(t), rng.New(1)
	c.MustDo("FLUSHALL")
	traces := func() string {
		return fmt.Sprint(c.MustDo("DEBUG", "DIGEST"), c.InfoInt("rdb_changes_since_last_save"))
	}
	for range scripts {
		script, before := randomScript(r, commands), traces()
		got := finish(t, debugging(t, s, "YES", script))
		if traces() != before {
			t.Fatalf("%s changed the data", script)
		}
		if want := c.Do("EVAL", script, "0"); string(got.Raw) != string(want.Raw) {
			t.Fatalf("%s\n got %.500s\nwant %.500s", script, got, want)
		}
	}
}

func TestSandboxInCluster(t *testing.T) {
	s := startForDebugging(t, "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(testkit.FreePort(t)))
	s.Do("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	testkit.Eventually(t, "the cluster", func() bool {
		return strings.Contains(s.Do("CLUSTER", "INFO").Text, "state:ok")
	})
	for _, commands := range []string{coreCommands, seriesCommands, moduleCommands} {
		compareWithRealRuns(t, s, strings.ReplaceAll(commands, "@", "{a}@"), testkit.Cases(4, 20))
	}
}

func TestSandboxOnReplica(t *testing.T) {
	primary := startForDebugging(t, "--repl-diskless-sync-delay", "0")
	primary.Do("JSON.SET", "k", "$", "11")
	replica := startForDebugging(t, "--replicaof", "127.0.0.1", strconv.Itoa(primary.Port))
	testkit.Eventually(t, "the key", func() bool { return replica.Do("JSON.GET", "k").Text == "11" })
	c := debugging(t, replica, "YES", "return server.call('JSON.GET', 'k')")
	wantReply(t, c.Do("v", "JSON.GET", "k"), "11")
	wantReply(t, c.Do("v", "DEL", "k"), "READONLY")
	primary.Do("FLUSHALL")
	testkit.Eventually(t, "the flush", func() bool { return replica.Do("DBSIZE").Text == "0" })
	wantReply(t, finish(t, c), "11")
}

func TestSandboxLeavesSearchAlone(t *testing.T) {
	s := startForDebugging(t)
	s.Dial(t).MustDo("FT.CREATE", "i", "SCHEMA", "f", "TEXT")
	c := debugging(t, s, "YES", "return server.call('HSET', 'k', 'f', 'word')")
	for _, line := range []string{
		"FT.CONFIG SET DEFAULT_DIALECT 2", "FT.CURSOR DEL i 1", "FT.DROPINDEX i", "FT.DICTADD d a",
	} {
		wantReply(t, c.Do(strings.Fields("v "+line)...), "cannot undo")
	}
	finish(t, c)
	if got := s.Do("FT.SEARCH", "i", "word"); string(got.Raw) != "*1\r\n:0\r\n" {
		t.Errorf("FT.SEARCH after a sandboxed script = %s, want no results", got)
	}
}

// TestSandbox checks that a sandboxed script leaves no trace in the data, the AOF or keyspace notifications.
func TestSandbox(t *testing.T) {
	s := startForDebugging(t, "--appendonly", "yes", "--appendfsync", "no", "--notify-keyspace-events", "EA")
	for _, commands := range []string{seriesCommands, moduleCommands, coreCommands} {
		compareWithRealRuns(t, s, commands, testkit.Cases(30, 150))
	}
	c := s.Dial(t)
	listener, digest := s.Dial(t), c.MustDo("DEBUG", "DIGEST").Text
	listener.MustDo("PSUBSCRIBE", "*")
	d := debugging(t, s, "YES", "server.call('SET', 'new', 1) server.call('PUBLISH', 'a', 'b')")
	wantReply(t, d.Do("valkey", "MIGRATE", "127.0.0.1", "1", "k1", "0", "1"), "cannot undo")
	finish(t, d)
	wantReply(t, listener.Do("PING"), "pong")
	c.MustDo("DEBUG", "LOADAOF")
	wantReply(t, c.Do("DEBUG", "DIGEST"), digest)
}

func TestSandboxLimits(t *testing.T) {
	s := startForDebugging(t, "--lua-memory-limit", "2mb")
	s.Do("SETRANGE", "large", "3000000", "x")
	s.Do("ACL", "SETUSER", "default", "-get")
	c := debugging(t, s, "YES", "return 1")
	wantReply(t, c.Do("v", "STRLEN", "large"), "too much data")
	wantReply(t, c.Do("v", "GET", "k"), "ACL failure")
	for range 7 {
		debugging(t, s, "YES", "return 1")
	}
	starts := func() bool {
		extra := s.Dial(t)
		defer extra.Close()
		extra.MustDo("SCRIPT", "DEBUG", "YES")
		return strings.Contains(extra.Do("EVAL", "return 1", "0").String(), "Stopped")
	}
	if starts() {
		t.Error("a ninth debugging session started, want at most 8")
	}
	c.Close()
	testkit.Eventually(t, "a closed session makes room", starts)
	if status := s.Stop(); status != 0 {
		t.Errorf("exit status with open debugging sessions = %d, want 0", status)
	}
}

func TestDebuggedLoopLetsOthersRun(t *testing.T) {
	s := startForDebugging(t)
	c := debugging(t, s, "YES", "server.log(3, 'looping') while true do end")
	c.Send("continue")
	s.WaitLog("looping")
	s.Do("CONFIG", "SET", "busy-reply-threshold", "1")
	r, err := c.Receive()
	testkit.NoError(t, err)
	wantReply(t, r, "timeout reached")
	wantReply(t, c.Do("eval", "while true do end"), "<endsession>")
}

func TestDebuggerInCoroutine(t *testing.T) {
	s := startForDebugging(t)
	c := debugging(t, s, "SYNC",
		"local a = 1\nlocal a = 2\npcall(coroutine.wrap(function()\nreturn a\nend))\nserver.call('SET', 'k', 1)")
	c.Do("break", "4")
	wantReply(t, c.Do("continue"), "Stopped at 4")
	wantReply(t, c.Do("print", "a"), "<value> 2")
	c.Close()
	wantReply(t, s.Do("DBSIZE"), "0")
}

func TestSyncDebuggingHoldsOthers(t *testing.T) {
	s := startForDebugging(t, "--appendonly", "yes")
	other := s.Dial(t)
	other.MustDo("SELECT", "1")
	c := debugging(t, s, "SYNC",
		"server.call('SELECT', 1) server.call('SET', 'k', 'half')\nserver.call('SET', 'k', 'whole')")
	c.Do("step")
	other.Send("GET", "k")
	testkit.Eventually(t, "the GET has arrived", func() bool {
		return strings.Contains(s.Do("CLIENT", "LIST").Text, "cmd=get")
	})
	finish(t, c)
	r, err := other.Receive()
	testkit.NoError(t, err)
	wantReply(t, r, "whole")
	other.MustDo("DEBUG", "LOADAOF")

	debugging(t, s, "SYNC", "return 1")
	other.MustDo("CLIENT", "KILL", "TYPE", "normal")
	wantReply(t, other.Do("GET", "k"), "whole")
}
