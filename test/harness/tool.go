package harness

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// toolLifetime ends a tool that hangs, so that its test fails with the output.
const toolLifetime = 10 * time.Minute

// Tool is a running program that is not a server, such as "sigrun backup". It is killed when its test ends.
type Tool struct {
	Cmd *exec.Cmd

	t          testing.TB
	outputPath string
}

// StartTool starts a program, and adds env to its environment.
func StartTool(t testing.TB, env []string, program string, args ...string) *Tool {
	t.Helper()
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	testkit.NoError(t, err)
	defer output.Close() // the process has its own copy

	ctx, cancel := context.WithTimeout(t.Context(), toolLifetime)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdout, cmd.Stderr = output, output
	testkit.DieWithUs(cmd)
	testkit.NoError(t, cmd.Start())
	tool := &Tool{Cmd: cmd, t: t, outputPath: output.Name()}
	t.Cleanup(func() {
		wasAwaited := cmd.ProcessState != nil
		_ = cmd.Wait()
		if t.Failed() && !wasAwaited {
			t.Logf("%q has printed:\n%.8000s", args, tool.Output())
		}
	})
	return tool
}

// Output returns what the tool has written to its standard output and error so far.
func (p *Tool) Output() string {
	p.t.Helper()
	output, err := os.ReadFile(p.outputPath)
	testkit.NoError(p.t, err)
	return string(output)
}

// Await waits until the tool has printed text at least so many times.
func (p *Tool) Await(text string, times int) {
	p.t.Helper()
	Await(p.t, text, func() bool { return strings.Count(p.Output(), text) >= times })
}

// Signal sends a signal to the tool.
func (p *Tool) Signal(s os.Signal) {
	p.t.Helper()
	testkit.NoError(p.t, p.Cmd.Process.Signal(s))
}

// ExpectExit waits for the tool to end, checks its exit status and that it has printed text, and returns its output.
func (p *Tool) ExpectExit(status int, text string) string {
	p.t.Helper()
	err := p.Cmd.Wait()
	output := p.Output()
	if p.Cmd.ProcessState.ExitCode() != status || !strings.Contains(output, text) {
		p.t.Fatalf("%q: want status %d and %q, got %v and\n%s", p.Cmd.Args[1:], status, text, err, output)
	}
	return output
}
