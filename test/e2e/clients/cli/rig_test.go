package cli_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
)

// tool is a cli that runs as a process.
type tool struct{ clitest.Program }

func ours(t *testing.T) tool { return tool{clitest.Sigrun(t)} }

func theirs(t *testing.T) tool { return tool{clitest.Valkey(t)} }

type call = clitest.Call

func words(t *testing.T, line string) []string {
	t.Helper()
	args, err := testkit.SplitArgs(line)
	testkit.NoError(t, err)
	return args
}

// kill ends a process and waits for it.
func kill(cmd *exec.Cmd) {
	_ = cmd.Process.Kill() // the process may have ended already
	_ = cmd.Wait()
}

// run returns all that a script could see of a call.
func (c tool) run(t *testing.T, port int, with call) string {
	t.Helper()
	return c.Run(t, port, with).String()
}

// running is a cli that does not end by itself.
type running struct {
	t    *testing.T
	out  *bufio.Reader // both of its outputs
	stop func()
}

func (c tool) start(t *testing.T, port int, with call) running {
	cmd := c.Command(t, port, with)
	out, err := cmd.StdoutPipe()
	testkit.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	testkit.NoError(t, cmd.Start())
	stop := sync.OnceFunc(func() { kill(cmd) })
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
	if got == want {
		return
	}
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	from := max(0, at-100)
	t.Errorf("%.150q: byte %d differs\n got %.350q\nwant %.350q", fmt.Sprint(what), at, got[from:], want[from:])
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
