//go:build clients && linux

// Package readme follows the README and the guides as a newcomer would, in a copy of the source. It downloads
// client libraries and needs the pages' ports, so only `make test-exhaustive` runs it.
package readme

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"sigrun/internal/testkit"
)

var (
	// part matches a heading, or a code block with its language and text.
	part = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$|^#+ ")
	// fileName is the comment that a program starts with.
	fileName = regexp.MustCompile(`^(?:#|//) (\w+\.\w+)\n`)
	// counts is all that killLeader may print. A kill that fails would print more.
	counts = regexp.MustCompile(`^([1-9]\d*) acknowledged, (\d+) of them stored\n$`)
	// decoration is what a terminal does not show as text.
	decoration = regexp.MustCompile("\r|\x1b\\[[0-9;?]*[a-zA-Z]")
)

// reader is the person who follows the README.
type reader struct {
	t          *testing.T
	clone, dir string
	stopServer func() // presses Ctrl-C in the terminal of `make run`
}

// TestReadme runs each line of the sh blocks, and each "$ " line of the console blocks. There, the
// output must end with the lines that follow. Any other block is a program. It is saved in an empty
// folder, where the commands run until the next heading.
func TestReadme(t *testing.T) {
	t.Setenv("GOWORK", "") // make names a workspace, to which the copy and the programs do not belong
	r := &reader{t: t, clone: t.TempDir(), dir: testkit.Root(t), stopServer: func() {}}
	defer func() { r.stopServer() }()
	r.run("git ls-files -z --cached --others --exclude-standard | xargs -0 cp --parents -t "+r.clone, "")
	text, err := os.ReadFile(filepath.Join(r.clone, "README.md"))
	testkit.NoError(t, err)
	nextSteps, err := os.ReadFile(filepath.Join(r.clone, "docs/guides/next-steps.md"))
	testkit.NoError(t, err)
	for _, match := range part.FindAllStringSubmatch(string(text)+string(nextSteps), -1) {
		switch language, body := match[1], match[2]; {
		case body == "":
			r.dir = r.clone
		case strings.Contains(body, "kill $!"):
			r.killLeader(body)
		case language == "sh", language == "console":
			r.enterBlock(language, body)
		default:
			r.save(body)
		}
	}
}

// enterBlock enters the commands of an sh or console block. It ignores other languages.
func (r *reader) enterBlock(language, body string) {
	switch language {
	case "sh":
		for line := range strings.Lines(body) {
			r.enter(strings.TrimSpace(line), "")
		}
	case "console":
		for _, exchange := range strings.Split("\n"+body, "\n$ ")[1:] {
			command, want, _ := strings.Cut(exchange, "\n")
			r.enter(command, want)
		}
	}
}

func (r *reader) save(program string) {
	name := fileName.FindStringSubmatch(program)
	if name == nil {
		r.t.Fatalf("this block does not start with a comment that names its file:\n%s", program)
	}
	r.dir = r.t.TempDir()
	testkit.NoError(r.t, os.WriteFile(filepath.Join(r.dir, name[1]), []byte(program), 0o600))
}

func (r *reader) enter(command, want string) {
	r.t.Log("$", command)
	command = strings.ReplaceAll(command, "/path/to/sigrun", r.clone)
	switch {
	case strings.HasPrefix(command, "cd "):
		r.dir = filepath.Join(r.dir, strings.TrimPrefix(command, "cd "))
	case strings.HasPrefix(command, "make run"):
		r.stopServer()
		r.stopServer = r.serve(command, "bin/sigrun cli")
	case strings.Contains(command, "quorum up"):
		r.t.Cleanup(r.serve(command, "The group is ok."))
	case strings.HasSuffix(command, "console &"):
		r.t.Cleanup(r.serve(strings.TrimSuffix(command, "&"), "#token="))
	case strings.HasSuffix(command, "&"), strings.HasPrefix(command, "bin/sigrun server"):
		r.t.Cleanup(r.serve(strings.TrimSuffix(command, "&"), "Ready to accept connections"))
	case !strings.HasPrefix(command, "sudo "):
		r.run(command, want)
	case os.Geteuid() == 0: // the command must not change this machine
		r.run("packaging/test/fresh-root "+command, want)
	default:
		why := errors.New("only root can make a fresh system for: " + command)
		r.t.Run("sudo", func(t *testing.T) { testkit.NotRun(t, why) })
	}
}

// killLeader runs the lines that lose a group's leader under writes. They need one shell for all.
func (r *reader) killLeader(lines string) {
	cmd := exec.Command("sh", "-c", lines)
	cmd.Dir = r.dir
	out, err := cmd.CombinedOutput()
	r.t.Logf("%s%s", lines, out)
	found := counts.FindStringSubmatch(string(out))
	if err != nil || found == nil || found[1] != found[2] {
		r.t.Fatalf("got error %v and counts %q, want no error and equal counts", err, found)
	}
}

// run runs a command in a terminal, and agrees if it asks.
func (r *reader) run(command, want string) {
	cmd := exec.Command("script", "--quiet", "--return", "--echo", "never", "--command", command, os.DevNull)
	cmd.Dir, cmd.Stdin = r.dir, strings.NewReader("y\n")
	out, err := cmd.CombinedOutput()
	got, want := strings.TrimSpace(decoration.ReplaceAllString(string(out), "")), strings.TrimSpace(want)
	if err != nil || want != "" && !strings.HasSuffix("\n"+got, "\n"+want) {
		r.t.Fatalf("error: %v\nwant: %s\ngot: %s", err, want, got)
	}
}

// serve starts a command and waits until it prints ready.
func (r *reader) serve(command, ready string) (stop func()) {
	cmd := exec.Command("sh", "-c", command)
	cmd.Dir, cmd.SysProcAttr = r.dir, &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.StdoutPipe()
	testkit.NoError(r.t, err)
	cmd.Stderr = cmd.Stdout
	testkit.NoError(r.t, cmd.Start())
	var log strings.Builder
	for lines := bufio.NewScanner(io.TeeReader(out, &log)); !strings.Contains(lines.Text(), ready); {
		if !lines.Scan() {
			r.t.Fatalf("the process ended before it was ready: %v\n%s", cmd.Wait(), &log)
		}
	}
	return sync.OnceFunc(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGINT)
		_, _ = io.Copy(io.Discard, out) // until the server has gone too
		_ = cmd.Wait()
	})
}
