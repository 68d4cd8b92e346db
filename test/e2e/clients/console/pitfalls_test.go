package console

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/version"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// openServer starts an empty server and a console, and signs in.
func openServer(t *testing.T, settings ...string) (*harness.Node, *page) {
	needBrowser(t)
	n := harness.Sigrun.Start(t, settings...)
	return n, start(t, n.Addr).open()
}

const farFuture = "4102444800123"

// editables has a key k with one element for each editor.
var editables = []struct{ create, field, change, read string }{
	{"SET k 1", "Value", "SET k 2", "GET k"},
	{"HSET k f 1", "Value", "HSET k f 2", "HGET k f"},
	{"RPUSH k 1", "Value", "LPUSH k 2", "LRANGE k 0 -1"},
	{"SADD k 1", "Value", "SUNIONSTORE k other", "SMEMBERS k"},
	{"ZADD k 1 m", "Score", "ZADD k 2 m", "ZSCORE k m"},
	{"ARSET k 5 1", "Value", "ARSET k 5 2", "ARGET k 5"},
	{"JSON.SET k $ 1", "JSON", "JSON.SET k $ 2", "JSON.GET k"},
	{"VADD k VALUES 1 1 e SETATTR 1", "Attributes", "VSETATTR k e 2", "VGETATTR k e"},
}

func TestSavingKeepsTTLs(t *testing.T) {
	n, p := openServer(t)
	for _, e := range editables {
		n.Run("DEL k")
		n.Ask(e.create)
		n.Run("PEXPIREAT k " + farFuture)
		p.key("k").click("Edit").fill(e.field, "777").save()
		n.AwaitReply(e.read, "777")
		n.Expect(":"+farFuture, "PEXPIRETIME", "k")
	}
	n.Run("HSETEX h PXAT %s FIELDS 1 f old", farFuture)
	n.Run("PEXPIREAT h " + farFuture)
	p.key("h").click("Edit").fill("Value", "new").save().key("h").click("Rename").fill("New name", "moved").save()
	n.Expect("$3\r\nnew", "HGET", "moved", "f")
	n.Expect("*1\r\n:"+farFuture, "HPEXPIRETIME", "moved", "FIELDS", "1", "f")
	n.Expect(":"+farFuture, "PEXPIRETIME", "moved")
}

func TestSavingNeitherOverwritesNorRevives(t *testing.T) {
	n, p := openServer(t)
	n.Run("SADD other 2")
	for _, e := range editables {
		n.Ask(e.create)
		p.key("k").click("Edit").fill(e.field, "777")
		n.Ask(e.change)
		p.submit().sees("changed or was deleted since you opened it", "Nothing was saved")
		if n.Shows(e.read, "777") {
			t.Errorf("%s was overwritten", e.change)
		}
		n.Run("PEXPIREAT k 1")
		p.submit().sees("has expired")
		n.Expect(":0", "EXISTS", "k")
	}
	n.Run("SET k v")
	p.key("k").click("Rename").fill("New name", "other").submit().sees("A key with that name exists")
	p.key("k").click("New key").fill("Name", "other").submit().sees("holds a set")
	n.Expect("+set", "TYPE", "other")
}

func TestEditingChangesNoOtherByte(t *testing.T) {
	n, p := openServer(t)
	var allBytes []byte
	for b := range 256 {
		allBytes = append(allBytes, byte(b))
	}
	for _, value := range []string{
		"00014", `{"id": 9007199254740993,"n":1.50,  "s":"\u00e9"}`, "line\r\nend\r", "\ufeffmark", "\n lead ", "",
		`C:\new\x41`, "blåbær 🫐", string(allBytes),
	} {
		n.Do("SET", "k", value)
		p.key("k").click("Edit").sees("Nothing has changed").press("!").save()
		if got := n.Do("GET", "k").Text; got != value+"!" {
			t.Errorf("the edited value is %q, want %q", got, value+"!")
		}
	}
	const document = `{"id":9007199254740993,"max":18446744073709551615,"zip":"00014","n":1.0,"s":"é\u0001"}`
	n.Do("JSON.SET", "doc", "$", document)
	p.key("doc").sees("9007199254740993", `"00014"`).click("Edit").press(" ").save()
	if got := n.Do("JSON.GET", "doc").Text; got != document {
		t.Errorf("the document has become %s, want %s", got, document)
	}
}

