package cli_test

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/creack/pty"
	"github.com/hinshun/vt10x"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
)

const (
	prompt  = "HOST primary>"
	waiting = "Reading messages... (press Ctrl-C to quit or any key to type command)"
)

func TestHintsAndMistakes(t *testing.T) {
	server := startPeer(t)
	s := open(t, server.Port, call{})
	s.press("hscan ", prompt+" hscan", "key cursor [MATCH pattern] [COUNT count] [NOVALUES]")
	s.press("h 0 count ", prompt+" hscan h 0 count", "count [MATCH pattern] [NOVALUES]")
	s.press("many", prompt+" hscan h 0 count many", "many: count must be a number")
	s.coloured("many", vt10x.Red)
	s.press(ctrlU+"gett", prompt+" gett", "gett: unknown command")
	s.press(ctrlU+"2 get a b", prompt+" 2 get a b", "b: too many arguments")
	s.press(ctrlC, prompt)
	s.enter("help echo", "syntax:  ECHO message", "summary: Returns its argument.", "reply:   The message.",
		"example: > ECHO hello", `         "hello"`, "cost:    O(1)", "ACL:     @fast @connection", "since:   1.0.0",
		"group:   connection", prompt)
	s.press("help maxcl\t\r", "default: 10000", "change:  at run time", prompt)
	s.enter("help connect", "syntax:  CONNECT host port", "summary: Goes to another server.", prompt)
	s.enter(":set nopager", prompt)
	s.press("help @js\t\r", "Returns the types of values.", prompt)
	s.press(ctrlD)
	testkit.NoError(t, s.cmd.Wait())
}

func TestCompletion(t *testing.T) {
	server := testkit.StartSigrun(t)
	prepare(t, server, "HSET user:1 name Ada born 1815",
		"MSET user:2 x cart:a x cart:b x", `SET "a* b" spaced`, "SET ab x", "FT.CREATE people SCHEMA name TEXT")
	s := open(t, server.Port, call{})
	s.press("hstr\tus\tn\t\r", prompt+" hstrlen user:1 name", "(integer) 3", prompt)
	s.press("OBJECT ENC\tuser:2\r", prompt+" OBJECT ENCODING user:2", `"embstr"`, prompt)
	s.press("get \"a*\t\r", prompt+` get "a* b"`, `"spaced"`, prompt)
	s.press("set k v keep\t\r", prompt+" set k v keepttl", "OK", prompt)
	s.press("ft.search pe\tada\r", "people ada", "id      name  born", "user:1  Ada   1815", "total: 1", prompt)
	s.enter("multi", "OK", "HOST(TX) primary>")
	s.press("get c\t", "HOST(TX) primary> get cart:", "cart:a  cart:b")
	s.press("b\r", "get cart:b", "QUEUED", "HOST(TX) primary>")
	s.enter("exec", `1) "x"`, prompt)
}

func TestEditing(t *testing.T) {
	server := testkit.StartSigrun(t)
	s := open(t, server.Port, call{})
	s.press("set k ab\x1b[D日本e\u0301\r", "OK", prompt)
	s.press("del k"+ctrlC+"echo å\r", prompt+" del k", prompt+" echo å", `"å"`, prompt)
	same(t, "value", server.Do("GET", "k").Text, "a日本e\u0301b")
	s.press("\t")
	s.await("a long menu below the prompt", func() bool {
		return strings.Contains(mask(s.text(), `\d+`, "N"), prompt+"\nN of N: type more to narrow them\n")
	})
}

func TestCommandsOfAnyServer(t *testing.T) {
	port := clitest.Fake(t, func(requests [][]string) string {
		if requests[0][0] != "COMMAND" {
			return "-ERR no\r\n"
		}
		const docs = "%1 +tea.brew %1 +arguments *1 %3 +name +minutes +type +integer +token +FOR "
		return strings.ReplaceAll(docs, " ", "\r\n")
	})
	open(t, port, call{}).press("tea\t\t", "HOST> tea.brew FOR", "minutes")
}

