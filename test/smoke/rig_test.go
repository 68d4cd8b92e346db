package smoke

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestMain(m *testing.M) {
	harness.SetParallelism(8) // the set-ups mostly wait for their timers
	os.Exit(m.Run())
}

// sigrun has low limits for the compact encodings, so that little data outgrows them.
var sigrun = harness.Sigrun.With("repl-diskless-sync-delay 0",
	"hash-max-listpack-entries 64", "set-max-intset-entries 64", "list-max-listpack-size 64")

// spawn starts sigrun with the words of line. Each word %v stands for one of args, which may contain spaces.
func spawn(t *testing.T, line string, args ...any) *harness.Tool {
	t.Helper()
	words := strings.Fields(line)
	for i, word := range words {
		if word == "%v" {
			words[i] = fmt.Sprint(args[0])
			args = args[1:]
		}
	}
	env := []string{"XDG_STATE_HOME=" + t.TempDir(), "VALKEYCLI_AUTH=", "REDISCLI_AUTH="}
	return harness.StartTool(t, env, testkit.SigrunBinary(t), words...)
}

// run is spawn for a tool that must succeed, and print want. It returns the whole output.
func run(t *testing.T, want, line string, args ...any) string {
	t.Helper()
	return spawn(t, line, args...).ExpectExit(0, want)
}

// interrupt presses Ctrl-C, after which a tool must end cleanly.
func interrupt(tool *harness.Tool) {
	tool.Signal(os.Interrupt)
	tool.ExpectExit(0, "")
}

func expectDigest(n *harness.Node, want string) {
	n.T().Helper()
	n.Expect("+"+want, "DEBUG", "DIGEST")
}
