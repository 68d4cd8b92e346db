package main

import (
	"bufio"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// runLine runs sigrun as a shell would: the line may begin with variables. It stops a console that has begun to serve,
// and counts that as a success.
func runLine(t *testing.T, line string) (output string, ok bool) {
	t.Helper()
	words := strings.Fields(line)
	first := slices.IndexFunc(words, func(word string) bool { return !strings.Contains(word, "=") })
	cmd := exec.Command(testkit.SigrunBinary(t), words[first:]...)
	cmd.Dir = t.TempDir()
	cmd.Env = slices.Concat(os.Environ(), []string{"VALKEYCLI_AUTH=", "REDISCLI_AUTH="}, words[:first])
	pipe, err := cmd.StdoutPipe()
	testkit.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	testkit.DieWithUs(cmd)
	testkit.NoError(t, cmd.Start())

	serves := false
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		output += lines.Text() + "\n"
		if strings.Contains(lines.Text(), "http://") {
			serves = true
			_ = cmd.Process.Kill()
		}
	}
	err = cmd.Wait()
	return output, err == nil || serves
}

// startProtected starts a server with passwords, TLS and a Unix socket, and backs it up. The replacer fills in the
// placeholders of a command line.
func startProtected(t *testing.T) *strings.Replacer {
	dir, err := os.MkdirTemp("", "") // t.TempDir can be too long for a socket
	testkit.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	authority := testkit.NewAuthority(t, testkit.Cert{Name: "ca"})
	pair := slices.Concat(authority.Issue(testkit.Cert{Name: "server"}))
	for name, content := range map[string][]byte{"ca": authority.PEM, "pair": pair, "password": []byte("s3cret\n")} {
		testkit.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}

	tlsPort := strconv.Itoa(testkit.FreePort(t))
	s := testkit.StartSigrun(t, "--requirepass", "s3cret", "--unixsocket", dir+"/socket", "--tls-port", tlsPort,
		"--tls-ca-cert-file", dir+"/ca", "--tls-cert-file", dir+"/pair", "--tls-key-file", dir+"/pair",
		"--repl-diskless-sync-delay", "0")
	c := s.Dial(t)
	c.MustDo("AUTH", "s3cret")
	c.MustDo("ACL", "SETUSER", "ann", "on", ">s3cret2", "~*", "&*", "+@all")
	c.MustDo("ACL", "SETUSER", "guest", "on", ">s3cret3", ">s3@cret")
	if output, ok := runLine(t, "backup "+dir+"/store --source :s3cret@"+s.Addr); !ok {
		t.Fatalf("backup failed:\n%s", output)
	}
	open := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0")
	return strings.NewReplacer("$HOST", s.Host, "$PORT", strconv.Itoa(s.Port), "$TLS", tlsPort, "$DIR", dir,
		"$OPEN", strconv.Itoa(open.Port))
}

const consoleLine = "console --listen 127.0.0.1:0 "

