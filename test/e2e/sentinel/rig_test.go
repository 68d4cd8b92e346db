package sentinel

import (
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestMain(m *testing.M) {
	harness.SetParallelism(8)
	os.Exit(m.Run())
}

var (
	sigrun = harness.Sigrun
	valkey = harness.Valkey
	redis  = harness.Redis70
	peer   = harness.Valkey.OrSigrun()
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	testkit.NoError(t, err)
	return string(b)
}

// asker is a server or a Sentinel.
type asker interface {
	T() testing.TB
	Ask(line string) testkit.Reply
}

// expect checks that the wire form of the reply to a command line contains text.
func expect(n asker, line, text string) {
	n.T().Helper()
	if got := n.Ask(line); !strings.Contains(string(got.Raw), text) {
		n.T().Fatalf("%s: got %q, want %q in it", line, got.Raw, text)
	}
}
