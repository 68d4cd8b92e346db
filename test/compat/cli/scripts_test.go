package cli_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/module/builtin"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/format"
	"sigrun/internal/tools/cli/syntax"
)

func compare(t *testing.T, port int, calls ...call) {
	t.Helper()
	for _, c := range calls {
		same(t, c, steady(ours(t).run(t, port, c)), steady(theirs(t).run(t, port, c)))
	}
}

// steady also sorts the summary of --bigkeys for no keys, where valkey-cli has another order.
func steady(output string) string {
	before, summary, _ := strings.Cut(untimed(output), "(avg len 0.00)")
	return before + strings.Join(slices.Sorted(strings.Lines(summary)), "")
}

// untimed drops the notes that a cli adds when the machine stalls.
func untimed(output string) string { return mask(output, `\(\d+\.\d\ds\)\n`, "") }

func lines(text string) (calls []call) {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		calls = append(calls, call{args: strings.TrimSpace(line)})
	}
	return calls
}

func pick[T any](r *rng.Source, from ...T) T { return from[r.Uint64n(uint64(len(from)))] }

func randomText(r *rng.Source) (text string) {
	for range r.Uint64n(6) {
		text += pick(r, "a", " ", `"`, `\`, "'", ",", "/", "é", "\n", "\f", string([]byte{byte(r.Uint64())}))
	}
	return text
}

// randomReply returns valid RESP of each type that valkey-cli can print.
func randomReply(r *rng.Source, depth int) string {
	if depth > 0 && r.Uint64n(3) > 0 {
		kind, n := pick(r, "*", "*", "~", "%"), pick(r, 0, 1, 1, 2, 3, 11)
		reply := kind + strconv.Itoa(n) + "\r\n"
		for range n {
			if kind == "%" {
				reply += randomReply(r, pick(r, 0, 0, 0, depth-1))
			}
			reply += randomReply(r, depth-1)
		}
		return reply
	}
	text := randomText(r)
	line := strings.NewReplacer("\r", "", "\n", "", "\x00", "").Replace(text)
	return pick(r, bulk(text), bulk(text), "="+bulk("txt:" + text)[1:], "+"+line+"\r\n", "-ERR "+line+"\r\n",
		fmt.Sprintf(":%d\r\n", int64(r.Uint64())>>r.Uint64n(64)),
		pick(r, ",1.5", ",-0", ",inf", ",nan", ",1e+30", "#t", "#f", "_", "$-1", "*-1")+"\r\n")
}

func TestGeneratedReplies(t *testing.T) {
	r, port := rng.New(1), fake(t, parrot)
	var input strings.Builder
	for range 400 {
		push := pick(r, "", "", "", ">2\r\n+note\r\n"+randomReply(r, 1), ">2\r\n"+bulk("invalidate")+pick(r, "_\r\n", "*2\r\n"+bulk("a")+bulk("b")))
		fmt.Fprintf(&input, "SAY %s\n", format.Quote(push+randomReply(r, 3)))
	}
	for _, style := range []string{"", "--no-raw", "--csv", "--json", "--quoted-json", `--raw -d , -D ";"`} {
		compare(t, port, call{args: style, stdin: input.String()}, call{args: style, stdin: input.String(), env: "FAKETTY=1"})
	}
}

func TestGeneratedLines(t *testing.T) {
	r := rng.New(2)
	var input strings.Builder
	for range 1000 {
		input.WriteString(pick(r, "x ", "x ", " x", "2 x ", "0 x ", "-1 x "))
		for range r.Uint64n(8) {
			input.WriteString(pick(r, "a", " ", " ", "\t", `"`, `"`, "'", `\\`, `\nb`, `\x41`, "é", "|", "#"))
		}
		input.WriteString(pick(r, "\n", "\r\n", "\n\n"))
	}
	compare(t, fake(t, func(requests [][]string) string { return mirror(requests[:1]) }), call{stdin: input.String()})
}

// TestExamples sends the example of each data command, through both tools.
func TestExamples(t *testing.T) {
	s := testkit.StartPeer(t)
	var input strings.Builder
	for _, group := range strings.Fields("string hash list set sorted-set stream geo bitmap hyperloglog") {
		for _, spec := range syntax.Docs(builtin.Commands()).About([]string{"@" + group}) {
			if spec.Name != "pfselftest" && spec.Name != "xadd" { // slow; tells the time
				fmt.Fprintf(&input, "FLUSHALL\nMULTI\nECHO %s\n%s\nEXEC\n", spec.Name, syntax.Example(spec))
			}
		}
	}
	compare(t, s.Port, call{stdin: input.String()}, call{args: "-3 --no-raw", stdin: input.String()})
	for line := range strings.Lines(ours(t).run(t, s.Port, call{args: "--csv", stdin: input.String()})) {
		if missingKey := mask(line, "no such key|NOGROUP|to exist|not exist|NOKEY", "") != line; strings.Contains(line, "ERROR") && !missingKey {
			t.Errorf("an example fails: %s", line)
		}
	}
}

func TestOptions(t *testing.T) {
	port := fake(t, mirror)
	compare(t, port, lines(fmt.Sprintf(`
		-n 3 -r 2 -i 0.001 x -n
		-r 0 x
		-n 2x -r 2y x
		-a secret x
		--pass secret --user ada --no-auth-warning -n 1 -3 x
		--user ada x
		--user ada -a "" x
		-u valkey://ada:p%%40s#s@127.0.0.1:%[1]d/4 x
		-u REDIS://secret@localhost -4 x
		-u redis:///2 x
		-u http://x
		-u redis://a%%zz@x
		--json x
		--json -2 x
		--csv info
		--no-raw client list
		--no-raw cluster nodes x
		--quoted-input x "\"\\x00\""
		--quoted-input x "a b"
		--quoted-pattern "a b"
		--eval %[2]s a b , c , d
		--eval %[2]s
		--eval /no/such/file
		--show-pushes maybe x
		--verbose -t 100 x
		-t -1
		-t x
		-p 65536
		-p x
		-s /no/such/socket x
		-s /no/such/socket --scan
		-c -s x
		-2 -3
		-4 -6
		-x -X a
		-X a x b
		--rdb a --functions-rdb b
		--mptcp -s x
		--nonsense
		-n`, port, file(t, "return 1\n")))...)
	compare(t, port,
		call{args: "-x x", stdin: "a\x00\n"}, call{args: "-X a x a a", stdin: "b"}, call{args: "--askpass x", stdin: "secret\n"},
		call{args: "x", env: "REDISCLI_AUTH=a"}, call{args: "x", env: "REDISCLI_AUTH=a VALKEYCLI_AUTH=b"}, call{args: "-a c x", env: "VALKEYCLI_AUTH=b"},
		call{args: "-s /no/such/socket", stdin: "x\ny\n"},
		call{stdin: fmt.Sprintf(":set hints\n:set x\n:x\nrestart\nselect 2\nconnect 127.0.0.1 %d\n3\nexit\nx\n", port)},
		call{stdin: "no newline"}, call{stdin: "clear\n"})
	// valkey-cli sends an empty user name here, which no server accepts.
	contains(t, ours(t).run(t, port, call{args: "-u redis://:secret@127.0.0.1 x"}), `["AUTH" "secret"]`)
}

func TestFailures(t *testing.T) {
	compare(t, fake(t, parrot), append(lines(`
		say "-ERR no\r\n"
		-e -r 2 say "-ERR no\r\n"
		-e say "*1\r\n-ERR inside\r\n"
		say "<hang up>"
		say "$5\r\nab<hang up>"
		say "HTTP/1.1 400\r\n"`),
		call{args: "-e", stdin: `say "-ERR no\r\n"` + "\nsay \"<hang up>\"\n" + `say "+back\r\n"`})...)
	compare(t, fake(t, func([][]string) string { return hangUp }), call{args: "shutdown"})
	compare(t, fake(t, func([][]string) string { return "-ERR no\r\n" }),
		lines("-a x ping\n-n 1 ping\n-3 ping\n--json ping\n-a x --scan\n--scan\n--bigkeys\nmonitor\nsubscribe a b")...)
}

func TestRepliesThatValkeyCliCannotPrint(t *testing.T) {
	got := ours(t).run(t, fake(t, parrot), call{args: `--no-raw say "|1\r\n+a\r\n+b\r\n*2\r\n(123\r\n!3\r\nERR\r\n"`})
	same(t, "output", got, "1) (big number) 123\n2) (error) ERR\n<stderr><status 0>")
}

func TestRedirections(t *testing.T) {
	from, to := fake(t, parrot), fake(t, mirror)
	for _, reply := range []string{"MOVED 12 127.0.0.1", "ASK 12 127.0.0.1", "MOVED 12 "} {
		say := fmt.Sprintf(`say "-%s:%d\r\n"`, reply, to)
		compare(t, from, call{args: say}, call{args: "-c -e -a x -n 2 -r 2 " + say}, call{args: "-c", stdin: say + "\nnext\n"})
	}
}

func TestConversations(t *testing.T) {
	s := testkit.StartPeer(t)
	prepare(t, s, "ACL SETUSER ada on >secret ~* +@all")
	for _, style := range []string{"", "--no-raw", "-3 --no-raw --show-pushes yes"} {
		for _, input := range []string{
			"multi;select 2;info cluster;exec;info cluster;multi;select 3;discard;exec;reset",
			"subscribe a b;ping;get k;psubscribe c*;unsubscribe a;punsubscribe;unsubscribe;ping;unsubscribe",
			"ssubscribe a;reset;ping",
			"set k v;client tracking on;get k;set k w;ping;del k",
			"auth ada wrong;auth ada secret;acl whoami",
			"help set;help config get;? xadd;help nothing",
		} {
			compare(t, s.Port, call{args: style, stdin: strings.ReplaceAll(input, ";", "\n") + "\n"})
		}
	}
}

func TestHelpAndHints(t *testing.T) {
	s := testkit.StartPeer(t)
	var topics string
	for _, group := range strings.Fields("string hash list set sorted-set stream geo bitmap generic pubsub scripting connection server cluster") {
		topics += "help @" + group + "\n"
	}
	want := strings.ReplaceAll(theirs(t).run(t, s.Port, call{stdin: topics}), "(null)", "") // for no arguments
	same(t, "help", untimed(ours(t).run(t, s.Port, call{stdin: topics})), untimed(want))
	cases := file(t, `"SET k v " "[NX|XX|IFEQ comparison-value] [GET] [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|KEEPTTL]"
"HSCAN k 0 COUNT " "count [MATCH pattern] [NOVALUES]"
"HSET k f " "value [field value ...]"
"INCRBY k x " ""
"LMOVE a b RIGHT L" "LEFT|RIGHT"
"DEL a " "wrong"
`)
	compare(t, s.Port, call{args: "--test_hint_file " + cases})
}

func TestTLSAndUnixSocket(t *testing.T) {
	ca, port := testkit.NewAuthority(t, testkit.Cert{Name: "ca"}), testkit.FreePort(t)
	certPEM, keyPEM := ca.Issue(testkit.Cert{Name: "server"})
	trusted, cert, key := file(t, string(ca.PEM)), file(t, string(certPEM)), file(t, string(keyPEM))
	other := file(t, string(testkit.NewAuthority(t, testkit.Cert{Name: "other"}).PEM))
	dir, err := os.MkdirTemp("", "cli") // the path of a socket must be short
	testkit.NoError(t, err)
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "s")
	testkit.StartSigrun(t, "--tls-port", strconv.Itoa(port), "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", trusted, "--unixsocket", socket)
	own := " --cert " + cert + " --key " + key + " ping"
	for args, want := range map[string]string{
		"-s " + socket + " ping":                                 "PONG",
		"--tls --sni any --cacert " + trusted + own:              "PONG",
		"--tls --cacertdir " + filepath.Dir(trusted) + own:       "PONG",
		"-u valkeys://127.0.0.1 --insecure" + own:                "PONG",
		"--tls --cacert " + other + own:                          "unknown authority",
		"--tls --cacert " + trusted + " ping":                    "<status 1>",
		"--tls --tls-ciphers NONSENSE --cacert " + trusted + own: "Could not negotiate a TLS connection",
	} {
		contains(t, ours(t).run(t, port, call{args: args}), want)
	}
}