func TestReadableReplies(t *testing.T) {
	server := testkit.StartSigrun(t)
	prepare(t, server, `HSET h name Åse note "\x1b[2J"`, "XADD x 1 a 1 b 2", "XADD x 2 a 30 b 4",
		`SET j "{\"a\":[1]}"`, "RPUSH l"+strings.Repeat(" e", 30))
	s := open(t, server.Port, call{Env: "PAGER=wc"})
	s.enter("hgetall h", "field  value", "name   Åse", `note   "\x1b[2J"`, prompt)
	s.enter("xrange x - +", "id   a   b", "1-0  1   2", "2-0  30  4", prompt)
	s.enter("get j", "{", `  "a": [`, "    1", "  ]", "}", prompt)
	s.enter("echo blåbær", `"blåbær"`, prompt)
	s.enter("llen l", "(integer) 30", prompt)
	s.coloured("(integer)", vt10x.Cyan)
	s.enter("lrange l 0 -1", "     30      60     510", prompt)
	s.enter("hkeys h | sort -r | tr a-z A-Z", "NOTE", "NAME", prompt)
	s.enter(":set nopretty", prompt)
	s.enter("hget h name", `"\xc3\x85se"`, prompt)

	s = open(t, server.Port, call{Env: "NO_COLOR=1"})
	s.enter("llen l", "(integer) 30", prompt)
	s.coloured("(integer)", vt10x.DefaultFG)
}

func TestLongInputAtTheBottom(t *testing.T) {
	server := testkit.StartSigrun(t)
	s := open(t, server.Port, call{})
	s.press("20 ping\r", "PONG", "PONG", prompt)
	first := "strlen " + strings.Repeat("a", screenWidth-len(server.Addr+" primary> strlen "))
	second := strings.Repeat("b", screenWidth)
	s.press(first+second+"c\r", "PONG", prompt+" "+first, second, "c", "(integer) 0", prompt)
	s.press(up, "c", "(integer) 0", prompt+" "+first, second, "c")
}

func TestHistoryAndSeveralLines(t *testing.T) {
	server, history := testkit.StartSigrun(t), file(t, "echo older\n")
	with := call{Env: "VALKEYCLI_HISTFILE=" + history}
	s := open(t, server.Port, with)
	s.press("eval 'local a = 20 -- half\rreturn a * 2' 0\r", "(integer) 40", prompt)
	s.press("\x1b[200~echo '\ta'\racl setuser ada on >secret +@all\recho b\x1b[201~")
	s.await("the pasted lines", func() bool { return strings.Contains(s.text(), "echo b") })
	s.press("\r", `"\ta"`, "OK", `"b"`, prompt)
	s.enter("1 AUTH ada secret", "OK", prompt)
	s.press(up, prompt+" echo b")
	saved, err := os.ReadFile(history)
	testkit.NoError(t, err)
	const escaped = `eval "local a = 20 -- half\nreturn a * 2" 0`
	same(t, "history", string(saved), "echo older\n"+escaped+"\necho '\ta'\necho b\n")

	s = open(t, server.Port, with)
	s.press(ctrlR+"half\r", "(integer) 40", prompt)
}

func TestConfirmations(t *testing.T) {
	server := testkit.StartSigrun(t, "--enable-debug-command", "yes")
	s := open(t, server.Port, call{Env: "VALKEYCLI_RCFILE=" + file(t, ":set production 127.0.0.*\n")})
	const prompt = "HOST primary PRODUCTION>"
	s.enter("keys *", "(empty array)", prompt)
	prepare(t, server, "DEBUG POPULATE 10000")
	s.enter("keys *", "KEYS blocks the server while it reads 10000 keys. SCAN does not.", "Send KEYS? [y/N]")
	s.press(ctrlC, "Not sent.", prompt)
	s.enter("shutdown", "HOST is marked as production.", "Send SHUTDOWN? [y/N]")
	s.enter("", "Not sent.", prompt)
	for _, c := range [][3]string{{"n", "Not sent.", "10000"}, {"y", "OK", "0"}} {
		s.enter("flushall", "FLUSHALL deletes all keys of all databases on HOST.", "Send FLUSHALL? [y/N]")
		s.enter(c[0], c[1], prompt)
		same(t, "keys", server.Do("DBSIZE").Text, c[2])
	}
}

