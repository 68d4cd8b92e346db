// Package clitest is for the tests of the cli. It runs the cli inside the test or as a process, plays servers with
// fixed replies, and compares the cli with recordings of the real valkey-cli (see [Replay]).
package clitest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli"
)

// Call is one use of a cli.
type Call struct {
	Args  string // words, which may have quotes
	Stdin string
	Env   string // NAME=value, separated by spaces
}

// argv returns the arguments. A -p among them overrides port.
func (c Call) argv(t *testing.T, port int) []string {
	t.Helper()
	args, err := testkit.SplitArgs(c.Args)
	testkit.NoError(t, err)
	return append([]string{"-p", strconv.Itoa(port)}, args...)
}

// Result is all that a script can see of a call.
type Result struct {
	Stdout, Stderr string
	Status         int
}

// String joins the parts, for comparing and searching.
func (r Result) String() string {
	return fmt.Sprintf("%s<stderr>%s<status %d>", r.Stdout, r.Stderr, r.Status)
}

// variables are those of the environment that change what the cli does in a script.
var variables = []string{"FAKETTY", "TERM", "NO_COLOR", "VALKEYCLI_AUTH", "REDISCLI_AUTH"}

// Run runs Sigrun's cli inside the test. It changes the environment until the test ends, so the test cannot be
// parallel.
func Run(t *testing.T, port int, c Call) Result {
	t.Helper()
	for _, name := range variables {
		t.Setenv(name, "") // t.Setenv restores the variable after the test
		testkit.NoError(t, os.Unsetenv(name))
	}
	for assignment := range strings.FieldsSeq(c.Env) {
		name, value, _ := strings.Cut(assignment, "=")
		t.Setenv(name, value)
	}

	var stdout, stderr sharedBuffer
	status := cli.Run("valkey-cli", c.argv(t, port), strings.NewReader(c.Stdin), &stdout, &stderr)
	return Result{stdout.String(), stderr.String(), status}
}

// sharedBuffer takes writes from several goroutines, as a file does.
type sharedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *sharedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *sharedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// Program is a command line that starts a cli as a process.
type Program []string

// Sigrun returns "sigrun cli".
func Sigrun(t *testing.T) Program { return Program{testkit.SigrunBinary(t), "cli"} }

// Valkey returns the real valkey-cli. It skips the test unless SIGRUN_TESTS=all.
func Valkey(t *testing.T) Program { return Program{testkit.Tool(t, "valkey-cli")} }

// Command prepares the process for a call, without its input. The process is killed when the test ends.
func (p Program) Command(t *testing.T, port int, c Call) *exec.Cmd {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, p[0], slices.Concat(p[1:], c.argv(t, port))...)
	cmd.Env = append(strings.Fields(c.Env), "PATH="+os.Getenv("PATH"), "GORACE=atexit_sleep_ms=0")
	if testkit.Covering() {
		cmd.Env = append(cmd.Env, "GOCOVERDIR="+os.Getenv("GOCOVERDIR"))
	}
	return cmd
}

// Run runs a call to its end.
func (p Program) Run(t *testing.T, port int, c Call) Result {
	t.Helper()
	var stdout, stderr strings.Builder
	cmd := p.Command(t, port, c)
	cmd.Stdin = strings.NewReader(c.Stdin)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return Result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}