func TestOddNames(t *testing.T) {
	n, p := openServer(t)
	names := map[string]string{
		"": `""`, `a\b`: `a\b`, "a//b/../c": "a//b/../c", "*": "*", "a?#%20&+ b": "a?#%20&+ b",
		"__proto__":    "__proto__",
		"\xff\x00\r\n": `"\xff\x00\r\n"`, "é": "é", "\xe9": `"\xe9"`, ":": ":",
	}
	for name := range names {
		n.Do("SET", name, "of "+strconv.QuoteToASCII(name))
	}
	p.visit("keys").fill("Name, prefix or pattern", `"*"`).press("\r").sees("1 key", `of "*"`).visit("keys")
	for name, shown := range names {
		p.settled().click(shown).sees("of " + strconv.QuoteToASCII(name))
		p.visit(p.eval("location.hash.slice(1)")).click("Delete").save()
		n.Expect(":0", "EXISTS", name)
	}
}

// TestBarsOfThePage has the full sizes and the times.
func TestLargeValuesStayOnTheServer(t *testing.T) {
	n, p := openServer(t)
	n.Run("SETRANGE string 33554431 x")
	n.Do("HSET", "hash", "blob", strings.Repeat("x", 20<<20))
	n.Do("JSON.SET", "json", "$", `{"a \"b":[`+strings.Repeat(`{"n":12345},`, 300_000)+`0]}`)
	n.Do("EVAL", "for i = 1, 200000 do redis.call('SADD', 'set', 'member' .. i) end", "0")
	before := n.Number("total_net_output_bytes")
	p.key("string").sees("the first 64 KB of 32 MB").key("set").sees("200,000 members").key("hash").sees("20 MB")
	p.key("json").click(`a "b`).sees("300,001 members").click("3").sees("12345")
	if sent := n.Number("total_net_output_bytes") - before; sent > 2<<20 {
		t.Errorf("the server has sent %d bytes, want at most 2 MiB", sent)
	}
}

func TestHiddenTabStopsPolling(t *testing.T) {
	_, p := openServer(t)
	p.settled().eval(`(() => {
		Object.defineProperty(document, 'hidden', { value: true, configurable: true });
		const { fetch } = window;
		window.last = performance.now();
		window.fetch = (...args) => { window.last = performance.now(); return fetch(...args); };
	})()`)
	quiet := p.until("performance.now() - last > 4000").eval("last") // two periods of the header
	p.eval("delete document.hidden, document.dispatchEvent(new Event('visibilitychange'))")
	p.until("last > %s", quiet)
}

func TestLookingLeavesNoTrace(t *testing.T) {
	n, p := openServer(t)
	n.Run("HSET template f v")
	n.Do("RESTORE", "old", "0", n.Run("DUMP template").Text, "IDLETIME", "86400")
	n.Run("CONFIG RESETSTAT")
	n.Run("HOTKEYS RESET")
	for range 5 {
		p.key("old").sees("1 field").key("missing").sees("no such key")
	}
	n.ExpectNumber("keyspace_hits", 0)
	n.ExpectNumber("keyspace_misses", 0)
	n.Expect("*0", "HOTKEYS")
	if idle := n.Run("OBJECT IDLETIME old").Int(); idle < 86000 {
		t.Errorf("the key has been idle for %d s, want at least 86000", idle)
	}
}

func TestUnderAPathAndAForwardedPort(t *testing.T) {
	needBrowser(t)
	n := harness.StartCluster(t, 1, harness.Sigrun).Nodes[0]
	n.Run("CONFIG SET cluster-announce-ip 127.0.0.1 cluster-announce-port %s", harness.SilentPort(t))
	n.Run("SET greeting hello")
	c := start(t, n.Addr, "--host", "ingress.test")
	inner, err := url.Parse(c.URL())
	testkit.NoError(t, err)
	ingress := httptest.NewServer(http.StripPrefix("/tools/sigrun", httputil.NewSingleHostReverseProxy(inner)))
	t.Cleanup(ingress.Close)
	p := openPage(t, strings.Replace(ingress.URL, "127.0.0.1", "ingress.test", 1)+"/tools/sigrun/#token="+c.token())
	p.sees("Sigrun " + version.Sigrun).lacks("7.2.4").visit("keys").click("greeting").sees("hello").withoutProblems()
}

