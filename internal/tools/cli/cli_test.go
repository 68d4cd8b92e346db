package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
)

func TestOptions(t *testing.T) {
	clitest.Replay(t, "testdata/options.txt", clitest.Ports{"PORT": clitest.Fake(t, clitest.Mirror)})
}

func TestDebugger(t *testing.T) {
	server := testkit.StartSigrun(t, "--busy-reply-threshold", "600000")
	clitest.Replay(t, "testdata/debugger.txt", clitest.Ports{"PORT": server.Port})
}

// TestOwnWords checks what differs from valkey-cli on purpose, or names the program.
func TestOwnWords(t *testing.T) {
	port := clitest.Fake(t, clitest.Mirror)
	for _, c := range []struct {
		args, want string
		status     int
	}{
		{"--help --nonsense", "Usage: valkey-cli [OPTIONS]", 0},
		{"-h", "Usage: valkey-cli [OPTIONS]", 0},
		{"--version", "valkey-cli 9.1.", 0},
		{"help", "help @GROUP", 0},
		{"--cluster help", "Cluster Manager Commands:", 1},
		{"--ldb", "require --eval", 1},
		{"--tls --cacert /no/such/file x", "Could not negotiate a TLS connection", 1},
		{"-u redis://:secret@127.0.0.1 x", `["AUTH" "secret"]`, 0}, // valkey-cli sends an empty user name
	} {
		got := clitest.Run(t, port, clitest.Call{Args: c.args})
		if got.Status != c.status || !strings.Contains(got.Stdout+got.Stderr, c.want) {
			t.Errorf("%s: got %s, want %q and status %d", c.args, got, c.want, c.status)
		}
	}
}

func TestHintFile(t *testing.T) {
	port := clitest.Fake(t, clitest.Always("-ERR no docs\r\n"))
	const (
		right = `"HSET k f " "value [field value ...]"` + "\n"
		wrong = `"GET " "wrong"` + "\n"
	)
	for content, want := range map[string]clitest.Result{
		"# comment\n" + right: {Stdout: "SUCCESS: 1/1 passed\n"},
		right + wrong: {
			Stdout: "FAILURE: 1/2 passed\n",
			Stderr: "Test case 'GET ' FAILED: expected 'wrong', got 'key'\n",
			Status: 1,
		},
		"GET\n": {Stderr: "Missing expected hint for input 'GET'\n", Status: 1},
	} {
		path := filepath.Join(t.TempDir(), "hints")
		testkit.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		if got := clitest.Run(t, port, clitest.Call{Args: "--test_hint_file " + testkit.Quote(path)}); got != want {
			t.Errorf("%q: got %s, want %s", content, got, want)
		}
	}
	if got := clitest.Run(t, port, clitest.Call{Args: `--test_hint "INCRBY k "`}); got.Stdout != "increment\n" {
		t.Errorf("--test_hint: got %s, want increment", got)
	}
}
