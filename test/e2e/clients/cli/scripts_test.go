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
	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
	"sigrun/internal/tools/reference"
	"sigrun/internal/tools/shared/format"
)

func compare(t *testing.T, port int, calls ...call) {
	t.Helper()
	for _, c := range calls {
		want := theirs(t).run(t, port, c)
		same(t, c, steady(ours(t).run(t, port, c)), steady(want))
	}
}

// steady also sorts the summary of --bigkeys for no keys, where valkey-cli has another order.
func steady(output string) string {
	before, summary, _ := strings.Cut(clitest.Untimed(output), "(avg len 0.00)")
	return before + strings.Join(slices.Sorted(strings.Lines(summary)), "")
}

func lines(text string) (calls []call) {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		calls = append(calls, call{Args: strings.TrimSpace(line)})
	}
	return calls
}

func pick[T any](r *rng.Source, from ...T) T { return from[r.Uint64n(uint64(len(from)))] }

// randomText returns any bytes but those in without.
func randomText(r *rng.Source, without func(rune) bool) (text string) {
	for range r.Uint64n(6) {
		part := pick(r, "a", " ", `"`, `\`, "'", ",", "/", "é", "\n", "\f", string([]byte{byte(r.Uint64())}))
		if !strings.ContainsFunc(part, without) {
			text += part
		}
	}
	return text
}

// randomReply returns valid RESP of each type that valkey-cli can print.
func randomReply(r *rng.Source, depth int, without func(rune) bool) string {
	if depth > 0 && r.Uint64n(3) > 0 {
		kind, n := pick(r, "*", "*", "~", "%"), pick(r, 0, 1, 1, 2, 3, 11)
		reply := kind + strconv.Itoa(n) + "\r\n"
		for range n {
			if kind == "%" {
				reply += randomReply(r, pick(r, 0, 0, 0, depth-1), without)
			}
			reply += randomReply(r, depth-1, without)
		}
		return reply
	}
	text := randomText(r, without)
	line := strings.NewReplacer("\r", "", "\n", "", "\x00", "").Replace(text)
	return pick(r, clitest.Bulk(text), clitest.Bulk(text), "="+clitest.Bulk("txt:" + text)[1:],
		"+"+line+"\r\n", "-ERR "+line+"\r\n",
		fmt.Sprintf(":%d\r\n", int64(r.Uint64())>>r.Uint64n(64)),
		pick(r, ",1.5", ",-0", ",inf", ",nan", ",1e+30", "#t", "#f", "_", "$-1", "*-1")+"\r\n")
}

func TestGeneratedReplies(t *testing.T) {
	testkit.Long(t, "it needs valkey-cli")
	r, port := rng.New(1), clitest.Fake(t, clitest.Parrot)
	// valkey-cli garbles these characters, or lets them begin a formula.
	garbled := map[string]func(rune) bool{
		"--csv":         func(c rune) bool { return c < ' ' || c > '~' || strings.ContainsRune(`"\=+-@`, c) },
		"--quoted-json": func(c rune) bool { return c == '"' },
	}
	for _, style := range []string{"", "--no-raw", "--csv", "--json", "--quoted-json", `--raw -d , -D ";"`} {
		without := func(c rune) bool { return garbled[style] != nil && garbled[style](c) }
		var input strings.Builder
		for range 400 {
			note := ">2\r\n+note\r\n" + randomReply(r, 1, without)
			keys := pick(r, "_\r\n", "*2\r\n"+clitest.Bulk("a")+clitest.Bulk("b"))
			push := pick(r, "", "", "", note, ">2\r\n"+clitest.Bulk("invalidate")+keys)
			fmt.Fprintf(&input, "SAY %s\n", format.Quote(push+randomReply(r, 3, without)))
		}
		compare(t, port, call{Args: style, Stdin: input.String()})
		compare(t, port, call{Args: style, Stdin: input.String(), Env: "FAKETTY=1"})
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
	port := clitest.Fake(t, func(requests [][]string) string { return clitest.Mirror(requests[:1]) })
	compare(t, port, call{Stdin: input.String()})
}

// TestExamples sends the reference's examples for data types through both tools.
func TestExamples(t *testing.T) {
	groups := strings.Fields("string hash list set sorted-set stream geo bitmap hyperloglog")
	var input strings.Builder
	for _, c := range reference.Commands() {
		if !slices.Contains(groups, c.Group) || c.Name == "PFSELFTEST" { // slow
			continue
		}
		input.WriteString("FLUSHALL\n")
		for _, step := range c.Example {
			if !step.Varies {
				fmt.Fprintf(&input, "MULTI\nECHO %q\n%s\nEXEC\n", c.Name, step.Command)
			}
		}
	}
	compare(t, testkit.StartPeer(t).Port, call{Stdin: input.String()}, call{Args: "-3 --no-raw", Stdin: input.String()})
}

func TestHelpWithoutTerminal(t *testing.T) {
	got := ours(t).run(t, testkit.StartSigrun(t).Port, call{Stdin: "help @search\nhelp maxmemory\n"})
	if !strings.Contains(got, "FT.SEARCH") || !strings.Contains(got, "setting: maxmemory") {
		t.Errorf("got %s, want help for FT.SEARCH and maxmemory", got)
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
			compare(t, s.Port, call{Args: style, Stdin: strings.ReplaceAll(input, ";", "\n") + "\n"})
		}
	}
}

func TestHelpAndHints(t *testing.T) {
	s := testkit.StartPeer(t)
	var topics string
	const groups = "string hash list set sorted-set stream geo bitmap " +
		"generic pubsub scripting connection server cluster"
	for group := range strings.FieldsSeq(groups) {
		topics += "help @" + group + "\n"
	}
	want := strings.ReplaceAll(theirs(t).run(t, s.Port, call{Stdin: topics}), "(null)", "") // for no arguments
	same(t, "help", clitest.Untimed(ours(t).run(t, s.Port, call{Stdin: topics})), clitest.Untimed(want))
	cases := file(t, `
"SET k v " "[NX|XX|IFEQ comparison-value] [GET] [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|KEEPTTL]"
"HSCAN k 0 COUNT " "count [MATCH pattern] [NOVALUES]"
"HSET k f " "value [field value ...]"
"INCRBY k x " ""
"LMOVE a b RIGHT L" "LEFT|RIGHT"
"DEL a " "wrong"
`)
	compare(t, s.Port, call{Args: "--test_hint_file " + cases})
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
	testkit.StartSigrun(t, "--tls-port", strconv.Itoa(port), "--unixsocket", socket,
		"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", trusted)
	own := " --cert " + cert + " --key " + key + " ping"
	for args, want := range map[string]string{
		"-s " + socket + " ping": "PONG",
		"--tls --sni any --no-verify-hostname --cacert " + trusted + own: "PONG",
		"--tls --cacertdir " + filepath.Dir(trusted) + own:               "PONG",
		"-u valkeys://127.0.0.1 --insecure" + own:                        "PONG",
		"--tls --cacert " + other + own:                                  "unknown authority",
		"--tls --cacert " + trusted + " ping":                            "<status 1>",
		"--tls --tls-ciphers NONSENSE --cacert " + trusted + own:         "Could not negotiate a TLS connection",
	} {
		contains(t, ours(t).run(t, port, call{Args: args}), want)
	}
}
