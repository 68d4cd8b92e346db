package cli_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// tool is a command line that starts a cli.
type tool []string

func ours(t *testing.T) tool   { return tool{testkit.SigrunBinary(t), "cli"} }
func theirs(t *testing.T) tool { return tool{testkit.Tool(t, "valkey-cli")} }

// call is one use of a cli.
type call struct {
	args  string // words, which may have quotes
	stdin string
	env   string // NAME=value, separated by spaces
}

func words(t *testing.T, line string) []string {
	t.Helper()
	args, err := testkit.SplitArgs(line)
	testkit.NoError(t, err)
	return args
}

func (c tool) command(t *testing.T, port int, with call) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, c[0], slices.Concat(c[1:], []string{"-p", strconv.Itoa(port)}, words(t, with.args))...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "GORACE=atexit_sleep_ms=0"}, strings.Fields(with.env)...)
	return cmd
}

// run returns all that a script could see of a call.
func (c tool) run(t *testing.T, port int, with call) string {
	t.Helper()
	var stdout, stderr strings.Builder
	cmd := c.command(t, port, with)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(with.stdin), &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return fmt.Sprintf("%s<stderr>%s<status %d>", &stdout, &stderr, cmd.ProcessState.ExitCode())
}

// running is a cli that does not end by itself.
type running struct {
	t    *testing.T
	out  *bufio.Reader // both of its outputs
	stop func()
}

func (c tool) start(t *testing.T, port int, with call) running {
	cmd := c.command(t, port, with)
	out, err := cmd.StdoutPipe()
	testkit.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	testkit.NoError(t, cmd.Start())
	stop := sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	t.Cleanup(stop)
	return running{t, bufio.NewReader(out), stop}
}

// through returns the output up to the end of the next occurrence of text.
func (r running) through(text string) string {
	r.t.Helper()
	var seen strings.Builder
	for !strings.HasSuffix(seen.String(), text) {
		c, err := r.out.ReadByte()
		if err != nil {
			r.t.Fatalf("the output ended before %q: %q", text, &seen)
		}
		seen.WriteByte(c)
	}
	return seen.String()
}

func same(t *testing.T, what any, got, want string) {
	t.Helper()
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	if from := max(0, at-100); got != want {
		t.Errorf("%.150s: byte %d differs\n got %.350q\nwant %.350q", fmt.Sprintf("%q", what), at, got[from:], want[from:])
	}
}

func contains(t *testing.T, got, part string) {
	t.Helper()
	if !strings.Contains(got, part) {
		t.Errorf("got %.600q, want %q in it", got, part)
	}
}

func file(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	testkit.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func prepare(t *testing.T, s *testkit.Server, lines ...string) {
	t.Helper()
	c := s.Dial(t)
	defer c.Close()
	for _, line := range lines {
		c.MustDo(words(t, line)...)
	}
}

// hangUp at the end of a fake's reply closes the connection.
const hangUp = "<hang up>"

// fake starts a server whose replies come from answer, and returns its port. answer gets all
// requests of a connection so far, the newest first.
func fake(t *testing.T, answer func(requests [][]string) string) int {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	serve := func(c net.Conn) {
		defer c.Close()
		var requests [][]string
		for in := bufio.NewReader(c); ; {
			request, err := testkit.ReadReply(in)
			if err != nil {
				return
			}
			requests = slices.Insert(requests, 0, request.Texts())
			reply, last := strings.CutSuffix(answer(requests), hangUp)
			if _, err := io.WriteString(c, reply); err != nil || last {
				return
			}
		}
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go serve(c)
		}
	}()
	return l.Addr().(*net.TCPAddr).Port
}

func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

// mirror replies with all that it was sent.
func mirror(requests [][]string) string { return bulk(fmt.Sprintf("%q", requests)) }

// parrot sends the argument of SAY as it is.
func parrot(requests [][]string) string {
	if strings.EqualFold(requests[0][0], "say") {
		return requests[0][1]
	}
	return "%0\r\n"
}
