//go:build clients

package clients

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// program does the work of a client library or an application: how its packages are
// fetched into a folder of .cache, and how it is run with them. In the words DIR
// stands for that folder and SRC for the one that holds the program.
type program struct {
	manifest string   // names the packages' versions; a change of it fetches anew
	fetch    []string // a command, run in DIR beside a copy of the manifest
	env      []string
	command  []string // the program's own arguments are appended
}

const (
	fetchTimeout = 10 * time.Minute
	runTimeout   = 6 * time.Minute
)

func python(words ...string) program {
	return program{
		manifest: "python/requirements.txt",
		fetch:    strings.Fields("python3 -m pip install --quiet --upgrade --target . -r requirements.txt"),
		env:      []string{"PYTHONPATH=DIR:SRC", "PYTHONDONTWRITEBYTECODE=1"},
		command:  append([]string{"python3", "SRC/" + words[0]}, words[1:]...),
	}
}

func javaScript(file string, args ...string) program {
	return program{
		manifest: "javascript/package.json",
		fetch:    []string{"npm", "install", "--silent", "--no-package-lock", "--no-audit", "--no-fund"},
		env:      []string{"NODE_PATH=DIR/node_modules"},
		command:  append([]string{"node", "SRC/" + file}, args...),
	}
}

func java(file string, args ...string) program {
	return program{
		manifest: "java/pom.xml",
		fetch: []string{"mvn", "-q", "-B", "-Dmaven.repo.local=DIR/repository", "dependency:copy-dependencies",
			"-DoutputDirectory=DIR/lib"},
		// The programs are over before the second compiler of the machine would pay.
		command: append([]string{"java", "-XX:TieredStopAtLevel=1", "-cp", "DIR/lib/*", "SRC/" + file}, args...),
	}
}

func ruby(file string) program {
	return program{
		manifest: "ruby/packages.txt",
		fetch:    []string{"SRC/fetch.sh"},
		command:  []string{"SRC/run.sh", "DIR", "SRC/" + file},
	}
}

// golang is a program of the module in golang/. The go command keeps what it fetches
// and builds itself; the first build takes minutes.
func golang(name string) program {
	return program{
		manifest: "golang/go.mod",
		fetch:    []string{"env", "GOWORK=SRC/go.work", "go", "build", "-C", "SRC", "./..."},
		env:      []string{"GOWORK=SRC/go.work"},
		command:  []string{"go", "run", "-C", "SRC", "./" + name},
	}
}

// places replaces SRC and DIR in words.
func (p program) places(words []string) []string {
	src, err := filepath.Abs(filepath.Dir(p.manifest))
	if err != nil {
		panic(fmt.Sprintf("BUG: the working folder is gone: %v", err))
	}
	root, err := testkit.FindRoot()
	if err != nil {
		panic(fmt.Sprintf("BUG: %v", err))
	}
	dir := filepath.Join(root, ".cache", "clients", filepath.Base(src))
	replaced := make([]string, len(words))
	for i, word := range words {
		replaced[i] = strings.NewReplacer("SRC", src, "DIR", dir).Replace(word)
	}
	return replaced
}

// installing keeps parallel tests from fetching into the same folder.
var installing sync.Mutex

// install fetches the packages, unless that was done for this very manifest.
func (p program) install() error {
	installing.Lock()
	defer installing.Unlock()
	text, err := os.ReadFile(p.manifest)
	if err != nil {
		return err
	}
	dir := p.places([]string{"DIR"})[0]
	stamp := filepath.Join(dir, "fetched")
	want := fmt.Sprintf("%x\n", sha256.Sum256(text))
	if have, err := os.ReadFile(stamp); err == nil && string(have) == want {
		return nil
	}
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), fetchTimeout)
	defer cancel()
	if err := os.WriteFile(filepath.Join(dir, filepath.Base(p.manifest)), text, 0o644); err != nil {
		return err
	}
	words := p.places(p.fetch)
	fetch := exec.CommandContext(ctx, words[0], words[1:]...)
	fetch.Dir = dir
	if out, err := fetch.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(words, " "), err, out)
	}
	return os.WriteFile(stamp, []byte(want), 0o644)
}

// run runs the program with args, and returns what it said of each check: "ok", or
// "failed" and why. A line "ask FAULT" is passed to answer, and the program told when
// that has returned.
func (p program) run(t *testing.T, answer func(fault string), args ...string) (said map[string]string) {
	testkit.NoError(t, p.install())
	ctx, cancel := context.WithTimeout(t.Context(), runTimeout)
	defer cancel()
	stdin, stdout, wait := p.start(ctx, t, args...)
	said = listen(t, stdout, func(fault string) {
		answer(fault)
		_, _ = io.WriteString(stdin, "done\n") // if it is gone, its exit code tells
	})
	wait()
	return said
}

// start starts an installed program. The function waits for it, checks its exit code, and ends whatever processes
// it has started.
func (p program) start(ctx context.Context, t *testing.T, args ...string) (io.WriteCloser, io.Reader, func()) {
	words := append(p.places(p.command), args...)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Env = append(os.Environ(), p.places(p.env)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	// With a pipe, Wait would wait until all children have closed it.
	stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	testkit.NoError(t, err)
	defer stderr.Close()
	cmd.Stderr = stderr
	stdin, err := cmd.StdinPipe()
	testkit.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	testkit.NoError(t, err)
	testkit.NoError(t, cmd.Start())
	return stdin, stdout, func() {
		err := cmd.Wait()
		_ = cmd.Cancel() // the others of its group; mostly there are none
		if err != nil {
			text, _ := os.ReadFile(stderr.Name())
			t.Errorf("%s: %v", words[0], err)
			t.Logf("its standard error:\n%s", text)
		}
	}
}

// listen reads the lines of a program until it ends.
func listen(t *testing.T, stdout io.Reader, answer func(fault string)) (said map[string]string) {
	said = map[string]string{} // check → the rest of its line
	began := time.Now()
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		t.Logf("%4.1f s %s", time.Since(began).Seconds(), lines.Text())
		result, rest, _ := strings.Cut(lines.Text(), " ")
		if result == "ask" {
			answer(rest)
			continue
		}
		name, why, _ := strings.Cut(rest, ": ")
		said[name] = strings.TrimSpace(result + " " + why)
	}
	return said
}

// judge makes a test of each check, and returns the names of those that failed.
func judge(t *testing.T, checks []string, said map[string]string) (failed []string) {
	for _, name := range checks {
		passed := t.Run(name, func(t *testing.T) {
			if said[name] != "ok" {
				t.Errorf("the program says %q, want ok", said[name])
			}
		})
		if !passed {
			failed = append(failed, name)
		}
	}
	return failed
}