func TestRefusedCommandsBlankOnlyTheirPanels(t *testing.T) {
	needBrowser(t)
	n := harness.Sigrun.Start(t)
	n.Run("ACL SETUSER app on >secret +@read -@dangerous ~app:*")
	n.Run("RPUSH app:jobs resize")
	n.Run("RPUSH payroll:jobs pay")
	p := start(t, n.Addr).openAs("app", "secret").sees("user app", "primary")
	for screen, texts := range map[string][]string{
		"overview": {"'info'", "'history|metrics'"}, "keys?key=app:jobs": {"1 key", "resize", "NO-TOUCH"},
		"slow": {"'slowlog|get'", "'bigkeys'"}, "trace": {"Start"}, "clients": {"'client|list'"},
		"topology": {"'info'"},
		"queues":   {"app:jobs", "'pubsub|"}, "search": {"index"}, "users": {"'acl|users'"},
		"reference?topic=maxmemory": {"'config|get'", "0 means no limit"},
	} {
		p.visit(screen).sees(texts...).lacks("payroll")
	}
}

func TestOpensWhileTheServerIsInTrouble(t *testing.T) {
	needBrowser(t)
	t.Run("down, then loading", func(t *testing.T) {
		program := testkit.Program{Name: "sigrun", Command: []string{testkit.SigrunBinary(t), "server"}, MayLoad: true}
		n := program.Start(t)
		harness.Attach(t, n.Addr).AwaitReply("PING", "PONG")
		n.Dial(t).MustDo("DEBUG", "POPULATE", "100000")
		n.Dial(t).MustDo("SAVE")
		n.Kill9()
		p := start(t, n.Addr).open().sees("cannot be reached", "connection refused")
		n.Restart("--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024")
		p.sees("is loading its data")
		start(t, n.Addr).open().sees("is loading its data")
		n.Kill9()
	})
	t.Run("out of memory", func(t *testing.T) {
		_, p := openServer(t, "maxmemory 1")
		p.sees("Memory is full", "Raise maxmemory")
	})
	t.Run("maxclients", func(t *testing.T) {
		n := harness.Sigrun.Start(t)
		n.Run("CONFIG SET maxclients 1")
		start(t, n.Addr).open().sees("max number of clients")
	})
	t.Run("script", func(t *testing.T) {
		n := harness.Sigrun.Start(t, "busy-reply-threshold 1", "requirepass secret")
		n.Run("AUTH secret")
		busy := n.Dial()
		busy.MustDo("AUTH", "secret")
		busy.Send("EVAL", "while true do end", "0")
		n.AwaitReply("GET k", "BUSY")
		start(t, n.Addr).openAs("default", "secret").click("Kill the script").save()
		n.AwaitReply("PING", "PONG")
	})
}

func TestPromptSendsNothingThatWasNotMeant(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("MSET a 1 b 2")
	user := start(t, n.Addr).owner().unlocked()
	user.prompt("DEL a\nGET b", false).has(http.StatusBadRequest, "one command at a time")
	user.prompt("SET c 'two\nlines'\n", false).has(ok, "OK")
	for _, refused := range []string{"SELECT 1", "FLUSHALL"} {
		user.prompt("MULTI", false)
		user.prompt(refused, true).lacks("QUEUED")
		user.prompt("DEL a", true).has(ok, "QUEUED")
		user.prompt("EXEC", true).has(ok, "EXECABORT", `"transaction":false`)
	}
	n.Expect(":3", "DBSIZE")
}

func TestTreeOfALargeDatabaseFollowsAFlush(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("DEBUG POPULATE 100000 flushed")
	viewer := start(t, n.Addr).owner()
	viewer.tree().has(ok, "flushed:")
	n.Run("FLUSHALL")
	viewer.tree().lacks("flushed:")
}

func TestHugeClientNameLeavesTheSlowLogReadable(t *testing.T) {
	n := harness.Sigrun.Start(t, "slowlog-log-slower-than 0")
	n.Dial().MustDo("CLIENT", "SETNAME", strings.Repeat("x", 17<<20))
	start(t, n.Addr).owner().post("slowlog", object{"kind": "slow", "to": int64(1) << 40}).has(ok, "CLIENT SETNAME")
}

func TestMistakenAddressesAreRefused(t *testing.T) {
	for address, advice := range map[string]string{
		"redis://:p@ss/w#rd@localhost:7000": "percent-encoded",
		"7000":                              "localhost:7000",
	} {
		_, err := parse(address)
		if err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("%s: got error %v, want %q", address, err, advice)
		}
	}
}