// disconnect closes the connections of a user, and waits until the server has done so.
func disconnect(t *testing.T, server *testkit.Server, user string) {
	c := server.Dial(t)
	c.MustDo("CLIENT", "KILL", "USER", user)
	c.MustDo("PING")
}

func TestReconnecting(t *testing.T) {
	server := startPeer(t)
	prepare(t, server, "ACL SETUSER ada on >secret ~* &* +@all")
	s := open(t, server.Port, call{Args: "-n 2"})
	const prompt = "HOST[2] primary>"
	s.enter("auth ada secret", "OK", prompt)
	disconnect(t, server, "ada")
	s.enter("acl whoami", "-> Reconnected to HOST", `"ada"`, prompt)
	s.enter("multi", "OK", "HOST[2](TX) primary>")
	disconnect(t, server, "ada")
	s.enter("set k v", "The connection was lost, and the transaction with it. The command was not sent.",
		"not connected>")
	s.enter("get k", "-> Reconnected to HOST", "(nil)", prompt)

	s.press("blpop none 0\r")
	s.await("a blocked client", func() bool { return strings.Contains(server.Do("INFO").Text, "blocked_clients:1") })
	s.press(ctrlC, prompt)

	s.enter("subscribe a", `1) "subscribe"`, `2) "a"`, "3) (integer) 1", waiting)
	disconnect(t, server, "ada")
	s.press("", "-> Reconnected to HOST; messages may have been missed", waiting)
	prepare(t, server, "PUBLISH a hello")
	s.press("", `2) "a"`, `3) "hello"`, waiting)
	s.press("p", "HOST[2](subscribed mode) primary> p")
	s.press("ing\r", `1) "pong"`, `2) ""`, waiting)
	s.press(ctrlC, prompt)
}

func TestRedirectionsAreVisible(t *testing.T) {
	primary := testkit.StartSigrun(t)
	replica := testkit.StartSigrun(t, "--replicaof", "127.0.0.1", strconv.Itoa(primary.Port))
	s := open(t, replica.Port, call{Args: "-c"})
	s.press("set k v\r", "HOST replica> set k v", "-> Redirected to the primary at HOST", "OK", prompt)

	s = open(t, clitest.Fake(t, clitest.Always("-MOVED 7629 "+primary.Addr+"\r\n")), call{})
	s.enter("get k", "-> Redirected to slot [7629] located at HOST", `"v"`, prompt)
}

func TestDebuggerOnTerminal(t *testing.T) {
	s := open(t, testkit.StartSigrun(t).Port, call{Args: "--ldb --eval " + file(t, "return 7")})
	s.press("", "lua debugger>")
	s.enter(`e "it's"`, "<retval> it's", "lua debugger>")
	s.enter("c", "", "(integer) 7", "", "(Lua debugging session ended -- dataset changes rolled back)", "", prompt)
}

func TestTerminalsSeeTheNameSigrun(t *testing.T) {
	for args, want := range map[string][]string{
		"cli --version":                       {"Sigrun cli "},
		"cli -s missing PING":                 {"Could not connect to Sigrun"},
		"server --port 0 --unixsocket socket": {"Sigrun is starting", "Sigrun is now ready to exit"},
	} {
		cmd := exec.Command(testkit.SigrunBinary(t), strings.Fields(args)...)
		cmd.Dir = t.TempDir()
		tty, err := pty.Start(cmd)
		testkit.NoError(t, err)
		var out strings.Builder
		for lines := bufio.NewScanner(io.TeeReader(tty, &out)); lines.Scan(); {
			if strings.Contains(lines.Text(), "Ready to accept") {
				testkit.NoError(t, cmd.Process.Signal(os.Interrupt))
			}
		}
		kill(cmd)
		tty.Close()
		for _, text := range want {
			if !strings.Contains(out.String(), text) {
				t.Errorf("%s: %q is missing from\n%s", args, text, &out)
			}
		}
	}
}
