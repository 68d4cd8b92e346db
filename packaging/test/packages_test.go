// Package test installs and runs what the packaging command builds for this machine.
// It needs Linux, root and the tools of install-tools: use `make test-all PARTS=packages`.
package test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// unsupported is the status of fresh-root on a machine where it cannot work.
const unsupported = 77

// work holds the folder old, with the release under test.
var work string

func TestMain(m *testing.M) {
	var err error
	if work, err = os.MkdirTemp("", "sigrun-packages-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(work)
	if out, err := release("old").CombinedOutput(); err != nil {
		panic(fmt.Sprintf("%v\n%s", err, out))
	}
	m.Run()
}

func release(folder string, flags ...string) *exec.Cmd {
	args := append([]string{"run", "-C", "..", "-buildvcs=false", ".", "-out", filepath.Join(work, folder)}, flags...)
	return exec.Command("go", append(args, "linux/"+runtime.GOARCH)...)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// script runs in the folder work. $tests is the folder of this file.
func script(text string) *exec.Cmd {
	return exec.Command("sh", "-ec", `tests=$PWD; cd "$0"; `+text, work)
}

func shell(t *testing.T, text string) string {
	t.Helper()
	return output(t, script(text))
}

// await repeats try until its result contains want.
func await(t *testing.T, want string, try func() string) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		if got := try(); strings.Contains(got, want) {
			return
		} else if time.Now().After(end) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

func TestLifecycle(t *testing.T) {
	t.Parallel()
	output(t, release("new", "-version", "999.0.0"))
	shell(t, `cp "$tests/../../docs/guides/production.md" "$tests/../../docs/operating/monitoring.md" .
		cp "$tests/../../examples/production/sigrun.conf" production.conf`)
	const prepare = `cp "$tests/lifecycle" .; chmod -R a+rX old new; chmod a+rx .; `
	out, err := script(prepare + `"$tests/fresh-root" ./lifecycle`).CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == unsupported {
		t.Skipf("NOT RUN on this machine: %s: it cannot boot a system in namespaces: %s", t.Name(), out)
	}
	t.Logf("%s", out)
	check(t, err)
}

func TestReproducible(t *testing.T) {
	t.Parallel()
	again := release("again")
	again.Env = append(os.Environ(), "TZ=Asia/Tokyo")
	output(t, again)
	shell(t, "diff -r old again; cd old; sha256sum --check SHA256SUMS")
}

func TestMonitoringIsShipped(t *testing.T) {
	shell(t, `for file in alerts.yaml dashboard.json; do
		source=$tests/../helm/sigrun/monitoring/$file
		tar -xzOf old/*.tar.gz --wildcards "*/$file" | cmp - "$source"
		dpkg-deb --fsys-tarfile old/*.deb | tar -xO ./usr/share/sigrun/$file | cmp - "$source"
	done`)
}

func TestArchive(t *testing.T) {
	shell(t, `mkdir archive; cd archive; tar -xzf ../old/*.tar.gz --strip-components 1
		bin/redis-server --version | grep sigrun=
		grep "$(sha256sum bin/sigrun | cut -c -64)" ../old/*.cdx.json
		grep pkg:golang/golang.org/x/sys@ ../old/*.cdx.json
		grep 'The Go Authors' LICENSES
		test "$(stat -c %s bin/sigrun)" -le 45000000`)
}