func TestToolsConnectAlike(t *testing.T) {
	fill := startProtected(t)
	const hint = "VALKEYCLI_AUTH"
	tools := []struct {
		name, line        string // with $ADDR for an operand; the other tools get -h and -p
		loggedIn, refused string // parts of the output
	}{
		{"cli", "cli $OPTIONS PING", "PONG", "AUTH"}, // in a script, only NOAUTH or "AUTH failed", as valkey-cli
		{"cluster", "cli $OPTIONS --cluster info $ADDR", "not configured as a cluster node", "Node"},
		{"bulk", "cli $OPTIONS --export - --all", "Exported", hint},
		{"benchmark", "benchmark $OPTIONS -n 1 -c 1 -q PING", "p50=", hint},
		{"console", consoleLine + "$OPTIONS", "#token=", hint},
		{"backup", "backup store $OPTIONS", "0 keys", "SIGRUN_SOURCE_PASSWORD"},
		{"restore", "restore $DIR/store $OPTIONS", "Restored", "SIGRUN_TARGET_PASSWORD"},
		{"status", "quorum status $OPTIONS", "not a member", hint},
		{"shards", "quorum shards $ADDR@1 $OPTIONS", "shards: ERR", "SIGRUN_TARGET_PASSWORD"},
	}
	ways := []struct {
		name, env, port, options string // without a port, the options have the address
		works                    bool
	}{
		{"option", "VALKEYCLI_AUTH=wrong", "$PORT", "-a s3cret", true},
		{"user", "", "$PORT", "--user ann --pass s3cret2", true},
		{"Redis variable", "REDISCLI_AUTH=s3cret", "$PORT", "", true},
		{"Valkey variable", "REDISCLI_AUTH=wrong VALKEYCLI_AUTH=s3cret2", "$PORT", "--user ann", true},
		{"needless variable", "REDISCLI_AUTH=s3cret", "$OPEN", "", true},
		{"URL", "VALKEYCLI_AUTH=wrong", "", "-u valkey://ann:s3cret2@$HOST:$PORT", true},
		{"socket", "", "", "-s $DIR/socket -a s3cret", true},
		{"TLS", "", "$TLS", "-a s3cret --tls --cacert $DIR/ca --cert $DIR/pair --key $DIR/pair", true},
		{"insecure", "", "$TLS", "-a s3cret --tls --insecure --cert $DIR/pair", true},
		{"no password", "", "$PORT", "", false},
		{"wrong password", "REDISCLI_AUTH=s3cret", "$PORT", "-a s3cret4", false},
	}
	for _, tool := range tools {
		for _, way := range ways {
			hasOperand := strings.Contains(tool.line, "$ADDR")
			switch {
			case hasOperand && way.port == "":
				continue
			case tool.name == "cluster" && way.port == "$OPEN": // the tool fails here, as valkey-cli does
				continue
			case !hasOperand && way.port != "":
				way.options += " -h $HOST -p " + way.port
			}
			t.Run(tool.name+"/"+way.name, func(t *testing.T) {
				line := strings.NewReplacer("$OPTIONS", way.options, "$ADDR", "$HOST:"+way.port).Replace(tool.line)
				output, ok := runLine(t, fill.Replace(way.env+" "+line))
				// The cli keeps the status of valkey-cli, and a console without a password offers its sign-in form.
				mayGoOn := way.works || tool.name == "cli" || strings.Contains(output, "Sign in at")
				if ok && !mayGoOn {
					t.Error("the tool has reported success")
				}
				loggedIn := strings.Contains(output, tool.loggedIn)
				explained := way.works || strings.Contains(output, tool.refused)
				if loggedIn != way.works || !explained || strings.Contains(output, "s3cret") {
					t.Errorf("%s %s: want logged in = %t, any refusal explained, and no password; got\n%s",
						way.env, line, way.works, output)
				}
			})
		}
	}
}

