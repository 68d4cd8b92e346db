package cli_test

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
)

const script = `local t = {1, 2, x = {true}}
local function add(n)
  local sum = server.call('INCRBY', KEYS[1], n)
  t[1] = sum
end
for i = 1, 2 do
  add(i)
end
for _, v in ipairs({5}) do
  server.debug(v, t, 'text')
end
local n = 0
while n < 2 do
  n = n + 1
end
repeat
  n = n - 1
until n == 0
if n == 1 then
  n = 5
elseif n == 0 then
  server.breakpoint()
end
return {t[1], ARGV[1]}
`

// TestDebugger debugs on Valkey with valkey-cli, and expects the same from Sigrun with both tools.
func TestDebugger(t *testing.T) {
	patient := []string{"--busy-reply-threshold", "600000"}
	peer, sigrun := testkit.StartPeer(t, patient...), testkit.StartSigrun(t, patient...)
	for _, c := range []struct{ mode, script, input string }{
		{"--ldb", script, strings.Repeat("s;", 34) + "get k"},
		{"--ldb-sync-mode", script, "c;c;get k"},
		{"--ldb-sync-mode", script, "b 4;c;a;get k"},
		{"--ldb", script, "p;b;b 4;b 4;b 99;b x;b -3;b;c;p;p t;p KEYS;p none;t;" +
			"l;l 20 1;w;b -4;b 0;c;nonsense;s 1;restart;v get k;a"},
		{"--ldb", script, `e 1/3;e 1+;e error("x");e local a;e string.rep("x", 300);` +
			`max;max 1;max x;e string.rep("x", 99);max 0`},
		{"--ldb", script, "v hset h a b;v incr h;v mget 1 2 3 4 5 6 7 8 9 k 11;" +
			"e server.setresp(3);r hgetall h;v get n;v zincrby z 1.5 a;v smembers s;v ping"},
		{"--ldb", "local a = {}\nreturn a.b.c", "c"},
		{"--ldb", "return (", ""},
		{"--ldb", "#!lua flags=no-writes\nreturn server.call('DEL', 'k')", "c"},
	} {
		with := call{
			Args:  c.mode + " --eval " + file(t, c.script) + " k , arg",
			Stdin: strings.ReplaceAll(c.input, ";", "\n"),
			Env:   "TERM=xterm",
		}
		output := func(cli tool, s *testkit.Server) string {
			prepare(t, s, "SET k 10")
			return clitest.Untimed(cli.run(t, s.Port, with))
		}
		want := output(theirs(t), peer)
		same(t, "server: "+c.input, output(theirs(t), sigrun), want)
		same(t, "both: "+c.input, output(ours(t), sigrun), want)
	}
	refusals := call{Stdin: "script debug x\nscript debug yes x\nscript debug yes lua x\nscript debug yes lua\n" +
		"evalsha a 0\nevalsha " + strings.Repeat("a", 40) + " 0\n" +
		"script debug no\neval 'return 1' 0\nmulti\nscript debug no\nexec\n"}
	same(t, "refusals", ours(t).run(t, sigrun.Port, refusals), theirs(t).run(t, peer.Port, refusals))
}

func TestScriptDoesNotRunWithoutDebugger(t *testing.T) {
	s := testkit.StartSigrun(t)
	prepare(t, s, "ACL SETUSER default -script|debug")
	contains(t, ours(t).run(t, s.Port, call{Args: "--ldb --eval " + file(t, script) + " k"}), "NOPERM")
	same(t, "keys", s.Do("DBSIZE").Text, "0")
}