func TestEachServerGetsItsOwnLogin(t *testing.T) {
	fill := startProtected(t)
	const (
		migrate = " migrate verify $HOST:$PORT $HOST:$OPEN "
		backup  = " backup store --source $HOST:$PORT "
		withTLS = "migrate verify :s3cret@$HOST:$TLS $HOST:$OPEN --source-tls --source-cert $DIR/pair "
		compare = " benchmark -h $HOST -p $PORT -n 1 -c 1 --compare $HOST:$PORT PING"
	)
	for _, c := range []struct{ line, want string }{
		{"SIGRUN_SOURCE_PASSWORD=s3cret" + migrate, "No differences"},
		{"SIGRUN_SOURCE_PASSWORD=wrong" + migrate + "--source-user ann --source-pass s3cret2", "No differences"},
		{"SIGRUN_TARGET_PASSWORD=s3cret" + migrate, "SIGRUN_SOURCE_PASSWORD"},
		{"REDISCLI_AUTH=s3cret" + migrate, "SIGRUN_SOURCE_PASSWORD"},
		{"REDISCLI_AUTH=s3cret" + compare, "URL of --compare"},
		{"REDISCLI_AUTH=s3cret" + backup + "--sentinel main", "SIGRUN_SENTINEL_PASSWORD"},
		{"VALKEYCLI_AUTH=wrong SIGRUN_SOURCE_PASSWORD_FILE=$DIR/password" + backup, "0 keys"},
		{withTLS + "--source-cacert $DIR/ca", "No differences"},
		{withTLS, "x509: "},
		{withTLS + "--source-cacert $DIR/ca --source-sni other.example", "x509: "},
		{"backup store -u rediss://$HOST:$TLS --cacert $DIR/ca --sni other.example", "x509: "},
		{"backup store -u redis://$HOST/3", "all databases"},
		{"backup store -u redis://:s3cret#@$HOST", "percent-encoded"},
		{"backup store -s $DIR/socket -a s3cret --cacert $DIR/ca", "need --tls"},
		{"restore $DIR/store --target $HOST:$OPEN -s $DIR/socket", "only one address"},
		{"restore $DIR/store -p $PORT --target $HOST:$OPEN", "only one address"},
		{"restore $DIR/store -h $HOST -s $DIR/socket", "only one address"},
		{"backup store --source $HOST:$OPEN -u $HOST:$PORT", "only one address"},
		{consoleLine + "$HOST:$OPEN -p $PORT", "only one address"},
		{"cli -h redis://:s3cret@$HOST PING", "pass a URL with -u"},
		{"backup store -h redis://:s3cret@$HOST", "pass a URL with -u"},
		{"backup store -p $TLS", "whether it needs TLS"},
		{"backup store -p $PORT -a s3cret --no-auth-warning", "0 keys"},
		{"backup store -h", "needs an argument"},
		{"backup -h", "Usage: "},
	} {
		output, _ := runLine(t, fill.Replace(c.line))
		if !strings.Contains(output, c.want) || strings.Contains(output, "s3cret") {
			t.Errorf("%s: want %q and no password, got\n%s", c.line, c.want, output)
		}
	}
}

func TestConsoleChecksTheServer(t *testing.T) {
	fill := startProtected(t)
	web := httptest.NewServer(nil)
	defer web.Close()
	busy := testkit.StartSigrun(t, "--busy-reply-threshold", "1")
	defer busy.Kill9()
	watcher := busy.Dial(t)
	busy.Dial(t).Send("EVAL", "while true do end", "0")
	testkit.Eventually(t, "a busy server", func() bool { return watcher.Do("GET", "k").IsError() })
	full := testkit.StartSigrun(t)
	full.Dial(t).MustDo("CONFIG", "SET", "maxclients", "1")

	for _, c := range []struct {
		args   string
		starts bool
		want   string
	}{
		{fmt.Sprint("-p ", testkit.FreePort(t)), false, "cannot connect"},
		{web.Listener.Addr().String(), false, "cannot log in"},
		{"$HOST:$TLS", false, "--tls"},
		{"$HOST:$PORT -a wrong", false, "WRONGPASS"},
		{"$HOST:$PORT", true, "Sign in"},
		{"$HOST:$PORT --user guest -a s3cret3", true, "#token="},
		{"guest:s3@cret@$HOST:$PORT", true, "#token="},
		{busy.Addr, true, "#token="},
		{full.Addr, true, "max number of clients"},
	} {
		output, ok := runLine(t, consoleLine+fill.Replace(c.args))
		if ok != c.starts || strings.Contains(output, "is ready") != c.starts || !strings.Contains(output, c.want) {
			t.Errorf("%s: want started = %t and %q, got\n%s", c.args, c.starts, c.want, output)
		}
	}
}

func TestConsoleRefusesASilentPort(t *testing.T) {
	t.Parallel()
	output, ok := runLine(t, consoleLine+"-p "+harness.SilentPort(t))
	if ok || !strings.Contains(output, "not responding") {
		t.Errorf("want a failure that says the server is not responding, got\n%s", output)
	}
}
